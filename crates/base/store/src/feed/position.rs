use serde::{Deserialize, Serialize};

/// First entry that a consumer reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// The next committed change.
    Now,
    /// The oldest entry in the feed.
    Oldest,
    /// On PostgreSQL, start about this many entries before the end of the feed. On SQLite, this is
    /// the same as `Now`.
    Newest(usize),
}

/// Position of a consumer in the feed of one incarnation of the database.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
pub(crate) struct Position {
    pub(crate) incarnation: u64,
    pub(crate) seen: Seen,
    /// A part of the following entries, if they need more than one page.
    pub(crate) reading: Option<Reading>,
}

/// Transactions that a consumer has read. On SQLite, each entry counts as a separate transaction,
/// whose number is the entry's `seq`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Transactions {
    /// Incarnation of the database. Numbers of different incarnations cannot be compared.
    pub incarnation: u64,
    /// All transactions before this one were finished when the consumer read the feed.
    pub finished_before: u64,
    /// The consumer has not read the entries of this transaction and of later ones yet.
    pub next: u64,
}

impl Position {
    /// The position of a consumer that starts on a standby. Its first read after the promotion
    /// reports missing changes.
    pub(crate) const UNKNOWN: Self = Self {
        incarnation: 0,
        seen: Seen {
            snapshot: String::new(),
            newest: Newest { seq: 0, at_us: 0 },
        },
        reading: None,
    };

    /// Creates a position that consists of an entry's number, which a restore keeps.
    pub(crate) fn restored(seq: i64) -> Self {
        let until = Self::UNKNOWN.seen;
        Self {
            reading: Some(Reading { until, seq }),
            ..Self::UNKNOWN
        }
    }

    /// Returns the number of a [restored](Self::restored) position.
    pub(crate) fn restored_seq(&self) -> Option<i64> {
        let reading = self.reading.as_ref()?;
        self.seen.snapshot.is_empty().then_some(reading.seq)
    }

    pub(crate) fn transactions(&self) -> Transactions {
        let mut numbers = self.seen.snapshot.split(':').map(str::parse::<u64>);
        let (finished_before, next) = match (numbers.next(), numbers.next()) {
            (Some(Ok(first)), Some(Ok(end))) => (first, end),
            _ => {
                let next = self.seen.newest.seq.unsigned_abs() + 1;
                (next, next)
            }
        };
        Transactions {
            incarnation: self.incarnation,
            finished_before,
            next,
        }
    }
}

/// Entries that a consumer has read.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
pub(crate) struct Seen {
    /// PostgreSQL: snapshot in which the transactions of these entries are finished.
    pub(crate) snapshot: String,
    /// SQLite: all entries up to this one. PostgreSQL: the newest entry. If it is missing, the
    /// database was replaced by an older copy.
    pub(crate) newest: Newest,
}

/// An entry that identifies the history of a database.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
pub(crate) struct Newest {
    pub(crate) seq: i64,
    pub(crate) at_us: i64,
}

/// Entries between two polls. All entries up to `seq` have been read.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
pub(crate) struct Reading {
    pub(crate) until: Seen,
    pub(crate) seq: i64,
}

/// Removes the transactions after `last` from a snapshot; `None` if the snapshot is invalid.
///
/// `last` is committed, so that it is on disk. After a crash, PostgreSQL can use the later ids
/// again.
pub(crate) fn until(snapshot: &str, last: u64) -> Option<String> {
    let mut parts = snapshot.splitn(3, ':');
    let first: u64 = parts.next()?.parse().ok()?;
    let _end = parts.next()?;
    let running = parts.next()?;
    let is_kept = |id: &&str| id.parse().is_ok_and(|id: u64| id <= last);
    let running: Vec<&str> = running.split(',').filter(is_kept).collect();
    let end = last + 1;
    Some(format!("{}:{end}:{}", first.min(end), running.join(",")))
}

/// Hashes the properties that identify the history of a database.
pub(super) fn incarnation(history: &[u8]) -> u64 {
    let hash = blake3::hash(history);
    hash.as_bytes()
        .iter()
        .take(8)
        .fold(0, |folded, byte| folded << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::until;

    #[test]
    fn a_snapshot_ends_after_the_last_transaction_on_disk() {
        let after = |last| until("10:20:10,14,17", last).unwrap();
        assert_eq!(after(25), "10:26:10,14,17");
        assert_eq!(after(15), "10:16:10,14");
        assert_eq!(after(14), "10:15:10,14");
        assert_eq!(after(7), "8:8:");
        assert_eq!(until("747:747:", 0).unwrap(), "1:1:");
        assert_eq!(until("747", 0), None);
    }
}
