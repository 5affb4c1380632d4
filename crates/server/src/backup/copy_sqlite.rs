//! Copies the tables of a SQLite database.

use std::path::Path;

use rusqlite::Connection;
use stanchion_store::StoreError;

use super::{Schema, tables};

const ATTACH: &str = "ATTACH DATABASE ?1 AS source";
const DELETE: &str = include_str!("delete.sql");
const COPY: &str = include_str!("copy_sqlite.sql");

/// Copies all tables from the file with the name `source` to `database`, in one snapshot. Servers can use `source` at the same time.
pub(super) fn copy(
    database: Connection,
    source: &Path,
    schema: &Schema,
) -> Result<Connection, StoreError> {
    database.execute(ATTACH, [source.display().to_string()])?;
    let snapshot = database.unchecked_transaction()?;
    tables::check_source(&snapshot, schema)?;
    for table in tables::tables(&snapshot, schema)? {
        // Migrations can add rows.
        snapshot.execute(&DELETE.replace("{table}", &table.name), [])?;
        let columns = tables::list(table.columns.iter().map(|column| column.name.as_str()));
        let copy = COPY.replace("{table}", &table.name);
        snapshot.execute(&copy.replace("{columns}", &columns), [])?;
    }
    snapshot.commit()?;
    database.execute_batch("DETACH DATABASE source")?;
    Ok(database)
}
