//! The cache of product pages, slugs and lists, on both databases.

mod outages;

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_shop::CacheSection;
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{Postgres, TempDir, eventually};
use stanchion_web::auth::Scope;

use crate::world::{
    Fetch as _, Options, Pending as _, SOON, World, header, id_of, merged, problem, product,
};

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
    let response = world.get(path).fetch().await;
    assert_eq!(response.status(), StatusCode::OK);
    cache_status(&response).to_owned()
}

fn cache_status(response: &reqwest::Response) -> &str {
    response.headers()["cache-status"].to_str().unwrap()
}

struct Shop {
    servers: [World; 2],
    writer: String,
    path: String,
}

impl Shop {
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
        }
    }

    /// Changes the product on a server. Returns the response.
    async fn rename(&self, server: usize, tag: &str, name: &str) -> reqwest::Response {
        let request = self.servers[server].request(Method::PATCH, &self.path);
        let request = request.bearer_auth(&self.writer).header("if-match", tag);
        request.json(&json!({"name": name})).fetch().await
    }

    /// Creates an active product with further fields on the first server, and returns its path with the id.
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
        let mut request = self.servers[server].get(&self.path);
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

async fn a_server_returns_its_writes_and_those_that_a_client_names(shop: Shop) {
    for server in &shop.servers {
        // The server reads the feed first, so that no later notification removes the entry.
        let request = server.get(&shop.path).header("cache-control", "no-cache");
        assert_eq!(cache_status(&request.fetch().await), "stanchion; fwd=miss");
        assert_eq!(status_of(server, &shop.path).await, "stanchion; hit");
    }
    for round in 0..5 {
        let new = format!("Lamp {round}");
        let renamed = shop.rename(0, "*", &new).await;
        assert_eq!(shop.name(0, &[]).await, new, "read after write");
        let newer = tag(&renamed);
        assert_eq!(
            shop.name(1, &[("if-none-match", "\"1\", W/\"2\"")]).await,
            new
        );
        let written = tag(&shop.rename(0, &newer, "Written").await);
        let headers = [("if-none-match", written.as_str())];
        assert_eq!(shop.name(1, &headers).await, "Written");
        shop.rename(0, &written, "Newest").await;
        let newest = tag(&shop.servers[0].get(&shop.path).fetch().await);
        let request = shop.servers[1].get(&shop.path);
        let request = request.header("if-none-match", newest);
        assert_eq!(request.status().await, StatusCode::NOT_MODIFIED);
        shop.rename(0, "*", &new).await;
        assert_eq!(shop.name(1, &[("cache-control", "no-cache")]).await, new);
    }
}

async fn a_client_can_repeat_a_rejected_write(shop: Shop) {
    let old = tag(&shop.servers[1].get(&shop.path).fetch().await);
    shop.rename(0, "*", "New").await;
    problem(shop.rename(1, &old, "Lost").await, "precondition-failed").await;
    let present = tag(&shop.servers[1].get(&shop.path).fetch().await);
    assert_eq!(
        shop.rename(1, &present, "Newer").await.status(),
        StatusCode::OK
    );
}

async fn lists_are_current_for_callers_that_write_or_revalidate(shop: Shop) {
    let [server, _] = &shop.servers;
    let names = async |key: Option<&str>| {
        let mut request = server.get("/v1/products");
        request = match key {
            Some(key) => request.bearer_auth(key),
            None => request,
        };
        let page = request.read_json().await;
        page["items"].as_array().unwrap().len()
    };
    assert_eq!(names(None).await, 1);
    server.product(&shop.writer, "SECOND", "active").await;
    assert_eq!(names(Some(&shop.writer)).await, 2);
    let (_, tag) = server.product(&shop.writer, "THIRD", "active").await;
    assert!(tag.starts_with('"'));
    // On a busy machine, the first responses can be the old list, but only if they say so.
    let is_current = || async {
        let request = server.get("/v1/products");
        let response = request.header("cache-control", "no-cache").fetch().await;
        let is_stale = cache_status(&response).ends_with("detail=stale");
        assert!(is_stale || response.text().await.unwrap().contains("THIRD"));
        !is_stale
    };
    eventually("the list is loaded again", SOON, is_current).await;
    server.product(&shop.writer, "FOURTH", "active").await;
    let outdated = server.get("/v1/products").fetch().await;
    assert_eq!(cache_status(&outdated), "stanchion; hit; detail=updating");
}

