//! The store behind a pooler in transaction mode.

use std::time::Duration;

use futures_util::future::join_all;
use stanchion_store::feed::Start;
use stanchion_store::postgres::query_scalar;
use stanchion_store::{Store, StoreConfig, StoreError};
use stanchion_testkit::{Database, PgBouncer, Postgres, PostgresOptions, eventually};

use crate::databases::{backend, migrated};
use crate::feed::{change, commit};

pub(crate) const LISTENERS: &str = "SELECT count(*) FROM pg_stat_activity
    WHERE datname = current_database() AND query LIKE 'LISTEN%'";

pub(crate) async fn pooled() -> (PgBouncer, Database, StoreConfig) {
    let server = Postgres::shared().await;
    let pooler = PgBouncer::start(server, 2).await;
    let database = server.empty_database().await;
    let config = StoreConfig {
        pooler: true,
        statement_timeout: Duration::from_millis(4_321),
        ..StoreConfig::new(pooler.url(database.url()))
    };
    (pooler, database, config)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn single_statements_behind_a_pooler_have_timeouts_and_are_committed() {
    let (_pooler, database, config) = pooled().await;
    let store = migrated(config).await;
    let postgres = backend(&store);
    let timeout = |n: i64| async move {
        // Parameters make the driver prepare the statement.
        let timeout = "SELECT current_setting('statement_timeout') || $1::bigint";
        let timeout = query_scalar(timeout).bind(n);
        let timeout: String = timeout.fetch_one(postgres.pool()).await.unwrap();
        timeout
    };
    let expected: Vec<String> = (0..32).map(|n| format!("4321ms{n}")).collect();
    assert_eq!(join_all((0..32).map(timeout)).await, expected);
    let written = database
        .psql("SELECT count(*) FROM stanchion_store.instance")
        .await;
    assert_eq!(written.trim(), "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn statements_stay_prepared_only_if_the_pooler_tracks_them() {
    let (_pooler, _database, config) = pooled().await;
    let store = migrated(config).await;
    let count = "SELECT coalesce(max(generic_plans + custom_plans), 0) FROM pg_prepared_statements WHERE statement = $1";
    let mut calls: i64 = 0;
    for _ in 0..20 {
        let count = query_scalar(count).bind(count);
        calls = calls.max(count.fetch_one(backend(&store).pool()).await.unwrap());
    }
    if PgBouncer::tracks_statements().await {
        assert!(calls >= 10, "one prepared statement served {calls} calls");
    } else {
        assert_eq!(calls, 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn the_error_for_an_unexpected_pooler_names_the_setting() {
    let (_pooler, _database, config) = pooled().await;
    let config = StoreConfig {
        pooler: false,
        ..config
    };
    let opened = Store::connect(config).await;
    let error = opened.unwrap_err().to_string();
    assert!(error.contains("set `database.pooler`"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_direct_url_delivers_notifications_behind_a_pooler() {
    let (_pooler, database, config) = pooled().await;
    let config = StoreConfig {
        direct_url: Some(database.url().to_owned()),
        feed_poll: Duration::from_hours(1),
        ..config
    };
    let here = migrated(config.clone()).await;
    let there = migrated(config).await;
    let limit = Duration::from_secs(20);
    eventually("both stores listen", limit, || async {
        database.psql(LISTENERS).await.trim() == "2"
    })
    .await;
    let mut tail = here.tail("test", Start::Now).await.unwrap();
    assert_eq!(tail.next().await.unwrap().entries, []);
    commit(&there, vec![change("a", 1)]).await;
    let heard = tokio::time::timeout(limit, tail.next()).await;
    assert_eq!(heard.unwrap().unwrap().entries.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_lost_server_behind_a_pooler_is_unavailable_until_it_returns() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let pooler = PgBouncer::start(&server, 2).await;
    let config = StoreConfig {
        pooler: true,
        acquire_timeout: Duration::from_mins(10),
        ..StoreConfig::new(pooler.url(&server.url()))
    };
    let store = migrated(config).await;
    server.sigkill().await;
    let limit = Duration::from_secs(30);
    eventually("calls fail with the reason", limit, || async {
        let failed = store.begin().await.map(drop);
        matches!(failed, Err(StoreError::Unavailable(reason)) if reason.contains("cannot connect to"))
    })
    .await;
    server.start_again().await;
    eventually("the store reconnects", limit, || async {
        store.ping().await.is_ok()
    })
    .await;
}
