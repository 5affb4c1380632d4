//! Webhooks that send over HTTP. Each case runs on both databases.

use std::collections::HashSet;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{
    assert_contains, eventually, hold, id_of, on_both_databases, small_or_large,
};

use crate::deployment::Deployment;
use crate::process::{DEADLINE, finish, succeed};
use crate::server::product_lines;
use crate::site::Site;
use crate::webhook::{Request, Webhook};

on_both_databases! {
    changes_become_events
    an_outage_and_a_crash_lose_nothing_and_keep_the_order
    a_rejected_event_is_set_aside_and_stops_no_other
    more_rejected_events_than_fit_in_memory_do_not_block_the_next_one
    a_type_with_a_dead_backend_holds_up_no_later_event
    a_wrong_secret_sets_nothing_aside_and_ends_in_a_gap_after_the_retention
    a_receiver_can_ask_for_a_pause_that_keeps_the_cursor
    a_hanging_endpoint_delays_nothing_else_and_can_be_skipped
    a_restored_copy_is_paused_and_then_reports_a_gap
}

async fn rename(shop: &Deployment, id: &str, name: &str) {
    let path = format!("/v1/products/{id}");
    shop.patch(&path, json!({"name": name})).await;
}

/// Waits until the first webhook fulfills a condition, and returns it.
async fn webhook(shop: &Deployment, condition: impl Fn(&Value) -> bool) -> Value {
    shop.until("/v1/webhooks", |list| condition(&list["items"][0]))
        .await["items"][0]
        .clone()
}

async fn changes_become_events(site: Site) {
    let all = Webhook::start().await;
    let stock = Webhook::start().await;
    let shop = Deployment::start(
        site,
        &(all.section("all", "*") + &stock.section("stock", "stock.*")),
    )
    .await;
    let id = shop.product("A-1").await;
    let event = all.event("product.created", &id).await;
    assert_eq!(event["specversion"], "1.0");
    let data = json!({"key": id, "version": 1, "slug": "product-a-1"});
    assert_eq!(event["data"], data);
    all.event("category.created", "tests").await;
    // Events about different subjects arrive in any order.
    let request = all
        .requests()
        .into_iter()
        .find(|request| request.event == event);
    let headers = request.expect("a request").headers;
    assert_eq!(headers["content-type"], "application/json");
    assert_eq!(headers["webhook-id"], id_of(&event));

    stock_changes_its_level(&shop, &all, &stock).await;
    for kind in ["stock.available", "stock.short"] {
        assert_eq!(stock.event(kind, "A-1").await["data"]["product_id"], id);
    }

    let other = shop.product("B-2").await;
    let path = format!("/v1/products/{other}");
    shop.patch(&path, json!({"slug": "lamp"})).await;
    shop.delete(&path).await;
    let renamed = json!({"key": other, "version": 2, "slug": "lamp", "former_slug": "product-b-2"});
    assert_eq!(all.event("product.updated", &other).await["data"], renamed);
    let deleted = json!({"key": other, "version": 3, "slug": "lamp"});
    assert_eq!(all.event("product.deleted", &other).await["data"], deleted);
    let shown = webhook(&shop, |status| status["backlog"] == 0).await;
    assert_eq!(shown["connection"], "connected");
    assert_eq!(shown["last_error"], Value::Null);
    assert!(!shown.to_string().contains("secret-path"), "{shown}");
}

async fn stock_changes_its_level(shop: &Deployment, all: &Webhook, stock: &Webhook) {
    let untracked = json!({"sku": "U-1", "name": "Gift card", "categories": ["gifts"], "track_stock": false,
        "regular_price": 1, "currency": "EUR"});
    shop.post("/v1/products", untracked).await;
    for (sku, delta) in [("U-1", 1), ("U-1", -1), ("A-1", 5)] {
        shop.adjust(sku, delta).await;
    }
    shop.patch("/v1/stock/A-1", json!({"low_stock": 2})).await;
    let reserve = |quantity, ttl| json!({"lines": [{"sku": "A-1", "quantity": quantity}], "ttl_seconds": ttl});
    shop.post("/v1/reservations", reserve(4, 600)).await;
    let short = shop.post("/v1/reservations", reserve(1, 1)).await;
    all.event("reservation.expired", id_of(&short)).await;
    let levels = || {
        let events = stock.accepted().into_iter();
        let mut types: Vec<Value> = events.map(|event| event["type"].clone()).collect();
        types.dedup();
        types
    };
    eventually("the stock returns", DEADLINE, || async {
        levels().len() >= 4
    })
    .await;
    assert_eq!(
        levels(),
        ["stock.available", "stock.low", "stock.out", "stock.low"]
    );
    shop.adjust("A-1", -2).await;
    stock.event("stock.short", "A-1").await;
}

