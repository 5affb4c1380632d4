//! Migrations beside other sessions.

use std::time::Duration;

use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_kernel::{Clock, Entropy, Timestamp};
use stanchion_store::postgres::{query_scalar, script};
use stanchion_store::query::Query;
use stanchion_store::{Migration, Migrations, Registry, Store, StoreError};
use stanchion_testkit::{Database, Postgres, assert_contains, assert_lacks, eventually, within};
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
    wait_for_waiters(&observer, "relation", 1).await;
    time.advance(Duration::from_mins(10));
    let error = finish(migration).await.unwrap_err().to_string();
    assert_contains(&error, "application 'report'");
    assert_contains(&error, "idle in transaction");
    assert_lacks(&error, "private");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_index_that_an_interrupted_migration_has_left_invalid_is_rebuilt() {
    let (database, store, mut report) = shop_with_report().await;
    report.execute(SALE).await.unwrap();
    let mut interrupted = PgConnection::connect(database.url()).await.unwrap();
    interrupted.execute("SET lock_timeout = 1").await.unwrap();
    interrupted.execute(INDEX.sql).await.unwrap_err();
    report.execute("COMMIT").await.unwrap();
    assert_eq!(database.psql(IS_VALID).await.trim(), "f");

    assert_eq!(finish(start(&store, &[TABLES, INDEX])).await.unwrap(), 1);
    assert_eq!(database.psql(IS_VALID).await.trim(), "t");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_process_that_registers_during_a_migration_undoes_it() {
    const NEW: Migrations = Migrations {
        component: "shop",
        sqlite: &[],
        postgres: &[TABLES, COLUMNS],
    };
    // Each look finds a later time, like that of a process that renews its registration.
    const REGISTRY: Registry = Registry {
        component: "shop",
        query: || {
            let sql =
                "SELECT sku AS name, clock_timestamp() AS expires_at FROM stanchion_shop.stock";
            Query::new("processes", sql)
        },
    };
    let (_database, store, mut report) = shop_with_report().await;
    let register = async {
        wait_for_waiters(&store, "relation", 1).await;
        let register = "INSERT INTO stanchion_shop.stock VALUES ('old-server'); COMMIT";
        report.execute(register).await.unwrap();
    };
    let (result, ()) = tokio::join!(store.upgrade(&[NEW], REGISTRY), register);
    assert_contains(&result.unwrap_err().to_string(), "(old-server)");
    assert_eq!(store.pending_migrations(&[NEW]).await.unwrap().len(), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_view_that_stops_a_migration_is_named() {
    const DROP: Migration = Migration {
        sql: "DROP TABLE stanchion_shop.orders",
        ..COLUMNS
    };
    let (database, store, _report) = shop_with_report().await;
    let view = "CREATE VIEW open_orders AS TABLE stanchion_shop.orders";
    database.psql(view).await;
    let error = finish(start(&store, &[TABLES, DROP])).await.unwrap_err();
    assert_contains(&error.to_string(), "view open_orders");
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_migration_works_through_a_pooler() {
    let (_pooler, _database, config) = pooled().await;
    let store = open(config).await;
    assert_eq!(finish(start(&store, &[TABLES, INDEX])).await.unwrap(), 2);
}
