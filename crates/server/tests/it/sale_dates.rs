//! Sales that end while no server is running.

use serde_json::{Value, json};
use stanchion_testkit::id_of;

use crate::server::{Server, product};
use crate::site::Site;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sale_ends_once_after_downtime_and_after_a_restore_on_sqlite() {
    let site = Site::on_sqlite().await;
    end_during_downtime(site, "sale_ends_at_us = updated_at_us + 1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_sale_ends_once_after_downtime_and_after_a_restore_on_postgres() {
    let site = Site::on_postgres().await;
    end_during_downtime(site, "sale_ends_at = updated_at + interval '1 microsecond'").await;
}

/// `pass_time` moves the end of the sale to just after its creation.
async fn end_during_downtime(site: Site, pass_time: &str) {
    let server = Server::with_key(site.serve()).await;
    let mut lamp = product("LAMP");
    lamp["regular_price"] = json!(2900);
    lamp["sale"] = json!({"price": 1900, "ends_at": "2150-01-01T00:00:00Z"});
    let lamp = server.post("/v1/products", lamp).await;
    server.until("/v1/search", costs(1900)).await;
    let feed = server.get("/v1/changes?after=now").await;
    server.stop().await;
    let sql = format!("UPDATE stanchion_catalog.variants SET {pass_time}");
    site.execute(&sql).await;
    let backup = site.path().join("backup.db");
    let backup = backup.to_str().expect("a path");
    site.succeed(&["backup", backup]).await;

    let server = Server::with_key(site.serve()).await;
    expect_regular_price(&server, &lamp).await;
    let cursor = feed["next_cursor"].as_str().expect("a cursor");
    let changes = server.get(&format!("/v1/changes?after={cursor}")).await;
    let changes = changes["items"].as_array().expect("changes").iter();
    let of_lamp = changes.filter(|change| change.to_string().contains(id_of(&lamp)));
    assert_eq!(of_lamp.count(), 1);
    server.stop().await;

    let copy = Site::new();
    copy.succeed(&["restore", backup]).await;
    expect_regular_price(&Server::with_key(copy.serve()).await, &lamp).await;
}

async fn expect_regular_price(server: &Server, product: &Value) {
    server.until("/v1/search", costs(2900)).await;
    server.until("/v1/products", costs(2900)).await;
    let page = server
        .get(&format!("/v1/products/{}", id_of(product)))
        .await;
    assert_eq!(page["version"], 2);
    let variant = id_of(&page["variants"][0]);
    let history = server.get(&format!("/v1/variants/{variant}/prices")).await;
    let changes = history["items"].as_array().expect("changes").iter();
    let amounts: Vec<_> = changes.map(|change| &change["amount"]).collect();
    assert_eq!(amounts, [2900, 1900]);
}

fn costs(amount: i64) -> impl Fn(&Value) -> bool {
    move |page| page["items"][0]["variant"]["price"]["amount"] == amount
}
