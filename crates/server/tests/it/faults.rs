use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, Response};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, assert_contains, eventually, patiently,
};

use crate::process::{Arguments as _, DEADLINE, fail};
use crate::server::{Server, product};
use crate::site::Site;

/// Creates a product of 9 kB.
async fn create_large(server: &Server, sku: &str) -> Response {
    let mut body = product(sku);
    body["description"] = "x".repeat(9_000).into();
    let request = server.request(Method::POST, "/v1/products");
    request.json(&body).fetch().await
}

/// Sends more writes to a full database.
async fn assert_few_errors_are_logged(server: &Server) {
    // All at once, because the log is limited by time, and a busy machine would spread them over
    // many seconds.
    let create = async |n| create_large(server, &format!("LATER-{n}")).await.status();
    let statuses = join_all((0..20).map(create)).await;
    let errors = 1 + statuses.iter().filter(|status| **status == 507).count();
    let log = server.running.stderr();
    let lines = log.matches("database fault").count();
    assert!(0 < lines && lines < errors / 2, "{errors} errors: {log}");
}

#[tokio::test]
async fn a_full_database_rejects_writes_with_507_and_keeps_its_data() {
    let site = Site::on_sqlite().await;
    Server::with_key(site.serve()).await.stop().await;
    let size = std::fs::metadata(site.path().join("shop.db"))
        .expect("the file")
        .len();
    let bound = (size + 64 * 1024).to_string();
    let process = site.serve().env("STANCHION_DATABASE__MAX_BYTES", &bound);
    let server = Server::with_key(process).await;
    let mut made = Vec::new();
    let refused = loop {
        let sku = format!("FILL-{}", made.len());
        let response = create_large(&server, &sku).await;
        match response.status().as_u16() {
            201 => made.push(sku),
            _ => break response,
        }
        assert!(made.len() < 1_000, "the size limit is enforced");
    };
    assert_eq!(refused.status(), 507);
    let problem = refused.text().await.expect("a body");
    assert_contains(&problem, "/problems/");
    assert_eq!(server.status("/v1/products").await, 200, "reads still work");
    assert_few_errors_are_logged(&server).await;
    server.stop().await;

    let exported = site.succeed(&["export"]).await;
    for sku in &made {
        assert_contains(&exported, &format!("\"{sku}\""));
    }
    // Each is as large as the refused product, because a smaller one may still fit into a page.
    let lines = (0..100).map(|n| {
        let mut line = product(&format!("MORE-{n}"));
        line["description"] = "y".repeat(9_000).into();
        line.to_string() + "\n"
    });
    let lines: String = lines.collect();
    let import = site.command(&["import", "-"]).input(lines.as_bytes());
    let complaint = fail(import.env("STANCHION_DATABASE__MAX_BYTES", &bound)).await;
    assert_contains(&complaint, "no space left");
    assert_eq!(
        site.succeed(&["export"]).await,
        exported,
        "no part of the batch was imported"
    );
}

#[tokio::test]
async fn a_locked_sqlite_file_delays_writes_until_the_timeout_but_not_reads() {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        .env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "300");
    let server = Server::with_key(process).await;
    let other = site.connect();
    other.execute_batch("BEGIN IMMEDIATE").expect("locked");
    let refused = server.create(&server.key, "LOCK-1").await;
    assert_eq!(refused.status(), 503);
    assert!(refused.headers().contains_key("retry-after"));
    assert_eq!(server.status("/v1/products").await, 200);
    let import = site
        .command(&["import", "-"])
        .input(product("LOCK-2").to_string().as_bytes());
    let complaint = fail(import.env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "10")).await;
    assert_contains(&complaint, "busy");
    other.execute_batch("ROLLBACK").expect("unlocked");
    eventually("writes work again", DEADLINE, || async {
        server.create(&server.key, "LOCK-3").await.status() == 201
    })
    .await;
    server.stop().await;
}

#[tokio::test]
async fn a_file_that_is_not_a_database_is_reported_and_not_changed() {
    let site = Site::new();
    let path = site.path().join("shop.db");
    std::fs::write(&path, "important text, not a database\n".repeat(100)).expect("written");
    let before = std::fs::read(&path).expect("read");
    let complaint = fail(site.serve()).await;
    assert_contains(&complaint, "cannot open sqlite:shop.db");
    assert_eq!(std::fs::read(&path).expect("read"), before);
}

const DATABASE_UP: &str = "stanchion_dependency_up{dependency=\"database\"}";
const KEYS_LAG: &str = "stanchion_feed_lag_seconds{consumer=\"keys\"}";
const USED_CONNECTIONS: &str = "stanchion_db_pool_connections{state=\"used\"}";

/// Value of a metric.
async fn metric(server: &Server, name: &str) -> f64 {
    let exposition = server.scrape().await;
    let value = exposition.lines().find_map(|line| line.strip_prefix(name));
    let value = value.unwrap_or_else(|| panic!("{name} is missing\n{exposition}"));
    value.trim().parse().expect("a number")
}

