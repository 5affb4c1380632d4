//! The rules that the database enforces against other writers, and the retention, which is their
//! only exception.

use std::time::Duration;

use stanchion_kernel::{Clock, Pacer};
use stanchion_stock::conformance::Subject;
use stanchion_stock::{
    Adjust, Configure, Confirm, Fulfill, IdempotencyKey, Line, Location, Locations, MIN_RETENTION,
    Release, Removed, Retention, State, StockError, Strategy, Units,
};
use stanchion_store::query::Query;
use stanchion_testkit::{DatabaseKind, on_both_databases};

use crate::databases::{self, receive, reserve};

on_both_databases! {
    other_writers_cannot_break_a_bound
    old_movements_become_opening_balances
    old_carts_leave_the_ledger_and_orders_stay
}

/// Changes of the table `stock` in their order, each with whether the database accepts it.
///
/// `A` has 3 units in Berlin, of which 1 is held, and 4 held backorders with a limit of 0, so it
/// lacks 2. `B` has 2 units, and is not short. `KIT` is a bundle.
const UPDATES: &[(&str, bool)] = &[
    ("reserved = 3 WHERE sku = 'B'", false),
    ("confirmed = 1 WHERE sku = 'B'", false),
    ("reserved = 2, confirmed = 2 WHERE sku = 'B'", true),
    // A loss has to declare its shortage, which then allows no further promise.
    ("on_hand = 1 WHERE sku = 'B'", false),
    (
        "on_hand = 1, confirmed = 0, shortage_version = 1 WHERE sku = 'B'",
        true,
    ),
    ("reserved = 3 WHERE sku = 'B'", false),
    ("confirmed = 2 WHERE sku = 'B'", false),
    ("confirmed = 1 WHERE sku = 'B'", true),
    ("shortage_version = 0 WHERE sku = 'B'", false),
    // The limit is only for units without a location.
    ("reserved = 3, backorder_limit = 9 WHERE sku = 'B'", false),
    ("on_hand = -1, shortage_version = 2 WHERE sku = 'B'", false),
    // Berlin has free units, but they are owed. A promise can only move there.
    (
        r#"reserved = 6, elsewhere = '{"": [0, 4, 0], "berlin": [3, 2, 0]}' WHERE sku = 'A'"#,
        false,
    ),
    (
        r#"elsewhere = '{"": [0, 1, 0], "berlin": [3, 4, 0]}' WHERE sku = 'A'"#,
        false,
    ),
    (
        r#"elsewhere = '{"": [0, 3, 0], "berlin": [3, 2, 0]}' WHERE sku = 'A'"#,
        true,
    ),
    (
        r#"confirmed = 4, elsewhere = '{"": [0, 3, 2], "berlin": [3, 2, 2]}' WHERE sku = 'A'"#,
        false,
    ),
    (
        r#"confirmed = 3, elsewhere = '{"": [0, 3, 1], "berlin": [3, 2, 2]}' WHERE sku = 'A'"#,
        true,
    ),
    // The total has enough units, but Berlin does not.
    (
        r#"on_hand = 9, confirmed = 1, shortage_version = 99, elsewhere = '{"berlin": [1, 5, 1]}' WHERE sku = 'A'"#,
        true,
    ),
    (
        r#"confirmed = 2, elsewhere = '{"berlin": [1, 5, 2]}' WHERE sku = 'A'"#,
        false,
    ),
    ("reserved = 4 WHERE sku = 'A'", false),
    (r#"elsewhere = '{"berlin": {}}' WHERE sku = 'A'"#, false),
    ("on_hand = 1 WHERE sku = 'KIT'", false),
];

/// Replaces each `[on_hand, reserved, confirmed]` with the stored object.
fn with_units(change: &str) -> String {
    let mut segments = change.split('[');
    let mut sql = segments.next().unwrap().to_owned();
    for segment in segments {
        let (numbers, rest) = segment.split_once(']').unwrap();
        let [on_hand, reserved, confirmed]: [i64; 3] =
            serde_json::from_str(&format!("[{numbers}]")).unwrap();
        sql += &serde_json::to_string(&Units {
            on_hand,
            reserved,
            confirmed,
        })
        .unwrap();
        sql += rest;
    }
    sql
}

async fn receive_in_berlin(subject: &Subject, delta: i64) {
    let code = "berlin".to_owned();
    let name = "Berlin".to_owned();
    let location = Some(code.clone());
    Locations::new(&subject.store)
        .put(&Location {
            code,
            name,
            priority: 1,
            sellable: true,
            public: false,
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

async fn other_writers_cannot_break_a_bound(kind: DatabaseKind) {
    let (subject, _database) = databases::on(kind, Strategy::Batched).await;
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
    limit(0).await;
    receive(stock, "B", 2).await;
    let part = Line {
        sku: "PART".to_owned(),
        quantity: 1,
    };
    stock.set_components("KIT", vec![part], None).await.unwrap();
    for (change, is_accepted) in UPDATES {
        let sql = format!("UPDATE stanchion_stock.stock SET {}", with_units(change));
        assert_eq!(
            execute(&subject, sql.leak()).await,
            *is_accepted,
            "{change}"
        );
    }
    let insert = "INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at) VALUES ('NEW', 1, 2, 1, now())";
    assert!(!execute(&subject, insert).await);
    assert!(
        !execute(
            &subject,
            "DELETE FROM stanchion_stock.stock_movements WHERE sku = 'A'"
        )
        .await
    );
}

/// Makes everything in the ledger 30 days older.
async fn let_a_month_pass(subject: &Subject) {
    let statements = [
        // The keys that make shipments safe to retry have expired by then.
        "DELETE FROM stanchion_stock.requests WHERE route = 'internal'",
        "ALTER TABLE stanchion_stock.stock_movements DISABLE TRIGGER append_only --? postgres
        DROP TRIGGER IF EXISTS stanchion_stock_no_update --? !postgres",
        "UPDATE stanchion_stock.stock_movements SET at = at - 2592000000000 * interval '1 microsecond'",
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

async fn old_movements_become_opening_balances(kind: DatabaseKind) {
    let (subject, _database) = databases::on(kind, Strategy::Batched).await;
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
    let unshipped = hold(1).await;
    stock
        .confirm(unshipped, Confirm::default(), None)
        .await
        .unwrap();
    stock.fulfill(sold, Fulfill::default(), None).await.unwrap();
    let key = IdempotencyKey {
        route: "release".to_owned(),
        ..stock.new_key()
    };
    stock
        .release(
            keyed,
            Release {
                if_version: None,
                key: Some(key),
            },
            None,
        )
        .await
        .unwrap();
    let_a_month_pass(&subject).await;
    stock.fulfill(late, Fulfill::default(), None).await.unwrap();
    assert_eq!(apply().await, (0, 0));
    let_a_month_pass(&subject).await;
    assert_eq!(apply().await, (10, 1));
    let state = async |id| {
        stock
            .reservation(id)
            .await
            .unwrap()
            .map(|reservation| reservation.state)
    };
    assert_eq!(
        [
            state(sold).await,
            state(keyed).await,
            state(unshipped).await
        ],
        [None, Some(State::Released), Some(State::Confirmed)]
    );
    assert!(!execute(&subject, "DELETE FROM stanchion_stock.stock_movements").await);

    // The second run adds to the balances, and leaves a SKU without any movement.
    assert!(execute(&subject, "DELETE FROM stanchion_stock.requests").await);
    let_a_month_pass(&subject).await;
    assert_eq!(apply().await, (2, 2));
    let balances = retention.opening_balances("A").await.unwrap();
    let balances: Vec<_> = balances
        .iter()
        .map(|balance| {
            (
                balance.location.as_deref().unwrap(),
                balance.on_hand,
                balance.confirmed,
                balance.version,
            )
        })
        .collect();
    assert_eq!(balances, [("berlin", 6, 1, 9), ("default", 1, 0, 12)]);
    assert_eq!(stock.movements("A", None, 9).await.unwrap().items, []);
    stock
        .fulfill(unshipped, Fulfill::default(), None)
        .await
        .unwrap();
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

async fn old_carts_leave_the_ledger_and_orders_stay(kind: DatabaseKind) {
    let (subject, _database) = databases::on(kind, Strategy::Batched).await;
    let stock = &subject.stock;
    let retention = Retention::new(&subject.store);
    let pacer = Pacer::new(Clock::system());
    let hold = async || stock.reserve(reserve("A", 1), None).await.unwrap().id;
    let release = async |id| {
        let release = Release {
            if_version: None,
            key: None,
        };
        stock.release(id, release, None).await.unwrap();
    };
    let remove_carts = async || {
        let removed = retention.remove_carts(MIN_RETENTION, &pacer).await.unwrap();
        assert_eq!(stock.audit(10).await.unwrap(), []);
        (removed.movements, removed.reservations)
    };
    let versions = async || -> Vec<i64> {
        let page = stock.movements("A", None, 99).await.unwrap();
        page.items.iter().rev().map(|item| item.version).collect()
    };
    receive(stock, "A", 9).await;
    let abandoned = hold().await;
    let late = hold().await;
    let canceled = hold().await;
    let confirm = stock.confirm(canceled, Confirm::default(), None);
    confirm.await.unwrap();
    release(canceled).await;
    release(abandoned).await;
    let_a_month_pass(&subject).await;
    assert_eq!(remove_carts().await, (0, 0));
    release(late).await;
    let_a_month_pass(&subject).await;
    assert_eq!(remove_carts().await, (2, 1));
    assert_eq!(remove_carts().await, (0, 0));
    assert_eq!(versions().await, [1, 3, 4, 5, 6, 8]);
    assert!(stock.reservation(abandoned).await.unwrap().is_none());
    assert!(stock.reservation(canceled).await.unwrap().is_some());
    let delete = "DELETE FROM stanchion_stock.stock_movements WHERE version = 5";
    assert!(!execute(&subject, delete).await);

    // The opening balance takes in one gap, and the reserving movement of the late cart.
    retention.apply(MIN_RETENTION).await.unwrap();
    assert_eq!(versions().await, [8]);
    release(hold().await).await;
    for _ in 0..2 {
        let_a_month_pass(&subject).await;
    }
    assert_eq!(remove_carts().await, (2, 1));
    assert!(stock.reservation(late).await.unwrap().is_some());
    retention.apply(MIN_RETENTION).await.unwrap();
    assert_eq!(remove_carts().await, (0, 0));

    let hide_a_gap = "UPDATE stanchion_stock.removed_carts SET movements = movements + 1";
    assert!(execute(&subject, hide_a_gap).await);
    assert_eq!(stock.audit(10).await.unwrap().len(), 1);
    let too_short = retention.remove_carts(Duration::from_hours(44 * 24), &pacer);
    assert!(matches!(too_short.await, Err(StockError::Invalid(_))));
}
