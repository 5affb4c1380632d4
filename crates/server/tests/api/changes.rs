use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_store::StoreConfig;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, assert_contains, eventually, id_of,
    on_both_databases, problem,
};
use stanchion_web::auth::Scope;

use crate::world::{Options, SOON, World, migrated, open_with};

on_both_databases! {
    a_client_reads_every_change_since_its_cursor
    a_waiting_request_gets_the_next_change_of_its_topic
    changes_name_the_slugs_that_the_caller_may_know
}

/// A server, with the keys of a consumer and of a writer.
struct Feed {
    world: World,
    consumer: String,
    writer: String,
}

impl Fixture for Feed {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

impl Feed {
    async fn new(world: World) -> Self {
        Self {
            consumer: world.key(&[Scope::ChangesRead, Scope::StockRead]).await,
            writer: world.key(&[Scope::CatalogWrite, Scope::StockWrite]).await,
            world,
        }
    }

    async fn read(&self, query: &str) -> Value {
        self.request(query).fetch().ok().await
    }

    /// The timeout is shorter than the default wait, so a request fails if a change does not wake
    /// it.
    fn request(&self, query: &str) -> RequestBuilder {
        let path = format!("/v1/changes?{query}");
        self.world.get_as(&self.consumer, &path).timeout(SOON)
    }

    /// Cursor at the newest change.
    async fn now(&self) -> String {
        let page = self.read("after=now").await;
        assert_eq!(page["items"], json!([]));
        cursor_of(&page)
    }