async fn an_announced_change_can_be_read(shop: Shop) {
    let server = &shop.servers[1];
    let reader = server.key(&[Scope::ChangesRead]).await;
    let changes = async |after: &str| {
        let path = format!("/v1/changes?topic=product&after={after}");
        server.get(&path).bearer_auth(&reader).read_json().await
    };
    let mut page = changes("now").await;
    for round in 0..3 {
        let cached = server.get(&shop.path).header("cache-control", "no-cache");
        assert_eq!(cached.status().await, StatusCode::OK);
        let new = format!("Lamp {round}");
        shop.rename(0, "*", &new).await;
        page = changes(page["next_cursor"].as_str().unwrap()).await;
        assert_eq!(page["items"].as_array().unwrap().len(), 1, "{page}");
        assert_eq!(shop.name(1, &[]).await, new);
    }
}

async fn a_change_evicts_only_the_pages_that_show_it(shop: Shop) {
    let server = &shop.servers[0];
    let lamp = shop.path.as_str();
    let components = json!({"components": [{"sku": "LAMP", "quantity": 1}]});
    let kit = shop.create("KIT", components).await;
    let kit = kit.as_str();
    shop.create("DESK", json!({"slug": "desk"})).await;
    let desk = "/v1/products/desk";
    let all = [lamp, kit, desk];
    assert_eq!(shop.missing(&all).await, all);
    let availability = async |path: &str| {
        let page = server.get(path).read_json().await;
        assert_eq!(page["availability"], page["variants"][0]["availability"]);
        page["availability"].clone()
    };
    assert_eq!(availability(kit).await, "sold_out");

    // The other server changes the stock, so only the feed can tell this one.
    for (sku, expected) in [("DESK", vec![desk]), ("LAMP", vec![lamp, kit])] {
        let path = format!("/v1/stock/{sku}/adjustments");
        let adjust = shop.servers[1].post_as(&shop.writer, &path);
        adjust.json(&json!({"delta": 1_000})).fetch().ok().await;
        assert_eq!(shop.missing(&all).await, expected);
        for path in expected {
            assert_eq!(availability(path).await, "in_stock");
        }
    }

    shop.patch(lamp, json!({"name": "Light"})).await;
    shop.create("RUG", json!({"categories": ["rugs"]})).await;
    assert_eq!(shop.missing(&all).await, [lamp]);

    shop.patch(lamp, json!({"status": "archived"})).await;
    assert_eq!(availability(kit).await, "sold_out", "read after write");
    assert!(shop.missing(&[desk]).await.is_empty());

    let position = json!({"position": 3});
    shop.patch("/v1/categories/lamps", position).await;
    assert!(shop.missing(&[desk]).await.is_empty());

    let name = json!({"name": "Lighting"});
    shop.patch("/v1/categories/lamps", name).await;
    let page = server.get(desk).read_json().await;
    assert_eq!(page["breadcrumbs"][0]["name"], "Lighting");
}