#[tokio::test]
async fn every_dependency_has_a_gauge() {
    let site = Site::on_sqlite().await;
    // No server listens on port 1.
    let process = site
        .serve()
        .env("STANCHION_LIMITER__BACKEND", "redis")
        .env("STANCHION_LIMITER__REDIS_URLS", "redis://127.0.0.1:1")
        .env("STANCHION_AUTH__JWKS", "http://127.0.0.1:1/jwks")
        .env("STANCHION_AUTH__ISSUER", "https://issuer.example")
        .env("STANCHION_AUTH__AUDIENCE", "shop");
    let server = Server::with_key(process).await;
    for (name, state) in [
        ("database", 1),
        ("image_store", 1),
        ("redis", 0),
        ("issuer", 0),
    ] {
        let line = format!("stanchion_dependency_up{{dependency=\"{name}\"}} {state}\n");
        server.wait_for_metric(&line).await;
    }
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn connections_that_postgres_rejects_cause_503_and_a_log_line() {
    let site = Site::new();
    let database = Postgres::shared().await.empty_database().await;
    let name = database.name();
    let user = format!("{}_user", database.name());
    database.psql(&format!("CREATE ROLE {user} LOGIN")).await;
    let owner = format!("ALTER DATABASE {name} OWNER TO {user}");
    database.psql(&owner).await;
    let url = database.url().replace("postgres@", &format!("{user}@"));
    let process = site
        .serve()
        .migrating(url)
        // Cached lists can be read without the database.
        .env("STANCHION_CACHE__L1_BYTES", "0")
        .env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "300");
    let server = Server::start(process).await;
    let end_sessions =
        format!("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{user}'");
    for (rejected, accepted, line) in [
        (
            "CONNECTION LIMIT 0",
            "CONNECTION LIMIT -1",
            "its connection limit",
        ),
        ("NOLOGIN", "LOGIN", "is not permitted to log in"),
    ] {
        database
            .psql(&format!("ALTER ROLE {user} {rejected}"))
            .await;
        database.psql(&end_sessions).await;
        server.wait_for_status("/v1/products", 503).await;
        server.logs(line).await;
        assert_eq!(server.status("/v1/products").await, 503);
        database
            .psql(&format!("ALTER ROLE {user} {accepted}"))
            .await;
        server.wait_for_status("/v1/products", 200).await;
    }
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_gauge_shows_that_postgres_is_read_only() {
    let site = Site::on_postgres().await;
    let server = Server::start(site.serve().with_metrics_listener()).await;
    for (value, gauge) in [("on", 1), ("off", 0)] {
        let name = site.postgres().name();
        let set = format!("ALTER DATABASE {name} SET default_transaction_read_only = {value}");
        Postgres::shared().await.psql(&set).await;
        let line = format!("\nstanchion_db_read_only {gauge}\n");
        server.wait_for_metric(&line).await;
    }
    server.stop().await;
}

/// Waits for the gauges of the queues, which appear with the first count of jobs.
async fn wait_for_counted_jobs(server: &Server) {
    let job = serde_json::json!({"queue": "mail", "kind": "greet"});
    server.post("/v1/jobs", job).await;
    server.wait_for_metric("stanchion_jobs_backlog{").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_server_returns_503_without_postgres_and_reconnects() {
    let site = Site::new();
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let process = site
        .serve()
        .migrating(database.url())
        // A server with cached products stays ready.
        .env("STANCHION_CACHE__WARM_PRODUCTS", "0");
    let server = Server::with_key(process).await;
    assert_eq!(server.create(&server.key, "PG-1").await.status(), 201);
    assert!((metric(&server, DATABASE_UP).await - 1.0).abs() < f64::EPSILON);
    wait_for_counted_jobs(&server).await;

    postgres.sigkill().await;
    let list = server.visit("/v1/products");
    let response = list.fetch().await;
    assert_eq!(response.status(), 503);
    assert_eq!(
        response.headers()["content-type"],
        "application/problem+json"
    );
    assert!(response.headers().contains_key("retry-after"));
    assert_eq!(server.status("/readyz").await, 503);
    assert_eq!(
        server.status("/healthz").await,
        200,
        "the process itself is healthy"
    );
    let refused = format!(
        "cannot connect to 127.0.0.1:{}: connection refused",
        postgres.port()
    );
    server.logs(&refused).await;
    patiently("the metrics show the lost database", DEADLINE, || async {
        metric(&server, DATABASE_UP).await == 0.0
            && metric(&server, KEYS_LAG).await > 2.0
            && metric(&server, USED_CONNECTIONS).await < 4.0
    })
    .await;
    let lost = server.scrape().await;

    postgres.start_again().await;
    let ready = || async { server.status("/readyz").await == 200 };
    patiently("the server has reconnected", Duration::from_secs(30), ready).await;
    for line in [
        "a dependency is unreachable",
        "a dependency is reachable again",
    ] {
        server.logs(line).await;
        let log = server.running.stderr();
        assert_eq!(log.matches(line).count(), 1, "{log}");
    }
    let found = server.json("/v1/products?sku=PG-1").await;
    assert_eq!(
        found["items"][0]["variant"]["sku"], "PG-1",
        "acknowledged writes are kept: {found}"
    );
    assert_eq!(server.create(&server.key, "PG-2").await.status(), 201);
    crate::dashboard::assert_server_dashboard_matches(&lost);
    server.stop().await;
}
