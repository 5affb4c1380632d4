//! Common headers, health checks and metrics.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, assert_contains, eventually, id_of, problem,
};
use stanchion_web::auth::Scope;

use crate::world::{Options, World};

#[tokio::test]
async fn every_response_has_a_request_id_a_trace_and_security_headers() {
    let world = World::start().await;
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    for path in ["/v1/products", "/healthz", "/nowhere", "/v1/keys"] {
        let request = world
            .visit(path)
            .header("x-request-id", "mine-1")
            .header("traceparent", parent);
        let response = request.fetch().await;
        let header = |name: &str| response.headers()[name].to_str().unwrap().to_owned();
        assert_eq!(header("x-request-id"), "mine-1", "{path}");
        assert!(header("traceresponse").starts_with("00-0af7651916cd43dd8448eb211c80319c-"));
        assert_eq!(header("x-content-type-options"), "nosniff");
        assert_eq!(header("referrer-policy"), "no-referrer");
        assert_eq!(
            header("content-security-policy"),
            "default-src 'none'; frame-ancestors 'none'"
        );
        let is_public = path == "/v1/products";
        assert_eq!(header("cache-control") == "no-store", !is_public, "{path}");
        assert!(
            !response.headers().contains_key("strict-transport-security"),
            "not over plain HTTP"
        );
        assert!(!response.headers().contains_key("server"));
    }
    let first = world.visit("/healthz").fetch().await.headers()["x-request-id"].clone();
    let second = world.visit("/healthz").fetch().await.headers()["x-request-id"].clone();
    assert_ne!(first, second);
}

#[tokio::test]
async fn metrics_contain_requests_errors_and_durations_by_route() {
    let world = World::start().await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (made, _) = world.product(&writer, "A", "active").await;
    let place = format!("/v1/products/{}", id_of(&made));
    world.visit(&place).fetch().await;
    world.request(Method::DELETE, &place).fetch().await;
    let scraper = world.key(&[Scope::MetricsRead]).await;
    let text = world.get_as(&scraper, "/metrics").read_text().await;
    for wanted in [
        "stanchion_http_requests_total{method=\"GET\",route=\"/v1/products/{product}\",status=\"200\"}",
        "stanchion_http_requests_total{method=\"DELETE\",route=\"/v1/products/{product}\",status=\"401\"}",
        "stanchion_http_request_duration_seconds",
        "stanchion_http_requests_in_flight",
        "stanchion_http_connections",
        "stanchion_db_statement_seconds",
        "stanchion_runtime_queue_depth",
        "stanchion_runtime_worker_busy_ratio",
        "process_cpu_seconds_total",
        "process_resident_memory_bytes",
        "process_open_fds",
    ] {
        assert_contains(&text, wanted);
    }
    assert!(!text.contains(&place), "labels must not contain ids");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn requests_fail_while_postgres_is_unavailable() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let database = server.empty_database().await;
    let world = World::over(database.url(), Options::default()).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (made, _) = world.product(&writer, "A", "active").await;
    let place = format!("/v1/products/{}", id_of(&made));
    server.sigkill().await;
    let unavailable = StatusCode::SERVICE_UNAVAILABLE;
    world.wait_for_status("/readyz", unavailable.as_u16()).await;
    problem(world.visit("/readyz").fetch().await, "unavailable").await;
    let max_wait = Duration::from_secs(20);
    let read = world.visit(&place).timeout(max_wait).fetch().await;
    assert_eq!(read.headers()["retry-after"], "1");
    problem(read, "unavailable").await;
    let with_key = world.get_as(&writer, "/v1/keys").timeout(max_wait);
    problem(with_key.fetch().await, "unavailable").await;
    assert_eq!(world.visit("/healthz").status().await, StatusCode::OK);
    server.start_again().await;
    let is_ready = async || world.visit("/readyz").status().await == StatusCode::OK;
    eventually("the server recovers", Duration::from_secs(30), is_ready).await;
    assert_eq!(world.visit(&place).status().await, StatusCode::OK);
}

#[tokio::test]
async fn metrics_with_a_separate_listener_are_not_public() {
    let world =
        World::with_http(|http| http.metrics_listen = Some(([127, 0, 0, 1], 0).into())).await;
    problem(world.visit("/metrics").fetch().await, "not-found").await;
    assert!(world.routes.iter().all(|route| route.path != "/metrics"));
}
