//! The SQLite file of a backup.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_store::{Migrations, StoreError};

use super::tables::quoted;
use super::{ArchiveError, Event, Schema, Versions};

const ARCHIVED_OBJECTS: &str = include_str!("archived_objects.sql");
const ARCHIVED_CURSORS: &str = include_str!("archived_cursors.sql");
const CODE: &str = include_str!("code.sql");
const DROP: &str = "DROP {type} IF EXISTS main.{name}";

/// Creates a file with the schema of `versions`. Only this process uses the file, and it is
/// incomplete until [`close`], so that it needs no journal.
pub(super) fn create(
    path: &Path,
    schema: &Schema,
    versions: &Versions,
) -> Result<Connection, StoreError> {
    let database = Connection::open(path)?;
    database.pragma_update(None, "journal_mode", "OFF")?;
    database.pragma_update(None, "synchronous", "OFF")?;
    database.pragma_update(None, "foreign_keys", false)?;
    for set in schema.migrations {
        let version = versions.get(set.component).copied().unwrap_or(0);
        let steps = set.sqlite.partition_point(|step| step.version <= version);
        let sqlite = &set.sqlite[..steps];
        Migrations { sqlite, ..*set }.apply_to_file(&database)?;
    }
    database.execute_batch(ARCHIVED_OBJECTS)?;
    database.execute_batch(ARCHIVED_CURSORS)?;
    Ok(database)
}

/// Like [`create`], for a new backup. It has no [`code`], and checks no values, so that a damaged
/// row cannot prevent the backup of all others.
pub(super) fn create_backup(
    path: &Path,
    schema: &Schema,
    versions: &Versions,
) -> Result<Connection, StoreError> {
    let database = create(path, schema, versions)?;
    database.pragma_update(None, "ignore_check_constraints", true)?;
    for (kind, name) in code(&database, "main")? {
        let drop = DROP.replace("{type}", &kind);
        database.execute_batch(&drop.replace("{name}", &quoted(&name)))?;
    }
    Ok(database)
}

/// Lists type and name of the triggers, views and virtual tables of a database.
pub(super) fn code(
    connection: &Connection,
    database: &str,
) -> Result<Vec<(String, String)>, StoreError> {
    let mut statement = connection.prepare(&CODE.replace("{database}", database))?;
    let rows = statement.query_map([], |row| row.try_into())?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Reports objects that are missing in the backup, and returns their number.
pub(super) fn report_missing(
    database: &Connection,
    schema: &Schema,
    on_event: &mut dyn FnMut(Event),
) -> Result<u64, StoreError> {
    let mut statement = database.prepare(schema.missing_objects)?;
    let mut rows = statement.query([])?;
    let mut missing = 0;
    while let Some(row) = rows.next()? {
        on_event(Event::Missing(row.get(0)?));
        missing += 1;
    }
    Ok(missing)
}

/// Closes the file and writes it to disk. Only its owner can read it, because it contains the
/// hashes of keys.
pub(super) fn close(database: Connection, path: &Path) -> Result<(), ArchiveError> {
    database.close().map_err(|(_, error)| error)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
    Ok(std::fs::File::open(path)?.sync_all()?)
}
