//! The commands of the ledger.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::idempotency::IdempotencyKey;

use crate::model::{Lines, State};

/// A requested change. It is decided once, under the locks of its rows.
#[derive(Clone, Debug)]
pub struct Command {
    /// The change.
    pub action: Action,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The kinds of changes.
#[derive(Clone, Debug)]
pub enum Action {
    /// Reserves all lines or none.
    Reserve {
        /// The id of the new reservation. A retry finds the effect of an earlier attempt by it.
        id: Uuid,
        /// The quantities.
        lines: Lines,
        /// Lifetime of the reservation.
        ttl: Duration,
    },
    /// Ends a reservation.
    Settle {
        /// The reservation.
        id: Uuid,
        /// Its reserved lines. They never change, so the rows to lock are known in advance.
        reserved: Lines,
        /// The way it ends.
        end: End,
    },
    /// Changes the quantity on hand.
    Adjust {
        /// The SKU. Its first receipt creates the row.
        sku: String,
        /// Units to add, or to remove if negative.
        delta: i64,
        /// The reason for people.
        reason: Option<String>,
        /// The required version of the row.
        if_version: Option<i64>,
    },
    /// Sets the low-stock threshold.
    SetLowStock {
        /// The SKU.
        sku: String,
        /// Largest number of available units that counts as low.
        threshold: i64,
    },
}

/// The ways in which a reservation ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Sells all units or the given lines, and releases the rest.
    Commit(Option<Lines>),
    /// Releases the units.
    Release,
    /// Releases the units if the reservation has expired.
    Expire,
}

impl End {
    /// The state after this end.
    #[must_use]
    pub fn state(&self) -> State {
        match self {
            Self::Commit(_) => State::Committed,
            Self::Release => State::Released,
            Self::Expire => State::Expired,
        }
    }
}

impl Command {
    /// The SKUs whose rows the command needs, in order.
    pub(crate) fn skus(&self) -> Vec<&str> {
        match &self.action {
            Action::Reserve { lines, .. }
            | Action::Settle {
                reserved: lines, ..
            } => lines.skus().collect(),
            Action::Adjust { sku, .. } | Action::SetLowStock { sku, .. } => vec![sku],
        }
    }

    /// The lowest SKU, which decides the queue.
    pub(crate) fn first_sku(&self) -> &str {
        self.skus().first().copied().unwrap_or_default()
    }
}

/// Commands that are decided together, in their order. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The commands.
    pub commands: Arc<[Command]>,
    /// Whether an earlier attempt may have had its effect, which has to be looked up first.
    pub is_retry: bool,
    /// Retention of the outcomes of keyed commands.
    pub keep: Duration,
    /// Longest wait for a row lock; `None` for the lock timeout of the database.
    pub lock_wait: Option<Duration>,
}

impl Batch {
    /// The SKUs of all commands without duplicates, in the order in which rows are locked.
    #[must_use]
    pub fn skus(&self) -> Vec<String> {
        let mut skus: Vec<&str> = self.commands.iter().flat_map(Command::skus).collect();
        skus.sort_unstable();
        skus.dedup();
        skus.into_iter().map(str::to_owned).collect()
    }

    /// The ids of the reservations to read, in order: those to settle and, on a retry, those that an earlier attempt may
    /// have made.
    #[must_use]
    pub fn reservations(&self) -> Vec<Uuid> {
        let ids = self
            .commands
            .iter()
            .filter_map(|command| match command.action {
                Action::Settle { id, .. } => Some(id),
                Action::Reserve { id, .. } => self.is_retry.then_some(id),
                Action::Adjust { .. } | Action::SetLowStock { .. } => None,
            });
        let mut ids: Vec<Uuid> = ids.collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// The keys whose first outcome has to be read. A first attempt reads none, because the unique index rejects a known
    /// key.
    pub fn keys(&self) -> impl Iterator<Item = &IdempotencyKey> {
        let commands = self.commands.iter().filter(|_| self.is_retry);
        commands.filter_map(|command| command.key.as_ref())
    }
}
