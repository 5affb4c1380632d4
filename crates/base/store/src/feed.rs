//! The change feed: an outbox table. Each write appends to it in its own transaction, and consumers
//! read it.
//!
//! Each committed change is delivered at least once. The changes of a key arrive in commit order.
//!
//! On PostgreSQL the position of a consumer is a snapshot of the transactions that it has seen, not
//! a row number. A slow transaction therefore delays only its own rows. On SQLite there is one
//! writer, and the position is the number of the last row.
//!
//! A position is valid only within one *incarnation* of the database, which is a number that
//! identifies an unbroken history of commits. The incarnation changes after a restore, after
//! `pg_upgrade`, and after a failover that may have lost commits.
//!
//! Consumers poll the table. A hint (`NOTIFY`, or a signal within the process) only starts the next
//! poll earlier. A [`Follower`] runs that loop for a cache or an index.

mod append;
mod audience;
mod client;
mod follower;
mod hint;
mod pending;
mod poll_postgres;
mod poll_sqlite;
mod position;
mod promotion;
mod prune;
mod tail;
mod unread;

use std::borrow::Cow;

use stanchion_kernel::{Timestamp, Uuid};

pub use append::{append, append_postgres, append_sqlite};
pub(crate) use audience::Audience;
pub use client::{ClientPage, ClientPosition};
pub use follower::{Consumer, Follower, NotCaughtUp, Page};
pub(crate) use hint::Hint;
pub use hint::Listener;
pub use pending::{Pending, note_postgres, note_sqlite};
use position::Position;
pub use position::{Start, Transactions};
pub(crate) use promotion::LastLog;
pub(crate) use tail::position_at;
pub use tail::{Polled, Tail};

/// Kind of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The row was created.
    Created,
    /// The row was updated.
    Updated,
    /// The row was deleted. The deletion increases the version.
    Deleted,
}

impl Kind {
    fn as_str(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Updated => "updated",
            Self::Deleted => "deleted",
        }
    }

    /// Reads an unknown name as an update. A row that was edited by hand must not stop the feed's
    /// consumers.
    fn parse(text: &str) -> Self {
        [Self::Created, Self::Deleted]
            .into_iter()
            .find(|kind| kind.as_str() == text)
            .unwrap_or(Self::Updated)
    }
}

/// A change of one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Kind of the row, for example `product`.
    pub topic: Cow<'static, str>,
    /// Key of the row as text.
    pub key: String,
    /// Version of the row after the change.
    pub version: i64,
    /// Kind of the change.
    pub kind: Kind,
    /// State of the row after the change, for topics whose consumers need it. For example, stock is
    /// `available`, `low` or `out`.
    pub state: Option<Cow<'static, str>>,
}

/// An entry of the feed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Number of the entry. The numbers increase for each key, but entries of different keys can
    /// arrive in another order.
    pub seq: i64,
    /// Transaction that wrote the entry, see [`Transactions`].
    pub transaction: u64,
    /// Time of the entry, by the clock of the database.
    pub at: Timestamp,
    /// The change.
    pub change: Change,
}

/// Result of a query for the next entries.
enum Read {
    /// New entries, and the position after them.
    Page(Vec<Entry>, Position),
    /// Entries were pruned unread, or the database has another incarnation.
    Missed,
    /// The instance with this id was replaced by an older copy and needs a new incarnation.
    Replaced(Uuid),
}