async fn a_slug_leads_to_the_product_that_has_it_or_had_it_last(shop: Shop) {
    let server = &shop.servers[0];
    let old = "/v1/products/old";
    let new = "/v1/products/new";
    for path in [old, new] {
        problem(server.get(path).fetch().await, "not-found").await;
    }
    shop.patch(&shop.path, json!({"slug": "old"})).await;
    assert_eq!(status_of(server, old).await, "stanchion; fwd=miss");
    for path in [old, &shop.path] {
        assert_eq!(status_of(server, path).await, "stanchion; hit");
    }

    shop.patch(old, json!({"name": "Light"})).await;
    status_of(server, &shop.path).await;
    assert_eq!(status_of(server, old).await, "stanchion; hit");

    status_of(&shop.servers[1], &shop.path).await;
    shop.patch(old, json!({"slug": "new"})).await;
    for server in &shop.servers {
        assert_eq!(server.get(new).fetch().ok().await["slug"], "new");
        let moved = server.get(old).fetch().await;
        assert_eq!(moved.status(), StatusCode::MOVED_PERMANENTLY);
        assert_eq!(header(&moved, "location"), "new");
    }

    let desk = shop.create("DESK", json!({"slug": "old"})).await;
    assert_eq!(server.get(old).fetch().ok().await["name"], "Lamp DESK");
    let delete = server.overwrite(Method::DELETE, &desk);
    let status = delete.bearer_auth(&shop.writer).status().await;
    assert_eq!(status, StatusCode::NO_CONTENT);
    problem(server.get(old).fetch().await, "not-found").await;
}

async fn only_editors_get_drafts_and_private_fields(shop: Shop) {
    let server = &shop.servers[0];
    let old = "/v1/products/old";
    let secret = "/v1/products/secret";
    let draft = shop.create("DESK", json!({"slug": "old"})).await;
    status_of(server, old).await;
    let hide = json!({"slug": "secret", "status": "draft"});
    shop.patch(&draft, hide).await;
    let as_editor = |path: &str| server.get_as(&shop.writer, path).fetch();
    assert_eq!(as_editor(old).await.status(), StatusCode::MOVED_PERMANENTLY);
    assert_eq!(as_editor(secret).ok().await["status"], "draft");
    assert_eq!(cache_status(&as_editor(secret).await), "stanchion; hit");
    for path in [old, secret, &draft] {
        problem(server.get(path).fetch().await, "not-found").await;
    }

    let publish = json!({"status": "active", "cost": 21});
    shop.patch(&draft, publish).await;
    assert_eq!(as_editor(secret).ok().await["variants"][0]["cost"], 21);
    let public = server.get(secret).fetch().await;
    assert_eq!(cache_status(&public), "stanchion; hit");
    assert!(!public.text().await.unwrap().contains("cost"));
    let details = format!("{secret}?details=true");
    let detailed = as_editor(&details).await;
    assert_eq!(header(&detailed, "cache-control"), "private, no-store");
    problem(server.get(&details).fetch().await, "forbidden").await;
}

macro_rules! on_both {
    ($($case:ident)+) => {
        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $case() {
                let directory = super::TempDir::new().unwrap();
                let url = format!("sqlite:{}", directory.path().join("shop.db").display());
                super::$case(super::Shop::open(&url).await).await;
            })+
        }
        mod postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $case() {
                let database = super::Postgres::shared().await.empty_database().await;
                super::$case(super::Shop::open(database.url()).await).await;
            })+
        }
    };
}

on_both! {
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
    let database = Postgres::shared().await.empty_database().await;
    let shop = Shop::open(database.url()).await;
    let server = &shop.servers[0];
    let old = tag(&server.get(&shop.path).fetch().await);
    let change = "UPDATE stanchion_catalog.products SET name = 'Manual'";
    database.psql(change).await;
    CatalogCache::purge(&server.store, None).await.unwrap();
    let revalidate = |tag: &str| server.get(&shop.path).header("if-none-match", tag);
    let changed = revalidate(&old).header("cache-control", "no-cache");
    let new = tag(&changed.fetch().await);
    assert_eq!(revalidate(&new).status().await, StatusCode::NOT_MODIFIED);
    assert_eq!(shop.name(0, &[("if-none-match", &old)]).await, "Manual");
    assert_eq!(shop.rename(0, &old, "New").await.status(), StatusCode::OK);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_manual_change_of_a_stock_level_gives_a_new_etag() {
    let database = Postgres::shared().await.empty_database().await;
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
