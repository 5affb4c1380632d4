//! Limits on size, concurrency and time.

use reqwest::StatusCode;
use stanchion_testkit::{Fetch as _, assert_contains, eventually, id_of, problem};
use stanchion_web::HttpConfig;
use stanchion_web::auth::Scope;

use crate::listener::begun;
use crate::raw::Raw;
use crate::world::{Options, RENDITION, SOON, World, client};

/// A request that keeps its permit, because its body is incomplete.
pub(crate) fn half_a_post(key: &str) -> String {
    format!(
        "POST /v1/products HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {key}\r\n\
         content-type: application/json\r\ncontent-length: 1000\r\n\r\n{{\"sku\":"
    )
}

#[tokio::test]
async fn a_stalled_request_body_times_out() {
    let world = World::with_http(|http| http.body_read_timeout_ms = 100).await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let mut raw = Raw::open(world.address, half_a_post(&key)).await;
    let response = raw.until("/problems/request-timeout").await;
    assert!(response.starts_with("HTTP/1.1 408"), "{response}");
}

#[tokio::test]
async fn a_slow_response_times_out() {
    let world = World::with_http(|http| http.request_timeout_ms = 100).await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let mut raw = Raw::open(world.address, half_a_post(&key)).await;
    let response = raw.until("/problems/deadline-exceeded").await;
    assert!(response.starts_with("HTTP/1.1 503"), "{response}");
    assert_contains(&response.to_lowercase(), "retry-after: 1");
}

#[tokio::test]
async fn excess_requests_are_rejected_immediately_but_probes_succeed() {
    let world = World::with_http(|http| http.max_in_flight = 1).await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let holder = Raw::open(world.address, half_a_post(&key)).await;
    let busy = StatusCode::SERVICE_UNAVAILABLE;
    world.wait_for_status("/v1/stock/A", busy.as_u16()).await;
    let refused = world.visit("/v1/products").fetch().await;
    assert_eq!(refused.headers()["retry-after"], "1");
    problem(refused, "overloaded").await;
    assert_eq!(world.visit("/healthz").status().await, StatusCode::OK);
    assert_eq!(world.visit("/readyz").status().await, StatusCode::OK);
    drop(holder);
    world.wait_for_status("/v1/products", 200).await;
}

#[tokio::test]
async fn a_stream_keeps_its_permit_until_its_end() {
    let world = World::with_http(|http| http.max_streams = 1).await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let holder = begun(&world, 1000).await;
    let export = || world.get_as(&key, "/v1/catalog/export");
    problem(export().fetch().await, "overloaded").await;
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
    drop(holder);
    eventually("the permit is released", SOON, || async {
        export().status().await == StatusCode::OK
    })
    .await;
}

/// Server with a rendition that is larger than all network buffers.
async fn with_large_rendition(change: impl FnOnce(&mut HttpConfig)) -> World {
    let mut options = Options {
        rendition_bytes: Some(1 << 30),
        ..Options::default()
    };
    change(&mut options.http);
    World::with(options).await
}

#[tokio::test]
async fn a_download_keeps_its_permit_until_its_end() {
    let world = with_large_rendition(|http| http.max_downloads = 1).await;
    let request = format!("GET {RENDITION} HTTP/1.1\r\nhost: x\r\n\r\n");
    let mut holder = Raw::open(world.address, request).await;
    let head = holder.until("\r\n\r\n").await;
    assert!(head.starts_with("HTTP/1.1 200"), "{head}");
    let refused = world.visit(RENDITION).fetch().await;
    assert_eq!(refused.headers()["retry-after"], "1");
    problem(refused, "overloaded").await;
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
    drop(holder);
    world.wait_for_status(RENDITION, 200).await;
}

#[tokio::test]
async fn a_stalled_download_is_aborted() {
    let world = with_large_rendition(|http| {
        http.max_downloads = 1;
        http.request_timeout_ms = 500;
    })
    .await;
    // The client stops reading the response, but keeps the connection open.
    let holder = client().http2_prior_knowledge().build().unwrap();
    let held = holder.get(world.url(RENDITION)).fetch().await;
    assert_eq!(held.status(), StatusCode::OK);
    world.wait_for_status(RENDITION, 200).await;
    assert!(held.bytes().await.is_err(), "the download is aborted");
}

#[tokio::test]
async fn downloads_do_not_block_other_requests() {
    let world = with_large_rendition(|http| http.max_in_flight = 1).await;
    let held = world.visit(RENDITION).fetch().await;
    assert_eq!(held.status(), StatusCode::OK);
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
    drop(held);
}

#[tokio::test]
async fn too_many_or_too_large_headers_are_rejected() {
    let world = World::with_http(|http| http.max_headers = 20).await;
    let many: String = (0..30).map(|n| format!("x-{n}: y\r\n")).collect();
    let large = format!("x: {}\r\n", "y".repeat(64 * 1024));
    for fields in [many, large] {
        let request = format!("GET /healthz HTTP/1.1\r\nhost: x\r\n{fields}\r\n");
        let response = Raw::open(world.address, request).await.rest().await;
        assert!(
            response.is_empty() || response.starts_with("HTTP/1.1 431"),
            "{response}"
        );
    }
    assert_eq!(world.visit("/healthz").status().await, StatusCode::OK);
}

#[tokio::test]
async fn a_stalled_request_head_closes_its_connection() {
    let world = World::with_http(|http| http.header_read_timeout_ms = 100).await;
    let mut raw = Raw::open(world.address, "GET /healthz HTTP/1.1\r\nhost: ").await;
    let response = raw.rest().await;
    assert!(
        response.is_empty() || response.starts_with("HTTP/1.1 408"),
        "{response}"
    );
}

#[tokio::test]
async fn an_idle_connection_is_closed() {
    let world = World::with_http(|http| http.idle_timeout_ms = 100).await;
    assert_eq!(Raw::connect(world.address).await.rest().await, "");
}

#[tokio::test]
async fn only_large_responses_are_compressed() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let (made, _) = world.product(&key, "A", "active").await;
    let is_compressed = async |path: &str, accepted: &str| {
        // Callers that write get current lists.
        let request = world.get_as(&key, path).header("accept-encoding", accepted);
        let response = request.fetch().await;
        let coding = response.headers().get("content-encoding");
        assert!(coding.is_none_or(|coding| coding == "gzip"), "{coding:?}");
        coding.is_some()
    };
    assert!(!is_compressed("/v1/products", "gzip").await, "it is small");
    for n in 0..20 {
        world.product(&key, &format!("B-{n}"), "active").await;
    }
    assert!(is_compressed("/v1/products", "gzip").await);
    assert!(!is_compressed("/v1/products", "identity").await);
    assert!(is_compressed("/openapi.json", "gzip, br").await);
    // A strong tag must differ for compressed responses.
    let place = format!("/v1/products/{}", id_of(&made));
    assert!(!is_compressed(&place, "gzip").await);
}
