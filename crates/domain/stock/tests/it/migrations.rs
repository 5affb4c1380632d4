//! Rows in the forms of earlier releases mean the same after an upgrade.

use std::time::Duration;

use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::{MIGRATIONS, Strategy};
use stanchion_store::query::Query;
use stanchion_store::{Migrations, Store};
use stanchion_testkit::{TestDatabase, on_both_databases};

use crate::databases;

on_both_databases! {
    counts_and_stops_keep_their_times
    orders_keep_their_totals
    components_learn_their_largest_bundle
    uncounted_shipments_keep_their_latest_time
}

/// Opens a database with the schema of release 0.4.
async fn before_backfill(database: &TestDatabase) -> Store {
    let released = Migrations {
        sqlite: &MIGRATIONS.sqlite[..9],
        postgres: &MIGRATIONS.postgres[..9],
        ..MIGRATIONS
    };
    let store = databases::open(&database.url(), 4).await;
    let schema = [stanchion_store::MIGRATIONS, released];
    store.migrate(&schema).await.unwrap();
    store
}

async fn counts_and_stops_keep_their_times(database: TestDatabase) {
    const INSERT: &str = "INSERT INTO stanchion_stock.last_counts (sku, epoch, location, counted_at, stopped_at, shelf_counted_at)
        VALUES ($1, 0, 'default', timestamptz 'epoch' + $2,
            timestamptz 'epoch' + CASE WHEN $3 THEN $4 END, timestamptz 'epoch' + CASE WHEN $5 THEN $6 END)";
    const READ: &str =
        "SELECT counted_at, stopped_at FROM stanchion_stock.last_counts WHERE sku = $1";
    // The seconds of `counted_at`, `stopped_at` and `shelf_counted_at`, and of the last count.
    let cases = [
        ("counted by 0.2", 5, None, None, Some(5)),
        ("counted", 5, None, Some(5), Some(5)),
        ("repeated by an import", 0, None, Some(0), Some(0)),
        ("only stopped", 7, Some(7), None, None),
        ("stopped after a count", 7, Some(7), Some(5), Some(5)),
        ("stopped during a count", 7, Some(7), Some(7), Some(7)),
        ("counted after a stop", 9, Some(7), Some(9), Some(9)),
        ("counted by 0.2 after a stop", 9, Some(7), Some(5), Some(9)),
    ];
    let store = before_backfill(&database).await;
    for (name, latest, stopped, shelf_counted, _) in cases {
        let mut insert = Query::new("insert", INSERT)
            .bind(name.to_owned())
            .bind_duration(Duration::from_secs(latest));
        for seconds in [stopped, shelf_counted] {
            insert = insert
                .bind(seconds.is_some())
                .bind_duration(Duration::from_secs(seconds.unwrap_or_default()));
        }
        insert.execute(&store).await.unwrap();
    }

    store.migrate(&[MIGRATIONS]).await.unwrap();
    let time = |seconds| Timestamp::default().saturating_add(Duration::from_secs(seconds));
    for (name, _, stopped, _, counted) in cases {
        let read = Query::new("read", READ).bind(name.to_owned());
        let times = read.read(&store, |row| {
            let counted_at = row.optional_time("counted_at")?;
            Ok((counted_at, row.optional_time("stopped_at")?))
        });
        let expected = (counted.map(time), stopped.map(time));
        assert_eq!(times.await.unwrap(), [expected], "{name}");
    }
}

/// Returns the `lines` and `ordered_lines` of orders, with the ordered and canceled units that
/// release 0.4 shows for them. `A` was renamed to `B` and then to `C`, and `D` was deleted and
/// restored.
fn orders() -> Vec<(Value, Option<Value>, &'static str)> {
    let line = |sku, epoch, quantity| json!({"sku": sku, "epoch": epoch, "quantity": quantity});
    let plain = |sku, quantity| json!({"sku": sku, "quantity": quantity});
    let once_renamed = json!({"sku": "B", "epoch": 2, "quantity": 3, "ordered_as": "A"});
    vec![
        // Only releases without totals have written it.
        (json!([plain("A", 3), plain("X", 1)]), None, "A 3/0, X 1/0"),
        // Nothing has written it since the renames.
        (
            json!([plain("A", 2)]),
            Some(json!([plain("A", 3)])),
            "A 3/1",
        ),
        // Release 0.3 has written it after one rename, after both, or after the restore.
        (
            json!([line("B", 2, 2)]),
            Some(json!([plain("A", 3)])),
            "A 3/1",
        ),
        (
            json!([plain("C", 2)]),
            Some(json!([plain("A", 3)])),
            "A 3/1",
        ),
        (json!([plain("C", 2)]), Some(json!([once_renamed])), "A 3/1"),
        (
            json!([plain("C", 3), line("D", 4, 1), plain("X", 1)]),
            Some(json!([plain("A", 3), plain("D", 2), plain("X", 1)])),
            "A 3/0, D 2/1, X 1/0",
        ),
        // The cart had one product under two of its SKUs.
        (
            json!([plain("C", 1), plain("C", 5)]),
            Some(json!([plain("A", 3), line("B", 2, 5)])),
            "A 3/2, B 5/0",
        ),
        // The line was removed, and a new product has taken its SKU.
        (
            json!([line("A", 6, 1)]),
            Some(json!([plain("A", 3), line("A", 6, 1)])),
            "A 3/3, A 1/0",
        ),
        // An import through release 0.3 has added units.
        (
            json!([plain("X", 5)]),
            Some(json!([plain("X", 3)])),
            "X 3/0",
        ),
    ]
}

