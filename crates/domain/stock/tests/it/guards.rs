//! The rules that the database enforces against other writers, and the retention, which is their only exception.

use std::time::Duration;

use stanchion_stock::conformance::Subject;
use stanchion_stock::{
    Adjust, Configure, IdempotencyKey, Line, Location, Locations, MIN_RETENTION, Removed,
    Retention, State, StockError, Strategy,
};
use stanchion_store::query::Query;

use crate::databases::{self, receive, reserve};

/// Changes of a row, each with whether the database accepts it. `A` has 3 units in Berlin, of which 1 is reserved, and owes 4 with a
/// limit of 2. `KIT` is a bundle.
const UPDATES: &[(&str, bool)] = &[
    (
        "UPDATE stanchion_stock.stock SET on_hand = on_hand - 1 WHERE sku = 'A'",
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET reserved = reserved + 1 WHERE sku = 'A'",
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET on_hand = on_hand + 1 WHERE sku = 'A'",
        true,
    ),
    // The shortfall was 4 a moment ago, but cannot return there.
    (
        "UPDATE stanchion_stock.stock SET on_hand = on_hand - 1 WHERE sku = 'A'",
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET backorder_limit = 0 WHERE sku = 'A'",
        true,
    ),
    (
        "UPDATE stanchion_stock.stock SET on_hand = on_hand + 4 WHERE sku = 'A'",
        true,
    ),
    // The total has 3 available units, but 2 of them are in Berlin.
    (
        "UPDATE stanchion_stock.stock SET on_hand = on_hand - 2 WHERE sku = 'A'",
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET reserved = 0 WHERE sku = 'A'",
        false,
    ),
    (
        r#"UPDATE stanchion_stock.stock SET elsewhere = '{"berlin": {"on_hand": 0, "reserved": 1}}' WHERE sku = 'A'"#,
        false,
    ),
    (
        r#"UPDATE stanchion_stock.stock SET elsewhere = '{"berlin": {}}' WHERE sku = 'A'"#,
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET on_hand = 1 WHERE sku = 'KIT'",
        false,
    ),
    (
        "UPDATE stanchion_stock.stock SET on_hand = -1 WHERE sku = 'PART'",
        false,
    ),
    (
        "INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at) VALUES ('NEW', 1, 2, 1, now())",
        false,
    ),
    (
        "DELETE FROM stanchion_stock.stock_movements WHERE sku = 'A'",
        false,
    ),
];

async fn receive_in_berlin(subject: &Subject, delta: i64) {
    let code = "berlin".to_owned();
    let name = "Berlin".to_owned();
    let location = Some(code.clone());
    Locations::new(&subject.store)
        .put(&Location {
            code,
            name,
            priority: 1,
        })
        .await
        .unwrap();
    let delivery = Adjust {
        location,
        ..Adjust::new("A", delta)
    };
    subject.stock.adjust(delivery, None).await.unwrap();
}

async fn execute(subject: &Subject, sql: &'static str) -> bool {
    Query::new("test", sql)
        .execute(&subject.store)
        .await
        .is_ok()
}

async fn other_writers_cannot_break_a_bound(subject: Subject) {
    let stock = &subject.stock;
    let limit = async |limit| {
        let sku = "A".to_owned();
        let backorder_limit = Some(limit);
        stock
            .configure(
                Configure {
                    sku,
                    backorder_limit,
                    ..Configure::default()
                },
                None,
            )
            .await
            .unwrap();
    };
    receive_in_berlin(&subject, 1).await;
    limit(4).await;
    stock.reserve(reserve("A", 5), None).await.unwrap();
    receive_in_berlin(&subject, 2).await;
    limit(2).await;
    let part = Line {
        sku: "PART".to_owned(),
        quantity: 1,
    };
    stock.set_components("KIT", vec![part], None).await.unwrap();
    for (sql, is_accepted) in UPDATES {
        assert_eq!(execute(&subject, sql).await, *is_accepted, "{sql}");
    }
}

