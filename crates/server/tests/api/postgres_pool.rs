//! Writes that wait for another client leave connections for reads, and give up in time.

use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::json;
use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_catalog::Catalog;
use stanchion_inventory::Sales;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_stock::{Adjust, Count};
use stanchion_testkit::{Fetch as _, PgBouncer, Postgres, assert_contains, eventually, within};
use stanchion_web::auth::Scope;

use crate::world::{Options, SOON, Timeouts, World, migrated_postgres, open};

/// More than the connections of the server.
const WRITES: usize = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn products_can_be_read_while_writes_wait_for_locked_rows() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), Options::default()).await;
    let scopes = [Scope::CatalogWrite, Scope::StockWrite];
    let key = world.key(&scopes).await;
    let (product, _) = world.product(&key, "LOCKED", "active").await;
    let id = product["id"].as_str().unwrap();
    let path = format!("/v1/products/{id}");
    let store = open(database.url()).await;
    let catalog = Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()));
    let mut tx = store.begin().await.unwrap();
    let locked = catalog.lock_product(&mut tx, id.parse().unwrap()).await;
    locked.unwrap();

    let change = |n: usize| {
        let request = world.request(Method::PATCH, &path).bearer_auth(&key);
        let request = request.header("if-match", "*");
        tokio::spawn(request.json(&json!({"name": format!("Lamp {n}")})).fetch())
    };
    let changes: Vec<_> = (0..WRITES).map(change).collect();
    let waiting = "SELECT count(*) > 4 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let many_wait = || async { database.psql(waiting).await.trim() == "t" };
    eventually("writes wait", Duration::from_secs(20), many_wait).await;
    let reads = join_all((0..WRITES).map(|_| world.visit(&path).status())).await;
    assert_eq!(reads, [StatusCode::OK; WRITES]);
    assert!(changes.iter().all(|change| !change.is_finished()));
    tx.rollback().await.unwrap();
    for changed in changes {
        assert_eq!(changed.await.unwrap().status(), StatusCode::OK);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_stock_change_keeps_its_deadline_while_the_pooler_has_no_server() {
    let postgres = Postgres::shared().await;
    let database = postgres.empty_database().await;
    // Migrations have to bypass the pooler.
    open(database.url()).await;
    let pooler = PgBouncer::start(postgres, 1).await;
    let url = pooler.url(database.url());
    let options = Options {
        settings: "[stock]\ndeadline_ms = 500",
        database: Some(|config| {
            config.pooler = true;
            config.acquire_timeout = Duration::from_mins(1);
        }),
        ..Options::with_timeouts(Timeouts::Default)
    };
    let world = World::over(&url, options).await;
    let sales = Sales::new(world.products.shop().clone());
    let _takes_the_only_server = world.store.begin().await.unwrap();

    let adjusted = within("the adjustment", SOON, sales.adjust(Adjust::new("A", 1))).await;
    let count = Count {
        sku: "A".to_owned(),
        ..Count::default()
    };
    let counted = within("the count", SOON, sales.count(&[count])).await;
    for error in [adjusted.unwrap_err(), counted.unwrap_err()] {
        assert_contains(&format!("{error:?}"), "timed out waiting for other changes");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_job_with_an_idempotency_key_waits_for_the_lock_timeout_only_once() {
    const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
    let database = migrated_postgres().await;
    let options = Options {
        database: Some(|config| config.lock_timeout = LOCK_TIMEOUT),
        ..Options::default()
    };
    let world = World::over(database.url(), options).await;
    let key = world.key(&[Scope::JobsEnqueue]).await;
    let mut other = PgConnection::connect(database.url()).await.unwrap();
    other
        .execute("BEGIN; LOCK stanchion_jobs.jobs IN SHARE MODE")
        .await
        .unwrap();

    let request = world
        .post_as(&key, "/v1/jobs")
        .header("idempotency-key", "first")
        .json(&json!({"kind": "mail", "queue": "mail"}));
    let status = within("the response", 2 * LOCK_TIMEOUT, request.status()).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
}
