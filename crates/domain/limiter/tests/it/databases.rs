//! Both databases, for tests that run on each of them.

use rusqlite::Connection;
use stanchion_limiter::registry::MIGRATIONS;
use stanchion_store::postgres::query;
use stanchion_store::{Backend, Store, StoreError};

/// Opens a database and creates its tables.
pub(crate) async fn store(url: &str) -> Store {
    let store = Store::connect(url).await.expect("a store");
    store.prepare(MIGRATIONS, true).await.expect("ready");
    store
}

/// Runs one of two statements.
pub(crate) async fn execute(store: &Store, on_sqlite: &'static str, on_postgres: &'static str) {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let run = |connection: &Connection| -> Result<(), StoreError> {
                Ok(connection.execute_batch(on_sqlite)?)
            };
            sqlite.write_unhinted("test", run).await.expect("executed");
        }
        Backend::Postgres(postgres) => {
            let run = query(on_postgres).execute(postgres.pool());
            run.await.expect("executed");
        }
    }
}
