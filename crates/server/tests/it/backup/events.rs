//! The events that wait for a webhook while a backup is made.

use serde_json::{Value, json};
use stanchion_testkit::{Postgres, assert_contains, eventually};

use super::{SHOP, process};
use crate::process::{Arguments as _, DEADLINE, new_key, succeed};
use crate::server::Server;
use crate::site::Site;
use crate::webhook::{SECRET, Webhook};

#[tokio::test]
async fn waiting_events_keep_their_ids_and_order_in_a_restore() {
    move_shop(&["sqlite:moved.db"]).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn waiting_events_move_between_sqlite_and_postgres() {
    let postgres = Postgres::shared().await.empty_database().await;
    move_shop(&[postgres.url(), "sqlite:moved.db"]).await;
}

/// Moves a shop through `databases`, and creates a product in each. One receiver is down until the
/// end, and the other one is always up to date.
async fn move_shop(databases: &[&str]) {
    let site = Site::new();
    let (down, up) = tokio::join!(Webhook::start(), Webhook::start());
    let sections = [("down", &down), ("up", &up)].map(|(name, hook)| {
        let url = &hook.url;
        format!("[webhooks.{name}]\nurl = '{url}'\ntypes = ['product.*']\nsecrets = ['{SECRET}']\nwindow = 1\n")
    });
    site.write("hooks.toml", sections.concat());
    let command = |database: &str, arguments: &[&str]| {
        process(site.path(), database, arguments).env("STANCHION_CONFIG", "hooks.toml")
    };
    let serve = async |database: &str| Server::start(command(database, &[]).serving()).await;
    let is_delivered = |status: &Value| status["backlog"] == 0;

    let server = serve(SHOP).await;
    let key = new_key(command(SHOP, &[]), "catalog:read,catalog:write,ops").await;
    let mut server = server.using(&key);
    let delivered = server.product("DELIVERED").await;
    down.event("product.created", &delivered).await;
    server.until("/v1/webhooks/down", is_delivered).await;
    down.respond(|_| Some(503));

    let mut database = SHOP;
    let mut waiting = Vec::new();
    for (number, next) in databases.iter().enumerate() {
        let id = server.product(&format!("WAITING-{number}")).await;
        waiting.push(up.event("product.created", &id).await);
        let path = format!("/v1/products/{id}");
        server.patch(&path, json!({"name": "Renamed"})).await;
        waiting.push(up.event("product.updated", &id).await);
        server.until("/v1/webhooks/up", is_delivered).await;
        let backup = format!("backup-{number}");
        succeed(command(database, &["backup", &backup])).await;
        server.stop().await;

        let restored = succeed(command(next, &["restore", &backup])).await;
        assert_contains(&restored, "its waiting events");
        succeed(command(next, &["events", "resume"])).await;
        database = next;
        server = serve(database).await.using(&key);
    }
    down.respond(|_| Some(204));
    let new = server.product("NEW").await;
    waiting.push(up.event("product.created", &new).await);
    let has_all = async || down.accepted().len() >= waiting.len() + 2;
    eventually("the waiting events", DEADLINE, has_all).await;

    let events = down.accepted();
    assert_eq!(events[1]["type"], "feed.gap");
    assert_eq!(events[2..], waiting);
    let mut events = up.accepted();
    let gaps = events.extract_if(.., |event| event["type"] == "feed.gap");
    assert_eq!(gaps.count(), databases.len());
    assert_eq!(events[1..], waiting);
}
