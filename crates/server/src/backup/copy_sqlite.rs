//! Copies rows between SQLite files: from a database to a backup, and from a backup to a new
//! database.

use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OptionalExtension as _};
use stanchion_store::StoreError;
use stanchion_store::objects::ObjectKey;

use super::tables::{Table, add_column, has, lacking, list, quoted, tables};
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
    for (table, column) in lacking(&tables(&snapshot, "main", schema)?, &found, schema) {
        add_column(&snapshot, table, column, "ANY")?;
    }
    copy_rows(&snapshot, &found, schema)?;
    snapshot.commit()?;
    database.execute_batch(DETACH)?;
    Ok(database)
}

/// Copies the rows of a backup to `database`, whose constraints check them. `source` is untrusted:
/// no name and no SQL of it is part of a statement. Then migrates `database`, and returns the
/// columns that it does not have, as `TABLE.COLUMN`.
pub(super) fn restore(
    database: &Connection,
    source: &Path,
    schema: &Schema,
) -> Result<Vec<String>, StoreError> {
    database.set_db_config(DbConfig::SQLITE_DBCONFIG_TRUSTED_SCHEMA, false)?;
    database.pragma_update(None, "cell_size_check", true)?;
    database.execute(ATTACH, [source.display().to_string()])?;
    let code = file::code(database, "source")?.into_iter();
    reject(code.map(|(kind, name)| format!("it contains the {kind} `{name}`")))?;
    let known = tables(database, "main", schema)?;
    let found = tables(database, "source", schema)?;
    let missing = lacking(&found, &known, schema);
    reject(missing.map(|(table, column)| format!("`{table}.{column}` is missing")))?;
    let copy = database.unchecked_transaction()?;
    copy_rows(&copy, &found, schema)?;
    copy.execute_batch(COPY_OBJECTS)?;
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
    )?;
    let name = |(table, column)| format!("{table}.{column}");
    Ok(lacking(&known, &found, schema).map(name).collect())
}

/// Fails with the first of the reasons, if there is one.
fn reject(reasons: impl IntoIterator<Item = String>) -> Result<(), StoreError> {
    let first = reasons.into_iter().next();
    first.map_or(Ok(()), |reason| Err(StoreError::Corrupt(reason)))
}

/// Copies the columns that exist in both files. `found` are the tables of `source`.
fn copy_rows(database: &Connection, found: &[Table], schema: &Schema) -> Result<(), StoreError> {
    for table in tables(database, "main", schema)? {
        let columns = table.columns.iter().map(|column| column.name.as_str());
        let columns = list(columns.filter(|column| has(found, &table.name, column)));
        if columns.is_empty() {
            continue;
        }
        let table = quoted(&table.name);
        // Migrations can add rows.
        database.execute(&format!("DELETE FROM main.{table}"), [])?;
        let copy = COPY.replace("{table}", &table);
        database.execute(&copy.replace("{columns}", &columns), [])?;
    }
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
