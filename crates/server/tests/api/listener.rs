//! Protocols and shutdown.

use std::time::Duration;

use axum::extract::Request;
use axum::routing::post;
use reqwest::{ClientBuilder, Response, StatusCode, Version};
use stanchion_testkit::{Certificate, Fetch as _, TempDir, assert_contains, problem};
use stanchion_web::auth::Scope;
use stanchion_web::{Drained, HttpConfig, Listener};
use tokio_util::sync::CancellationToken;

use crate::raw::Raw;
use crate::world::{SOON, World, client, header};

/// Lists the products, and checks that the client gets them with this version of HTTP.
async fn list(world: &World, client: ClientBuilder, version: Version) -> Response {
    let client = client.build().unwrap();
    let response = client.get(world.url("/v1/products")).fetch().await;
    assert_eq!(response.status(), StatusCode::OK);
    assert_eq!(response.version(), version);
    response
}

#[tokio::test]
async fn http_1_and_http_2_are_spoken_without_tls() {
    let world = World::start().await;
    list(&world, client().http1_only(), Version::HTTP_11).await;
    list(&world, client().http2_prior_knowledge(), Version::HTTP_2).await;
}

#[tokio::test]
async fn http_1_and_http_2_are_spoken_over_tls_with_hsts() {
    let directory = TempDir::new().unwrap();
    let certificate = Certificate::for_loopback();
    let [chain, key] = ["chain.pem", "key.pem"].map(|name| directory.path().join(name));
    std::fs::write(&chain, &certificate.certificate).unwrap();
    std::fs::write(&key, &certificate.key).unwrap();
    let world = World::with_http(|http| {
        http.tls_certificate = Some(chain);
        http.tls_key = Some(key);
    })
    .await;
    let authority = reqwest::Certificate::from_pem(certificate.authority.as_bytes()).unwrap();
    let trusting = || client().tls_certs_only([authority.clone()]);
    for response in [
        list(&world, trusting().http1_only(), Version::HTTP_11).await,
        list(&world, trusting(), Version::HTTP_2).await,
    ] {
        let hsts = header(&response, "strict-transport-security");
        assert_eq!(hsts, "max-age=31536000");
    }
    let plain = format!("http://127.0.0.1:{}/healthz", world.address.port());
    assert!(client().build().unwrap().get(plain).send().await.is_err());
}

#[tokio::test]
async fn a_certificate_without_its_key_is_refused() {
    let http = HttpConfig {
        tls_certificate: Some("chain.pem".into()),
        ..HttpConfig::default()
    };
    let bound = Listener::bind("127.0.0.1:0".parse().unwrap(), &http).await;
    assert!(bound.err().unwrap().to_string().contains("tls_key"));
}

/// Sends the headers of a request, and waits until the handler expects the body.
pub(crate) async fn begun(world: &World, length: usize) -> Raw {
    let key = world.key(&[Scope::CatalogWrite]).await;
    let head = format!(
        "POST /v1/catalog/import HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {key}\r\n\
         content-type: application/x-ndjson\r\ncontent-length: {length}\r\n\r\nbad\n"
    );
    let mut raw = Raw::open(world.address, head).await;
    let _ = raw.until("\"line\":1").await;
    raw
}

#[tokio::test]
async fn requests_in_flight_are_completed_before_the_server_stops() {
    let mut world = World::start().await;
    let mut raw = begun(&world, 8).await;
    let mut idle = Raw::connect(world.address).await;
    world.draining.begin();
    problem(world.visit("/readyz").fetch().await, "unavailable").await;
    world.stop.cancel();
    assert_eq!(idle.rest().await, "", "an idle connection is closed");
    raw.send("bad\n").await;
    let response = raw.rest().await;
    assert_contains(&response, "\"line\":2");
    assert_contains(&response, "summary");
    let served = world.served.take().unwrap();
    let drained = tokio::time::timeout(SOON, served).await.unwrap().unwrap();
    assert_eq!(drained, Drained::Clean);
    assert!(tokio::net::TcpStream::connect(world.address).await.is_err());
}

#[tokio::test]
async fn a_hanging_request_is_aborted_after_the_drain_timeout() {
    let mut world = World::with_http(|http| http.drain_timeout_ms = 100).await;
    let mut raw = begun(&world, 1000).await;
    world.stop.cancel();
    let served = world.served.take().unwrap();
    let drained = tokio::time::timeout(Duration::from_secs(5), served)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(drained, Drained::Cut(1));
    assert!(!raw.rest().await.contains("summary"));
}

#[tokio::test]
async fn a_body_that_waits_for_its_handler_blocks_no_other_one_of_its_http_2_connection() {
    let stall = async |_request: Request| std::future::pending::<()>().await;
    let router = axum::Router::new()
        .route("/stall", post(stall))
        .route("/read", post(async |_body: String| {}));
    let listener = Listener::bind("127.0.0.1:0".parse().unwrap(), &HttpConfig::default())
        .await
        .unwrap();
    let base = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(listener.serve(router, CancellationToken::new()));
    let client = client().http2_prior_knowledge().build().unwrap();
    let send = |path: &str| {
        client
            .post(format!("{base}{path}"))
            .body("x".repeat(2 << 20))
    };
    assert_eq!(send("/read").status().await, StatusCode::OK);
    tokio::spawn(send("/stall").send());
    for _ in 0..3 {
        assert_eq!(send("/read").timeout(SOON).status().await, StatusCode::OK);
    }
}
