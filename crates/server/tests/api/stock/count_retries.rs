//! Retries of stock counts with an idempotency key.

use futures_util::stream::{self, StreamExt as _};
use reqwest::{Body, Method, Response};
use serde_json::{Value, json};
use stanchion_stock::COUNT_CHUNK;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};

use super::shop::stock_shop;
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    a_retried_count_does_not_bring_back_shipped_units
    the_retry_of_a_broken_stream_applies_the_rest_as_of_the_first_attempt
}

fn line(sku: &str, on_hand: i64) -> String {
    format!("{}\n", json!({"sku": sku, "on_hand": on_hand}))
}

async fn count(shop: &Shop, key: &str, body: impl Into<Body>) -> Response {
    let request = shop.request(Method::POST, "/v1/stock-counts");
    let request = request.header("content-type", "application/x-ndjson");
    let request = request.header("idempotency-key", key);
    request.body(body).fetch().await
}

/// Sends counts, and returns the numbers of updated and of superseded lines.
async fn summary(shop: &Shop, key: &str, body: &str) -> Value {
    let response = count(shop, key, body.to_owned()).await;
    let text = response.text().await.unwrap();
    let last: Value = text.lines().last().unwrap().parse().unwrap();
    assert_eq!(last["summary"]["failed"], 0, "{last}");
    json!([last["summary"]["updated"], last["summary"]["superseded"]])
}

async fn ship(shop: &Shop, sku: &str, units: i64) {
    let path = format!("{}/fulfill", shop.create_reservation(sku, units).await);
    shop.post_once(&path, Some(sku), json!({})).ok().await;
}

async fn a_retried_count_does_not_bring_back_shipped_units(world: World) {
    let shop = stock_shop(world).await;
    let body = line("LAMP", 3) + &line("LAMP", 12);
    assert_eq!(summary(&shop, "monday", &body).await, json!([2, 0]));
    ship(&shop, "LAMP", 5).await;
    assert_eq!(summary(&shop, "monday", &body).await, json!([0, 2]));
    let other = count(&shop, "monday", body.clone() + &line("LAMP", 20));
    other.refused(422, "idempotency-key-reused").await;
    assert_eq!(shop.quantities("LAMP").await, (7, 0, 7));
    assert_eq!(summary(&shop, "tuesday", &body).await, json!([2, 0]));
    assert_eq!(shop.quantities("LAMP").await, (12, 0, 12));
}

async fn the_retry_of_a_broken_stream_applies_the_rest_as_of_the_first_attempt(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("VASE", 4).await;
    // One transaction of counts, and more bytes than the server compares. The rejected line makes
    // the response begin.
    let start = line("LAMP", 12).repeat(COUNT_CHUNK) + &" ".repeat(300_000) + "\n";
    let sent = Ok::<_, std::io::Error>(start.clone() + "nonsense\n");
    let unfinished = stream::iter([sent]).chain(stream::pending());
    let first = count(&shop, "monday", Body::wrap_stream(unfinished)).await;
    assert_eq!(shop.quantities("LAMP").await, (12, 0, 12));
    drop(first);
    ship(&shop, "LAMP", 5).await;
    ship(&shop, "VASE", 1).await;
    let whole = start + &line("VASE", 9);
    let expected = json!([1, COUNT_CHUNK]);
    assert_eq!(summary(&shop, "monday", &whole).await, expected);
    assert_eq!(shop.quantities("LAMP").await, (7, 0, 7));
    assert_eq!(shop.quantities("VASE").await, (8, 0, 8));
}
