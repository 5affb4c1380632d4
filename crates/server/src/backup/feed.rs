//! The part of the change feed that webhooks have not delivered yet.
//!
//! The feed holds a week of changes, and usually all of them are delivered. So a backup has only
//! the entries from the first undelivered one on. The table `archived_cursors` says where each
//! webhook continues. A release that does not know it restores everything else.

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_store::StoreError;
use stanchion_store::feed::ClientPosition;

use super::Schema;

/// Name of the feed's table in SQLite.
pub(super) const TABLE: &str = "stanchion_store_feed";
const RECORD: &str = "INSERT INTO archived_cursors (name, first_unread) VALUES (?1, ?2)";
const FIRST_UNREAD: &str = "SELECT min(first_unread) FROM archived_cursors";
const HAS_CURSORS: &str =
    "SELECT EXISTS (SELECT 1 FROM source.sqlite_schema WHERE name = 'archived_cursors')";
const COPY_CURSORS: &str = "INSERT INTO main.archived_cursors (name, first_unread)
    SELECT name, first_unread FROM source.archived_cursors NOT INDEXED";
const PROGRESS: &str = "SELECT first_unread FROM archived_cursors WHERE name = ?1";
const LAST_SEQ: &str = "SELECT coalesce(max(seq), 0) FROM stanchion_store_feed";

/// A webhook in a new backup.
pub(super) struct Cursor {
    name: String,
    pub(super) position: ClientPosition,
}

impl Cursor {
    /// Lists the webhooks that have been copied to `backup`.
    pub(super) fn all(backup: &Connection, schema: &Schema) -> Result<Vec<Self>, StoreError> {
        let positions = (schema.positions)(backup)?.into_iter();
        Ok(positions
            .map(|(name, position)| Self { name, position })
            .collect())
    }

    /// Records the webhook's progress.
    pub(super) fn record(
        &self,
        backup: &Connection,
        first_unread: Option<i64>,
    ) -> Result<(), StoreError> {
        backup.execute(RECORD, (&self.name, first_unread))?;
        Ok(())
    }
}

/// Returns the number of the first entry that a recorded webhook waits for.
pub(super) fn first_unread(backup: &Connection) -> Result<Option<i64>, StoreError> {
    Ok(backup.query_row(FIRST_UNREAD, [], |row| row.get(0))?)
}

/// Copies the progress of the webhooks from the backup that is attached as `source`, if it has any.
pub(super) fn copy_cursors(database: &Connection) -> Result<(), StoreError> {
    if database.query_row(HAS_CURSORS, [], |row| row.get(0))? {
        database.execute(COPY_CURSORS, [])?;
    }
    Ok(())
}

/// Points the webhooks of a backup that is being restored at their undelivered entries.
pub(crate) fn restore_cursors(backup: &Connection) -> Result<(), StoreError> {
    let last_seq = backup.query_row(LAST_SEQ, [], |row| row.get(0))?;
    stanchion_events::restore_cursors(backup, last_seq, |name| {
        let first_unread = backup.query_row(PROGRESS, [name], |row| row.get(0));
        Ok(first_unread.optional()?.flatten())
    })
}
