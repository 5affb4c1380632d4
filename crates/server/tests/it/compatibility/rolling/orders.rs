//! The events of an order are still waiting when the shop is rolled back.

use std::path::Path;

use serde_json::{Value, json};
use stanchion_testkit::id_of;

use super::super::release::Release;
use super::super::shop::{SampleShop, stop};
use super::{binaries, product, start_server};
use crate::process::succeed;
use crate::site::Site;
use crate::webhook::Webhook;

const WEBHOOK: &str = "/v1/webhooks/backend";

#[tokio::test]
#[ignore = "needs PostgreSQL and git"]
async fn slow_the_previous_release_skips_order_events_and_a_replay_recovers_them() {
    let [old, new] = binaries();
    for site in [Site::new(), Site::on_empty_postgres().await] {
        rehearse(site, &old, &new).await;
    }
}

async fn rehearse(site: Site, old: &Path, new: &Path) {
    let shop = SampleShop::new(site, old, Release::previous().path("")).await;
    let api_key = shop.install().await;
    succeed(shop.command_of(new).arg("migrate")).await;
    let server = start_server(&shop, 0, new, &api_key).await;
    let backend = Webhook::start().await;
    backend.respond(|_| Some(503));
    server.post("/v1/products", product("LAMP", 5)).await;
    let types = ["order.*", "reservation.*", "product.created"];
    let webhook = json!({"url": backend.url, "types": types});
    server.put(WEBHOOK, webhook).await;
    let start = server.get("/v1/changes?after=now").await["next_cursor"].take();
    let lines = json!({"lines": [{"sku": "LAMP", "quantity": 1}]});
    let cart = server.post("/v1/reservations", lines).await;
    for step in ["confirm", "release"] {
        let path = format!("/v1/reservations/{}/{step}", id_of(&cart));
        server.post(&path, Value::Null).await;
    }
    server.until(WEBHOOK, |status| status["backlog"] == 2).await;
    stop(&server).await;

    backend.respond(|_| Some(204));
    let server = start_server(&shop, 0, old, &api_key).await;
    let later = server.post("/v1/products", product("LATER", 1)).await;
    let event = backend.event("product.created", id_of(&later)).await;
    server.until(WEBHOOK, |status| status["backlog"] == 0).await;
    assert_eq!(backend.accepted(), [event]);
    let path = format!("/v1/changes?after={}", start.as_str().expect("a cursor"));
    let changes = server.get(&path).await;
    let changes = changes["items"].as_array().expect("items");
    assert!(changes.iter().any(|change| change["key"] == later["id"]));
    assert!(changes.iter().all(|change| change["key"] != cart["id"]));
    stop(&server).await;

    let server = start_server(&shop, 0, new, &api_key).await;
    let since = json!({"since": cart["created_at"]});
    server.post(&format!("{WEBHOOK}/replay"), since).await;
    backend.event("order.canceled", id_of(&cart)).await;
    stop(&server).await;
}
