//! Stock of a running server: demo data, reservations and the audit.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{Fetch as _, assert_contains, eventually, id_of};

use crate::demo_start::{filled_demo, start_lean};
use crate::process::{DEADLINE, finish, new_key, stanchion};
use crate::server::Server;
use crate::site::Site;

/// Time until an expired reservation is released, long enough for a busy machine.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(20);

async fn post(server: &Server, path: &str, body: Value) -> (u16, Value) {
    server.call(Method::POST, path, &body).await
}

async fn available(server: &Server, sku: &str) -> i64 {
    let stock = server.get(&format!("/v1/stock/{sku}")).await;
    stock["available"].as_i64().expect("a number")
}

/// Starts a server with five units of the SKU `A`.
async fn server_with_stock(site: &Site) -> Server {
    let server = Server::with_key(site.serve()).await;
    assert_eq!(server.create(&server.key, "A").await.status(), 201);
    server.adjust("A", 5).await;
    server
}

#[tokio::test]
async fn every_demo_variant_has_stock_and_the_audit_finds_an_inconsistency() {
    let site = filled_demo().await;
    let server = start_lean(site.serve()).await;
    let skus = |page: Value| -> Vec<String> {
        let items = page["items"].as_array().expect("a list").iter();
        items
            .map(|item| item["sku"].as_str().expect("a SKU").to_owned())
            .collect()
    };
    let for_sale = skus(server.json("/v1/variants?limit=80").await);
    let mut levels = Vec::new();
    for sku in &for_sale {
        levels.push(available(&server, sku).await);
    }
    assert!(
        levels.contains(&0) && levels.iter().any(|level| (1..=5).contains(level)),
        "{levels:?}"
    );
    let locations = server.get("/v1/locations").await;
    assert_eq!(locations["items"][1]["name"], "City store");
    let backorders = skus(server.get("/v1/stock?state=backorder&limit=20").await);
    let path = format!("/v1/variants?sku={}", backorders.join("&sku="));
    let backorders_for_sale = skus(server.json(&path).await);
    let sellable = ["KIT-SET", backorders_for_sale[0].as_str()];
    let lines = sellable.map(|sku| json!({"sku": sku, "quantity": 1}));
    let held = server
        .post("/v1/reservations", json!({"lines": lines}))
        .await;
    assert_contains(&held.to_string(), r#""backordered":1"#);
    let plenty = levels.iter().position(|level| *level > 5);
    let sku = &for_sale[plenty.expect("a variant with many units")];
    let line = json!({"lines": [{"sku": sku, "quantity": 2}]});
    assert_eq!(post(&server, "/v1/reservations", line).await.0, 201);
    let said = site.succeed(&["audit"]).await;
    assert_contains(&said, "the ledger is consistent");
    server.stop().await;

    let database = site.connect();
    let broken = "UPDATE stanchion_stock_stock SET on_hand = on_hand + 1 WHERE sku = ?1";
    database.execute(broken, [sku]).expect("broken");
    let audit = site.command(&["audit", "--json"]);
    let (status, running) = finish(audit).await;
    assert_eq!(status.code(), Some(1));
    let said = running.stdout();
    let first = said.lines().next().expect("a finding");
    let finding: Value = serde_json::from_str(first).expect("JSON");
    assert_eq!(finding["breach"], "on_hand");
    assert_eq!(finding["subject"], json!(sku));
    assert_eq!(site.fail(&["audit"]).await, "");
}

#[tokio::test]
async fn an_expired_reservation_is_released_and_confirmed_only_if_its_units_are_left() {
    let site = Site::on_sqlite().await;
    let server = server_with_stock(&site).await;
    let line = json!({"lines": [{"sku": "A", "quantity": 3}], "ttl_seconds": 1});
    let reserved = server.post("/v1/reservations", line).await;
    eventually("the units are available again", RELEASE_TIMEOUT, || async {
        available(&server, "A").await == 5
    })
    .await;
    let path = format!("/v1/reservations/{}/confirm", id_of(&reserved));
    server.adjust("A", -3).await;
    let (status, late) = post(&server, &path, json!({})).await;
    assert_eq!(status, 409);
    assert_eq!(late["type"], "/problems/insufficient-stock");
    server.adjust("A", 1).await;
    assert_eq!(server.post(&path, json!({})).await["state"], "confirmed");
    assert_eq!(available(&server, "A").await, 0);
    server.stop().await;
}

#[tokio::test]
async fn idempotency_keys_belong_to_a_caller_and_reservations_do_not() {
    let site = Site::on_sqlite().await;
    let server = server_with_stock(&site).await;
    let key = |scopes: &'static str| new_key(stanchion(site.path()), scopes);
    let till = key("stock:write").await;
    let other = key("stock:write").await;
    let reader = key("stock:read").await;
    let stranger = key("catalog:write").await;
    let line = json!({"lines": [{"sku": "A", "quantity": 1}]});
    let reserve = |key: &str| {
        let request = server.post_as(key, "/v1/reservations");
        request.header("idempotency-key", "cart-1").json(&line)
    };
    let (status, made) = reserve(&till).status_and_json().await;
    assert_eq!(status, 201, "{made}");
    let (_, again) = reserve(&till).status_and_json().await;
    assert_eq!(again["id"], made["id"]);
    let (status, others) = reserve(&other).status_and_json().await;
    assert_eq!(status, 201, "{others}");
    assert_ne!(others["id"], made["id"], "another caller used the key");

    let path = format!("/v1/reservations/{}", id_of(&made));
    let request = server.get_as(&reader, &path);
    let (status, seen) = request.status_and_json().await;
    assert_eq!((status, &seen["id"]), (200, &made["id"]));
    let release = format!("{path}/release");
    for (key, expected) in [(&stranger, 403), (&reader, 403), (&other, 200)] {
        let request = server.post_as(key, &release);
        let (status, said) = request.status_and_json().await;
        assert_eq!(status, expected, "{said}");
    }
    let request = server.get_as(&stranger, &path);
    let (status, _) = request.status_and_json().await;
    assert_eq!(status, 403);
    server.stop().await;
}

/// Changes the stock of a variant while another client keeps its table locked.
async fn change_locked_stock(site: &Site, lock: impl AsyncFnOnce()) -> Server {
    let serve = site
        .serve()
        .env("STANCHION_STOCK__DEADLINE_MS", "300")
        // Without its own deadline, the change would wait for these timeouts.
        .env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "3600000")
        .env("STANCHION_DATABASE__STATEMENT_TIMEOUT_MS", "3600000")
        .env("STANCHION_SERVER__REQUEST_TIMEOUT_MS", "3600000");
    let server = Server::with_key(serve).await;
    assert_eq!(server.create(&server.key, "A").await.status(), 201);
    lock().await;
    let change = post(&server, "/v1/stock/A/adjustments", json!({"delta": 1}));
    let (status, problem) = tokio::time::timeout(DEADLINE, change)
        .await
        .expect("a response while the table is locked");
    assert_eq!(status, 503, "{problem}");
    server
}

