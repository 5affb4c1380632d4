//! The databases of unit tests.

use stanchion_kernel::{Clock, Entropy};
use stanchion_store::{Backend, Sqlite, Store, StoreConfig};
use tempfile::TempDir;

use crate::MIGRATIONS;

/// Number of rows in each table: enough for the planner to prefer an index.
pub(crate) const ROWS: usize = 50_000;

/// Opens the database at `url` and creates empty tables.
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
