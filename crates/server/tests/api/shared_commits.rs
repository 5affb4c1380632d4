//! Concurrent requests create and edit their products in one transaction, and still get their own
//! results.

use std::collections::HashSet;

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{
    Database, Direction, Fetch as _, Pending as _, Postgres, Proxy, assert_contains, eventually,
    id_of, on_both_databases,
};
use stanchion_web::auth::Scope;

use crate::world::{Options, SOON, World, merged, migrated_postgres, product};

on_both_databases! {
    a_refused_product_does_not_fail_the_others
    concurrent_retries_create_one_product
    concurrent_prices_of_one_variant_get_their_own_versions
}

fn create(world: &World, writer: &str, sku: &str, idempotency_key: &str) -> RequestBuilder {
    let request = world
        .post_as(writer, "/v1/products")
        .json(&product(sku, "active"));
    request.header("idempotency-key", idempotency_key)
}

fn reprice(world: &World, writer: &str, product: &Value, price: i64) -> RequestBuilder {
    let path = format!("/v1/variants/{}", id_of(&product["variants"][0]));
    let request = world.overwrite(Method::PATCH, &path).bearer_auth(writer);
    request.json(&json!({"regular_price": price}))
}

async fn concurrent_prices_of_one_variant_get_their_own_versions(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (lamp, _) = world.product(&writer, "LAMP", "active").await;
    let change = |price| reprice(&world, &writer, &lamp, price).read_json();
    let mut versions = HashSet::new();
    for variant in join_all((1..=8).map(change)).await {
        versions.insert(variant["version"].as_i64().unwrap());
    }
    assert_eq!(versions, (2..=9).collect::<HashSet<i64>>());
}

async fn a_refused_product_does_not_fail_the_others(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    create(&world, &writer, "OLD", "old")
        .fetch()
        .created()
        .await;
    let in_new_category = merged(
        product("OLD", "active"),
        &json!({"categories": ["refused"]}),
    );
    let taken_sku = world
        .post_as(&writer, "/v1/products")
        .json(&in_new_category);
    let reused_key = create(&world, &writer, "REFUSED", "old");
    for (round, (bad, status)) in [(taken_sku, 409), (reused_key, 422)]
        .into_iter()
        .enumerate()
    {
        let skus: Vec<_> = (0..16).map(|n| format!("NEW-{round}-{n}")).collect();
        let good = |skus: &[String]| {
            join_all(
                skus.iter()
                    .map(|sku| create(&world, &writer, sku, sku).fetch().created())
                    .collect::<Vec<_>>(),
            )
        };
        let (first, refused, last) = tokio::join!(good(&skus[..8]), bad.status(), good(&skus[8..]));
        assert_eq!(refused, status);
        for (sku, created) in skus.iter().zip(first.into_iter().chain(last)) {
            assert_eq!(created["variants"][0]["sku"], *sku);
            assert_eq!(
                create(&world, &writer, sku, sku).fetch().created().await,
                created
            );
        }
    }
    assert_eq!(world.catalog.statuses(&["REFUSED"]).await.unwrap(), [None]);
    assert_eq!(world.catalog.categories().await.unwrap().len(), 1);
}

async fn concurrent_retries_create_one_product(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let retry = |_| create(&world, &writer, "LAMP", "lamp").fetch().created();
    let responses = join_all((0..16).map(retry)).await;
    assert_eq!(responses.iter().map(id_of).collect::<HashSet<_>>().len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn new_products_share_commits_and_do_not_wait_for_a_locked_sku() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), Options::default()).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let create_many = |prefix: &str| {
        let skus = (0..64).map(|n| format!("{prefix}-{n}"));
        join_all(
            skus.map(|sku| create(&world, &writer, &sku, &sku).fetch().created())
                .collect::<Vec<_>>(),
        )
    };
    create_many("A").await;
    let commits = "SELECT count(DISTINCT xmin::text) < count(*) FROM stanchion_catalog.products";
    assert_eq!(database.psql(commits).await.trim(), "t");

    let mut other = PgConnection::connect(database.url()).await.unwrap();
    let rename = sqlx::raw_sql(
        "BEGIN; UPDATE stanchion_catalog.variants SET sku = 'LOCKED' WHERE sku = 'A-0'",
    );
    rename.execute(&mut other).await.unwrap();
    let locked = tokio::spawn(create(&world, &writer, "LOCKED", "locked").status());
    let waiting = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    eventually("the request waits", SOON, async || {
        database.psql(waiting).await.trim() == "1"
    })
    .await;
    create(&world, &writer, "FREE", "free")
        .fetch()
        .created()
        .await;
    assert!(!locked.is_finished());
    other.close().await.unwrap();
    assert_eq!(locked.await.unwrap(), StatusCode::CREATED);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn new_prices_share_commits_and_do_not_wait_for_a_locked_variant() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), Options::default()).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let mut products = Vec::new();
    for n in 0..32 {
        products.push(world.product(&writer, &format!("A-{n}"), "active").await.0);
    }
    let mut other = PgConnection::connect(database.url()).await.unwrap();
    let lock = "BEGIN; SELECT FROM stanchion_catalog.variants WHERE sku = 'A-0' FOR UPDATE";
    sqlx::raw_sql(lock).execute(&mut other).await.unwrap();

    let change = |product: &Value| tokio::spawn(reprice(&world, &writer, product, 7).status());
    let mut changes: Vec<_> = products.iter().map(change).collect();
    let locked = changes.remove(0);
    for changed in changes {
        assert_eq!(changed.await.unwrap(), StatusCode::OK);
    }
    let commits =
        "SELECT count(DISTINCT xmin::text) < count(*) FROM stanchion_catalog.former_prices";
    assert_eq!(database.psql(commits).await.trim(), "t");
    assert!(!locked.is_finished());
    other.close().await.unwrap();
    assert_eq!(locked.await.unwrap(), StatusCode::OK);
}

