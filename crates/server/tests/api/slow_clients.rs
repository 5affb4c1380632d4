//! Clients that hold connections, memory or permits without using them.

use reqwest::StatusCode;
use stanchion_testkit::{Fetch as _, assert_contains, eventually, problem};
use stanchion_web::auth::Scope;
use tokio::sync::Mutex;

use crate::http2::NonReadingClient;
use crate::listener::begun;
use crate::raw::Raw;
use crate::world::{SOON, World, client};

/// Path of a response without a body, so that the client has read it completely.
const EMPTY: &str = "/docs";
const PROBE: &str = "GET /healthz HTTP/1.1\r\nhost: x\r\n\r\n";

/// Sends PING frames until the server closes the connection.
async fn is_closed_soon(client: NonReadingClient) {
    let client = Mutex::new(client);
    eventually("the server closes the connection", SOON, || async {
        client.lock().await.ping().await
    })
    .await;
}

#[tokio::test]
async fn pings_do_not_keep_a_connection_open() {
    let unread = World::with_http(|http| http.request_timeout_ms = 300).await;
    let idle = World::with_http(|http| http.idle_timeout_ms = 300).await;
    // The client acknowledges no PING, like one that is in the middle of a header block.
    let slow = World::with_http(|http| http.header_read_timeout_ms = 500).await;
    for (world, path) in [(unread, "/openapi.json"), (idle, ""), (slow, EMPTY)] {
        let mut client = NonReadingClient::connect(world.address).await;
        if !path.is_empty() {
            client.get(path, "").await;
        }
        is_closed_soon(client).await;
    }
}

#[tokio::test]
async fn memory_of_unread_responses_is_bounded() {
    let world = World::with_http(|http| http.max_unread_bytes = 1 << 20).await;
    let document = world.visit("/openapi.json").fetch().await;
    let size = document.bytes().await.unwrap().len();
    let mut client = NonReadingClient::connect(world.address).await;
    for _ in 0..=(1 << 20) / size {
        client.get("/openapi.json", "").await;
    }
    is_closed_soon(client).await;
    assert_eq!(world.visit("/openapi.json").status().await, StatusCode::OK);
}

#[tokio::test]
async fn a_connection_needs_a_complete_request_in_time() {
    let world = World::with_http(|http| http.header_read_timeout_ms = 300).await;
    for start in [
        "",
        "PRI * HTTP/2.0\r\n\r\nSM",
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
    ] {
        let mut raw = Raw::open(world.address, start).await;
        let _settings = raw.rest().await;
    }
}

#[tokio::test]
async fn the_timeout_for_a_head_starts_with_its_first_byte() {
    let world = World::with_http(|http| http.header_read_timeout_ms = 500).await;
    let mut kept = Raw::open(world.address, PROBE).await;
    let _ = kept.until("ok\n").await;
    // The timeout has passed when the server closes a silent connection.
    assert_eq!(Raw::connect(world.address).await.rest().await, "");
    kept.send(PROBE).await;
    let _ = kept.until("ok\n").await;
    kept.send("GET /").await;
    let kept = Mutex::new(kept);
    eventually("a head that keeps growing is cut off", SOON, || async {
        let mut kept = kept.lock().await;
        kept.try_send("a").await;
        kept.is_closed().await
    })
    .await;
}

#[tokio::test]
async fn a_new_connection_replaces_the_longest_idle_one() {
    let world = World::with_http(|http| http.max_connections = 2).await;
    let slow = Raw::open(world.address, "PRI * HT").await;
    let mut idle = Raw::open(world.address, PROBE).await;
    let _ = idle.until("ok\n").await;
    let slow = Mutex::new(slow);
    eventually("the slow connection is replaced", SOON, || async {
        probe(&world).await;
        slow.lock().await.is_closed().await
    })
    .await;
    idle.send(PROBE).await;
    let _ = idle.until("ok\n").await;
}

async fn probe(world: &World) -> String {
    Raw::open(world.address, PROBE).await.until("ok\n").await
}

