use stanchion_store::query::for_postgres;
use stanchion_testkit::Postgres as Server;

use super::read::{
    BUNDLES_OF, CURRENT_SKUS, DUE, HELD, HELD_UNTIL, HISTORIES, LOCK_RESERVATIONS, LOCK_ROWS,
    LOCKED, MATCHING, MOVEMENTS, NEWEST, NEWEST_CONFIRMED, OLDEST_CONFIRMED, PREVIOUS_SKUS,
    REFERENCED, REQUESTS, RESERVATIONS, ROW, ROWS, ROWS_AFTER,
};
use super::take::{NOTE, TAKE};
use super::view::UNCOUNTED;
use super::write::{UPDATE_RESERVATIONS, UPDATE_ROWS, UPDATE_TOTALS};
use super::{AUDIT, PRUNE};
use crate::backend::plans::{SHARED, migrated, rows};
use crate::sales;

const FILL: &str = "
INSERT INTO stanchion_stock.stock SELECT 'S-' || n, 100, 1, 2, 0, now() FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.reservations
SELECT ('00000000-0000-7000-8000-' || lpad(n::text, 12, '0'))::uuid, CASE WHEN n % 50 = 0 THEN 'held' ELSE 'released' END,
    '[{\"sku\": \"S-1\", \"quantity\": 1}]', now(), now() + n * interval '1 second', CASE WHEN n % 50 = 0 THEN NULL ELSE now() END,
    1, 'cart-' || n
FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.stock_movements SELECT 'S-' || n, 1, 'received', 100, 0, NULL, NULL, now() FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.opening_balances SELECT 'B-' || n, 'default', 1, 0, 1, now() FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.removed_carts SELECT 'S-' || n, 0, 0, 0 FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.former_skus SELECT 'F-' || n, 0, 1, 'S-' || n, 0, 0 FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.deleted_skus SELECT gen_random_uuid(), 'D-' || n, 0, 1 FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.last_counts SELECT 'S-' || n, 0, 'default', now() FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_stock.uncounted_shipments SELECT 'S-' || n, 0, now() FROM generate_series(1, :rows) AS n;
UPDATE stanchion_stock.reservations SET state = 'confirmed', confirmed_at = expires_at, settled_at = NULL WHERE reference LIKE '%01';
INSERT INTO stanchion_stock.requests
SELECT 'c', 'r', 'k' || n, decode(repeat('00', 32), 'hex'), '', now() + n * interval '1 second' FROM generate_series(1, :rows) AS n;
";

/// Tables and complete indexes, which no statement may read from end to end.
const ALL: [&str; 9] = [
    "former_skus",
    "last_counts",
    "stock",
    "stock_pkey",
    "reservations",
    "reservations_pkey",
    "stock_movements",
    "requests",
    "requests_pkey",
];

/// The statements, each with the index that it has to use.
fn statements() -> Vec<(&'static str, &'static str)> {
    let uncounted = "SELECT reference AS sku FROM stanchion_stock.reservations";
    let switched = |sql: &str| -> &'static str {
        sql.replace("{uncounted}", uncounted)
            .replace("{note}", NOTE)
            .leak()
    };
    vec![
        (switched(UNCOUNTED), "reservations_by_reference"),
        (switched(TAKE), "reservations_by_reference"),
        (LOCK_ROWS, "stock_pkey"),
        (ROWS, "stock_pkey"),
        (
            super::read::ROWS_OF
                .replace("{skus}", "SELECT $1::text")
                .leak(),
            "stock_pkey",
        ),
        (CURRENT_SKUS, "former_skus_pkey"),
        (PREVIOUS_SKUS, "former_skus_by_present"),
        (RESERVATIONS, "former_skus_pkey"),
        (LOCKED, "stock_pkey"),
        (ROW, "stock_pkey"),
        (BUNDLES_OF, "stock_bundles"),
        (ROWS_AFTER, "stock_pkey"),
        (RESERVATIONS, "reservations_pkey"),
        (LOCK_RESERVATIONS, "reservations_pkey"),
        (REFERENCED, "reservations_by_reference"),
        (MATCHING, "reservations_by_reference"),
        (MATCHING, "Backward using reservations_unshipped"),
        (MATCHING, "Backward using reservations_due"),
        (REQUESTS, "requests_pkey"),
        (DUE, "reservations_due"),
        (DUE, "(expires_at <= statement_timestamp())"),
        (HELD_UNTIL, "Backward using reservations_due"),
        (HELD, "Backward using reservations_due"),
        (OLDEST_CONFIRMED, "reservations_unshipped"),
        (NEWEST_CONFIRMED, "Backward using reservations_unshipped"),
        (HISTORIES, "Backward using stock_movements_pkey"),
        (HISTORIES, "last_counts_pkey"),
        (HISTORIES, "former_skus_by_present"),
        (NEWEST, "Backward using reservations_pkey"),
        (MOVEMENTS, "Backward using stock_movements_pkey"),
        (PRUNE, "requests_by_expiry"),
        (switched(TAKE), "stock_pkey"),
        (UPDATE_TOTALS, "stock_pkey"),
        (UPDATE_ROWS, "stock_pkey"),
        (UPDATE_RESERVATIONS, "reservations_pkey"),
    ]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_statement_uses_an_index() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    database
        .psql(&FILL.replace(":rows", &rows().to_string()))
        .await;
    database.psql("VACUUM ANALYZE").await;
    database.assert_indexed(&statements(), &ALL).await;
    let shared: Vec<_> = SHARED
        .into_iter()
        .chain(sales::INDEXED)
        .map(|(sql, index)| (for_postgres(sql), index))
        .collect();
    // These read an index from a cursor on, up to a limit.
    database
        .assert_indexed(
            &shared,
            &[
                "stock",
                "reservations",
                "stock_movements",
                "requests",
                "former_skus",
            ],
        )
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn plans_of_a_sale_for_tiny_tables_are_right_for_large_ones() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    database.disable_sequential_scans().await;
    let sale = [
        (LOCK_ROWS, "stock_pkey"),
        (LOCK_RESERVATIONS, "reservations_pkey"),
        (REQUESTS, "requests_pkey"),
        (UPDATE_TOTALS, "stock_pkey"),
        (UPDATE_ROWS, "stock_pkey"),
        (UPDATE_RESERVATIONS, "reservations_pkey"),
    ];
    for rows in ["0", "3"] {
        database.psql(&FILL.replace(":rows", rows)).await;
        database.psql("VACUUM ANALYZE").await;
        database.assert_indexed(&sale, &ALL).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_audit_repeats_no_join_for_each_reservation() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    database.psql(&FILL.replace(":rows", "20000")).await;
    let hold_all = "UPDATE stanchion_stock.reservations SET state = 'held', settled_at = NULL";
    database.psql(hold_all).await;
    database.psql("VACUUM ANALYZE").await;
    let audit = AUDIT.replace("$1", "ALL");
    let explain = format!("SET jit = off; EXPLAIN (ANALYZE, TIMING OFF)\n{audit}");
    let plan = database.psql(&explain).await;
    let is_repeated = |line: &str| {
        line.contains(" Join  (") && line.contains("loops=") && !line.ends_with("loops=1)")
    };
    assert!(plan.contains("loops=1)"), "{plan}");
    assert!(!plan.lines().any(is_repeated), "{plan}");
}
