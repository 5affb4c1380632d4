//! The events `order.*`. Each case runs on both databases.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_contains, eventually, id_of, on_both_databases};

use crate::deployment::Deployment;
use crate::process::{DEADLINE, new_key};
use crate::server::status;
use crate::site::Site;
use crate::webhook::Webhook;

on_both_databases! {
    the_steps_of_an_order_are_sent_and_can_be_replayed
    only_those_who_ask_for_orders_and_may_read_them_get_them
}

/// Stocks lamps, and creates an order for four of them.
async fn order_lamps(shop: &Deployment) -> Value {
    shop.product("LAMP").await;
    shop.adjust("LAMP", 10).await;
    let cart = shop.post("/v1/reservations", lamps(4)).await;
    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    shop.post(&confirm, Value::Null).await
}

fn lamps(quantity: i64) -> Value {
    json!({"lines": [{"sku": "LAMP", "quantity": quantity}]})
}

async fn accepted(webhook: &Webhook, count: usize) -> Vec<Value> {
    let has_all = async || webhook.accepted().len() >= count;
    eventually(&format!("{count} events"), DEADLINE, has_all).await;
    webhook.accepted()
}

async fn the_steps_of_an_order_are_sent_and_can_be_replayed(site: Site) {
    let backend = Webhook::start().await;
    let shop = Deployment::start(site, &backend.section("backend", "order.*")).await;
    shop.until("/v1/webhooks/backend", |status| status["backlog"] == 0)
        .await;
    let order = order_lamps(&shop).await;
    let id = id_of(&order);
    let path = format!("/v1/reservations/{id}");
    shop.patch(&path, json!({"locations": ["default"]})).await;
    shop.fulfill(id, lamps(3)).await;
    shop.post(&format!("{path}/release"), Value::Null).await;
    let mut parcel = lamps(2);
    parcel["restock"] = json!(false);
    let request = shop.request(Method::POST, &format!("{path}/returns"));
    let request = request.header("idempotency-key", "return").json(&parcel);
    assert_eq!(status(request).await, 200);

    let events = accepted(&backend, 5).await;
    let steps = ["confirmed", "updated", "fulfilled", "canceled", "returned"];
    for ((event, step), version) in events.iter().zip(steps).zip(2..) {
        assert_eq!(event["type"], format!("order.{step}"));
        assert_eq!(event["subject"], id);
        assert_eq!(event["data"], json!({"key": id, "version": version}));
    }
    assert_eq!(
        shop.get(&path).await["totals"],
        json!([{"sku": "LAMP", "ordered": 4, "canceled": 1, "fulfilled": 3, "returned": 2}])
    );

    let since = json!({"since": order["created_at"]});
    shop.post("/v1/webhooks/backend/replay", since).await;
    assert_eq!(accepted(&backend, 10).await[5..], events);
}

async fn only_those_who_ask_for_orders_and_may_read_them_get_them(site: Site) {
    let all = Webhook::start().await;
    let url = "https://shop.example/admin/orders/{reference}";
    let config = format!("stock.order_url = '{url}'\n{}", all.section("all", "*"));
    let shop = Deployment::start(site, &config).await;
    let start = shop.get("/v1/changes?after=now").await["next_cursor"].take();
    let start = start.as_str().expect("a cursor");
    let order = order_lamps(&shop).await;

    let path = format!("/v1/changes?topic=order&after={start}");
    let change = shop.get(&path).await["items"][0].take();
    assert_eq!(
        change,
        json!({"topic": "order", "key": order["id"], "version": 2, "kind": "created", "time": change["time"]})
    );
    let changes = shop.get(&format!("/v1/changes?after={start}")).await;
    let changes = changes["items"].as_array().expect("items");
    assert!(changes.iter().all(|change| change["key"] != order["id"]));
    let later = shop.product("LATER").await;
    all.event("product.created", &later).await;
    shop.until("/v1/webhooks/all", |status| status["backlog"] == 0)
        .await;
    let events = all.accepted();
    assert!(events.iter().all(|event| event["subject"] != order["id"]));

    let settings = shop.get("/v1/stock-settings").await;
    assert_eq!(settings["order_url"], url);
    assert_eq!(
        shop.put("/v1/stock-settings", settings).await["order_url"],
        url
    );

    let key = new_key(shop.command(), "catalog:write,changes:read,webhooks:admin").await;
    let webhook = json!({"url": "https://backend.example/hook", "types": ["order.canceled"]});
    for request in [
        shop.get_as(&key, "/v1/changes?topic=order&after=now"),
        shop.get_as(&key, "/v1/stock-settings"),
        shop.request_as(&key, Method::PUT, "/v1/webhooks/other")
            .json(&webhook),
    ] {
        let response = request.fetch().await;
        assert_eq!(response.status(), 403);
        assert_contains(&response.text().await.expect("a body"), "stock:read");
    }
}
