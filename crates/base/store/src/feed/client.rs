use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;

use super::position::{Position, Transactions};
use super::tail::read;
use super::{Entry, Read, Start, poll_postgres, poll_sqlite, position_at};
use crate::{Backend, Cursors, Store, StoreError};

/// Purpose of the key for cursors.
const CURSOR_CONTEXT: &str = "stanchion 2026-12 change feed cursor check";
const FINGERPRINT: [u8; 16] = [0; 16];
/// Largest step back of the database's clock that a search by time allows for.
const MAX_CLOCK_STEP: Duration = Duration::from_hours(1);

/// Position in the change feed, for a client that pages through it with [`Store::changes`] and
/// stores its own progress.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
pub struct ClientPosition(pub(super) Position);

impl ClientPosition {
    /// The position of a client that starts on a standby, where the feed cannot be read.
    /// [`Store::changes`] fails until the promotion, and then reports missing changes.
    pub const UNKNOWN: Self = Self(Position::UNKNOWN);

    /// Returns the position of a client in a restored database, whose feed it has read up to the
    /// entry `seq`. [`Store::changes`] reports missing changes, and [`Store::position_after_gap`]
    /// then continues after that entry.
    pub fn restored(seq: i64) -> Self {
        Self(Position::restored(seq))
    }

    /// Like [`ClientPosition::restored`], for a client that waits for the entry `first_unread`, or
    /// for none. `last_seq` is the number of the feed's last entry, or 0.
    pub fn restored_before(first_unread: Option<i64>, last_seq: i64) -> Self {
        let last_read = first_unread.map_or(last_seq, |first| first.saturating_sub(1));
        Self::restored(last_read.min(last_seq))
    }

    /// Returns the incarnation of the database, within which the numbers of entries are unique.
    pub fn incarnation(&self) -> u64 {
        self.0.incarnation
    }

    /// Returns which transactions the client has read. On PostgreSQL, the value does not advance
    /// while one snapshot's changes are being read in several pages, but only with the last of
    /// them.
    pub fn transactions(&self) -> Transactions {
        self.0.transactions()
    }
}

/// Page of changes for a client.
#[derive(Debug)]
pub struct ClientPage {
    /// Changes after the requested position.
    pub entries: Vec<Entry>,
    /// Position after the page.
    pub next: ClientPosition,
}

impl Store {
    /// Returns the position after the newest change.
    ///
    /// # Errors
    /// [`StoreError::ReadOnly`] on a standby, and other errors of the database.
    pub async fn newest_change(&self) -> Result<ClientPosition, StoreError> {
        position_at(self, Start::Now).await.map(ClientPosition)
    }

    /// Returns a position from which a client reads every change in the feed that was made at
    /// `time` or later. It may also get a few earlier changes.
    ///
    /// It reads the feed backward from its end, so the cost grows with the changes since `time`. An
    /// index on the time would slow down every write for the sake of a rare call.
    pub async fn position_before(&self, time: Timestamp) -> Result<ClientPosition, StoreError> {
        let old_seq = self.last_entry_long_before(time).await?;
        self.rewind(old_seq, time).await
    }

    /// Returns a number up to which all entries are older than `time`.
    async fn last_entry_long_before(&self, time: Timestamp) -> Result<i64, StoreError> {
        let time = time.saturating_sub(MAX_CLOCK_STEP);
        match self.backend() {
            Backend::Sqlite(sqlite) => poll_sqlite::last_before(sqlite, time).await,
            Backend::Postgres(postgres) => poll_postgres::last_before(postgres, time).await,
        }
    }

    /// Returns the position before the entries after `seq` that were written since `time`.
    async fn rewind(&self, seq: i64, time: Timestamp) -> Result<ClientPosition, StoreError> {
        // This position comes first, so that it is before the changes that the next query does not
        // see.
        let newest = position_at(self, Start::Now).await?;
        let position = match self.backend() {
            Backend::Sqlite(sqlite) => poll_sqlite::rewind(sqlite, newest, seq, time).await?,
            Backend::Postgres(postgres) => {
                poll_postgres::rewind(postgres, newest, seq, time).await?
            }
        };
        Ok(ClientPosition(position))
    }

    /// Returns the position at which a client continues after [`Store::changes`] has reported
    /// missing changes at `lost`.
    ///
    /// After a failover or a restore, the client gets all unread changes that still exist, and may
    /// get some again that it has already read. If its changes were pruned because it fell too far
    /// behind, it skips to the newest change. Starting at the oldest one would soon cause another
    /// gap, because those are pruned next.
    pub async fn position_after_gap(
        &self,
        lost: &ClientPosition,
    ) -> Result<ClientPosition, StoreError> {
        let lost = &lost.0;
        let newest = position_at(self, Start::Now).await?;
        if newest.incarnation == lost.incarnation || *lost == Position::UNKNOWN {
            return Ok(ClientPosition(newest));
        }
        if let Some(seq) = lost.restored_seq() {
            return self.rewind(seq, Timestamp::from_micros(0)).await;
        }
        let read_until = Timestamp::from_micros(lost.seen.newest.at_us);
        match self.backend() {
            Backend::Postgres(postgres) if !lost.seen.snapshot.is_empty() => {
                let old_seq = self.last_entry_long_before(read_until).await?;
                let position = poll_postgres::rewind_to_lost(postgres, newest, lost, old_seq);
                position.await.map(ClientPosition)
            }
            _ => self.position_before(read_until).await,
        }
    }

    /// Reads up to `limit` changes after a position; `None` if some may be missing, because they
    /// were pruned, or because the database was restored or failed over.
    pub async fn changes(
        &self,
        after: &ClientPosition,
        limit: usize,
    ) -> Result<Option<ClientPage>, StoreError> {
        Ok(match read(self.backend(), &after.0, limit).await? {
            Read::Page(entries, position) => Some(ClientPage {
                entries,
                next: ClientPosition(position),
            }),
            Read::Missed => None,
            Read::Replaced(instance) => {
                self.renew(instance).await?;
                None
            }
        })
    }

    /// Writes a position as a cursor.
    pub fn change_cursor(&self, position: &ClientPosition) -> String {
        self.change_cursors().write(&FINGERPRINT, &position.0)
    }

    /// Reads a cursor of [`Store::change_cursor`]; `None` if it is invalid.
    pub fn read_change_cursor(&self, cursor: &str) -> Option<ClientPosition> {
        let position = self.change_cursors().read(&FINGERPRINT, cursor);
        position.map(ClientPosition)
    }

    fn change_cursors(&self) -> Cursors {
        Cursors::new(self.instance().derive_key(CURSOR_CONTEXT))
    }
}
