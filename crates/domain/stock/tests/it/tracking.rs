//! Payments that overlap with the start of counting. As in the conformance suite, `A` is uncounted
//! while the SKU `~A` has units.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_stock::conformance::{Fault, Faulty, Gate, Subject, config, over};
use stanchion_stock::{
    Adjust, Confirm, Fulfill, Stock, StockError, StoreError, Strategy, Unfulfill,
};
use stanchion_store::Tx;
use stanchion_testkit::{Database, UNUSUAL_DEFAULTS, assert_matches, eventually};
use tokio::task::JoinHandle;

use crate::databases::{self, receive, reserve};

const TEST_TIMEOUT: Duration = Duration::from_mins(1);

/// Opens a ledger whose database has `REPEATABLE READ` as its default, at which a payment and the
/// start of counting miss each other.
async fn ledger(strategy: Strategy) -> (Subject, Database) {
    let database = databases::migrated_postgres().await;
    database.psql(UNUSUAL_DEFAULTS).await;
    (databases::subject(database.url(), strategy).await, database)
}

/// Returns a cart with two units of an uncounted SKU, which has a stock row only if it is
/// `STOCKED`.
async fn uncounted_cart(stock: &Stock, sku: &str) -> Uuid {
    if sku == "STOCKED" {
        receive(stock, sku, 5).await;
    }
    receive(stock, &format!("~{sku}"), 1).await;
    stock.reserve(reserve(sku, 2), None).await.unwrap().id
}

/// Turns counting on and receives five units, but does not commit yet.
async fn switch(subject: &Subject, sku: &str) -> Tx {
    let stock = &subject.stock;
    let mut tx = subject.store.begin().await.unwrap();
    let switch = Adjust::new(format!("~{sku}"), -1);
    stock.adjust(switch, Some(&mut tx)).await.unwrap();
    stock
        .start_counting(&[sku.to_owned()], &mut tx)
        .await
        .unwrap();
    stock
        .adjust(Adjust::new(sku, 5), Some(&mut tx))
        .await
        .unwrap();
    tx
}

fn pay(stock: Stock, cart: Uuid) -> JoinHandle<()> {
    tokio::spawn(async move {
        stock.confirm(cart, Confirm::default(), None).await.unwrap();
    })
}

async fn wait_until_blocked_or_done(database: &Database, task: &JoinHandle<()>) {
    let waits = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let has_stopped = || async { task.is_finished() || database.psql(waits).await.trim() == "t" };
    eventually("the task waits or ends", TEST_TIMEOUT, has_stopped).await;
}

