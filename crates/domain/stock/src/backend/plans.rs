//! The databases of unit tests.

use stanchion_store::{Backend, Sqlite, Store};
use tempfile::TempDir;

use crate::MIGRATIONS;

/// Number of rows in each table: enough for the planner to prefer an index.
pub(crate) const ROWS: usize = 50_000;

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
