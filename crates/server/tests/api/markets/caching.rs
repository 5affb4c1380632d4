//! Cached pages in a market: with two servers, with Redis, and during an outage.

use std::time::Duration;

use reqwest::Response;
use serde_json::{Value, json};
use stanchion_kernel::settings::ServerUrl;
use stanchion_storefront::Freshness;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Pending as _, Postgres, PostgresOptions, Redis, RedisOptions,
    eventually,
};

use super::pages::{SHIRT, SWISS_SHIRT, shirt_shop};
use super::put_market;
use crate::world::{Options, SOON, World, each, header, migrated, migrated_postgres};

const US_SHIRT: &str = "/v1/products/shirt?market=us";

async fn first_price(response: Response) -> Value {
    let page = std::future::ready(response).ok().await;
    page["variants"][0]["price"]["amount"].clone()
}

#[tokio::test]
async fn a_changed_market_reaches_another_server_without_a_load_of_the_product() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let shop = shirt_shop(World::over(&file.url(), Options::default()).await).await;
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
    assert_eq!(first_price(latest(SWISS_SHIRT).await).await, 2790);
    assert_eq!(first_price(latest(US_SHIRT).await).await, 3500);

    put_market(&shop, "ch", json!({"rate": "1"})).await;
    assert_eq!(first_price(latest(SWISS_SHIRT).await).await, 2990);

    put_market(&shop, "ch", json!({"rate": "0.9", "status": "private"})).await;
    latest(SWISS_SHIRT).refused(400, "unknown-market").await;
    assert_eq!(
        header(&latest(SHIRT).await, "cache-status"),
        "stanchion; hit"
    );

    let variant = json!({"sku": "M", "markets": {"us": {"regular_price": 3600}}});
    shop.patch(SHIRT, json!({"variants": [variant]})).await;
    assert_eq!(first_price(latest(US_SHIRT).await).await, 3600);
}

#[tokio::test]
async fn a_market_needs_no_cache() {
    let mut options = Options::default();
    options.cache.l1_bytes = 0;
    let shop = shirt_shop(World::with(options).await).await;
    for (rate, expected) in [("0.9", 2690), ("1", 2990)] {
        put_market(&shop, "ch", json!({"rate": rate})).await;
        let response = shop.visit(SWISS_SHIRT).fetch().await;
        assert_eq!(first_price(response).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn a_cached_page_serves_every_market_during_an_outage() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let redis = Redis::start(RedisOptions::default()).await;
    let start = async || {
        let mut options = Options::default();
        options.cache.redis_urls = vec![ServerUrl::new(redis.url())];
        options.cache.redis_timeout_ms = 1_000;
        World::over(&postgres.url(), options).await
    };
    let shop = shirt_shop(start().await).await;
    put_market(
        &shop,
        "dealers",
        json!({"currency": "EUR", "status": "private"}),
    )
    .await;
    // The first server has learned of the markets from the feed, and this one at its start. No one
    // has asked either for a market.
    let second = start().await;
    let status = async |world: &World| header(&world.visit(SHIRT).fetch().await, "cache-status");
    let is_shared = async || {
        for description in ["Old", "New"] {
            shop.patch(SHIRT, json!({"description": description})).await;
        }
        status(&shop.world).await;
        second.cache.catch_up().await;
        status(&second).await.ends_with("detail=redis")
    };
    eventually("the second server has the page from Redis", SOON, is_shared).await;
    let has_markets = async || shop.world.cache.try_markets(Freshness::Known).is_some();
    eventually("the markets are loaded", SOON, has_markets).await;

    postgres.stop().await;
    for world in [&shop.world, &second] {
        let is_stale = async || status(world).await.ends_with("detail=stale");
        eventually("the cache is stale", SOON, is_stale).await;
        for (path, expected) in [(SWISS_SHIRT, 2790), (US_SHIRT, 3500)] {
            let response = world.visit(path).fetch().await;
            assert!(header(&response, "cache-status").ends_with("detail=stale"));
            let again = world
                .visit(path)
                .header("if-none-match", header(&response, "etag"));
            assert_eq!(again.status().await, 304);
            assert_eq!(first_price(response).await, expected);
        }
        let markets = world.json("/v1/markets").await;
        assert_eq!(each(&markets["items"], "/key"), json!(["ch", "us"]));
        let private = world.visit(&format!("{SHIRT}?market=dealers"));
        private.fetch().refused(400, "unknown-market").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_server_hides_a_market_that_it_made_private_just_before_an_outage() {
    let database = migrated_postgres().await;
    let shop = shirt_shop(World::over(database.url(), Options::default()).await).await;
    shop.json(SWISS_SHIRT).await;
    // Only readers of the feed need this table, so writes still commit.
    database
        .psql("ALTER TABLE stanchion_store.feed_pruned RENAME TO gone")
        .await;
    put_market(&shop, "ch", json!({"status": "private"})).await;
    database
        .psql("ALTER TABLE stanchion_catalog.markets RENAME TO gone")
        .await;
    // The error depends on whether the server could still reload the markets.
    assert_ne!(shop.visit(SWISS_SHIRT).status().await, 200);
}
