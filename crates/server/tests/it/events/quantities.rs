//! The event `quantity.changed`. Each case runs on both databases.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{assert_contains, eventually, id_of, on_both_databases};

use crate::deployment::Deployment;
use crate::process::{DEADLINE, new_key};
use crate::server::{Server, product};
use crate::site::Site;
use crate::webhook::Webhook;

on_both_databases! {
    every_change_of_an_offer_is_announced
    sales_are_merged_and_the_last_one_survives_a_crash
    safety_stock_is_announced_and_evicts_no_page
    only_those_who_ask_for_quantities_get_them
}

const TYPE: &str = "quantity.changed";

/// A client that polls the topic.
struct Reader {
    cursor: String,
    marks: u32,
}

impl Reader {
    async fn start(shop: &Deployment) -> Self {
        let mut reader = Self {
            cursor: "now".to_owned(),
            marks: 0,
        };
        reader.page(shop, "topic=quantity").await;
        reader
    }

    async fn page(&mut self, shop: &Deployment, query: &str) -> Vec<Value> {
        let page = shop
            .get(&format!("/v1/changes?{query}&after={}", self.cursor))
            .await;
        page["next_cursor"]
            .as_str()
            .expect("a cursor")
            .clone_into(&mut self.cursor);
        page["items"].as_array().expect("items").clone()
    }

    /// Waits until all writes so far are announced, and returns their changes. A new product marks
    /// their end.
    async fn catch_up(&mut self, shop: &Deployment) -> Vec<Value> {
        self.marks += 1;
        let mark = format!("MARK-{}", self.marks);
        shop.product(&mark).await;
        let mut changes: Vec<Value> = Vec::new();
        while !changes.iter().any(|change| change["key"] == mark) {
            let page = self.page(shop, "topic=quantity").await;
            assert!(!page.is_empty(), "{mark} is not announced");
            changes.extend(page);
        }
        changes.retain(|change| change["key"] != mark);
        changes
    }

    async fn expect(&mut self, shop: &Deployment, skus: &str) {
        let changes = self.catch_up(shop).await;
        let announced: BTreeSet<_> = changes
            .iter()
            .filter_map(|change| change["key"].as_str())
            .collect();
        assert_eq!(announced, skus.split_whitespace().collect());
    }
}

async fn reserve(server: &Server, sku: &str) -> Value {
    server
        .post(
            "/v1/reservations",
            json!({"lines": [{"sku": sku, "quantity": 1}]}),
        )
        .await
}

/// Each SKU is named after what happens to it, so that one announcement checks them all.
async fn every_change_of_an_offer_is_announced(site: Site) {
    let shop = Deployment::start(site, "").await;
    let mut reader = Reader::start(&shop).await;
    let edits = [
        ("ARCHIVED", json!({"status": "archived"})),
        ("DRAFT", json!({"status": "draft"})),
        ("DISABLED", json!({"enabled": false})),
        ("UNTRACKED", json!({"track_stock": false})),
        ("RENAMED", json!({"sku": "NEW-NAME"})),
        ("REPRICED", json!({"regular_price": 7, "name": "Other"})),
    ];
    let mut paths = Vec::new();
    for (sku, _) in &edits {
        paths.push(format!("/v1/products/{}", shop.product(sku).await));
    }
    let deleted = shop.product("DELETED").await;
    for sku in ["SOLD", "RELEASED", "RECEIVED", "SHARED", "BACKORDER"] {
        shop.product(sku).await;
        shop.adjust(sku, 10).await;
    }
    for (sku, component) in [
        ("KIT-ARCHIVED", "ARCHIVED"),
        ("KIT-UNTRACKED", "UNTRACKED"),
        ("KIT-REPRICED", "REPRICED"),
        ("KIT-SOLD", "SOLD"),
        ("TWIN-1", "SHARED"),
        ("TWIN-2", "SHARED"),
    ] {
        let mut bundle = product(sku);
        bundle["components"] = json!([{"sku": component, "quantity": 1}]);
        shop.post("/v1/products", bundle).await;
    }
    let cart = reserve(&shop, "RELEASED").await;
    reader.catch_up(&shop).await;

    for (path, (_, edit)) in paths.iter().zip(edits) {
        shop.patch(path, edit).await;
    }
    shop.delete(&format!("/v1/products/{deleted}")).await;
    reserve(&shop, "SOLD").await;
    reserve(&shop, "TWIN-1").await;
    shop.post(
        &format!("/v1/reservations/{}/release", id_of(&cart)),
        Value::Null,
    )
    .await;
    shop.adjust("RECEIVED", 1).await;
    shop.patch("/v1/stock/BACKORDER", json!({"backorder_limit": 5}))
        .await;
    let expected =
        "ARCHIVED KIT-ARCHIVED DRAFT DISABLED UNTRACKED KIT-UNTRACKED RENAMED NEW-NAME DELETED
        SOLD KIT-SOLD SHARED TWIN-1 TWIN-2 RELEASED RECEIVED BACKORDER";
    reader.expect(&shop, expected).await;

    shop.patch(&paths[0], json!({"status": "active"})).await;
    reader.expect(&shop, "ARCHIVED KIT-ARCHIVED").await;
}

