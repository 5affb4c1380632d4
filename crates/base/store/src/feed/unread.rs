//! Finds the entries that a client still waits for, so that a backup or a dump can keep them.
//!
//! A position means nothing in another database, but a restore keeps the numbers of the entries. So
//! a backup reduces each position to the number of its first unread entry. On PostgreSQL, a client
//! may have read entry 42 while the transaction of 41 was still running. It then gets 42 again.

use rusqlite::Connection;
use stanchion_kernel::Timestamp;

use super::ClientPosition;
use super::position::Position;
use crate::postgres::{Executor, query_scalar};
use crate::{Postgres, StoreError};

const FIRST_SQLITE: &str = include_str!("first_unread_sqlite.sql");
const FIRST_POSTGRES: &str = include_str!("first_unread_postgres.sql");
const LAST_SEQ: &str = "SELECT coalesce(max(seq), 0) FROM stanchion_store.feed";
/// A snapshot in which no transaction is finished.
const NOTHING_READ: &str = "1:1:";

impl ClientPosition {
    /// Returns the number of the first unread entry in the SQLite file that is attached as
    /// `source`. It is `None` if there is no such entry, or if the client has fallen behind the
    /// retention and will skip to the newest one.
    pub fn first_unread_sqlite(&self, snapshot: &Connection) -> Result<Option<i64>, StoreError> {
        let position = &self.0;
        if position.incarnation == Position::UNKNOWN.incarnation {
            return Ok(self.first_restored());
        }
        let newest = position.seen.newest;
        Ok(snapshot.query_row(FIRST_SQLITE, (newest.seq, newest.at_us), |row| row.get(0))?)
    }

    /// Like [`ClientPosition::first_unread_sqlite`], for a transaction on a primary or a standby.
    pub async fn first_unread_postgres(
        &self,
        snapshot: &mut dyn Executor,
    ) -> Result<Option<i64>, StoreError> {
        let position = &self.0;
        if position.incarnation == Position::UNKNOWN.incarnation {
            return Ok(self.first_restored());
        }
        let (until, seq) = match &position.reading {
            Some(reading) => (&reading.until, reading.seq),
            None => (&position.seen, 0),
        };
        let query = query_scalar(FIRST_POSTGRES)
            .bind(or_nothing_read(&position.seen.snapshot))
            .bind(or_nothing_read(&until.snapshot))
            .bind(seq)
            .bind(until.newest.seq)
            .bind(Timestamp::from_micros(until.newest.at_us).to_datetime());
        Ok(query.fetch_one(snapshot).await?)
    }

    /// Converts a position that was saved in a [new dump](crate::Store::is_new_from_dump) to a
    /// [restored](ClientPosition::restored) one. Call it before the store is ready, because the
    /// entries can lose their transaction ids then.
    pub async fn in_dump(&self, postgres: &Postgres) -> Result<Self, StoreError> {
        let mut tx = postgres.begin().await?;
        tx.allow_long_work().await?;
        let first_unread = self.first_unread_postgres(&mut tx).await?;
        let last_seq = query_scalar(LAST_SEQ).fetch_one(&mut tx).await?;
        tx.rollback().await?;
        Ok(Self::restored_before(first_unread, last_seq))
    }

    fn first_restored(&self) -> Option<i64> {
        self.0.restored_seq().map(|seq| seq.saturating_add(1))
    }
}

/// Replaces the empty snapshot of a position from SQLite.
fn or_nothing_read(snapshot: &str) -> &str {
    if snapshot.is_empty() {
        NOTHING_READ
    } else {
        snapshot
    }
}
