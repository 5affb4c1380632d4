//! Databases for tests of query plans.

use stanchion_kernel::{Clock, Entropy};
use stanchion_store::{Store, StoreConfig};

use super::MIGRATIONS;

/// Number of rows in each table, large enough that the planner prefers an index.
pub(crate) const ROWS: usize = 50_000;

/// Creates empty tables at `url`.
pub(crate) async fn migrated(url: &str) -> Store {
    let config = StoreConfig::new(url);
    let store = Store::open(config, Clock::system(), Entropy::system())
        .await
        .unwrap();
    store
        .migrate(&[stanchion_store::MIGRATIONS, MIGRATIONS])
        .await
        .unwrap();
    store.ready().await.unwrap();
    store
}
