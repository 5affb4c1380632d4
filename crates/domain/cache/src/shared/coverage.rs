//! Decides whether a value from Redis, which another server has loaded, contains all changes that
//! this process knows. Pure.
//!
//! Deleting keys in Redis after a write is not enough, because a deletion can be lost or overtaken
//! by a slow load. Instead, each value says how far its server had read the change feed before the
//! load, for example "all transactions before 500 were finished". If this process has seen
//! transaction 510 change that product, the value may lack the change, and counts as a miss. If the
//! last change was 490, it is good.
//!
//! To bound its memory, the process remembers the last change for each slot of a hash table, so a
//! collision costs a miss and nothing else. It also knows nothing about the time before it began to
//! read the feed, and rejects values from then.

#[cfg(test)]
mod model;

use stanchion_store::feed::Transactions;

/// Part of the change feed that this process has read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct ReadRange {
    /// Incarnation of the database. Transactions of another one cannot be compared.
    pub(crate) incarnation: u64,
    /// This process gets all changes of this transaction and of later ones.
    pub(crate) from: u64,
    /// All transactions before this one were finished at the last complete read.
    pub(crate) finished_before: u64,
}

impl ReadRange {
    /// Range of a consumer that starts here.
    pub(crate) fn start(at: Transactions) -> Self {
        Self {
            incarnation: at.incarnation,
            from: at.next,
            finished_before: at.finished_before,
        }
    }
}

/// Last transactions that changed the values of a cache.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Coverage {
    incarnation: u64,
    /// Last change of all values.
    all: u64,
    /// Last change of the values with the same slot.
    slots: Vec<u64>,
}

impl Coverage {
    pub(crate) fn new(slots: usize) -> Self {
        Self {
            incarnation: 0,
            all: 0,
            slots: vec![0; slots],
        }
    }

    pub(crate) fn slots(&self) -> usize {
        self.slots.len()
    }

    /// Records a change of the values with this slot; `None` for all values. The values must be
    /// forgotten afterwards.
    pub(crate) fn record(&mut self, incarnation: u64, slot: Option<usize>, transaction: u64) {
        if self.incarnation != incarnation {
            *self = Self {
                incarnation,
                ..Self::new(self.slots.len())
            };
        }
        let last = match slot {
            Some(slot) => &mut self.slots[slot],
            None => &mut self.all,
        };
        *last = transaction.max(*last);
    }

    /// Whether a value contains all known changes. `finished_before` is that of the server that
    /// loaded it, before the load.
    pub(crate) fn includes(&self, range: &ReadRange, slot: usize, finished_before: u64) -> bool {
        let last = if self.incarnation == range.incarnation {
            self.all.max(self.slots[slot])
        } else {
            0
        };
        finished_before >= range.from && finished_before > last
    }
}