async fn sales_are_merged_and_the_last_one_survives_a_crash(site: Site) {
    let mut shop = Deployment::start(site, "").await;
    let mut reader = Reader::start(&shop).await;
    let mut second = None;
    if !shop.site.is_sqlite() {
        let command = shop.command().env("STANCHION_SEARCH__ENABLED", "false");
        second = Some(shop.serve(command).await);
    }
    shop.product("LAMP").await;
    shop.adjust("LAMP", 1_000_000).await;
    let mut versions = Vec::new();
    let sell = async {
        while versions.len() < 3 {
            reserve(&shop, "LAMP").await;
            reserve(second.as_ref().unwrap_or(&shop.server), "LAMP").await;
            let page = reader.page(&shop, "topic=quantity&wait_seconds=0").await;
            versions.extend(page.iter().filter_map(|change| change["version"].as_i64()));
        }
    };
    tokio::time::timeout(DEADLINE, sell)
        .await
        .expect("announcements while sales go on");
    // A version is a time in microseconds.
    assert!(versions[2] - versions[0] >= 750_000, "{versions:?}");
    drop(second);
    reader.catch_up(&shop).await;

    reserve(&shop, "LAMP").await;
    shop.crash().await;
    reader.expect(&shop, "LAMP").await;
}

async fn safety_stock_is_announced_and_evicts_no_page(site: Site) {
    let shop = Deployment::start(site, "").await;
    let mut reader = Reader::start(&shop).await;
    let path = format!("/v1/products/{}", shop.product("LAMP").await);
    shop.adjust("LAMP", 100).await;
    reader.catch_up(&shop).await;
    // A busy machine can make the cache stale once, whereas an eviction would happen every time.
    for units in 1..=5 {
        shop.json(&path).await;
        shop.put(
            "/v1/stock-settings",
            json!({"low_stock": 0, "safety_stock": units}),
        )
        .await;
        shop.until("/v1/stock/LAMP", |stock| stock["offerable"] == 100 - units)
            .await;
        reader.expect(&shop, "LAMP").await;
        let page = shop.visit(&path).send().await;
        if page.expect("a response").headers()["cache-status"] == "stanchion; hit" {
            return;
        }
    }
    panic!("each announcement has evicted the page");
}

async fn only_those_who_ask_for_quantities_get_them(site: Site) {
    let all = Webhook::start().await;
    let market = Webhook::start().await;
    let hanging = Webhook::start().await;
    hanging.respond(|_| None);
    let sections = [
        all.section("all", "*"),
        market.section("market", TYPE),
        hanging.section("hanging", "quantity.*"),
    ];
    let shop = Deployment::start(site, &sections.concat()).await;
    let mut reader = Reader::start(&shop).await;
    let id = shop.product("LAMP").await;
    let data = market.event(TYPE, "LAMP").await["data"].take();
    assert_eq!(
        data,
        json!({"key": "LAMP", "version": data["version"], "product_id": id})
    );
    eventually("a request hangs", DEADLINE, async || {
        !hanging.requests().is_empty()
    })
    .await;

    // Events with the same subject arrive in order, so the other one would be here by now.
    shop.adjust("LAMP", 10).await;
    all.event("stock.available", "LAMP").await;
    assert!(all.accepted().iter().all(|event| event["type"] != TYPE));
    let changes = reader.page(&shop, "wait_seconds=0").await;
    let topics: BTreeSet<_> = changes
        .iter()
        .filter_map(|change| change["topic"].as_str())
        .collect();
    assert_eq!(topics, ["category", "product", "stock"].into());

    let key = new_key(shop.command(), "changes:read,webhooks:admin").await;
    let webhook = json!({"url": "https://market.example/hook", "types": [TYPE]});
    for request in [
        shop.get_as(&key, "/v1/changes?topic=quantity&after=now"),
        shop.request_as(&key, Method::PUT, "/v1/webhooks/other")
            .json(&webhook),
    ] {
        let response = request.send().await.expect("a response");
        assert_eq!(response.status(), 403);
        assert_contains(&response.text().await.expect("a body"), "stock:read");
    }
}
