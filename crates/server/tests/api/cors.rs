use reqwest::{Method, StatusCode};
use serde_json::Value;
use stanchion_testkit::{Fetch as _, eventually, in_repository, problem};
use stanchion_web::auth::Scope;

use crate::limits::half_a_post;
use crate::raw::Raw;
use crate::world::{SOON, World, header};

fn preflight(world: &World, origin: &str) -> reqwest::RequestBuilder {
    world
        .request(Method::OPTIONS, "/v1/products")
        .header("origin", origin)
        .header("access-control-request-method", "POST")
        .header(
            "access-control-request-headers",
            "authorization,idempotency-key",
        )
}

#[tokio::test]
async fn without_configuration_no_origin_is_allowed() {
    let world = World::start().await;
    let refused = preflight(&world, "https://shop.example").fetch().await;
    assert!(
        !refused
            .headers()
            .contains_key("access-control-allow-origin")
    );
    problem(refused, "method-not-allowed").await;
}

#[tokio::test]
async fn only_the_configured_origins_are_allowed() {
    let world =
        World::with_http(|http| http.cors_origins = vec!["https://shop.example".to_owned()]).await;
    let allowed = preflight(&world, "https://shop.example").fetch().await;
    assert_eq!(allowed.status(), StatusCode::OK);
    assert_eq!(
        allowed.headers()["access-control-allow-origin"],
        "https://shop.example"
    );
    assert!(
        !allowed
            .headers()
            .contains_key("access-control-allow-credentials")
    );
    let other = preflight(&world, "https://shop.example.evil.example")
        .fetch()
        .await;
    assert!(!other.headers().contains_key("access-control-allow-origin"));
    let plain = world
        .visit("/v1/products")
        .header("origin", "https://shop.example")
        .fetch()
        .await;
    let exposed = plain.headers()["access-control-expose-headers"]
        .to_str()
        .unwrap();
    assert!(
        exposed.contains("etag") && exposed.contains("x-request-id"),
        "{exposed}"
    );
}

#[tokio::test]
async fn preflights_count_as_requests_in_progress() {
    let world = World::with_http(|http| {
        http.cors_origins = vec!["*".to_owned()];
        http.max_in_flight = 1;
    })
    .await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let mut holder = Raw::connect(world.address).await;
    holder.send(half_a_post(&key)).await;
    let status = || async { preflight(&world, "https://shop.example").status().await };
    let is_refused = || async { status().await == StatusCode::SERVICE_UNAVAILABLE };
    eventually("the only permit is in use", SOON, is_refused).await;
    let refused = preflight(&world, "https://shop.example").fetch().await;
    problem(refused, "overloaded").await;
    drop(holder);
    let is_allowed = || async { status().await == StatusCode::OK };
    eventually("the permit is released", SOON, is_allowed).await;
}

/// Collects the request headers and the response headers of a part of the OpenAPI document.
fn headers_of(value: &Value, sent: &mut Vec<String>, read: &mut Vec<String>) {
    if value["in"] == "header" {
        sent.extend(value["name"].as_str().map(str::to_owned));
    }
    read.extend(
        value["headers"]
            .as_object()
            .into_iter()
            .flat_map(|headers| headers.keys().cloned()),
    );
    // A body can have a property named `headers`.
    let fields = value
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(name, field)| (name != "properties").then_some(field));
    for child in fields.chain(value.as_array().into_iter().flatten()) {
        headers_of(child, sent, read);
    }
}

#[tokio::test]
async fn browsers_can_send_and_read_every_documented_header() {
    let world = World::with_http(|http| http.cors_origins = vec!["*".to_owned()]).await;
    let mut sent = Vec::new();
    let mut read = Vec::new();
    headers_of(
        &world.visit("/openapi.json").read_json().await,
        &mut sent,
        &mut read,
    );
    for file in std::fs::read_dir(in_repository("docs")).unwrap() {
        let path = file.unwrap().path();
        // This page has no requests, and `.ci/run --since` does not run this test for it.
        if path.ends_with("benchmarks.md") {
            continue;
        }
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let options = text
            .split(" -H ")
            .skip(1)
            .filter_map(|option| option.split_once(':'));
        sent.extend(options.map(|(name, _)| name.trim_start_matches(['"', '\'']).to_owned()));
    }
    // Browsers set this one themselves.
    sent.retain(|name| name != "Origin");
    // Browsers expose this one without a rule.
    read.retain(|name| name != "Cache-Control");
    let allowed = preflight(&world, "https://shop.example").fetch().await;
    let exposed = world
        .visit("/v1/products")
        .header("origin", "https://shop.example");
    for (names, rule) in [
        (sent, header(&allowed, "access-control-allow-headers")),
        (
            read,
            header(&exposed.fetch().await, "access-control-expose-headers"),
        ),
    ] {
        assert!(!names.is_empty());
        for name in names {
            assert!(
                rule.split(',')
                    .any(|listed| listed.eq_ignore_ascii_case(&name)),
                "{name}: {rule}"
            );
        }
    }
}
