//! The cache of product pages, slugs and lists, on both databases.

mod outages;

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_shop::CacheSection;
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, TestDatabase, eventually, id_of,
    on_both_databases, problem,
};
use stanchion_web::auth::Scope;

use crate::world::{Options, SOON, World, header, merged, migrated, migrated_postgres, product};

/// Two servers with one database. They read the change feed only for requests that need it.
async fn two_servers(url: &str) -> [World; 2] {
    let options = || Options {
        database: Some(|config| config.feed_poll = Duration::from_mins(10)),
        cache: CacheSection {
            list_ms: 600_000,
            ..CacheSection::default()
        },
        ..Options::default()
    };
    let servers = [
        World::over(url, options()).await,
        World::over(url, options()).await,
    ];
    for server in &servers {
        let follows =
            || async { status_of(server, "/v1/categories").await != "stanchion; fwd=bypass" };
        eventually("the cache follows the feed", SOON, follows).await;
    }
    servers
}

async fn status_of(world: &World, path: &str) -> String {
    let response = world.visit(path).fetch().await;
    assert_eq!(response.status(), StatusCode::OK);
    cache_status(&response).to_owned()
}

fn cache_status(response: &reqwest::Response) -> &str {
    response.headers()["cache-status"].to_str().unwrap()
}

/// Two servers that sell one lamp.
struct Cluster {
    servers: [World; 2],
    writer: String,
    /// Path of the lamp.
    path: String,
    /// The database, unless the test owns it.
    _database: Option<TestDatabase>,
}

impl Fixture for Cluster {
    async fn on(kind: DatabaseKind) -> Self {
        let database = migrated(kind).await;
        let cluster = Self::open(&database.url()).await;
        Self {
            _database: Some(database),
            ..cluster
        }
    }
}

impl Cluster {
    async fn open(url: &str) -> Self {
        let servers = two_servers(url).await;
        let scopes = [Scope::CatalogWrite, Scope::StockWrite];
        let writer = servers[0].key(&scopes).await;
        let (made, _) = servers[0].product(&writer, "LAMP", "active").await;
        let path = format!("/v1/products/{}", made["id"].as_str().unwrap());
        Self {
            servers,
            writer,
            path,
            _database: None,
        }
    }

    /// Changes the product on a server. Returns the response.
    async fn rename(&self, server: usize, tag: &str, name: &str) -> reqwest::Response {
        let request = self.servers[server].request(Method::PATCH, &self.path);
        let request = request.bearer_auth(&self.writer).header("if-match", tag);
        request.json(&json!({"name": name})).fetch().await
    }

    /// Creates an active product with further fields on the first server, and returns its path with
    /// the id.
    async fn create(&self, sku: &str, more: Value) -> String {
        let body = merged(product(sku, "active"), &more);
        let request = self.servers[0].post_as(&self.writer, "/v1/products");
        let created = request.json(&body).fetch().created().await;
        format!("/v1/products/{}", id_of(&created))
    }

    /// Changes any resource on the first server.
    async fn patch(&self, path: &str, body: Value) {
        let request = self.servers[0].overwrite(Method::PATCH, path);
        let request = request.bearer_auth(&self.writer).json(&body);
        request.fetch().ok().await;
    }