#[tokio::test]
async fn a_locked_sqlite_file_delays_a_change_of_stock_until_its_deadline() {
    let site = Site::on_sqlite().await;
    let other = site.connect();
    let lock = async || other.execute_batch("BEGIN IMMEDIATE").expect("a lock");
    let server = change_locked_stock(&site, lock).await;
    drop(other);
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_table_of_postgres_delays_a_change_of_stock_until_its_deadline() {
    let site = Site::on_postgres().await;
    let other = PgConnection::connect(site.postgres().url()).await;
    let mut other = other.expect("a session");
    let lock = async || {
        let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_stock.stock");
        lock.execute(&mut other).await.expect("a lock");
    };
    let server = change_locked_stock(&site, lock).await;
    other.close().await.expect("the lock is free");
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_default_threshold_passes_a_locked_row_and_reaches_it_after_a_restart() {
    let site = Site::on_postgres().await;
    let server = server_with_stock(&site).await;
    assert_eq!(server.create(&server.key, "B").await.status(), 201);
    server.adjust("B", 5).await;
    let mut other = PgConnection::connect(site.postgres().url())
        .await
        .expect("a connection");
    let lock = "BEGIN; SELECT FROM stanchion_stock.stock WHERE sku = 'A' FOR UPDATE";
    sqlx::raw_sql(lock)
        .execute(&mut other)
        .await
        .expect("locked");

    server
        .put("/v1/stock-settings", json!({"low_stock": 5}))
        .await;
    eventually("the free row is low", RELEASE_TIMEOUT, || async {
        server.get("/v1/stock/B").await["availability"] == "low"
    })
    .await;
    assert_eq!(server.get("/v1/stock-settings").await["applying"], true);
    drop(server);

    let server = Server::with_key(site.serve()).await;
    other.close().await.expect("unlocked");
    eventually("the default is applied", RELEASE_TIMEOUT, || async {
        server.get("/v1/stock-settings").await["applying"] == false
    })
    .await;
    assert_eq!(server.get("/v1/stock/A").await["availability"], "low");
}