async fn an_outage_and_a_crash_lose_nothing_and_keep_the_order(site: Site) {
    let hook = Webhook::start().await;
    // A redirect is a failure like any other.
    hook.respond(|_| Some(307));
    let mut shop = Deployment::start(site, &hook.section("shop", "product.*")).await;
    let first = shop.product("A-1").await;
    let timestamp = |request: &Request| request.headers["webhook-timestamp"].clone();
    eventually("a retry has a new timestamp", DEADLINE, || async {
        let timestamps: HashSet<_> = hook.requests().iter().map(timestamp).collect();
        timestamps.len() > 1
    })
    .await;
    hook.respond(|_| Some(503));
    let second = shop.product("B-2").await;
    for version in 2..=10 {
        rename(&shop, &first, &format!("Lamp {version}")).await;
        rename(&shop, &second, &format!("Desk {version}")).await;
    }
    let shown = webhook(&shop, |status| {
        status["last_error"].to_string().contains("503")
    })
    .await;
    assert_eq!(shown["connection"], "failing");
    assert_eq!(shown["backlog"], 20);
    assert!(shown["lag_seconds"].as_f64() > Some(0.2), "{shown}");

    shop.crash().await;
    hook.respond(|_| Some(204));
    let _standby = shop.serve(shop.command()).await;
    webhook(&shop, |status| status["backlog"] == 0).await;
    for id in [&first, &second] {
        let mut events = hook.accepted();
        events.retain(|event| event["subject"] == *id);
        let versions = events.iter().map(|event| event["data"]["version"].clone());
        assert_eq!(versions.collect::<Vec<_>>(), (1..=10).collect::<Vec<_>>());
    }
    assert_eq!(
        hook.event("product.created", &first).await,
        hook.requests()[0].event,
        "a retry has the same id and body"
    );
}

async fn a_rejected_event_is_set_aside_and_stops_no_other(site: Site) {
    let hook = Webhook::start().await;
    let is_rejected = |event: &Value| event["type"] == "product.updated";
    hook.respond(move |event| Some(if is_rejected(event) { 422 } else { 204 }));
    let shop = Deployment::start(site, &hook.section("shop", "*")).await;
    let id = shop.product("A-1").await;
    rename(&shop, &id, "Lamp").await;
    shop.delete(&format!("/v1/products/{id}")).await;
    shop.product("B-2").await;
    hook.event("product.deleted", &id).await;
    webhook(&shop, |status| status["backlog"] == 0).await;
    webhook(&shop, |status| status["failed_events"] == 1).await;

    hook.respond(|_| Some(204));
    webhook(&shop, |status| status["failed_events"] == 0).await;
    let rejected = hook
        .requests()
        .into_iter()
        .find(|request| request.status == Some(422));
    let accepted = hook.event("product.updated", &id).await;
    assert_eq!(accepted, rejected.expect("a request").event);
}

async fn import(shop: &Deployment, products: usize) {
    let import = shop.command().args(["import", "-"]);
    succeed(import.input(&product_lines(products))).await;
}

async fn more_rejected_events_than_fit_in_memory_do_not_block_the_next_one(site: Site) {
    let hook = Webhook::start().await;
    hook.respond(|event| Some(if event["subject"] == "P-1" { 204 } else { 400 }));
    let shop = Deployment::start(site, &(hook.section("shop", "*") + "window = 64")).await;
    import(&shop, 2_600).await;
    shop.adjust("P-1", 1).await;
    hook.event("stock.available", "P-1").await;
    webhook(&shop, |status| status["failed_events"].as_u64() > Some(0)).await;
}