    /// Returns those of the pages that the first server has to load after it has read the feed.
    async fn missing<'a>(&self, paths: &[&'a str]) -> Vec<&'a str> {
        let server = &self.servers[0];
        server.cache.catch_up().await;
        let mut missing = Vec::new();
        for path in paths {
            if status_of(server, path).await != "stanchion; hit" {
                missing.push(*path);
            }
        }
        missing
    }

    /// Name of the product on a server.
    async fn name(&self, server: usize, headers: &[(&'static str, &str)]) -> String {
        let mut request = self.servers[server].visit(&self.path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let body = request.read_json().await;
        body["name"].as_str().unwrap().to_owned()
    }
}

fn tag(response: &reqwest::Response) -> String {
    assert_eq!(response.status(), StatusCode::OK);
    response.headers()["etag"].to_str().unwrap().to_owned()
}

async fn a_server_returns_its_writes_and_those_that_a_client_names(cluster: Cluster) {
    for server in &cluster.servers {
        // The server reads the feed first, so that no later notification removes the entry.
        let request = server
            .visit(&cluster.path)
            .header("cache-control", "no-cache");
        assert_eq!(cache_status(&request.fetch().await), "stanchion; fwd=miss");
        assert_eq!(status_of(server, &cluster.path).await, "stanchion; hit");
    }
    for round in 0..5 {
        let new = format!("Lamp {round}");
        let renamed = cluster.rename(0, "*", &new).await;
        assert_eq!(cluster.name(0, &[]).await, new, "read after write");
        let newer = tag(&renamed);
        assert_eq!(
            cluster
                .name(1, &[("if-none-match", "\"1\", W/\"2\"")])
                .await,
            new
        );
        let written = tag(&cluster.rename(0, &newer, "Written").await);
        let headers = [("if-none-match", written.as_str())];
        assert_eq!(cluster.name(1, &headers).await, "Written");
        cluster.rename(0, &written, "Newest").await;
        let newest = tag(&cluster.servers[0].visit(&cluster.path).fetch().await);
        let request = cluster.servers[1].visit(&cluster.path);
        let request = request.header("if-none-match", newest);
        assert_eq!(request.status().await, StatusCode::NOT_MODIFIED);
        cluster.rename(0, "*", &new).await;
        assert_eq!(cluster.name(1, &[("cache-control", "no-cache")]).await, new);
    }
}

async fn a_client_can_repeat_a_rejected_write(cluster: Cluster) {
    let old = tag(&cluster.servers[1].visit(&cluster.path).fetch().await);
    cluster.rename(0, "*", "New").await;
    problem(cluster.rename(1, &old, "Lost").await, "precondition-failed").await;
    let current = tag(&cluster.servers[1].visit(&cluster.path).fetch().await);
    assert_eq!(
        cluster.rename(1, &current, "Newer").await.status(),
        StatusCode::OK
    );
}

async fn lists_are_current_for_callers_that_write_or_revalidate(cluster: Cluster) {
    let [server, _] = &cluster.servers;
    let names = async |key: Option<&str>| {
        let mut request = server.visit("/v1/products");
        request = match key {
            Some(key) => request.bearer_auth(key),
            None => request,
        };
        let page = request.read_json().await;
        page["items"].as_array().unwrap().len()
    };
    assert_eq!(names(None).await, 1);
    server.product(&cluster.writer, "SECOND", "active").await;
    assert_eq!(names(Some(&cluster.writer)).await, 2);
    let (_, tag) = server.product(&cluster.writer, "THIRD", "active").await;
    assert!(tag.starts_with('"'));
    // On a busy machine, the first responses can be the old list, but only if they say so.
    let is_current = || async {
        let request = server.visit("/v1/products");
        let response = request.header("cache-control", "no-cache").fetch().await;
        let is_stale = cache_status(&response).ends_with("detail=stale");
        assert!(is_stale || response.text().await.unwrap().contains("THIRD"));
        !is_stale
    };
    eventually("the list is loaded again", SOON, is_current).await;
    server.product(&cluster.writer, "FOURTH", "active").await;
    let outdated = server.visit("/v1/products").fetch().await;
    assert_eq!(cache_status(&outdated), "stanchion; hit; detail=updating");
}

async fn an_announced_change_can_be_read(cluster: Cluster) {
    let server = &cluster.servers[1];
    let reader = server.key(&[Scope::ChangesRead]).await;
    let changes = async |after: &str| {
        let path = format!("/v1/changes?topic=product&after={after}");
        server.visit(&path).bearer_auth(&reader).read_json().await
    };
    let mut page = changes("now").await;
    for round in 0..3 {
        let cached = server
            .visit(&cluster.path)
            .header("cache-control", "no-cache");
        assert_eq!(cached.status().await, StatusCode::OK);
        let new = format!("Lamp {round}");
        cluster.rename(0, "*", &new).await;
        page = changes(page["next_cursor"].as_str().unwrap()).await;
        assert_eq!(page["items"].as_array().unwrap().len(), 1, "{page}");
        assert_eq!(cluster.name(1, &[]).await, new);
    }
}

async fn a_change_evicts_only_the_pages_that_show_it(cluster: Cluster) {
    let server = &cluster.servers[0];
    let lamp = cluster.path.as_str();
    let components = json!({"components": [{"sku": "LAMP", "quantity": 1}]});
    let kit = cluster.create("KIT", components).await;
    let kit = kit.as_str();
    cluster.create("DESK", json!({"slug": "desk"})).await;
    let desk = "/v1/products/desk";
    let all = [lamp, kit, desk];
    assert_eq!(cluster.missing(&all).await, all);
    let availability = async |path: &str| {
        let page = server.visit(path).read_json().await;
        assert_eq!(page["availability"], page["variants"][0]["availability"]);
        page["availability"].clone()
    };
    assert_eq!(availability(kit).await, "sold_out");

    // The other server changes the stock, so only the feed can tell this one.
    for (sku, expected) in [("DESK", vec![desk]), ("LAMP", vec![lamp, kit])] {
        let path = format!("/v1/stock/{sku}/adjustments");
        let adjust = cluster.servers[1].post_as(&cluster.writer, &path);
        adjust.json(&json!({"delta": 1_000})).fetch().ok().await;
        assert_eq!(cluster.missing(&all).await, expected);
        for path in expected {
            assert_eq!(availability(path).await, "in_stock");
        }
    }

    cluster.patch(lamp, json!({"name": "Light"})).await;
    cluster.create("RUG", json!({"categories": ["rugs"]})).await;
    assert_eq!(cluster.missing(&all).await, [lamp]);

    cluster.patch(lamp, json!({"status": "archived"})).await;
    assert_eq!(availability(kit).await, "sold_out", "read after write");
    assert!(cluster.missing(&[desk]).await.is_empty());

    let position = json!({"position": 3});
    cluster.patch("/v1/categories/lamps", position).await;
    assert!(cluster.missing(&[desk]).await.is_empty());

    let name = json!({"name": "Lighting"});
    cluster.patch("/v1/categories/lamps", name).await;
    let page = server.visit(desk).read_json().await;
    assert_eq!(page["breadcrumbs"][0]["name"], "Lighting");
}

async fn a_slug_leads_to_the_product_that_has_it_or_had_it_last(cluster: Cluster) {
    let server = &cluster.servers[0];
    let old = "/v1/products/old";
    let new = "/v1/products/new";
    for path in [old, new] {
        problem(server.visit(path).fetch().await, "not-found").await;
    }
    cluster.patch(&cluster.path, json!({"slug": "old"})).await;
    assert_eq!(status_of(server, old).await, "stanchion; fwd=miss");
    for path in [old, &cluster.path] {
        assert_eq!(status_of(server, path).await, "stanchion; hit");
    }

    cluster.patch(old, json!({"name": "Light"})).await;
    status_of(server, &cluster.path).await;
    assert_eq!(status_of(server, old).await, "stanchion; hit");

    status_of(&cluster.servers[1], &cluster.path).await;
    cluster.patch(old, json!({"slug": "new"})).await;
    for server in &cluster.servers {
        assert_eq!(server.json(new).await["slug"], "new");
        let moved = server.visit(old).fetch().await;
        assert_eq!(moved.status(), StatusCode::MOVED_PERMANENTLY);
        assert_eq!(header(&moved, "location"), "new");
    }

    let desk = cluster.create("DESK", json!({"slug": "old"})).await;
    assert_eq!(server.json(old).await["name"], "Lamp DESK");
    let delete = server.overwrite(Method::DELETE, &desk);
    let status = delete.bearer_auth(&cluster.writer).status().await;
    assert_eq!(status, StatusCode::NO_CONTENT);
    problem(server.visit(old).fetch().await, "not-found").await;
}

async fn only_editors_get_drafts_and_private_fields(cluster: Cluster) {
    let server = &cluster.servers[0];
    let old = "/v1/products/old";
    let secret = "/v1/products/secret";
    let draft = cluster.create("DESK", json!({"slug": "old"})).await;
    status_of(server, old).await;
    let hide = json!({"slug": "secret", "status": "draft"});
    cluster.patch(&draft, hide).await;
    let as_editor = |path: &str| server.get_as(&cluster.writer, path).fetch();
    assert_eq!(as_editor(old).await.status(), StatusCode::MOVED_PERMANENTLY);
    assert_eq!(as_editor(secret).ok().await["status"], "draft");
    assert_eq!(cache_status(&as_editor(secret).await), "stanchion; hit");
    for path in [old, secret, &draft] {
        problem(server.visit(path).fetch().await, "not-found").await;
    }

    let publish = json!({"status": "active", "cost": 21});
    cluster.patch(&draft, publish).await;
    assert_eq!(as_editor(secret).ok().await["variants"][0]["cost"], 21);
    let public = server.visit(secret).fetch().await;
    assert_eq!(cache_status(&public), "stanchion; hit");
    assert!(!public.text().await.unwrap().contains("cost"));
    let details = format!("{secret}?details=true");
    let detailed = as_editor(&details).await;
    assert_eq!(header(&detailed, "cache-control"), "private, no-store");
    problem(server.visit(&details).fetch().await, "forbidden").await;
}

on_both_databases! {
    a_server_returns_its_writes_and_those_that_a_client_names
    a_client_can_repeat_a_rejected_write
    lists_are_current_for_callers_that_write_or_revalidate
    an_announced_change_can_be_read
    a_change_evicts_only_the_pages_that_show_it
    a_slug_leads_to_the_product_that_has_it_or_had_it_last
    only_editors_get_drafts_and_private_fields
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_manual_change_gives_a_new_etag_that_names_the_same_version() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    let old = tag(&server.visit(&cluster.path).fetch().await);
    let change = "UPDATE stanchion_catalog.products SET name = 'Manual'";
    database.psql(change).await;
    CatalogCache::purge(&server.store, None).await.unwrap();
    let revalidate = |tag: &str| server.visit(&cluster.path).header("if-none-match", tag);
    let changed = revalidate(&old).header("cache-control", "no-cache");
    let new = tag(&changed.fetch().await);
    assert_eq!(revalidate(&new).status().await, StatusCode::NOT_MODIFIED);
    assert_eq!(cluster.name(0, &[("if-none-match", &old)]).await, "Manual");
    assert_eq!(
        cluster.rename(0, &old, "New").await.status(),
        StatusCode::OK
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_manual_change_of_a_stock_level_gives_a_new_etag() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), Options::default()).await;
    let key = world.key(&[Scope::CatalogWrite, Scope::StockWrite]).await;
    world.product(&key, "A", "active").await;
    let adjust = world.request(Method::POST, "/v1/stock/A/adjustments");
    adjust
        .bearer_auth(&key)
        .json(&json!({"delta": 1}))
        .fetch()
        .await;
    let read = async || tag(&world.get_as(&key, "/v1/stock/A").fetch().await);
    let old = read().await;
    let change = "UPDATE stanchion_stock.stock SET on_hand = 9";
    database.psql(change).await;
    assert_ne!(read().await, old);
}
