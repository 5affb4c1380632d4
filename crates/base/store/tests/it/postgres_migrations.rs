//! Migrations beside other sessions.

use std::time::Duration;

use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_kernel::{Clock, Entropy, Timestamp};
use stanchion_store::postgres::{query_scalar, script};
use stanchion_store::{Migration, Migrations, Store, StoreConfig, StoreError};
use stanchion_testkit::{
    Database, Postgres, assert_contains, assert_lacks, eventually, hold, within,
};
use tokio::task::JoinHandle;

use crate::databases::{backend, open};
use crate::postgres_pooler::pooled;

const DEADLINE: Duration = Duration::from_mins(1);
const TABLES: Migration = Migration {
    version: 1,
    name: "init",
    sql: "CREATE TABLE stanchion_shop.stock (sku text); CREATE TABLE stanchion_shop.orders (sku text)",
};
const COLUMNS: Migration = Migration {
    version: 2,
    name: "notes",
    sql: "ALTER TABLE stanchion_shop.orders ADD note text; ALTER TABLE stanchion_shop.stock ADD note text",
};
const INDEX: Migration = Migration {
    version: 2,
    name: "by_sku",
    sql: "-- no-transaction\nCREATE INDEX CONCURRENTLY IF NOT EXISTS by_sku ON stanchion_shop.stock (sku);\n",
};
const REPORT: &str =
    "SET application_name = report; BEGIN; SELECT 'private' FROM stanchion_shop.stock";
const SALE: &str = "INSERT INTO stanchion_shop.stock VALUES ('TENT'); INSERT INTO stanchion_shop.orders VALUES ('TENT')";
const IS_VALID: &str =
    "SELECT indisvalid FROM pg_index WHERE indexrelid = 'stanchion_shop.by_sku'::regclass";

fn start(store: &Store, steps: &'static [Migration]) -> JoinHandle<Result<usize, StoreError>> {
    let store = store.clone();
    let shop = Migrations {
        component: "shop",
        sqlite: &[],
        postgres: steps,
    };
    tokio::spawn(async move { store.migrate(&[shop]).await })
}

async fn finish(migration: JoinHandle<Result<usize, StoreError>>) -> Result<usize, StoreError> {
    within("the migration ends", DEADLINE, migration)
        .await
        .unwrap()
}

/// Creates the tables, and opens a report that has read one of them.
async fn shop_with_report() -> (Database, Store, PgConnection) {
    let database = Postgres::shared().await.empty_database().await;
    let store = open(database.url()).await;
    finish(start(&store, &[TABLES])).await.unwrap();
    let mut report = PgConnection::connect(database.url()).await.unwrap();
    report.execute(REPORT).await.unwrap();
    (database, store, report)
}

/// Waits until `expected` sessions are waiting for this kind of lock.
async fn wait_for_waiters(store: &Store, lock: &str, expected: i64) {
    let waiters = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = $1";
    eventually(lock, DEADLINE, || async {
        let count = query_scalar::<i64>(waiters).bind(lock);
        count.fetch_one(backend(store).pool()).await.unwrap() == expected
    })
    .await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_that_waits_for_a_lock_lets_writes_pass_and_finishes_later() {
    let (_database, store, mut report) = shop_with_report().await;
    let migration = start(&store, &[TABLES, COLUMNS]);
    wait_for_waiters(&store, "relation", 1).await;
    script(SALE).execute(backend(&store).pool()).await.unwrap();
    // A deadlock: the next attempt holds `orders` and waits for `stock`, and this session does the
    // opposite.
    wait_for_waiters(&store, "relation", 1).await;
    report.execute(SALE).await.unwrap();
    assert!(!migration.is_finished());
    report.execute("COMMIT").await.unwrap();
    assert_eq!(finish(migration).await.unwrap(), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_gives_up_and_names_the_blocking_session_without_its_query() {
    let (database, observer, _report) = shop_with_report().await;
    let (clock, time) = Clock::manual(Timestamp::from_micros(0));
    let store = Store::open(database.url().into(), clock, Entropy::system())
        .await
        .unwrap();
    let migration = start(&store, &[TABLES, COLUMNS]);
    for _attempt in 0..3 {
        wait_for_waiters(&observer, "relation", 1).await;
        wait_for_waiters(&observer, "relation", 0).await;
    }
    time.advance(Duration::from_mins(10));
    let error = finish(migration).await.unwrap_err().to_string();
    assert_contains(&error, "application 'report'");
    assert_contains(&error, "idle in transaction");
    assert_lacks(&error, "private");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_interrupted_index_is_rebuilt_once_by_competing_processes() {
    let (database, store, mut report) = shop_with_report().await;
    report.execute(SALE).await.unwrap();
    let interrupted = start(&store, &[TABLES, INDEX]);
    wait_for_waiters(&store, "virtualxid", 1).await;
    script(SALE).execute(backend(&store).pool()).await.unwrap();
    interrupted.abort();
    wait_for_waiters(&store, "virtualxid", 0).await;
    assert_eq!(database.psql(IS_VALID).await.trim(), "f");

    let first = start(&store, &[TABLES, INDEX]);
    wait_for_waiters(&store, "virtualxid", 1).await;
    let second = start(&store, &[TABLES, INDEX]);
    wait_for_waiters(&store, "advisory", 1).await;
    // A second process that never let go would now have passed its deadlock check, and make the
    // first one the victim.
    hold(
        "longer than `deadlock_timeout`",
        Duration::from_millis(1_100),
    )
    .await;
    report.execute("COMMIT").await.unwrap();
    assert_eq!(finish(first).await.unwrap(), 1);
    assert_eq!(finish(second).await.unwrap(), 0);
    assert_eq!(database.psql(IS_VALID).await.trim(), "t");

    // The state after a crash between the statement and its record.
    database
        .psql("DELETE FROM stanchion_shop.migrations WHERE version = 2")
        .await;
    assert_eq!(finish(start(&store, &[TABLES, INDEX])).await.unwrap(), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_step_outside_a_transaction_has_to_bypass_the_pooler() {
    let (_pooler, database, config) = pooled().await;
    let store = open(config.clone()).await;
    let error = finish(start(&store, &[TABLES, INDEX])).await.unwrap_err();
    assert_contains(&error.to_string(), "`database.direct_url`");
    let direct_url = Some(database.url().to_owned());
    let store = open(StoreConfig {
        direct_url,
        ..config
    })
    .await;
    assert_eq!(finish(start(&store, &[TABLES, INDEX])).await.unwrap(), 2);
}