async fn assert_counted(stock: &Stock, sku: &str) {
    let row = stock.row(sku).await.unwrap().unwrap();
    assert_eq!(row.confirmed, 2, "{sku}, {}", stock.config().strategy);
    assert_eq!(stock.audit(10).await.unwrap(), []);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_payment_during_the_start_of_counting_is_counted() {
    for strategy in Strategy::ALL {
        let (subject, database) = ledger(strategy).await;
        // After 100 ms, the batch queue waits for a locked row outside the database, where this
        // test cannot see it.
        let stocked = (strategy != Strategy::Batched).then_some("STOCKED");
        for sku in stocked.into_iter().chain(["ROWLESS"]) {
            let cart = uncounted_cart(&subject.stock, sku).await;
            let tx = switch(&subject, sku).await;
            let payment = pay(subject.other.clone(), cart);
            wait_until_blocked_or_done(&database, &payment).await;
            tx.commit().await.unwrap();
            payment.await.unwrap();
            assert_counted(&subject.stock, sku).await;
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_start_of_counting_waits_for_an_uncommitted_payment() {
    let (subject, database) = ledger(Strategy::Batched).await;
    for sku in ["STOCKED", "ROWLESS"] {
        let cart = uncounted_cart(&subject.stock, sku).await;
        let mut payment = subject.store.begin().await.unwrap();
        subject
            .stock
            .confirm(cart, Confirm::default(), Some(&mut payment))
            .await
            .unwrap();
        let merchant = subject.clone();
        let switched =
            tokio::spawn(async move { switch(&merchant, sku).await.commit().await.unwrap() });
        wait_until_blocked_or_done(&database, &switched).await;
        payment.commit().await.unwrap();
        switched.await.unwrap();
        assert_counted(&subject.stock, sku).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_start_of_counting_waits_for_a_payment_with_the_previous_sku() {
    let (subject, database) = ledger(Strategy::Batched).await;
    let stock = &subject.stock;
    let cart = uncounted_cart(stock, "ROWLESS").await;
    receive(stock, "~RENAMED", 1).await;
    let mut payment = subject.store.begin().await.unwrap();
    stock
        .confirm(cart, Confirm::default(), Some(&mut payment))
        .await
        .unwrap();
    let mut rename = subject.store.begin().await.unwrap();
    stock
        .rename("ROWLESS", Some("RENAMED"), &mut rename)
        .await
        .unwrap();
    rename.commit().await.unwrap();

    let merchant = subject.clone();
    let switched =
        tokio::spawn(async move { switch(&merchant, "RENAMED").await.commit().await.unwrap() });
    wait_until_blocked_or_done(&database, &switched).await;
    payment.commit().await.unwrap();
    switched.await.unwrap();
    assert_counted(stock, "RENAMED").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_shipment_that_is_taken_back_during_the_start_of_counting_is_counted() {
    let (subject, database) = ledger(Strategy::Pessimistic).await;
    let stock = subject.other.clone();
    let order = uncounted_cart(&stock, "ROWLESS").await;
    stock
        .fulfill(order, Fulfill::default(), None)
        .await
        .unwrap();
    let tx = switch(&subject, "ROWLESS").await;
    let correction = tokio::spawn(async move {
        stock
            .unfulfill(order, Unfulfill::default(), None)
            .await
            .unwrap();
    });
    wait_until_blocked_or_done(&database, &correction).await;
    tx.commit().await.unwrap();
    correction.await.unwrap();
    assert_counted(&subject.stock, "ROWLESS").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_callers_snapshot_can_neither_start_counting_nor_pay_for_an_uncounted_sku() {
    let (subject, database) = ledger(Strategy::default()).await;
    let stock = &subject.stock;
    let cart = uncounted_cart(stock, "ROWLESS").await;
    let pool = sqlx::PgPool::connect(database.url()).await.unwrap();

    let mut tx = pool.begin().await.unwrap();
    let started = stock.start_counting(&["ROWLESS".to_owned()], &mut tx).await;
    assert_matches!(started, Err(StockError::Store(StoreError::Config(_))));
    tx.rollback().await.unwrap();

    let mut tx = pool.begin().await.unwrap();
    let paid = stock.confirm(cart, Confirm::default(), Some(&mut tx)).await;
    assert_matches!(paid, Err(StockError::Store(StoreError::Config(_))));
    tx.commit().await.unwrap();
    switch(&subject, "ROWLESS").await.commit().await.unwrap();
    assert_eq!(stock.row("ROWLESS").await.unwrap().unwrap().confirmed, 0);

    let cart = uncounted_cart(stock, "OTHER").await;
    let begin = pool.begin_with("BEGIN ISOLATION LEVEL READ COMMITTED");
    let mut tx = begin.await.unwrap();
    let paid = stock.confirm(cart, Confirm::default(), Some(&mut tx)).await;
    paid.unwrap();
}

#[tokio::test]
async fn an_optimistic_payment_notices_the_start_of_counting_on_sqlite() {
    let (subject, _file) = databases::sqlite(Strategy::Optimistic).await;
    for sku in ["STOCKED", "ROWLESS"] {
        let cart = uncounted_cart(&subject.stock, sku).await;
        let gate = Arc::new(Gate::default());
        let delayed = Faulty::new(subject.other.backend(), Fault::Waits(Arc::clone(&gate)));
        let payment = pay(over(delayed, config(Strategy::Optimistic)), cart);
        eventually("it is decided", TEST_TIMEOUT, || async {
            gate.arrived() == 1
        })
        .await;
        switch(&subject, sku).await.commit().await.unwrap();
        gate.open(2);
        payment.await.unwrap();
        assert_counted(&subject.stock, sku).await;
    }
}
