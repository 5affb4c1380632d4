//! The SQLite file of a backup.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_store::StoreError;

use super::{ArchiveError, Event, Schema};

const ARCHIVED_OBJECTS: &str = include_str!("archived_objects.sql");

/// Creates a file with the schema of this version.
pub(super) fn create(path: &Path, schema: &Schema) -> Result<Connection, StoreError> {
    let database = open(path, schema)?;
    database.execute_batch(ARCHIVED_OBJECTS)?;
    Ok(database)
}

/// Opens a file that only this process uses, and applies missing migrations. The file is incomplete until [`close`], so that it needs no
/// journal.
pub(super) fn open(path: &Path, schema: &Schema) -> Result<Connection, StoreError> {
    let database = Connection::open(path)?;
    database.pragma_update(None, "journal_mode", "OFF")?;
    database.pragma_update(None, "synchronous", "OFF")?;
    database.pragma_update(None, "foreign_keys", false)?;
    for set in schema.migrations {
        set.apply_to_file(&database)?;
    }
    Ok(database)
}

/// Reports objects that are missing in the backup.
pub(super) fn report_missing(
    database: &Connection,
    schema: &Schema,
    on_event: &mut dyn FnMut(Event),
) -> Result<(), StoreError> {
    let mut statement = database.prepare(schema.missing_objects)?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        on_event(Event::Missing(row.get(0)?));
    }
    Ok(())
}

/// Closes the file and writes it to disk. Only its owner can read it, because it contains the hashes of keys.
pub(super) fn close(database: Connection, path: &Path) -> Result<(), ArchiveError> {
    database.close().map_err(|(_, error)| error)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
    Ok(std::fs::File::open(path)?.sync_all()?)
}