/// The products never leave the window, so every stock event has to pass them.
async fn a_type_with_a_dead_backend_holds_up_no_later_event(site: Site) {
    let hook = Webhook::start().await;
    hook.respond(|event| Some(if event["subject"] == "P-1" { 204 } else { 502 }));
    let shop = Deployment::start(site, &hook.section("shop", "*")).await;
    import(&shop, 2_600).await;
    for (change, expected) in [(1, "stock.available"), (-1, "stock.out")] {
        shop.adjust("P-1", change).await;
        hook.event(expected, "P-1").await;
    }
}

async fn a_wrong_secret_sets_nothing_aside_and_ends_in_a_gap_after_the_retention(site: Site) {
    let hook = Webhook::start().await;
    hook.respond(|_| Some(401));
    let shop = Deployment::start(site, &hook.section("shop", "product.*")).await;
    import(&shop, 10).await;
    let attempts = async || hook.requests().len() >= 40;
    eventually("all events are retried", DEADLINE, attempts).await;
    assert_eq!(webhook(&shop, |_| true).await["backlog"], 10);

    let mut config = StoreConfig::new(shop.site.url());
    config.feed_retention = Duration::ZERO;
    let store = Store::connect(config).await.expect("the database");
    assert!(store.prune_feed().await.expect("a shorter feed") > 0);
    let has_gap = async || {
        hook.requests()
            .iter()
            .any(|request| request.event["type"] == "feed.gap")
    };
    eventually("the gap is reported", DEADLINE, has_gap).await;
    hook.respond(|_| Some(204));
    hook.event("feed.gap", "feed").await;
    assert_eq!(
        shop.get("/v1/webhooks/shop/failed-events").await["items"],
        json!([])
    );
}

async fn a_receiver_can_ask_for_a_pause_that_keeps_the_cursor(site: Site) {
    let hook = Webhook::start().await;
    hook.respond(|_| Some(429));
    hook.ask_to_wait(120);
    let mut shop = Deployment::start(site, &hook.section("shop", "product.*")).await;
    let first = shop.product("A").await;
    webhook(&shop, |status| {
        status["retry_at"].is_string() && status["connection"] == "failing"
    })
    .await;
    shop.server.stop().await;
    shop.server = shop.serve(shop.command()).await;
    let second = shop.product("B").await;
    hold("the pause outlasts a restart", Duration::from_secs(1)).await;
    assert_eq!(hook.requests().len(), 1);

    hook.respond(|_| Some(410));
    shop.post("/v1/webhooks/shop/resume", Value::Null).await;
    let shown = webhook(&shop, |status| status["gone"] == true).await;
    assert_eq!(shown["backlog"], 2);
    hold(
        "a receiver that is gone gets nothing",
        Duration::from_secs(1),
    )
    .await;
    assert!(hook.requests().len() <= 3);

    // The configuration can have a new URL after a restart.
    let requests = hook.requests().len();
    shop.server.stop().await;
    shop.server = shop.serve(shop.command()).await;
    let is_tried = async || hook.requests().len() > requests;
    eventually("the receiver is tried again", DEADLINE, is_tried).await;
    webhook(&shop, |status| status["gone"] == true).await;

    hook.ask_to_wait(1);
    hook.respond(|_| Some(503));
    succeed(
        shop.command()
            .args(["events", "resume", "--webhook", "shop"]),
    )
    .await;
    webhook(&shop, |status| {
        status["last_error"].to_string().contains("503")
    })
    .await;
    hook.respond(|_| Some(204));
    for id in [first, second] {
        hook.event("product.created", &id).await;
    }
}

