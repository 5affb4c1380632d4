//! A stock row that another client of PostgreSQL has locked delays only its own SKU.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_kernel::Clock;
use stanchion_stock::conformance::{config, over};
use stanchion_stock::{
    Adjust, Count, Counted, Fulfill, Line, Lines, Location, Locations, Release, Reserve,
    StockConfig, StockError, Strategy,
};
use stanchion_testkit::{Database, assert_matches, eventually};

use crate::databases::{self, receive, reserve, reserve_briefly};

/// The deadline of the service.
const DEADLINE: Duration = Duration::from_secs(2);

/// Locks the row of a SKU in another session, until that session rolls back.
async fn lock(database: &Database, sku: &str) -> PgConnection {
    let mut session = PgConnection::connect(database.url()).await.unwrap();
    session.execute("BEGIN").await.unwrap();
    let select = "SELECT 1 FROM stanchion_stock.stock WHERE sku = $1 FOR UPDATE";
    let row = sqlx::query(select).bind(sku).execute(&mut session).await;
    assert_eq!(row.unwrap().rows_affected(), 1);
    session
}

fn service() -> StockConfig {
    StockConfig {
        deadline: DEADLINE,
        ..config(Strategy::Batched)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn buyers_of_a_thousand_other_skus_see_no_error_while_a_row_is_locked_for_ten_seconds() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let stock = over(subject.stock.backend(), service());
    let skus: Arc<Vec<String>> = Arc::new((0..1_000).map(|n| format!("SKU-{n}")).collect());
    receive(&subject.stock, "LOCKED", 1_000_000).await;
    join_all(
        skus.iter()
            .map(|sku| receive(&subject.stock, sku, 1_000_000)),
    )
    .await;
    let mut session = lock(&database, "LOCKED").await;
    let clock = Clock::system();
    let until = clock.monotonic() + Duration::from_secs(10);
    let buyers = (0..50).map(|buyer| {
        let stock = stock.clone();
        let skus = Arc::clone(&skus);
        let clock = clock.clone();
        tokio::spawn(async move {
            let mut skus = skus.iter().cycle().skip(buyer * 20);
            let mut bought = 0;
            while clock.monotonic() < until || bought < 20 {
                let held = stock.reserve(reserve(skus.next().unwrap(), 1), None).await;
                let id = held.unwrap().id;
                stock.fulfill(id, Fulfill::default(), None).await.unwrap();
                bought += 1;
            }
        })
    });
    let buyers: Vec<_> = buyers.collect();
    // Buyers of the locked SKU get a transient error at their deadline.
    while clock.monotonic() < until {
        let began = clock.monotonic();
        let calls = (0..20).map(|_| stock.reserve(reserve("LOCKED", 1), None));
        for response in join_all(calls).await {
            assert_matches!(response, Err(StockError::Busy { .. }));
        }
        let waited = clock.monotonic() - began;
        assert!(waited >= DEADLINE, "{waited:?}");
    }
    for buyer in buyers {
        buyer.await.unwrap();
    }
    session.execute("ROLLBACK").await.unwrap();
    stock.reserve(reserve("LOCKED", 1), None).await.unwrap();
    assert_eq!(stock.audit(10).await.unwrap(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn commands_on_a_locked_row_wait_for_its_lock_within_their_deadline() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    for sku in ["A", "B"] {
        receive(&subject.stock, sku, 10).await;
    }
    let held = subject.stock.reserve(reserve("B", 1), None).await.unwrap();
    let mut session = lock(&database, "B").await;
    let both = ["A", "B"].map(|sku| Line {
        sku: sku.to_owned(),
        quantity: 2,
    });
    let both = Reserve {
        lines: Lines::new(both.to_vec()).unwrap(),
        ..reserve("A", 1)
    };
    let first = subject.stock.clone();
    let second = subject.stock.clone();
    let reserved = tokio::spawn(async move { first.reserve(both, None).await });
    let released =
        tokio::spawn(async move { second.release(held.id, Release::default(), None).await });
    stanchion_testkit::hold("the lock of the row", Duration::from_millis(500)).await;
    assert!(!reserved.is_finished() && !released.is_finished());
    subject.stock.reserve(reserve("A", 1), None).await.unwrap();
    session.execute("ROLLBACK").await.unwrap();
    reserved.await.unwrap().unwrap();
    released.await.unwrap().unwrap();
    let counts = async |sku: &str| subject.stock.row(sku).await.unwrap().unwrap().reserved;
    assert_eq!((counts("A").await, counts("B").await), (3, 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn expired_reservations_of_other_skus_end_while_a_row_is_locked() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let stock = &subject.stock;
    for sku in ["A", "B"] {
        receive(stock, sku, 10).await;
        reserve_briefly(stock, sku, 4).await;
    }
    let mut session = lock(&database, "A").await;
    assert_eq!(stock.expire_due(1).await.unwrap(), 1);
    assert_eq!(stock.expire_due(1).await.unwrap(), 0);
    assert_eq!(stock.row("B").await.unwrap().unwrap().reserved, 0);
    session.execute("ROLLBACK").await.unwrap();
    let ends = || async { stock.expire_due(1).await.unwrap() == 1 };
    eventually("the last reservation ends", Duration::from_secs(20), ends).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_uncommitted_new_row_delays_only_its_own_sku() {
    let (subject, _database) = databases::postgres(Strategy::Batched).await;
    receive(&subject.stock, "A", 100).await;
    let first = stanchion_stock::Adjust {
        sku: "NEW".to_owned(),
        delta: 5,
        ..stanchion_stock::Adjust::default()
    };
    let mut tx = subject.store.begin().await.unwrap();
    let created = subject.other.adjust(first.clone(), Some(&mut tx)).await;
    created.unwrap();
    let stock = over(subject.stock.backend(), service());
    let later = stock.clone();
    let received = tokio::spawn(async move { later.adjust(first, None).await });
    for _ in 0..5 {
        let calls = (0..10).map(|_| stock.reserve(reserve("A", 1), None));
        assert!(join_all(calls).await.iter().all(Result::is_ok));
    }
    tx.commit().await.unwrap();
    assert_eq!(received.await.unwrap().unwrap().on_hand, 10);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_locked_row_fails_only_its_own_count() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    receive(&subject.stock, "S-7", 1).await;
    let _session = lock(&database, "S-7").await;
    let mut adding = subject.store.begin().await.unwrap();
    let new = stanchion_stock::Adjust::new("S-2", 1);
    subject.stock.adjust(new, Some(&mut adding)).await.unwrap();
    let deadline = Duration::ZERO;
    let stock = over(
        subject.stock.backend(),
        StockConfig {
            deadline,
            ..service()
        },
    );
    let counts: Vec<_> = (0..9)
        .map(|n| Count {
            sku: format!("S-{n}"),
            on_hand: 5,
            ..Count::default()
        })
        .collect();
    let mut own = PgConnection::connect(database.url()).await.unwrap();
    let mut tx = own.begin().await.unwrap();
    let within = stock.count(&counts, None, Some(&mut tx)).await.unwrap();
    let timeout = sqlx::query_scalar::<_, String>("SHOW lock_timeout");
    assert_eq!(timeout.fetch_one(&mut *tx).await.unwrap(), "0");
    tx.rollback().await.unwrap();
    for results in [within, stock.count(&counts, None, None).await.unwrap()] {
        let failed = (0..9).filter(|n| !matches!(results[*n], Counted::Changed(_)));
        assert_eq!(failed.collect::<Vec<_>>(), [2, 7]);
    }
}

/// Otherwise the units would stay at the old SKU, where no product can sell them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_first_units_of_a_sku_wait_for_its_new_name() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let mut tx = subject.store.begin().await.unwrap();
    let rename = subject.stock.rename("OLD", Some("NEW"), &mut tx);
    rename.await.unwrap();
    let stock = subject.other.clone();
    let delivery = tokio::spawn(async move { receive(&stock, "OLD", 5).await });
    let waits = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let waiting = || async { database.psql(waits).await.trim() == "t" };
    eventually("the delivery waits", Duration::from_secs(20), waiting).await;
    tx.commit().await.unwrap();
    delivery.await.unwrap();
    let mut tx = subject.store.begin().await.unwrap();
    let rename = subject.stock.rename("OLD", Some("NEW"), &mut tx);
    rename.await.unwrap();
    tx.commit().await.unwrap();
    let new = subject.stock.row("NEW").await.unwrap().unwrap();
    assert_eq!((new.on_hand, new.version), (5, 2));
    assert_eq!(subject.stock.audit(10).await.unwrap(), []);
}

/// Otherwise the units would count as sellable at a location that is not.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_switch_of_sellable_and_a_delivery_wait_for_each_other() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let locations = Locations::new(&subject.store);
    let location = |code: &str, sellable| Location {
        code: code.to_owned(),
        name: code.to_owned(),
        priority: 1,
        sellable,
        public: false,
    };
    let delivery = |code: &str| stanchion_stock::Adjust {
        location: Some(code.to_owned()),
        ..stanchion_stock::Adjust::new(code, 1)
    };
    let waits = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let waiting = || async { database.psql(waits).await.trim() == "t" };
    for code in ["berlin", "paris"] {
        locations.put(&location(code, true)).await.unwrap();
    }

    let mut tx = subject.store.begin().await.unwrap();
    subject
        .stock
        .adjust(delivery("berlin"), Some(&mut tx))
        .await
        .unwrap();
    let commit = async {
        eventually("the switch waits", Duration::from_secs(20), waiting).await;
        tx.commit().await.unwrap();
    };
    let unsellable = location("berlin", false);
    let (switched, ()) = tokio::join!(locations.put(&unsellable), commit);
    assert_matches!(switched, Err(StockError::LocationInUse { .. }));

    let mut session = PgConnection::connect(database.url()).await.unwrap();
    let switch =
        "BEGIN; UPDATE stanchion_stock.locations SET sellable = false WHERE code = 'paris'";
    session.execute(switch).await.unwrap();
    let commit = async {
        eventually("the delivery waits", Duration::from_secs(20), waiting).await;
        session.execute("COMMIT").await.unwrap();
    };
    let stock = subject.stock.with_strategy(Strategy::Pessimistic);
    let (row, ()) = tokio::join!(stock.adjust(delivery("paris"), None), commit);
    let row = row.unwrap();
    assert_eq!((row.on_hand, row.on_hand_at("paris")), (0, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn only_the_wait_for_a_competitor_is_reported_to_the_queue() {
    const TURN: Duration = Duration::from_millis(50);
    // This strategy has no queue, which would take the report before us.
    let (subject, database) = databases::postgres(Strategy::Pessimistic).await;
    let (store, competitor) =
        databases::on_one_connection(database.url(), Strategy::Pessimistic).await;
    let backend = subject.stock.backend();
    receive(&subject.stock, "A", 10).await;
    let mut tx = store.begin().await.unwrap();
    competitor
        .adjust(Adjust::new("A", 1), Some(&mut tx))
        .await
        .unwrap();
    let end_turn = async {
        let waiting = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
        let is_waiting = || async { database.psql(waiting).await.trim() == "1" };
        eventually("the change waits", Duration::from_mins(1), is_waiting).await;
        stanchion_testkit::hold("the competitor's turn", TURN).await;
        tx.commit().await.unwrap();
    };
    tokio::join!(receive(&subject.stock, "A", 1), end_turn);
    assert!(backend.take_lock_wait().unwrap() >= TURN);
    assert_eq!(backend.take_lock_wait(), None);

    receive(&subject.stock, "A", 1).await;
    assert_eq!(backend.take_lock_wait(), None);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_server_does_not_take_its_own_cart_for_a_competitor() {
    // Like the queue, this strategy reserves a single line with one statement.
    let (subject, _database) = databases::postgres(Strategy::Atomic).await;
    receive(&subject.stock, "A", 1_000).await;
    subject.stock.reserve(reserve("A", 1), None).await.unwrap();
    receive(&subject.stock, "A", 1).await;
    assert_eq!(subject.stock.backend().take_lock_wait(), None);
}
