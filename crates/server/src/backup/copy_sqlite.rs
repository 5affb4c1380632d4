//! Copies rows between SQLite files: from a database to a backup, and from a backup to a new
//! database.

use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OptionalExtension as _};
use stanchion_store::StoreError;
use stanchion_store::objects::ObjectKey;

use super::feed::{self, Cursor};
use super::tables::{Table, has, lacking, list, quoted, tables};
use super::{Schema, file};

const ATTACH: &str = "ATTACH DATABASE ?1 AS source";
const DETACH: &str = "DETACH DATABASE source";
const COPY: &str =
    "INSERT INTO main.{table} ({columns}) SELECT {columns} FROM source.{table} NOT INDEXED";
const COPY_OBJECTS: &str = include_str!("copy_objects.sql");
const OBJECT_KEYS: &str = "SELECT key FROM stanchion_store_objects";
const DANGLING: &str = include_str!("dangling.sql");

/// Copies all tables from the file with the name `source` to `database`, in one snapshot. Servers
/// can use `source` at the same time.
pub(super) fn back_up(
    database: Connection,
    source: &Path,
    schema: &Schema,
) -> Result<Connection, StoreError> {
    database.execute(ATTACH, [source.display().to_string()])?;
    let snapshot = database.unchecked_transaction()?;
    let found = tables(&snapshot, "source", schema)?;
    let known = check_columns(&snapshot, &found, schema)?;
    let (feed, others): (Vec<_>, Vec<_>) =
        known.iter().partition(|table| table.name == feed::TABLE);
    for table in others {
        copy_rows(&snapshot, table, &found, "")?;
    }
    for cursor in Cursor::all(&snapshot, schema)? {
        let first_unread = cursor.position.first_unread_sqlite(&snapshot)?;
        cursor.record(&snapshot, first_unread)?;
    }
    if let (Some(feed), Some(first)) = (feed.first(), feed::first_unread(&snapshot)?) {
        copy_rows(&snapshot, feed, &found, &format!("WHERE seq >= {first}"))?;
    }
    snapshot.commit()?;
    database.execute_batch(DETACH)?;
    Ok(database)
}

/// Copies the rows of a backup to `database`, whose constraints check them. `source` is untrusted:
/// no name and no SQL of it is part of a statement. Then migrates `database`.
pub(super) fn restore(
    database: &Connection,
    source: &Path,
    schema: &Schema,
) -> Result<(), StoreError> {
    database.set_db_config(DbConfig::SQLITE_DBCONFIG_TRUSTED_SCHEMA, false)?;
    database.pragma_update(None, "cell_size_check", true)?;
    database.execute(ATTACH, [source.display().to_string()])?;
    let code = file::code(database, "source")?.into_iter();
    reject(code.map(|(kind, name)| format!("it contains the {kind} `{name}`")))?;
    let known = tables(database, "main", schema)?;
    let found = tables(database, "source", schema)?;
    let copy = database.unchecked_transaction()?;
    for table in check_columns(&copy, &found, schema)? {
        copy_rows(&copy, &table, &found, "")?;
    }
    copy.execute_batch(COPY_OBJECTS)?;
    feed::copy_cursors(&copy)?;
    copy.commit()?;
    database.execute_batch(DETACH)?;
    check_references(database)?;
    for set in schema.migrations {
        set.apply_to_file(database)?;
    }
    let migrated = tables(database, "main", schema)?;
    reject(
        lacking(&known, &found, schema)
            .filter(|(table, column)| has(&migrated, table, column))
            .map(|(table, column)| format!("`{table}.{column}` is newer than the manifest says")),
    )
}

/// Fails with the first of the reasons, if there is one.
fn reject(reasons: impl IntoIterator<Item = String>) -> Result<(), StoreError> {
    let first = reasons.into_iter().next();
    first.map_or(Ok(()), |reason| Err(StoreError::Corrupt(reason)))
}

/// Returns the tables of `database`, whose columns `source` must have too. `found` are its tables.
fn check_columns(
    database: &Connection,
    found: &[Table],
    schema: &Schema,
) -> Result<Vec<Table>, StoreError> {
    let known = tables(database, "main", schema)?;
    let missing = lacking(found, &known, schema);
    reject(missing.map(|(table, column)| format!("`{table}.{column}` is missing")))?;
    Ok(known)
}

/// Copies the rows of a table from `source`. `filter` is a `WHERE` clause, or empty.
fn copy_rows(
    database: &Connection,
    table: &Table,
    found: &[Table],
    filter: &str,
) -> Result<(), StoreError> {
    let columns = table.columns.iter().map(|column| column.name.as_str());
    let columns = list(columns.filter(|column| has(found, &table.name, column)));
    let table = quoted(&table.name);
    // Migrations can add rows.
    database.execute(&format!("DELETE FROM main.{table}"), [])?;
    let copy = COPY
        .replace("{table}", &table)
        .replace("{columns}", &columns);
    database.execute(&format!("{copy} {filter}"), [])?;
    Ok(())
}

/// Checks the references to rows and to objects. An invalid key could name the `OWNER` of the
/// object store.
fn check_references(database: &Connection) -> Result<(), StoreError> {
    let dangling = database.query_row(DANGLING, [], |row| row.get::<_, String>(0));
    let dangling = dangling.optional()?;
    reject(dangling.map(|table| format!("`{table}` refers to a missing row")))?;
    let mut keys = database.prepare(OBJECT_KEYS)?;
    for key in keys.query_map([], |row| row.get::<_, String>(0))? {
        let invalid = key?.parse::<ObjectKey>().err();
        reject(invalid.map(|error| error.to_string()))?;
    }
    Ok(())
}
