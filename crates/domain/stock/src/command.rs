//! The commands of the ledger.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::idempotency::IdempotencyKey;

use crate::model::{Lines, Reservation, State};
use crate::request::Count;

/// Route of the keys that [`Stock::implicit_key`](crate::Stock::implicit_key) creates.
pub(crate) const IMPLICIT_ROUTE: &str = "implicit";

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
        /// The caller's name for the reservation.
        reference: Option<String>,
    },
    /// Changes a held reservation.
    Amend {
        /// The reservation as the caller has read it, as for [`Action::Settle`].
        seen: Reservation,
        /// The lines that replace all present ones.
        lines: Option<Lines>,
        /// The lifetime from now on.
        ttl: Option<Duration>,
        /// Longest lifetime since the creation.
        longest: Duration,
        /// The required version of the reservation.
        if_version: Option<i64>,
    },
    /// Ends a reservation.
    Settle {
        /// The reservation as the caller has read it. Its lines name the rows to lock. If it holds units of other SKUs by now, the
        /// outcome is [`Outcome::Stale`](crate::Outcome::Stale).
        seen: Reservation,
        /// The way it ends.
        end: End,
        /// The required version of the reservation.
        if_version: Option<i64>,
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
    /// Sets the quantity on hand.
    Count {
        /// The SKU and its units.
        count: Count,
        /// The reason for people.
        reason: Option<String>,
    },
    /// Sets the low-stock threshold.
    SetLowStock {
        /// The SKU.
        sku: String,
        /// Largest number of available units that counts as low.
        threshold: i64,
        /// The required version of the row.
        if_version: Option<i64>,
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
            Action::Reserve { lines, .. } => lines.skus().collect(),
            Action::Settle { seen, .. } => seen.lines.iter().map(|line| &*line.sku).collect(),
            Action::Amend { seen, lines, .. } => {
                let old = seen.lines.iter().map(|line| &*line.sku);
                let all: BTreeSet<&str> = old.chain(lines.iter().flat_map(Lines::skus)).collect();
                all.into_iter().collect()
            }
            Action::Count { count, .. } => vec![&count.sku],
            Action::Adjust { sku, .. } | Action::SetLowStock { sku, .. } => vec![sku],
        }
    }

    /// Whether the command has a key under which a refusal is stored too.
    pub(crate) fn stores_refusal(&self) -> bool {
        let key = self.key.as_ref();
        key.is_some_and(|key| key.route != IMPLICIT_ROUTE)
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

    /// Whether a command may reserve units, so that the uncounted SKUs have to be read.
    #[must_use]
    pub fn reserves(&self) -> bool {
        let mut actions = self.commands.iter().map(|command| &command.action);
        actions.any(|action| matches!(action, Action::Reserve { .. } | Action::Amend { .. }))
    }

    /// The ids of the reservations to read, in the order in which they are locked: those to change and, on a retry, those that an
    /// earlier attempt may have made.
    #[must_use]
    pub fn reservations(&self) -> Vec<Uuid> {
        let ids = self
            .commands
            .iter()
            .filter_map(|command| match &command.action {
                Action::Settle { seen, .. } | Action::Amend { seen, .. } => Some(seen.id),
                Action::Reserve { id, .. } => self.is_retry.then_some(*id),
                Action::Adjust { .. } | Action::Count { .. } | Action::SetLowStock { .. } => None,
            });
        let mut ids: Vec<Uuid> = ids.collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// The keys whose first outcome has to be read. A first attempt skips those that it stores in any case, because the unique index
    /// rejects a known key.
    pub fn keys(&self) -> impl Iterator<Item = &IdempotencyKey> {
        let commands = self.commands.iter();
        let commands = commands.filter(|command| self.is_retry || !command.stores_refusal());
        commands.filter_map(|command| command.key.as_ref())
    }
}