#[tokio::test]
async fn health_checks_succeed_while_requests_use_all_connections() {
    let world = World::with_http(|http| http.max_connections = 2).await;
    let _busy = [begun(&world, 100).await, begun(&world, 100).await];
    assert_contains(&probe(&world).await, "connection: close");
    assert_eq!(world.visit("/readyz").status().await, StatusCode::OK);
    let refused = problem(world.visit("/v1/products").fetch().await, "overloaded").await;
    let detail = "the server has reached the maximum number of connections";
    assert_eq!(refused["detail"], detail);
    let operator = world.key(&[Scope::Ops]).await;
    let mitigations = world.visit("/v1/mitigations").bearer_auth(operator);
    assert_eq!(mitigations.status().await, StatusCode::OK);
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(Raw::connect(world.address).await);
    }
    probe(&world).await;
}

#[tokio::test]
async fn a_connection_ends_at_its_maximum_age_without_failed_requests() {
    let world = World::with_http(|http| http.max_connection_age_seconds = 1).await;
    let mut first = Raw::connect(world.address).await;
    let mut response = String::new();
    while !response.contains("connection: close") {
        first.send(PROBE).await;
        response = first.until("ok\n").await;
    }
    assert_eq!(first.rest().await, "");
    let mut second = NonReadingClient::connect(world.address).await;
    second.get(EMPTY, "").await;
    is_closed_soon(second).await;
}

#[tokio::test]
async fn a_draining_server_moves_its_clients_and_still_serves_them() {
    let world = World::start().await;
    let mut first = Raw::open(world.address, PROBE).await;
    let _ = first.until("ok\n").await;
    let second = client().http2_prior_knowledge().build().unwrap();
    let ask = || second.get(world.url("/healthz")).fetch();
    assert_eq!(ask().await.status(), StatusCode::OK);
    let mut old = NonReadingClient::connect(world.address).await;
    old.get(EMPTY, "").await;
    assert!(!old.is_ok().await, "the response is a redirect");
    world.draining.begin();
    is_closed_soon(old).await;
    for _ in 0..3 {
        assert_eq!(ask().await.status(), StatusCode::OK);
    }
    first.send(PROBE).await;
    let response = first.rest().await;
    assert_contains(&response, "connection: close");
    assert!(response.ends_with("ok\n"), "{response}");
    assert_eq!(world.visit("/healthz").status().await, StatusCode::OK);
}

#[tokio::test]
async fn an_unread_export_releases_its_permit() {
    let world = World::with_http(|http| {
        http.max_streams = 1;
        http.request_timeout_ms = 500;
    })
    .await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    world.product(&key, "A", "active").await;
    let mut holder = NonReadingClient::connect(world.address).await;
    holder.get("/v1/catalog/export", &key).await;
    assert!(holder.is_ok().await);
    // Uploads have their own permits.
    let path = "/v1/products/00000000-0000-7000-8000-000000000000/images";
    let upload = world
        .post_as(&key, path)
        .header("content-type", "image/png");
    assert_eq!(upload.body("x").status().await, StatusCode::NOT_FOUND);
    eventually("the permit is released", SOON, || async {
        let export = world.get_as(&key, "/v1/catalog/export");
        export.status().await == StatusCode::OK
    })
    .await;
}

#[tokio::test]
async fn one_key_cannot_use_all_streams() {
    let world = World::with_http(|http| http.max_streams_per_key = 1).await;
    let keys = [
        world.key(&[Scope::CatalogWrite]).await,
        world.key(&[Scope::CatalogRead]).await,
    ];
    world.product(&keys[0], "A", "active").await;
    let mut holder = NonReadingClient::connect(world.address).await;
    holder.get("/v1/catalog/export", &keys[0]).await;
    assert!(holder.is_ok().await);
    let export = |key: &str| world.get_as(key, "/v1/catalog/export").fetch();
    problem(export(&keys[0]).await, "overloaded").await;
    assert_eq!(export(&keys[1]).await.status(), StatusCode::OK);
}
