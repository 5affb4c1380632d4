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

/// Defines tests for SQLite and for PostgreSQL. Each gets the URL of an empty database.
macro_rules! on_both_databases {
    ($($name:ident),* $(,)?) => {
        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $name() {
                let file = stanchion_testkit::SqliteFile::temporary();
                super::$name(&file.url()).await;
            })*
        }
        mod postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $name() {
                let database = stanchion_testkit::Postgres::shared().await.empty_database().await;
                super::$name(database.url()).await;
            })*
        }
    };
}
pub(crate) use on_both_databases;
