use rusqlite::{Connection, OptionalExtension as _};

use super::{Applied, Migration, Migrations, pending};
use crate::{Sqlite, StoreError};

/// `{component}` is a compile-time constant, never user input.
const CREATE: &str = include_str!("create_sqlite.sql");
const APPLIED: &str =
    "SELECT version, checksum FROM stanchion_{component}_migrations ORDER BY version";
const RECORD: &str =
    "INSERT INTO stanchion_{component}_migrations (version, name, checksum) VALUES (?1, ?2, ?3)";
const EXISTS: &str = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?1";

pub(super) async fn apply(sqlite: &Sqlite, set: Migrations) -> Result<usize, StoreError> {
    // A command that only reads must not wait for the write lock, and can use a read-only file.
    if pending(set, set.sqlite, &applied(sqlite, set).await?)?.is_empty() {
        return Ok(0);
    }
    let write = move |connection: &Connection| apply_to_file(connection, set);
    let applied = sqlite.write("migrate", write).await;
    applied.map_err(|error| sqlite.explain(error))
}

/// Applies all missing steps in the current transaction.
pub(super) fn apply_to_file(connection: &Connection, set: Migrations) -> Result<usize, StoreError> {
    connection.execute_batch(&named(CREATE, set))?;
    let missing = pending(set, set.sqlite, &read(connection, set)?)?;
    for step in &missing {
        run(connection, set, step)?;
    }
    Ok(missing.len())
}

fn run(connection: &Connection, set: Migrations, step: &Migration) -> Result<(), StoreError> {
    connection.execute_batch(step.sql)?;
    connection.execute(
        &named(RECORD, set),
        (step.version, step.name, step.checksum()),
    )?;
    Ok(())
}

pub(super) async fn applied(sqlite: &Sqlite, set: Migrations) -> Result<Vec<Applied>, StoreError> {
    let look = move |connection: &Connection| -> Result<Vec<Applied>, StoreError> {
        let table = format!("stanchion_{}_migrations", set.component);
        let found = connection
            .query_row(EXISTS, [table], |_| Ok(()))
            .optional()?;
        if found.is_some() {
            read(connection, set)
        } else {
            Ok(Vec::new())
        }
    };
    sqlite.read("applied_migrations", look).await
}

fn read(connection: &Connection, set: Migrations) -> Result<Vec<Applied>, StoreError> {
    let mut statement = connection.prepare(&named(APPLIED, set))?;
    let rows = statement
        .query_map([], |row| {
            Ok(Applied {
                version: row.get(0)?,
                checksum: row.get(1)?,
            })
        })?
        .collect::<Result<Vec<_>, _>>()?;
    Ok(rows)
}

fn named(sql: &str, set: Migrations) -> String {
    sql.replace("{component}", set.component)
}