#[tokio::test]
async fn a_slow_response_takes_one_place_of_the_window_and_holds_up_only_its_subject() {
    let hook = Webhook::start().await;
    let shop = Deployment::on_sqlite(&(hook.section("shop", "stock.*") + "window = 3")).await;
    import(&shop, 20).await;
    hook.respond(|event| (event["subject"] != "P-1").then_some(204));
    for number in [1].into_iter().chain(1..10) {
        shop.adjust(&format!("P-{number}"), 1).await;
    }
    eventually("the others pass", DEADLINE, async || {
        hook.accepted().len() == 8
    })
    .await;
    hook.respond(|_| None);
    for number in 10..15 {
        shop.adjust(&format!("P-{number}"), 1).await;
    }
    let hanging = || {
        hook.requests()
            .iter()
            .filter(|request| request.status.is_none())
            .count()
    };
    eventually("the window fills", DEADLINE, async || hanging() >= 3).await;
    hold("the window is full", Duration::from_millis(300)).await;
    assert_eq!((hanging(), hook.requests().len()), (3, 11));
}

async fn a_hanging_endpoint_delays_nothing_else_and_can_be_skipped(site: Site) {
    let hanging = Webhook::start().await;
    let other = Webhook::start().await;
    hanging.respond(|_| None);
    let mut shop = Deployment::start(
        site,
        &(hanging.section("hanging", "*") + &other.section("other", "stock.*")),
    )
    .await;
    // More than a webhook keeps in memory. The large form also reaches the limit up to which the
    // backlog is counted.
    let (products, backlog) = small_or_large((2_600, 2_602), (10_000, 10_000));
    import(&shop, products).await;
    shop.adjust("P-1", 1).await;
    other.event("stock.available", "P-1").await;
    webhook(&shop, |status| status["backlog"] == backlog).await;
    shop.server.running.interrupt();
    let exit = shop.running.wait(Duration::from_secs(12)).await;
    assert!(exit.success(), "a request hangs for 15 s");

    shop.server = shop.serve(shop.command()).await;
    let skipped = shop.post("/v1/webhooks/hanging/skip", Value::Null).await;
    assert_eq!(skipped["backlog"], 1);
    let is_gap = |event: &Value| event["type"] == "feed.gap";
    hanging.respond(move |event| (is_gap(event) || event["type"] == "stock.out").then_some(204));
    shop.adjust("P-1", -1).await;
    hanging.event("feed.gap", "feed").await;
    hanging.event("stock.out", "P-1").await;
    webhook(&shop, |status| status["backlog"] == 0).await;
}

async fn a_restored_copy_is_paused_and_then_reports_a_gap(site: Site) {
    let hook = Webhook::start().await;
    let mut shop = Deployment::start(site, &hook.section("shop", "product.*")).await;
    let typo = "/v1/switches/webhook.shpo";
    let off = json!({"enabled": false});
    assert_eq!(shop.call(Method::PUT, typo, &off).await.0, 404);
    shop.set_switch("webhook.shop", false).await;
    hold("the pause reaches the webhook", Duration::from_millis(300)).await;
    let id = shop.product("A-1").await;
    webhook(&shop, |status| {
        status["paused"] == true
            && status["backlog"] == 1
            && status["lag_seconds"].as_f64() > Some(0.7)
    })
    .await;
    assert!(hook.requests().is_empty());
    let resume = ["events", "resume", "--webhook", "shop"];
    succeed(shop.command().args(resume)).await;
    let original = hook.event("product.created", &id).await;
    webhook(&shop, |status| status["backlog"] == 0).await;
    succeed(shop.command().args(["backup", "monday"])).await;
    shop.server.stop().await;

    let (_, restore) = finish(shop.on_copy().args(["restore", "monday"])).await;
    assert_contains(&restore.stderr(), "run: stanchion events resume");
    shop.server = shop.serve(shop.on_copy()).await;
    let second = shop.product("B-2").await;
    hold("a paused copy sends nothing", Duration::from_secs(1)).await;
    let status = webhook(&shop, |_| true).await;
    assert_eq!(status["paused"], true);
    assert_eq!(status["backlog"], 2, "the gap and the new product");
    assert_eq!(hook.requests().len(), 1);
    succeed(shop.on_copy().args(["events", "resume"])).await;
    hook.event("feed.gap", "feed").await;
    // Its entry has the same number as that of the first product.
    let next = hook.event("product.created", &second).await;
    assert_ne!(next["id"], original["id"]);
}