async fn insert_order(store: &Store, id: u128, lines: &Value, ordered_lines: Option<&Value>) {
    const INSERT: &str = "INSERT INTO stanchion_stock.reservations (id, state, lines, ordered_lines, created_at, confirmed_at, expires_at)
        VALUES ($1, 'confirmed', $2::text::json, $3::text::json, timestamptz 'epoch' + $4, now(), now())";
    let insert = Query::new("insert", INSERT)
        .bind(Uuid::from_u128(id))
        .bind(lines.to_string())
        .bind(ordered_lines.map(Value::to_string))
        .bind_duration(Duration::ZERO);
    insert.execute(store).await.unwrap();
}

async fn orders_keep_their_totals(database: TestDatabase) {
    const RENAMES: &str = "INSERT INTO stanchion_stock.former_skus (sku, epoch, last_version, present_sku, present_epoch, position)
        VALUES ('A', 0, 6, 'C', 0, 0), ('B', 2, 5, 'C', 0, 1), ('D', 0, 3, 'D', 4, 0)";
    let store = before_backfill(&database).await;
    Query::new("rename", RENAMES).execute(&store).await.unwrap();
    for (id, (lines, ordered_lines, _)) in (1..).zip(orders()) {
        insert_order(&store, id, &lines, ordered_lines.as_ref()).await;
    }
    // Damaged orders must not stop the upgrade.
    let damaged_lines = json!(["text", {"sku": "C", "epoch": "text"}, {"sku": "C"}]);
    let damaged = [
        json!("text"),
        json!({"sku": "A"}),
        json!(["text", 1, null, {"sku": "A", "epoch": "text"}, {"sku": "A"}]),
    ];
    for (id, ordered_lines) in (100..).zip(&damaged) {
        insert_order(&store, id, &damaged_lines, Some(ordered_lines)).await;
    }

    let stock = databases::migrated(&database.url(), Strategy::default())
        .await
        .stock;
    for (id, (lines, _, expected)) in (1..).zip(orders()) {
        let order = stock.reservation(Uuid::from_u128(id)).await.unwrap();
        let totals: Vec<_> = order
            .unwrap()
            .totals
            .iter()
            .map(|totals| format!("{} {}/{}", totals.sku, totals.ordered, totals.canceled))
            .collect();
        assert_eq!(totals.join(", "), expected, "{lines}");
    }
}

async fn uncounted_shipments_keep_their_latest_time(database: TestDatabase) {
    const SETTLE: &str = "UPDATE stanchion_stock.reservations SET state = 'fulfilled', settled_at = timestamptz 'epoch' + $2 WHERE id = $1";
    const READ: &str =
        "SELECT sku, epoch, shipped_at FROM stanchion_stock.uncounted_shipments ORDER BY sku";
    let uncounted = |sku, epoch, fulfilled| json!({"sku": sku, "epoch": epoch, "quantity": 2, "counted": false, "fulfilled": fulfilled});
    let counted = json!({"sku": "COUNTED", "quantity": 2, "fulfilled": 2});
    let mut kit = uncounted("KIT", 0, 2);
    kit["components"] = json!([uncounted("PART", 3, 2)]);
    let orders = [
        json!([uncounted("A", 0, 2), kit]),
        json!([uncounted("A", 0, 1), counted, uncounted("UNSHIPPED", 0, 0)]),
        json!(["text", {"counted": false, "fulfilled": 1}]),
    ];
    let store = before_backfill(&database).await;
    for (number, lines) in (1_u64..).zip(&orders) {
        insert_order(&store, number.into(), lines, None).await;
        let settle = Query::new("settle", SETTLE)
            .bind(Uuid::from_u128(number.into()))
            .bind_duration(Duration::from_secs(number));
        settle.execute(&store).await.unwrap();
    }

    store.migrate(&[MIGRATIONS]).await.unwrap();
    let shipments = Query::new("read", READ).read(&store, |row| {
        let sku: String = row.get("sku")?;
        let epoch: i64 = row.get("epoch")?;
        let seconds = row.time("shipped_at")?.as_micros() / 1_000_000;
        Ok(format!("{sku} {epoch} {seconds}"))
    });
    assert_eq!(shipments.await.unwrap(), ["A 0 2", "PART 3 1"]);
}

async fn components_learn_their_largest_bundle(database: TestDatabase) {
    const INSERT: &str = "INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, low_stock, updated_at, components)
        VALUES ($1, 0, 0, 1, 0, now(), $2::text::json)";
    let cans = |quantity| Some(json!([{"sku": "CAN", "quantity": quantity}]).to_string());
    let store = before_backfill(&database).await;
    for (sku, components) in [
        ("CAN", None),
        ("MUG", None),
        ("PAIR", cans(2)),
        ("PACK", cans(6)),
    ] {
        let insert = Query::new("insert", INSERT)
            .bind(sku.to_owned())
            .bind(components);
        insert.execute(&store).await.unwrap();
    }

    let stock = databases::migrated(&database.url(), Strategy::default())
        .await
        .stock;
    for (sku, expected) in [("CAN", 6), ("MUG", 0)] {
        assert_eq!(
            stock.row(sku).await.unwrap().unwrap().max_per_bundle,
            expected
        );
    }
}
