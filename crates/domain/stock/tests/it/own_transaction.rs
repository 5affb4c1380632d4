//! The builder, and changes in a transaction from the application's own sqlx pool.

use std::time::Duration;

use sqlx::{PgConnection, PgPool};
use stanchion_stock::{Adjust, Count, Fulfill, Refusal, Stock, StockError, StoreError, Strategy};
use stanchion_testkit::{Clock, Database, SqliteFile, assert_matches, eventually};

use crate::databases::{self, receive, reserve};

/// Three units of the SKU `A`, and the pool of an application with a table of orders.
async fn shop() -> (Stock, PgPool, Database) {
    let (_, database) = databases::postgres(Strategy::default()).await;
    let stock = Stock::builder()
        .migrate(false)
        .connect(database.url())
        .await
        .unwrap();
    receive(&stock, "A", 3).await;
    let pool = PgPool::connect(database.url()).await.unwrap();
    let create = sqlx::query("CREATE TABLE orders (id serial)");
    create.execute(&pool).await.unwrap();
    (stock, pool, database)
}

async fn add_order(connection: &mut PgConnection) {
    let insert = sqlx::query("INSERT INTO orders DEFAULT VALUES");
    insert.execute(connection).await.unwrap();
}

/// The committed orders, and the reserved units of `A`.
async fn orders_and_reserved(pool: &PgPool, stock: &Stock) -> (i64, i64) {
    assert_eq!(stock.audit(10).await.unwrap(), []);
    let orders = sqlx::query_scalar("SELECT count(*) FROM orders").fetch_one(pool);
    let row = stock.row("A").await.unwrap().unwrap();
    (orders.await.unwrap(), row.reserved)
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_reservation_and_its_sale_commit_with_the_rows_of_the_application() {
    let (stock, pool, _database) = shop().await;
    let mut tx = pool.begin().await.unwrap();
    add_order(&mut tx).await;
    let sold = stock.reserve(reserve("A", 1), Some(&mut tx)).await.unwrap();
    stock
        .fulfill(sold.id, Fulfill::default(), Some(&mut tx))
        .await
        .unwrap();
    stock.reserve(reserve("A", 2), Some(&mut tx)).await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (0, 0));
    tx.commit().await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (1, 2));
    assert_eq!(stock.row("A").await.unwrap().unwrap().on_hand, 2);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_rollback_of_the_application_undoes_the_reservation() {
    let (stock, pool, _database) = shop().await;
    let mut tx = pool.begin().await.unwrap();
    add_order(&mut tx).await;
    let held = stock.reserve(reserve("A", 3), Some(&mut tx)).await.unwrap();
    tx.rollback().await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (0, 0));
    assert_eq!(stock.reservation(held.id).await.unwrap(), None);
    stock.reserve(reserve("A", 3), None).await.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_refusal_leaves_the_transaction_usable_and_unchanged() {
    let (stock, pool, _database) = shop().await;
    let before = stock.row("A").await.unwrap();
    let mut tx = pool.begin().await.unwrap();
    add_order(&mut tx).await;
    let refused = stock.reserve(reserve("A", 4), Some(&mut tx)).await;
    assert_matches!(
        refused,
        Err(StockError::Refused(Refusal::Insufficient { .. }))
    );
    add_order(&mut tx).await;
    tx.commit().await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (2, 0));
    assert_eq!(stock.row("A").await.unwrap(), before);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_old_snapshot_gets_a_conflict_instead_of_units_that_are_gone() {
    let (stock, pool, _database) = shop().await;
    let begin = pool.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ");
    let mut tx = begin.await.unwrap();
    add_order(&mut tx).await;
    stock.reserve(reserve("A", 3), None).await.unwrap();
    let late = stock.reserve(reserve("A", 1), Some(&mut tx)).await;
    assert_matches!(late, Err(StockError::Store(StoreError::Conflict(_))));
    add_order(&mut tx).await;
    tx.commit().await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (2, 3));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_old_snapshot_cannot_add_a_delivery_that_a_count_has_included() {
    let (stock, pool, _database) = shop().await;
    let delivery = Adjust {
        occurred_at: Some(Clock::system().now()),
        ..Adjust::new("A", 2)
    };
    let begin = pool.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ");
    let mut tx = begin.await.unwrap();
    add_order(&mut tx).await;
    // It finds the same quantity, so it does not change the row.
    let count = Count {
        sku: "A".to_owned(),
        on_hand: 3,
        ..Count::default()
    };
    stock.count(&[count], None, None).await.unwrap();
    let late = stock.adjust(delivery, Some(&mut tx)).await;
    assert_matches!(late, Err(StockError::Store(StoreError::Config(_))));
    tx.commit().await.unwrap();
    assert_eq!(stock.row("A").await.unwrap().unwrap().on_hand, 3);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_call_that_is_dropped_between_its_writes_leaves_nothing() {
    let (stock, pool, database) = shop().await;
    let mut blocker = pool.begin().await.unwrap();
    let lock = sqlx::query("LOCK TABLE stanchion_stock.reservations IN SHARE MODE");
    lock.execute(&mut *blocker).await.unwrap();
    let mut tx = pool.begin().await.unwrap();
    add_order(&mut tx).await;
    let waits = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let is_waiting = || async { database.psql(waits).await.trim() == "1" };
    tokio::select! {
        result = stock.reserve(reserve("A", 1), Some(&mut tx)) => panic!("it did not wait: {result:?}"),
        () = eventually("the second write waits", Duration::from_secs(20), is_waiting) => {}
    }
    blocker.rollback().await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(orders_and_reserved(&pool, &stock).await, (1, 0));
}

#[tokio::test]
async fn missing_tables_are_an_error_if_the_builder_may_not_migrate() {
    let file = SqliteFile::temporary();
    let checked = Stock::builder().migrate(false).connect(file.url()).await;
    assert_matches!(checked, Err(StoreError::SchemaTooOld { .. }));
}
