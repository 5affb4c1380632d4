//! The cache while the change feed or the whole database cannot be read.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection};
use stanchion_store::feed::{Change, Kind, append};
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, assert_contains, eventually, problem, small_or_large,
};
use stanchion_web::auth::Scope;

use super::{Cluster, cache_status, status_of};
use crate::world::{Options, SOON, World, migrated_postgres, product};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn only_the_readers_of_a_written_product_wait_for_a_slow_feed() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    cluster.create("OTHER", json!({"slug": "other"})).await;
    let other = "/v1/products/other";
    let new = "/v1/products/new";
    let list = || server.get_as(&cluster.writer, "/v1/products").fetch();
    for path in [other, &cluster.path, new] {
        server.visit(path).fetch().await;
    }
    list().await;
    // Only readers of the feed need this table.
    let mut holder = PgConnection::connect(database.url()).await.unwrap();
    let lock = sqlx::raw_sql("BEGIN; LOCK stanchion_store.feed_pruned");
    lock.execute(&mut holder).await.unwrap();

    cluster
        .patch(&cluster.path, json!({"name": "Renamed", "slug": "new"}))
        .await;
    // A write that had waited for the feed in vain would have made all slugs stale.
    assert_eq!(status_of(server, other).await, "stanchion; hit");
    assert_contains(&list().await.text().await.unwrap(), "Renamed");
    let (by_id, by_slug) = tokio::join!(cluster.name(0, &[]), server.visit(new).read_json());
    assert_eq!(by_id, "Renamed");
    assert_eq!(by_slug["name"], "Renamed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_write_evicts_only_its_product_if_the_feed_cannot_be_read() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    let (other, _) = server.product(&cluster.writer, "OTHER", "active").await;
    let other = format!("/v1/products/{}", other["id"].as_str().unwrap());
    for path in [&other, &cluster.path, "/v1/products"] {
        status_of(server, path).await;
    }
    // Only readers of the feed need this table, so writes still commit.
    let break_feed = "ALTER TABLE stanchion_store.feed_pruned RENAME TO gone";
    database.psql(break_feed).await;
    let write = |method, path| server.request(method, path).bearer_auth(&cluster.writer);

    cluster.rename(0, "*", "Renamed").await;
    assert_eq!(status_of(server, &other).await, "stanchion; hit");
    assert_eq!(cluster.name(0, &[]).await, "Renamed");
    let is_reloaded = || async {
        let list = server.visit("/v1/products").fetch().await;
        let is_stale = cache_status(&list).ends_with("detail=stale");
        assert_eq!(list.text().await.unwrap().contains("Renamed"), !is_stale);
        !is_stale
    };
    eventually("the list is loaded again", SOON, is_reloaded).await;

    let create = write(Method::POST, "/v1/products").header("idempotency-key", "1");
    let create = create.json(&product("NEW", "active"));
    assert_eq!(create.status().await, StatusCode::CREATED);
    let delete = write(Method::DELETE, &cluster.path).header("if-match", "*");
    assert_eq!(delete.status().await, StatusCode::NO_CONTENT);
    problem(server.visit(&cluster.path).fetch().await, "not-found").await;
    let import = || write(Method::POST, "/v1/catalog/import");
    let import = || import().header("content-type", "application/x-ndjson");
    let refuse = "ALTER TABLE stanchion_catalog.variants ADD CHECK (sku <> 'BAD')";
    database.psql(refuse).await;
    let failed = import().json(&product("BAD", "active")).status().await;
    assert!(!failed.is_success());
    assert_eq!(status_of(server, &other).await, "stanchion; hit");

    // The server does not know the products of an import.
    import().json(&product("OTHER", "draft")).read_json().await;
    problem(server.visit(&other).fetch().await, "not-found").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_outage_during_edits_keeps_lists_and_other_slugs_as_stale() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    let write = async |method, path: &str, body: Value| {
        let request = server.overwrite(method, path);
        let response = request
            .bearer_auth(&cluster.writer)
            .json(&body)
            .fetch()
            .await;
        assert!(response.status().is_success(), "{path}: {response:?}");
        response.json::<Value>().await.unwrap_or_default()
    };
    let create = async |slug: &str| {
        cluster
            .create(&slug.to_uppercase(), json!({"slug": slug}))
            .await
    };
    let other = create("other").await;
    let moved = create("left").await;
    let deleted = create("deleted").await;
    create("patched").await;
    let other_slug = "/v1/products/other";
    let lists = ["/v1/categories", "/v1/products"];
    let written = ["left", "joined", "deleted", "patched", "renamed", "new"];
    let written = written.map(|slug| format!("/v1/products/{slug}"));
    for path in &written {
        server.visit(path).fetch().await;
    }
    status_of(server, other_slug).await;
    for path in lists {
        status_of(server, path).await;
        server.get_as(&cluster.writer, path).fetch().await;
    }

    // The writes commit, but the feed cannot deliver them. Afterwards the catalog cannot be read.
    let break_feed = "ALTER TABLE stanchion_store.feed_pruned RENAME TO gone";
    database.psql(break_feed).await;
    write(Method::PATCH, &moved, json!({"slug": "joined"})).await;
    write(Method::DELETE, &deleted, Value::Null).await;
    write(Method::PATCH, &written[3], json!({"slug": "renamed"})).await;
    create("new").await;
    let break_reads = "ALTER SCHEMA stanchion_catalog RENAME TO gone";
    database.psql(break_reads).await;

    for path in lists {
        assert_contains(&status_of(server, path).await, "detail=stale");
        problem(
            server.get_as(&cluster.writer, path).fetch().await,
            "internal",
        )
        .await;
    }
    assert_eq!(status_of(server, &other).await, "stanchion; hit");
    assert_contains(&status_of(server, other_slug).await, "detail=stale");
    for path in &written {
        problem(server.visit(path).fetch().await, "internal").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_page_with_old_breadcrumbs_outlasts_an_outage_unless_it_is_purged() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    let desk = cluster
        .create("DESK", json!({"categories": ["desks"]}))
        .await;
    status_of(server, &desk).await;
    let name = json!({"name": "Tables"});
    cluster.patch("/v1/categories/desks", name).await;
    let break_reads = "ALTER SCHEMA stanchion_catalog RENAME TO gone";
    database.psql(break_reads).await;
    assert_contains(&status_of(server, &desk).await, "detail=stale");

    CatalogCache::purge(&server.store, None).await.unwrap();
    server.cache.catch_up().await;
    problem(server.visit(&desk).fetch().await, "internal").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_failed_lookup_of_a_sku_leaves_no_page_outdated() {
    let database = migrated_postgres().await;
    let cluster = Cluster::open(database.url()).await;
    let server = &cluster.servers[0];
    status_of(server, &cluster.path).await;
    assert!(cluster.missing(&[&cluster.path]).await.is_empty());
    // The cache's lookup needs this column. So do real changes of stock, so the test appends an
    // entry itself.
    let rename = |from: &str, to: &str| {
        format!("ALTER TABLE stanchion_stock.stock RENAME bundle_count{from} TO bundle_count{to}")
    };
    database.psql(&rename("", "_gone")).await;
    let change = Change {
        topic: stanchion_stock::TOPIC.into(),
        key: "LAMP".to_owned(),
        version: 1,
        kind: Kind::Updated,
        state: None,
    };
    let mut tx = server.store.begin().await.unwrap();
    append(&mut tx, vec![change]).await.unwrap();
    tx.commit().await.unwrap();
    server.cache.catch_up().await;
    database.psql(&rename("_gone", "")).await;
    assert_eq!(
        status_of(server, &cluster.path).await,
        "stanchion; fwd=miss"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn cached_products_can_be_read_while_postgres_is_stopped() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let world = World::over(&postgres.url(), Options::default()).await;
    let keys = world.keys.clone();
    let follow = async move { keys.follow().await };
    tokio::spawn(world.stop.clone().run_until_cancelled_owned(follow));
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let count = small_or_large(100, 1_000);
    let lines = (0..count).map(|n| product(&format!("LAMP-{n}"), "active").to_string() + "\n");
    let import = world.post_as(&writer, "/v1/catalog/import");
    let import = import.body(lines.collect::<String>());
    let import = import.header("content-type", "application/x-ndjson");
    let imported = import.fetch().await.text().await.unwrap();
    assert_contains(&imported, &format!("\"created\":{count},"));
    let paths = paths(&world).await;
    assert_eq!(paths.len(), 2 * count);
    for path in &paths {
        assert_eq!(world.get_as(&reader, path).status().await, StatusCode::OK);
    }
    for key in [&reader, &writer] {
        assert_eq!(world.get_as(key, "/v1/categories").status().await, 200);
    }

    postgres.stop().await;
    let is_stale = || async { status_of(&world, &paths[0]).await.ends_with("detail=stale") };
    eventually("the cache is stale", SOON, is_stale).await;
    for path in &paths {
        for request in [world.visit(path), world.get_as(&reader, path)] {
            let response = request.fetch().await;
            assert_eq!(response.status(), StatusCode::OK);
            assert!(cache_status(&response).ends_with("detail=stale"));
        }
    }
    assert_eq!(world.visit("/readyz").status().await, StatusCode::OK);
    only_explicit_requests_and_lists_of_writers_fail(&world, &paths[0], &writer).await;
    let rename = world.request(Method::PATCH, &paths[0]).bearer_auth(&writer);
    let rename = rename.header("if-match", "*").json(&json!({"name": "New"}));
    problem(rename.fetch().await, "unavailable").await;

    postgres.start_again().await;
    let is_current = || async { status_of(&world, &paths[0]).await == "stanchion; hit" };
    eventually("the cache is current", Duration::from_secs(30), is_current).await;
}

async fn only_explicit_requests_and_lists_of_writers_fail(world: &World, path: &str, writer: &str) {
    let get = |path, directives| world.visit(path).header("cache-control", directives);
    for path in [path, "/v1/categories"] {
        let implicit = get(path, "no-cache").fetch().await;
        assert_eq!(implicit.status(), StatusCode::OK);
        assert!(cache_status(&implicit).ends_with("detail=stale"));
    }
    for request in [
        get(path, "no-cache, stale-if-error=0"),
        get(path, "no-cache").header("if-none-match", "\"newer\""),
        world.get_as(writer, "/v1/categories"),
    ] {
        problem(request.fetch().await, "unavailable").await;
    }
}

/// Paths of all products, by id and by slug.
async fn paths(world: &World) -> Vec<String> {
    let items = world.items("/v1/products?limit=200").await;
    let names = items.iter().flat_map(|item| [&item["id"], &item["slug"]]);
    let path = |name: &Value| format!("/v1/products/{}", name.as_str().unwrap());
    names.map(path).collect()
}
