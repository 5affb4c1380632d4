use std::sync::Mutex;
use std::time::Duration;

use crate::lock;

/// Acknowledged writes, and reads that are older than them.
pub(super) struct History {
    rows: Vec<Mutex<Row>>,
    stale: Mutex<StaleReads>,
}

#[derive(Clone, Default)]
struct Row {
    /// Time of the acknowledgement of each version.
    acknowledged: Vec<Option<Duration>>,
    newest: usize,
    /// Newest version that each server has acknowledged.
    newest_of: Vec<usize>,
}

/// Start of a read, with the versions that were acknowledged before it.
#[derive(Clone, Copy)]
pub(super) struct Began {
    at: Duration,
    newest: usize,
    newest_here: usize,
}

/// Reads that returned an older version than one that was acknowledged before them.
#[derive(Clone, Copy, Debug, Default)]
pub struct StaleReads {
    /// The server of the read had acknowledged the write.
    pub at_the_writer: u64,
    /// Another server had acknowledged the write.
    pub elsewhere: u64,
    /// Longest time between an acknowledgement and a read without its write.
    pub longest: Duration,
}

impl History {
    pub(super) fn new(rows: usize, servers: usize) -> Self {
        let row = Row {
            newest_of: vec![0; servers],
            ..Row::default()
        };
        Self {
            rows: (0..rows).map(|_| Mutex::new(row.clone())).collect(),
            stale: Mutex::default(),
        }
    }

    /// Records that a server has acknowledged a version of a row.
    pub(super) fn acknowledge(&self, server: usize, row: usize, version: usize, at: Duration) {
        let mut row = lock(&self.rows[row]);
        if row.acknowledged.len() <= version {
            row.acknowledged.resize(version + 1, None);
        }
        row.acknowledged[version] = Some(at);
        row.newest = row.newest.max(version);
        row.newest_of[server] = row.newest_of[server].max(version);
    }

    /// Begins a read on a server.
    pub(super) fn begin(&self, server: usize, row: usize, at: Duration) -> Began {
        let row = lock(&self.rows[row]);
        Began {
            at,
            newest: row.newest,
            newest_here: row.newest_of[server],
        }
    }

    /// Compares the result of a read with the acknowledged versions.
    pub(super) fn end(&self, row: usize, began: Began, version: usize) {
        if version >= began.newest {
            return;
        }
        let first = lock(&self.rows[row]).acknowledged[version + 1..]
            .iter()
            .flatten()
            .min()
            .copied();
        let age = first.map_or(Duration::ZERO, |first| began.at.saturating_sub(first));
        let mut stale = lock(&self.stale);
        if version < began.newest_here {
            stale.at_the_writer += 1;
        } else {
            stale.elsewhere += 1;
        }
        stale.longest = stale.longest.max(age);
    }

    /// Returns the newest acknowledged version of a row.
    pub(super) fn newest(&self, row: usize) -> usize {
        lock(&self.rows[row]).newest
    }

    pub(super) fn stale(&self) -> StaleReads {
        *lock(&self.stale)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_is_stale_if_it_misses_a_write_that_was_acknowledged_before() {
        let history = History::new(1, 2);
        let ms = Duration::from_millis;
        let early = history.begin(0, 0, ms(1));
        history.acknowledge(0, 0, 1, ms(2));
        history.acknowledge(1, 0, 2, ms(5));
        let late = history.begin(0, 0, ms(9));
        history.end(0, early, 0);
        history.end(0, late, 2);
        assert_eq!(history.stale().longest, Duration::ZERO);
        history.end(0, late, 1);
        history.end(0, late, 0);
        let stale = history.stale();
        assert_eq!((stale.elsewhere, stale.at_the_writer), (1, 1));
        assert_eq!(stale.longest, ms(7));
    }

    #[test]
    fn the_age_of_a_stale_read_begins_with_the_first_acknowledgement_of_a_newer_version() {
        let history = History::new(1, 1);
        let ms = Duration::from_millis;
        // Version 1 has no acknowledgement.
        history.acknowledge(0, 0, 3, ms(2));
        history.acknowledge(0, 0, 2, ms(5));
        let read = history.begin(0, 0, ms(9));
        history.end(0, read, 0);
        assert_eq!(history.stale().longest, ms(7));
    }
}
