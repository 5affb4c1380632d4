use reqwest::{Method, StatusCode};
use stanchion_testkit::eventually;
use stanchion_web::auth::Scope;

use crate::limits::half_a_post;
use crate::raw::Raw;
use crate::world::{Fetch as _, SOON, World, problem};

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
        .get("/v1/products")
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
