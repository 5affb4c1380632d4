//! Webhooks in a database that other tools have copied or moved.

use std::time::Duration;

use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use stanchion_testkit::{Postgres, PostgresOptions, eventually, hold, on_both_databases};

use crate::deployment::Deployment;
use crate::process::{Arguments as _, DEADLINE, succeed};
use crate::site::Site;
use crate::webhook::Webhook;

on_both_databases! {
    a_clone_of_the_database_is_paused_until_it_is_resumed
    events_from_before_an_upgrade_of_release_0_4_keep_their_ids
}

const STATUS: &str = "/v1/webhooks/shop";

/// A stopped shop that has delivered one event, and has sent another one without success.
struct StoppedShop {
    shop: Deployment,
    hook: Webhook,
    waiting: Value,
}

impl StoppedShop {
    async fn on(site: Site) -> Self {
        let hook = Webhook::start().await;
        let shop = Deployment::start(site, &hook.section("shop", "product.*")).await;
        let delivered = shop.product("DELIVERED").await;
        hook.event("product.created", &delivered).await;
        shop.until(STATUS, |status| status["backlog"] == 0).await;
        hook.respond(|_| Some(503));
        shop.product("WAITING").await;
        eventually("an attempt", DEADLINE, async || hook.requests().len() > 1).await;
        shop.server.stop().await;
        hook.respond(|_| Some(204));
        let waiting = hook.requests().remove(1).event;
        Self {
            shop,
            hook,
            waiting,
        }
    }

    /// Waits for the event that was not delivered.
    async fn delivery(&self) -> Value {
        let subject = self.waiting["subject"].as_str().expect("a subject");
        self.hook.event("product.created", subject).await
    }

    /// Checks that a server on a copy sends its `backlog` only after `events resume`.
    async fn resume_copy(&self, url: &str, backlog: usize) {
        let command = || self.shop.command().on_database(url);
        let copy = self.shop.serve(command()).await;
        hold("a paused copy sends nothing", Duration::from_millis(700)).await;
        let status = copy.get(STATUS).await;
        assert_eq!(self.hook.accepted().len(), 1);
        assert_eq!(status["paused"], true);
        assert_eq!(status["backlog"], backlog);
        let switches = copy.get("/v1/switches").await;
        let mut switches = switches["items"].as_array().expect("a list").iter();
        let sources = switches.find(|switch| switch["name"] == "sources");
        assert_eq!(sources.expect("a switch")["enabled"], false);

        succeed(command().args(["events", "resume"])).await;
        // A later command must not pause it again.
        succeed(command().arg("audit")).await;
        assert_eq!(self.delivery().await, self.waiting);
        let status = copy.until(STATUS, |status| status["backlog"] == 0).await;
        assert_eq!(status["paused"], false);
        assert_eq!(self.hook.accepted().len(), 1 + backlog);
    }
}

async fn a_clone_of_the_database_is_paused_until_it_is_resumed(site: Site) {
    let stopped = StoppedShop::on(site).await;
    let site = &stopped.shop.site;
    if site.is_sqlite() {
        let copy = site.path().join("copy.db").display().to_string();
        let copied = site.connect().execute("VACUUM INTO ?1", [copy]);
        copied.expect("a copy");
        stopped.resume_copy("sqlite:copy.db", 1).await;
    } else {
        let copy = Postgres::shared().await.empty_database().await;
        let name = copy.name();
        let source = site.postgres().name();
        site.execute(&format!("DROP DATABASE {name}")).await;
        site.execute(&format!("CREATE DATABASE {name} TEMPLATE {source}"))
            .await;
        stopped.resume_copy(copy.url(), 2).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_dump_is_paused_and_keeps_its_waiting_events() {
    let site = Site::on_postgres().await;
    // The dump gets transaction ids that the new cluster has not reached.
    let use_ids = "DO $$ BEGIN WHILE pg_current_xact_id() < '2000' LOOP COMMIT; END LOOP; END $$";
    site.execute(use_ids).await;
    let stopped = StoppedShop::on(site).await;
    let dump = stopped.shop.site.postgres().dump().await;

    let young = Postgres::start(PostgresOptions::default()).await;
    let copy = young.empty_database().await;
    let connection = PgConnection::connect(copy.url()).await;
    let mut connection = connection.expect("a connection");
    let load = sqlx::raw_sql(AssertSqlSafe(dump));
    load.execute(&mut connection).await.expect("a valid dump");
    // This command opens the copy first, and must leave it as it is.
    let command = stopped.shop.command().on_database(copy.url());
    succeed(command.args(["backup", "monday"])).await;
    stopped.resume_copy(copy.url(), 2).await;
    assert_eq!(stopped.hook.accepted()[1]["type"], "feed.gap");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn events_keep_their_ids_and_are_not_paused_after_pg_upgrade() {
    let stopped = StoppedShop::on(Site::on_postgres().await).await;
    let shop = &stopped.shop;
    // `pg_upgrade` keeps the rows, and changes only the id of the cluster.
    let upgrade =
        "UPDATE stanchion_store.instance SET cluster = 1, written_by = pg_current_xact_id()";
    shop.site.execute(upgrade).await;
    let _server = shop.serve(shop.command()).await;
    assert_eq!(stopped.delivery().await, stopped.waiting);
    assert_eq!(stopped.hook.accepted()[1]["type"], "feed.gap");
}

async fn events_from_before_an_upgrade_of_release_0_4_keep_their_ids(site: Site) {
    let stopped = StoppedShop::on(site).await;
    let StoppedShop { shop, hook, .. } = &stopped;
    let migration = if shop.site.is_sqlite() {
        include_str!("../../../../modules/events/migrations/sqlite/0002_event_ids.sql")
    } else {
        include_str!("../../../../modules/events/migrations/postgres/0002_event_ids.sql")
    };
    shop.site.execute(migration).await;
    let server = shop.serve(shop.command()).await;
    let old = stopped.delivery().await;
    let new = server.product("NEW").await;
    let new = hook.event("product.created", &new).await;

    // The id of a gap starts with the incarnation, as all ids did in that release.
    server.post(&format!("{STATUS}/skip"), Value::Null).await;
    let gap = hook.event("feed.gap", "feed").await;
    let prefix = |event: &Value| event["id"].as_str().expect("an id")[..16].to_owned();
    assert_eq!(prefix(&old), prefix(&gap));
    assert_ne!(prefix(&new), prefix(&gap));
}
