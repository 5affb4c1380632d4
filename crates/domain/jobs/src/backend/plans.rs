//! Databases for tests of query plans.

use stanchion_store::Store;

use super::MIGRATIONS;

/// Number of rows in each table, large enough that the planner prefers an index.
pub(crate) const ROWS: usize = 50_000;

/// Creates empty tables at `url`.
pub(crate) async fn migrated(url: &str) -> Store {
    let store = Store::connect(url).await.unwrap();
    store.prepare(MIGRATIONS, true).await.unwrap();
    store
}