    async fn adjust(&self, sku: &str) {
        let path = format!("/v1/stock/{sku}/adjustments");
        let adjust = self.world.post_as(&self.writer, &path);
        let adjust = adjust.json(&json!({"delta": 5}));
        assert_eq!(adjust.status().await, StatusCode::OK);
    }
}

fn cursor_of(page: &Value) -> String {
    page["next_cursor"].as_str().unwrap().to_owned()
}

async fn a_client_reads_every_change_since_its_cursor(feed: Feed) {
    let (old, _) = feed.world.product(&feed.writer, "OLD", "active").await;
    let mut cursor = feed.now().await;
    let (product, _) = feed.world.product(&feed.writer, "NEW", "active").await;
    let id = id_of(&product);
    feed.adjust("OLD").await;
    let path = format!("/v1/products/{id}");
    for (method, body) in [
        (Method::PATCH, json!({"name": "Other"})),
        (Method::DELETE, json!(null)),
    ] {
        let write = feed.world.request(method, &path).bearer_auth(&feed.writer);
        let write = write.header("if-match", "*").json(&body).fetch().await;
        assert!(write.status().is_success(), "{}", write.status());
    }
    let mut changes = Vec::new();
    while changes.len() < 4 {
        let page = feed.read(&format!("after={cursor}")).await;
        changes.extend(page["items"].as_array().unwrap().clone());
        cursor = cursor_of(&page);
    }
    let of_topic = |topic| {
        let of_topic = changes.iter().filter(|change| change["topic"] == topic);
        let fields = |change: &Value| json!([change["key"], change["version"], change["kind"]]);
        of_topic.map(fields).collect::<Vec<Value>>()
    };
    assert_eq!(
        of_topic("product"),
        [
            json!([id, 1, "created"]),
            json!([id, 2, "updated"]),
            json!([id, 3, "deleted"]),
        ]
    );
    assert_eq!(of_topic("stock"), [json!(["OLD", 1, "created"])]);
    let stock = changes.iter().find(|change| change["topic"] == "stock");
    assert_eq!(stock.unwrap()["product_id"], old["id"]);
    assert!(changes[0]["time"].as_str().unwrap().ends_with('Z'));
    let rest = feed.read(&format!("after={cursor}&wait_seconds=0")).await;
    assert_eq!(rest["items"], json!([]));
}

async fn changes_name_the_slugs_that_the_caller_may_know(feed: Feed) {
    let world = &feed.world;
    let editor = world.key(&[Scope::ChangesRead, Scope::CatalogWrite]).await;
    let cursor = feed.now().await;
    let (draft, _) = world.product(&feed.writer, "A", "draft").await;
    let path = format!("/v1/products/{}", id_of(&draft));
    for (method, body) in [
        (Method::PATCH, json!({"slug": "lamp", "status": "active"})),
        (Method::PATCH, json!({"slug": "light"})),
        (Method::DELETE, json!(null)),
    ] {
        let write = world.overwrite(method, &path).bearer_auth(&feed.writer);
        let status = write.json(&body).status().await;
        assert!(status.is_success(), "{status}");
    }
    let path = format!("/v1/changes?topic=product&after={cursor}");
    for (key, secret) in [(&feed.consumer, &Value::Null), (&editor, &draft["slug"])] {
        let page = world.get_as(key, &path).fetch().ok().await;
        let fields = |item: &Value| json!([item["kind"], item["slug"], item["former_slug"]]);
        let items = page["items"].as_array().unwrap().iter();
        assert_eq!(
            items.map(fields).collect::<Vec<_>>(),
            [
                json!(["created", secret, null]),
                json!(["updated", "lamp", secret]),
                json!(["updated", "light", "lamp"]),
                json!(["deleted", "light", null]),
            ]
        );
    }
}

async fn a_waiting_request_gets_the_next_change_of_its_topic(feed: Feed) {
    feed.world.product(&feed.writer, "OLD", "active").await;
    let query = format!("topic=product&topic=image&after={}", feed.now().await);
    let write = async {
        feed.adjust("OLD").await;
        feed.world.product(&feed.writer, "NEW", "draft").await
    };
    let (page, (product, _)) = tokio::join!(feed.read(&query), write);
    let items = page["items"].as_array().unwrap();
    assert_eq!((items.len(), &items[0]["key"]), (1, &product["id"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_key_leaves_waiting_slots_to_others_and_requests_hold_no_connection_on_postgres() {
    // Three quarters of all slots.
    const MAX_WAITING: usize = 192;
    let options = Options {
        kind: DatabaseKind::Postgres,
        database: Some(|config| config.max_connections = 2),
        ..Options::default()
    };
    let feed = Feed::new(World::with(options).await).await;
    let query = format!("topic=product&after={}", feed.now().await);
    let wait = || tokio::spawn(feed.request(&query).timeout(Duration::from_mins(1)).fetch());
    let waiting: Vec<_> = (0..MAX_WAITING + 10).map(|_| wait()).collect();
    let refused = async || waiting.iter().filter(|task| task.is_finished()).count() == 10;
    eventually("10 requests are refused", SOON, refused).await;
    let other = feed.world.key(&[Scope::ChangesRead]).await;
    let path = format!("/v1/changes?{query}&wait_seconds=1");
    feed.world.get_as(&other, &path).fetch().ok().await;
    let reads = (0..20).map(|_| feed.world.visit("/v1/products").status());
    assert_eq!(join_all(reads).await, [StatusCode::OK; 20]);
    feed.world.product(&feed.writer, "NEW", "active").await;
    let mut answered = 0;
    for response in join_all(waiting).await {
        let response = response.unwrap();
        if response.status() == StatusCode::OK {
            let page: Value = response.json().await.unwrap();
            answered += page["items"].as_array().unwrap().len();
        } else {
            problem(response, "overloaded").await;
        }
    }
    assert_eq!(answered, MAX_WAITING);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_that_is_too_old_gets_the_steps_to_continue() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let feed = Feed::new(World::over(&file.url(), Options::default()).await).await;
    let cursor = feed.now().await;
    feed.world.product(&feed.writer, "NEW", "active").await;
    let forget: fn(&mut StoreConfig) = |config| config.feed_retention = Duration::ZERO;
    let store = open_with(StoreConfig::new(file.url()), Some(forget)).await;
    assert!(store.prune_feed().await.unwrap() > 0);
    let response = feed.request(&format!("after={cursor}")).fetch();
    let expired = response.refused(410, "cursor-expired").await;
    let steps = expired["detail"].as_str().unwrap();
    assert_contains(steps, "after=now");
    assert_contains(steps, "export");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_requests_for_changes_are_rejected() {
    let feed = Feed::on(DatabaseKind::Sqlite).await;
    for (query, name) in [
        ("", "bad-request"),
        ("after=now&after=now", "bad-request"),
        ("after=now&topic=key", "bad-request"),
        ("after=now&wait_seconds=21", "bad-request"),
        ("after=now&limit=5", "bad-request"),
        ("after=", "invalid-cursor"),
        ("after=AAAA", "invalid-cursor"),
    ] {
        problem(feed.request(query).fetch().await, name).await;
    }
    let request = feed.world.get_as(&feed.writer, "/v1/changes?after=now");
    assert_eq!(request.status().await, StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn skus_reach_only_callers_that_can_read_stock() {
    let mut feed = Feed::on(DatabaseKind::Sqlite).await;
    feed.consumer = feed.world.key(&[Scope::ChangesRead]).await;
    let cursor = feed.now().await;
    let (draft, _) = feed.world.product(&feed.writer, "SECRET", "draft").await;
    feed.adjust("SECRET").await;
    let page = feed.read(&format!("after={cursor}")).await;
    let items = page["items"].as_array().unwrap();
    assert_eq!((items.len(), &items[0]["key"]), (1, &draft["id"]));
    let stock = feed.request("after=now&topic=product&topic=stock").fetch();
    assert_eq!(stock.refused(403, "forbidden").await["scope"], "stock:read");
}
