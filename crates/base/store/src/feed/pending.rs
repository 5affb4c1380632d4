//! Changes that are too frequent to get an entry each. The catalog and the stock use this for SKUs
//! whose quantity may have changed.
//!
//! A flash sale changes one SKU thousands of times a second, and every consumer of the feed would
//! have to read all those entries. Instead, a write only notes its keys in a second table, in its
//! own transaction. A background task reads the notes, and replaces them with one entry for each
//! key. It does that in one transaction, so a crash loses nothing.
//!
//! Servers need no leader for this. Each waits until the oldest note has reached a certain age, and
//! only one can delete the notes.

use std::collections::BTreeSet;
use std::time::Duration;

use rusqlite::Connection;
use serde_json::json;
use stanchion_kernel::Timestamp;

use super::{Change, append};
use crate::postgres::{PgQuery, query};
use crate::query::{Query, Row};
use crate::{Store, StoreError};

const NOTE_SQLITE: &str =
    "INSERT INTO stanchion_store_feed_pending (keys, created_at_us) VALUES (?1, ?2)";
const NOTE_POSTGRES: &str = "INSERT INTO stanchion_store.feed_pending (keys) VALUES ($1)";
/// A note from the future is due too, or a clock that was set back would hold up all others.
const DUE: &str = "SELECT now() AS read_at
    FROM (SELECT created_at FROM stanchion_store.feed_pending ORDER BY id LIMIT 1) AS oldest
    WHERE created_at + $1 <= now() OR created_at > now() + $1";
const READ: &str =
    "SELECT id, keys FROM stanchion_store.feed_pending WHERE id > $1 ORDER BY id LIMIT $2";
const DELETE: &str = "DELETE FROM stanchion_store.feed_pending
    WHERE id {in SELECT CAST(value AS bigint) FROM json_array_elements_text($1::text::json)}
    RETURNING id, keys";

/// Largest number of keys in a note.
const NOTE_KEYS: usize = 100;
/// Number of notes in one read.
const PAGE: u16 = 200;
/// Number of keys, including repeated ones, after which no further page is read.
const BATCH_KEYS: usize = 20_000;

/// Notes changed keys in the current transaction.
pub fn note_sqlite(
    connection: &Connection,
    now: Timestamp,
    keys: &[&str],
) -> Result<(), StoreError> {
    for note in notes(keys) {
        let mut statement = connection.prepare_cached(NOTE_SQLITE)?;
        statement.execute((note, now.as_micros()))?;
    }
    Ok(())
}

/// Returns the statements that note changed keys, for the pipeline that changes them.
pub fn note_postgres(keys: &[&str]) -> Vec<PgQuery> {
    notes(keys)
        .map(|note| query(NOTE_POSTGRES).bind(note))
        .collect()
}

fn notes(keys: &[&str]) -> impl Iterator<Item = String> {
    keys.chunks(NOTE_KEYS).map(|chunk| json!(chunk).to_string())
}

/// A batch of changed keys that have been noted, but have no entry in the feed yet. Reading it
/// takes no lock, so several servers can get the same batch.
#[derive(Debug)]
pub struct Pending {
    /// The changed keys; fewer than 40,000.
    pub keys: BTreeSet<String>,
    /// Time of the read, by the database's clock.
    pub read_at: Timestamp,
    /// The id and the text of each note, ordered by id.
    notes: Vec<(i64, String)>,
}

impl Pending {
    /// Reads the notes if the oldest one has waited for at least `min_age`.
    pub async fn read(store: &Store, min_age: Duration) -> Result<Option<Self>, StoreError> {
        let due = Query::new("feed_pending_due", DUE).bind_duration(min_age);
        let Some(read_at) = due.read(store, |row| row.time("read_at")).await?.pop() else {
            return Ok(None);
        };
        let mut notes: Vec<(i64, String)> = Vec::new();
        let mut keys = Vec::new();
        while keys.len().max(notes.len()) < BATCH_KEYS {
            let page = Query::new("feed_pending_read", READ)
                .bind(notes.last().map_or(i64::MIN, |(id, _)| *id))
                .bind(i64::from(PAGE))
                .read(store, read_note)
                .await?;
            for (_, text) in &page {
                // A note that was edited by hand must not hold up the others.
                keys.extend(serde_json::from_str::<Vec<String>>(text).unwrap_or_default());
            }
            let is_last = page.len() < usize::from(PAGE);
            notes.extend(page);
            if is_last {
                break;
            }
        }
        Ok(Some(Self {
            keys: keys.into_iter().collect(),
            read_at,
            notes,
        }))
    }

    /// Replaces the notes with entries in the feed, and returns the number of notes. If another
    /// server was faster, it changes nothing and returns 0.
    pub async fn replace(self, store: &Store, changes: Vec<Change>) -> Result<usize, StoreError> {
        let ids: Vec<i64> = self.notes.iter().map(|(id, _)| *id).collect();
        let mut tx = store.begin().await?;
        let mut deleted = Query::new("feed_pending_delete", DELETE)
            .bind(json!(ids).to_string())
            .run_in(&mut tx, read_note)
            .await?;
        deleted.sort_unstable();
        // The texts are compared too, because SQLite reuses the id of a deleted row.
        if deleted != self.notes {
            tx.rollback().await?;
            return Ok(0);
        }
        append(&mut tx, changes).await?;
        tx.commit().await?;
        Ok(deleted.len())
    }
}

fn read_note(row: &Row<'_>) -> Result<(i64, String), StoreError> {
    Ok((row.get("id")?, row.lossy_text("keys")?))
}