/// Makes everything in the ledger 30 days older.
async fn let_a_month_pass(subject: &Subject) {
    let statements = [
        "ALTER TABLE stanchion_stock.stock_movements DISABLE TRIGGER append_only --? postgres
        DROP TRIGGER IF EXISTS stanchion_stock_no_update --? !postgres",
        "UPDATE stanchion_stock.stock_movements SET at = at - interval '30 days' --? postgres
        UPDATE stanchion_stock.stock_movements SET at_us = at_us - 2592000000000 --? !postgres",
        "ALTER TABLE stanchion_stock.stock_movements ENABLE TRIGGER append_only --? postgres
        SELECT 1 --? !postgres",
    ];
    for sql in statements {
        assert!(execute(subject, sql).await, "{sql}");
    }
    for sql in [
        "UPDATE stanchion_stock.reservations SET created_at = created_at - $1, settled_at = settled_at - $1",
        "UPDATE stanchion_stock.opening_balances SET moved_at = moved_at - $1",
    ] {
        let age = Query::new("test", sql).bind_duration(Duration::from_hours(30 * 24));
        age.execute(&subject.store).await.unwrap();
    }
}

async fn old_movements_become_opening_balances(subject: Subject) {
    let stock = &subject.stock;
    let retention = Retention::new(&subject.store);
    let hold = async |units| stock.reserve(reserve("A", units), None).await.unwrap().id;
    let apply = async || {
        let (one, other) = tokio::join!(
            retention.apply(MIN_RETENTION),
            retention.apply(MIN_RETENTION)
        );
        assert_eq!(stock.audit(10).await.unwrap(), []);
        let [one, other]: [Removed; 2] = [one.unwrap(), other.unwrap()];
        (
            one.movements + other.movements,
            one.reservations + other.reservations,
        )
    };
    receive(stock, "A", 2).await;
    receive_in_berlin(&subject, 9).await;
    let sold = hold(3).await;
    let keyed = hold(1).await;
    let late = hold(1).await;
    let held = hold(1).await;
    stock.commit(sold, None, None, None).await.unwrap();
    let key = IdempotencyKey {
        route: "release".to_owned(),
        ..stock.new_key()
    };
    stock.release(keyed, Some(key), None).await.unwrap();
    let_a_month_pass(&subject).await;
    stock.commit(late, None, None, None).await.unwrap();
    assert_eq!(apply().await, (0, 0));
    let_a_month_pass(&subject).await;
    assert_eq!(apply().await, (8, 1));
    let state = async |id| {
        stock
            .reservation(id)
            .await
            .unwrap()
            .map(|reservation| reservation.state)
    };
    assert_eq!(
        [state(sold).await, state(keyed).await, state(held).await],
        [None, Some(State::Released), Some(State::Held)]
    );
    assert!(!execute(&subject, "DELETE FROM stanchion_stock.stock_movements").await);

    // The second run adds to the balances, and leaves a SKU without any movement.
    assert!(execute(&subject, "DELETE FROM stanchion_stock.requests").await);
    let_a_month_pass(&subject).await;
    assert_eq!(apply().await, (1, 2));
    let balances = retention.opening_balances("A").await.unwrap();
    let balances: Vec<_> = balances
        .iter()
        .map(|balance| {
            (
                &*balance.location,
                balance.on_hand,
                balance.reserved,
                balance.version,
            )
        })
        .collect();
    assert_eq!(balances, [("berlin", 6, 1, 7), ("default", 1, 0, 9)]);
    assert_eq!(stock.movements("A", None, 9).await.unwrap().items, []);
    stock.commit(held, None, None, None).await.unwrap();
    assert_eq!(apply().await, (0, 0));
    assert!(
        execute(
            &subject,
            "UPDATE stanchion_stock.opening_balances SET on_hand = on_hand + 1"
        )
        .await
    );
    assert_eq!(stock.audit(10).await.unwrap().len(), 2);
    let too_short = retention.apply(Duration::from_hours(44 * 24)).await;
    assert!(matches!(too_short, Err(StockError::Invalid(_))));
}

macro_rules! on_both_databases {
    ($($name:ident),*) => {$(
        mod $name {
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn on_sqlite() {
                let (subject, _file) = super::databases::sqlite(super::Strategy::Batched).await;
                super::$name(subject).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn on_postgres() {
                let (subject, _database) = super::databases::postgres(super::Strategy::Batched).await;
                super::$name(subject).await;
            }
        }
    )*};
}

on_both_databases!(
    other_writers_cannot_break_a_bound,
    old_movements_become_opening_balances
);
