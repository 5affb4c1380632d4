//! Versions of the schema of a database, which can be older or newer than this binary.

use std::collections::BTreeMap;

use rusqlite::Connection;
use stanchion_store::postgres::{query_as, query_scalar};
use stanchion_store::{Backend, Postgres, Store, StoreError};

const COMPONENTS_SQLITE: &str = include_str!("components_sqlite.sql");
const COMPONENTS_POSTGRES: &str = include_str!("components_postgres.sql");
const VERSION: &str = "SELECT coalesce(max(version), 0) FROM {table}";

/// Number of applied migrations of each crate. A number means the same tables in both databases.
pub(super) type Versions = BTreeMap<String, i64>;

pub(super) async fn read(store: &Store) -> Result<Versions, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => sqlite.read("versions", read_sqlite).await,
        Backend::Postgres(postgres) => read_postgres(postgres).await,
    }
}

fn read_sqlite(connection: &Connection) -> Result<Versions, StoreError> {
    let mut components = connection.prepare(COMPONENTS_SQLITE)?;
    let versions = components.query_map([], |row| {
        let version = VERSION.replace("{table}", &row.get::<_, String>(1)?);
        let version = connection.query_row(&version, [], |row| row.get(0))?;
        Ok((row.get(0)?, version))
    })?;
    Ok(versions.collect::<Result<_, _>>()?)
}

async fn read_postgres(postgres: &Postgres) -> Result<Versions, StoreError> {
    let components = query_as::<(String, String)>(COMPONENTS_POSTGRES);
    let mut versions = Versions::new();
    for (component, table) in components.fetch_all(postgres.pool()).await? {
        let version = query_scalar(VERSION.replace("{table}", &table)).unprepared();
        versions.insert(component, version.fetch_one(postgres.pool()).await?);
    }
    Ok(versions)
}
