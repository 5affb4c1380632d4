//! Adjustments, counts and low-stock thresholds.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases, problem};

use super::shop::stock_shop;
use crate::world::World;

on_both_databases! {
    an_adjustment_requires_the_version_of_its_if_match_header
    each_count_is_applied_or_rejected_alone
}

async fn an_adjustment_requires_the_version_of_its_if_match_header(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    let tag = shop
        .request(Method::GET, "/v1/stock/LAMP")
        .fetch()
        .await
        .headers()["etag"]
        .clone();
    let adjust = |tag: reqwest::header::HeaderValue| {
        let request = shop.request(Method::POST, "/v1/stock/LAMP/adjustments");
        let request = request.header("if-match", tag);
        request.json(&json!({"delta": 1})).fetch()
    };
    let changed = adjust(tag.clone()).await;
    assert_eq!(changed.status(), StatusCode::OK);
    assert_ne!(changed.headers()["etag"], tag);
    let stale = adjust(tag).refused(412, "precondition-failed").await;
    assert_eq!(stale["current_version"], 2);
    let foreign = adjust("\"1.1\"".parse().unwrap()).await;
    problem(foreign, "precondition-failed").await;
    assert_eq!(shop.quantities("LAMP").await, (4, 0, 4));
}

async fn each_count_is_applied_or_rejected_alone(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    shop.create_reservation("LAMP", 2).await;
    let mut lines = vec![
        json!({"sku": "LAMP"}),
        json!({"sku": "NONE", "on_hand": 1}),
        json!({"sku": "LAMP", "on_hand": 1}),
        json!({"sku": "LAMP", "on_hand": 9, "expected": 4}),
        json!({"sku": "LAMP", "on_hand": 7.0, "expected": 1}),
    ];
    // More than one transaction, with a repeated SKU.
    lines.extend(
        (0..=500).map(|n| json!({"sku": "VASE", "on_hand": n, "expected": (n - 1).max(0)})),
    );
    let expected = json!([
        {"line": 1, "reason": {"invalid": "/on_hand is required"}},
        {"line": 2, "reason": "unknown_sku"},
        {"line": 4, "reason": {"conflict": {"on_hand": 1}}},
        {"summary": {"updated": 502, "unchanged": 1, "superseded": 0, "failed": 3}},
    ]);
    assert_eq!(shop.post_ndjson("/v1/stock-counts", &lines).await, expected);
    assert_eq!(shop.quantities("LAMP").await, (7, 2, 5));
    assert_eq!(shop.quantities("VASE").await, (500, 0, 500));
    assert_eq!(shop.world.stock.row("NONE").await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_low_stock_threshold_is_set() {
    let shop = stock_shop(World::start().await).await;
    shop.receive("LAMP", 3).await;
    let request = shop.request(Method::PATCH, "/v1/stock/LAMP");
    let response = request.json(&json!({"low_stock": 5}));
    let response: Value = response.read_json().await;
    assert_eq!(response["low_stock"], 5);
    assert_eq!(response["version"], 2);
}