/// Stops each write of a product in its last pipeline, while another session holds the advisory
/// lock 1.
const HOLD_WRITES: &str = "
CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0
    AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
CREATE TRIGGER hold AFTER INSERT ON stanchion_catalog.changes EXECUTE FUNCTION hold()";

async fn wait_for_one_row(database: &Database, source: &str) {
    let count = format!("SELECT count(*) FROM {source}");
    eventually(source, SOON, async || {
        database.psql(&count).await.trim() == "1"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_unknown_commit_and_a_dropped_request_still_reach_the_cache() {
    let postgres = Postgres::shared().await;
    let database = postgres.empty_database().await;
    let proxy = Proxy::start(("127.0.0.1", postgres.port()));
    let url = database.url().replace(
        &format!(":{}/", postgres.port()),
        &format!(":{}/", proxy.addr().port()),
    );
    let world = World::over(&url, Options::default()).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (lamp, _) = world.product(&writer, "LAMP", "active").await;
    let path = format!("/v1/products/{}", id_of(&lamp));
    let has_version = async |version: i64| {
        let page: Value = world.visit(&path).fetch().await.json().await.unwrap();
        page["version"] == version
    };
    let start_held_write = async |price| {
        let mut holder = PgConnection::connect(database.url()).await.unwrap();
        sqlx::raw_sql("SELECT pg_advisory_lock(1)")
            .execute(&mut holder)
            .await
            .unwrap();
        let request = tokio::spawn(reprice(&world, &writer, &lamp, price).fetch());
        wait_for_one_row(
            &database,
            "pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'",
        )
        .await;
        (holder, request)
    };
    database.psql(HOLD_WRITES).await;

    let (holder, request) = start_held_write(7).await;
    request.abort();
    assert!(has_version(1).await);
    holder.close().await.unwrap();
    eventually("the page is evicted", SOON, || has_version(2)).await;

    let (holder, request) = start_held_write(8).await;
    proxy.drop_bytes(Direction::ToClient);
    holder.close().await.unwrap();
    wait_for_one_row(&database, "stanchion_catalog.products WHERE version = 3").await;
    proxy.cut();
    proxy.heal();
    let response = request.await.unwrap();
    assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
    assert_contains(&response.text().await.unwrap(), "may or may not");
    eventually("the page is evicted", SOON, || has_version(3)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_deadlock_in_the_last_pipeline_of_a_new_product_is_retried() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), Options::default()).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    // It fails the shared transaction, and then the request's own.
    let fail_twice = "
        CREATE SEQUENCE attempts;
        CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql
            AS $$BEGIN IF nextval('public.attempts') <= 2 THEN RAISE deadlock_detected; END IF; RETURN NULL; END$$;
        CREATE TRIGGER fail AFTER INSERT OR UPDATE ON stanchion_store.idempotency
            FOR EACH ROW WHEN (NEW.status = 201) EXECUTE FUNCTION fail()";
    database.psql(fail_twice).await;
    create(&world, &writer, "LAMP", "lamp")
        .fetch()
        .created()
        .await;
    let attempts = database.psql("SELECT last_value FROM attempts").await;
    assert_eq!(attempts.trim(), "3");
}
