//! The databases of unit tests.

use stanchion_store::{Backend, Sqlite, Store};
use stanchion_testkit::small_or_large;
use tempfile::TempDir;

use crate::{
    MIGRATIONS, count_times, former_skus, last_sale, later, locations, reservation_movements,
    retention, uncounted_shipments,
};

/// The statements that both databases share, each with the index that it has to use on PostgreSQL.
pub(crate) const SHARED: [(&str, &str); 25] = [
    (count_times::READ, "last_counts_pkey"),
    (former_skus::CURRENT, "former_skus_pkey"),
    (former_skus::PREVIOUS, "former_skus_by_present"),
    (former_skus::ADD, "former_skus_by_present"),
    (former_skus::REDIRECT, "former_skus_by_present"),
    (former_skus::TAKE_DELETED, "deleted_skus_pkey"),
    (last_sale::NEWEST, "reservations_pkey"),
    (later::LATER, "stock_movements_pkey"),
    (locations::IN_USE, "stock_pkey"),
    (reservation_movements::FIRST_SINCE, "stock_movements_pkey"),
    (reservation_movements::IN_RANGE, "stock_movements_pkey"),
    (retention::FIRST_MOVEMENTS, "stock_movements_pkey"),
    (retention::OLDEST, "stock_movements_pkey"),
    (retention::DELETE_MOVEMENTS, "stock_movements_pkey"),
    (retention::BALANCES, "opening_balances_pkey"),
    (retention::OUTCOMES, "requests_pkey"),
    (retention::RESERVATIONS, "reservations_pkey"),
    (retention::DELETE_RESERVATIONS, "reservations_pkey"),
    (retention::carts::UNEXAMINED, "stock_movements_pkey"),
    (retention::carts::MOVEMENTS, "stock_movements_pkey"),
    (retention::carts::DELETE, "stock_movements_pkey"),
    (uncounted_shipments::SHIPMENTS, "uncounted_shipments_pkey"),
    (
        uncounted_shipments::NOTE_LOCATIONS,
        "uncounted_shipments_pkey",
    ),
    (uncounted_shipments::COUNTS, "last_counts_pkey"),
    (uncounted_shipments::ARRIVALS, "stock_movements_pkey"),
];

/// Returns the number of rows in each table: enough for the planner to prefer an index.
pub(crate) fn rows() -> usize {
    small_or_large(10_000, 50_000)
}

/// Opens the database at `url` and creates empty tables.
pub(crate) async fn migrated(url: &str) -> Store {
    let store = Store::connect(url).await.unwrap();
    store.prepare(MIGRATIONS, true).await.unwrap();
    store
}

/// Creates a SQLite file with empty tables. Dropping the directory deletes it.
pub(crate) async fn sqlite() -> (Store, Sqlite, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", directory.path().join("stock.db").display());
    let store = migrated(&url).await;
    let Backend::Sqlite(sqlite) = store.backend() else {
        panic!("SQLite")
    };
    let sqlite = sqlite.clone();
    (store, sqlite, directory)
}
