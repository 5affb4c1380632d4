//! Databases that benchmarks compare.

use std::path::Path;

use stanchion_store::{Migrations, Store};
use stanchion_testkit::Postgres;

/// Kind of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Database {
    Postgresql,
    Sqlite,
}

/// An empty database.
pub(crate) struct Empty {
    pub(crate) url: String,
    /// Owner of a PostgreSQL database. The database is deleted when this value is dropped.
    pub(crate) database: Option<stanchion_testkit::Database>,
}

impl Database {
    pub(crate) const ALL: [Self; 2] = [Self::Postgresql, Self::Sqlite];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Postgresql => "PostgreSQL",
            Self::Sqlite => "SQLite",
        }
    }

    /// Creates an empty database, in the PostgreSQL server or in a new directory within
    /// `directory`.
    pub(crate) async fn empty(
        self,
        postgres: &Postgres,
        directory: &Path,
    ) -> anyhow::Result<Empty> {
        Ok(match self {
            Self::Postgresql => {
                let database = postgres.empty_database().await;
                Empty {
                    url: database.url().to_owned(),
                    database: Some(database),
                }
            }
            Self::Sqlite => {
                let directory = tempfile::tempdir_in(directory)?.keep();
                Empty {
                    url: format!("sqlite:{}", directory.join("benchmark.db").display()),
                    database: None,
                }
            }
        })
    }
}

/// Opens a database, and creates the tables of the store and those of `migrations`.
pub(crate) async fn migrated(url: &str, migrations: Migrations) -> anyhow::Result<Store> {
    let store = Store::connect(url).await?;
    store
        .migrate(&[stanchion_store::MIGRATIONS, migrations])
        .await?;
    store.ready().await?;
    Ok(store)
}
