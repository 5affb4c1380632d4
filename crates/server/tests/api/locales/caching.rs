//! Cached pages in a locale: with two servers, with Redis, and during an outage.

use std::time::Duration;

use serde_json::json;
use stanchion_kernel::settings::ServerUrl;
use stanchion_storefront::Freshness;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Pending as _, Postgres, PostgresOptions, Redis, RedisOptions,
    eventually,
};

use super::pages::{CAMPING, FRENCH_TENT, TENT, tent_shop, translate};
use super::put_locale;
use crate::world::{Options, SOON, World, each, header, migrated, migrated_postgres};

#[tokio::test]
async fn labels_and_translations_reach_another_server() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let shop = tent_shop(World::over(&file.url(), Options::default()).await).await;
    let never_polls = Options {
        database: Some(|config| config.feed_poll = Duration::from_mins(10)),
        ..Options::default()
    };
    let other = World::over(&file.url(), never_polls).await;
    let latest = |path| {
        other
            .visit(path)
            .header("cache-control", "no-cache")
            .fetch()
    };
    assert_eq!(latest(FRENCH_TENT).ok().await["name"], "Tente");

    put_locale(
        &shop,
        "fr",
        json!({"labels": {"color": {"label": "Coloris"}}}),
    )
    .await;
    assert_eq!(
        header(&latest(TENT).await, "cache-status"),
        "stanchion; hit"
    );
    assert_eq!(
        latest(FRENCH_TENT).ok().await["labels"]["Color"]["label"],
        "Coloris"
    );

    translate(&shop, CAMPING, "fr", json!({"name": "Bivouac"})).await;
    assert_eq!(
        latest(FRENCH_TENT).ok().await["breadcrumbs"][0]["name"],
        "Bivouac"
    );

    translate(&shop, TENT, "fr", json!({"name": "Abri"})).await;
    assert_eq!(latest(FRENCH_TENT).ok().await["name"], "Abri");

    put_locale(&shop, "fr", json!({"status": "draft"})).await;
    assert_eq!(latest(FRENCH_TENT).ok().await["name"], "Tent");
}

#[tokio::test]
async fn a_locale_needs_no_cache() {
    let mut options = Options::default();
    options.cache.l1_bytes = 0;
    let shop = tent_shop(World::with(options).await).await;
    for (status, name) in [("draft", "Tent"), ("public", "Tente")] {
        put_locale(&shop, "fr", json!({"status": status})).await;
        assert_eq!(shop.json(FRENCH_TENT).await["name"], name);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn a_cached_page_serves_every_locale_during_an_outage() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let redis = Redis::start(RedisOptions::default()).await;
    let start = async || {
        let mut options = Options::default();
        options.cache.redis_urls = vec![ServerUrl::new(redis.url())];
        options.cache.redis_timeout_ms = 1_000;
        World::over(&postgres.url(), options).await
    };
    let shop = tent_shop(start().await).await;
    put_locale(&shop, "it", json!({})).await;
    // The first server has learned of the locales from the feed, and this one at its start. No one
    // has asked either for a locale.
    let second = start().await;
    let status = async |world: &World| header(&world.visit(TENT).fetch().await, "cache-status");
    let is_shared = async || {
        for name in ["Tendina", "Tenda"] {
            translate(&shop, TENT, "it", json!({"name": name})).await;
        }
        status(&shop.world).await;
        second.cache.catch_up().await;
        status(&second).await.ends_with("detail=redis")
    };
    eventually("the second server has the page from Redis", SOON, is_shared).await;
    let has_locales = async || shop.world.cache.try_locales(Freshness::Known).is_some();
    eventually("the locales are loaded", SOON, has_locales).await;

    postgres.stop().await;
    for world in [&shop.world, &second] {
        let is_stale = async || status(world).await.ends_with("detail=stale");
        eventually("the cache is stale", SOON, is_stale).await;
        let response = world.visit(FRENCH_TENT).fetch().await;
        assert!(header(&response, "cache-status").ends_with("detail=stale"));
        let again = world
            .visit(FRENCH_TENT)
            .header("if-none-match", header(&response, "etag"));
        assert_eq!(again.status().await, 304);
        let page = world.json(FRENCH_TENT).await;
        assert_eq!(page["name"], "Tente");
        assert_eq!(page["breadcrumbs"][0]["name"], "Plein air");
        assert_eq!(page["labels"]["Color"]["label"], "Couleur");

        let draft = world.json(&format!("{TENT}?locale=it")).await;
        assert_eq!(draft["name"], "Tent");
        let locales = world.json("/v1/locales").await;
        assert_eq!(each(&locales["items"], "/tag"), json!(["fr"]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_server_hides_a_locale_that_it_closed_just_before_an_outage() {
    let database = migrated_postgres().await;
    let shop = tent_shop(World::over(database.url(), Options::default()).await).await;
    let is_translated = async || shop.visit(FRENCH_TENT).read_text().await.contains("Tente");
    assert!(is_translated().await);
    // Only readers of the feed need this table, so writes still commit.
    database
        .psql("ALTER TABLE stanchion_store.feed_pruned RENAME TO gone")
        .await;
    put_locale(&shop, "fr", json!({"status": "draft"})).await;
    database
        .psql("ALTER TABLE stanchion_catalog.locales RENAME TO gone")
        .await;
    assert!(!is_translated().await);
}
