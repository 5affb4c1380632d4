//! Earlier counts and movements, which a backend reads for commands that refer to the past.
//!
//! For example, a count from 6:00 that arrives at 8:00 must be adjusted by everything that shipped
//! in between.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};

use crate::command::{Action, Batch, Step};
use crate::decide::View;
use crate::model::{DEFAULT_LOCATION, Movement, MovementKind};
use crate::request::MAX_COUNT_AGE;

/// Time by which the clock of a warehouse may be ahead of the database's.
pub(crate) const CLOCK_SKEW: Duration = Duration::from_secs(5);

/// Identifies one product's stock at one location.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shelf {
    /// The product's current SKU.
    pub sku: String,
    /// The [epoch](crate::StockRow::epoch) of that SKU.
    pub epoch: i64,
    /// The code of the location.
    pub location: String,
}

/// The reason why a command needs the [`History`] of a shelf.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Only the time of the last count is needed, for example for a conditional count. No movements
    /// are read.
    LastCount,
    /// A count was taken at this time, so the movements since then must be applied on top of it.
    Count(Timestamp),
    /// A late report says that units moved at this time. Later movements matter only if one of them
    /// removed more units than were on hand.
    Report(Timestamp),
    /// Shipments of an order are taken back.
    Shipments {
        /// The id of the order.
        order: Uuid,
        /// The time of its creation.
        since: Timestamp,
    },
}

impl Purpose {
    pub(crate) fn of(action: &Action) -> Option<Self> {
        match action {
            Action::Count { count, .. } => {
                let has_condition = count.only_first || count.unless_counted_since.is_some();
                count
                    .counted_at
                    .map(Self::Count)
                    .or(has_condition.then_some(Self::LastCount))
            }
            Action::Read { .. } => Some(Self::LastCount),
            Action::Adjust(adjust) => adjust.occurred_at.map(Self::Report),
            Action::Transfer(transfer) => transfer.occurred_at.map(Self::Report),
            Action::Update {
                step: Step::Fulfill { occurred_at, .. } | Step::Return { occurred_at, .. },
                ..
            } => occurred_at.map(Self::Report),
            Action::Update {
                seen,
                step: Step::Unfulfill { .. },
                ..
            } => Some(Self::Shipments {
                order: seen.id,
                since: seen.created_at,
            }),
            _ => None,
        }
    }

    /// The time of the earliest movement that matters.
    pub(crate) fn since(self) -> Option<Timestamp> {
        match self {
            Self::LastCount => None,
            Self::Count(since) | Self::Report(since) | Self::Shipments { since, .. } => Some(since),
        }
    }

    /// The time back to which the ledger is read. A movement can be dated a little after it was
    /// recorded.
    pub(crate) fn recorded_since(self) -> Option<Timestamp> {
        Some(self.since()?.saturating_sub(CLOCK_SKEW))
    }

    pub(crate) fn is_count(self) -> bool {
        matches!(self, Self::Count(_))
    }

    pub(crate) fn order(self) -> Option<Uuid> {
        match self {
            Self::Shipments { order, .. } => Some(order),
            _ => None,
        }
    }
}

/// When a shelf was last counted, and when a removal last exceeded its stock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastCount {
    /// The time of the latest count.
    pub counted_at: Option<Timestamp>,
    /// The last time that a report removed more units than were on hand, so that `on_hand` stopped
    /// at 0.
    pub stopped_at: Option<Timestamp>,
}

impl LastCount {
    /// Keeps the later of each time.
    pub fn merge(&mut self, other: Self) {
        self.counted_at = self.counted_at.max(other.counted_at);
        self.stopped_at = self.stopped_at.max(other.stopped_at);
    }
}

/// The events on a shelf, including those under the product's [previous SKUs](crate::FormerSku).
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The latest count.
    pub last: LastCount,
    /// The movements that the [`Purpose`] needs, in any order. Older ones do no harm.
    pub movements: Vec<PastMovement>,
}

/// The effect of one earlier movement on its shelf.
///
/// To save memory, a backend may merge several movements into one. They must have no `unapplied` or
/// `shipped` units, have the same sign, and be all before or all after the time in the [`Purpose`].
#[derive(Clone, Copy, Debug)]
pub struct PastMovement {
    /// The time at which it entered the ledger.
    pub recorded_at: Timestamp,
    /// The time at which the units moved.
    pub occurred_at: Timestamp,
    /// The change of `on_hand`; 0 unless the movement is [physical](MovementKind::is_physical).
    pub moved: i64,
    /// See [`Movement::unapplied_delta`].
    pub unapplied: i64,
    /// Units that the movement shipped for the order in [`Purpose::Shipments`]; negative if it
    /// reversed a shipment.
    pub shipped: i64,
}

impl PastMovement {
    /// Creates the entry for a movement that entered the ledger at `recorded_at`.
    #[must_use]
    pub fn new(movement: &Movement, recorded_at: Timestamp, purpose: Purpose) -> Self {
        let is_shipment =
            movement.kind == MovementKind::Fulfilled && movement.reservation == purpose.order();
        Self {
            recorded_at,
            occurred_at: movement.occurred_at.unwrap_or(recorded_at),
            moved: if movement.kind.is_physical() {
                movement.on_hand_delta
            } else {
                0
            },
            unapplied: movement.unapplied_delta,
            shipped: if is_shipment {
                -movement.confirmed_delta
            } else {
                0
            },
        }
    }
}

impl History {
    /// Returns the changes of `on_hand` that occurred after a time.
    pub(crate) fn moved_after(&self, time: Timestamp) -> impl Iterator<Item = i64> {
        self.movements
            .iter()
            .filter(move |movement| movement.occurred_at > time)
            .map(|movement| movement.moved)
    }

    /// Returns the units that have left without being on hand, by the time at which they left, if
    /// that was reported `since` a time. It leaves out those that a count or a late delivery has
    /// accounted for.
    pub(crate) fn shortfalls(&self, since: Timestamp) -> BTreeMap<Timestamp, i64> {
        let mut shortfalls = BTreeMap::new();
        for movement in &self.movements {
            let is_recent = movement.recorded_at.max(movement.occurred_at) >= since;
            if is_recent && Some(movement.occurred_at) > self.last.counted_at {
                *shortfalls.entry(movement.occurred_at).or_default() -= movement.unapplied;
            }
        }
        shortfalls.retain(|_, units| *units > 0);
        shortfalls
    }
}

/// The histories of a batch.
pub type Histories = BTreeMap<(Shelf, Purpose), History>;

impl Batch {
    /// Returns which [histories](View::histories) the batch needs. The view must already have its
    /// time, rows and locations.
    #[must_use]
    pub fn histories(&self, view: &View) -> BTreeSet<(Shelf, Purpose)> {
        let mut wanted = BTreeSet::new();
        for command in &*self.commands {
            let purpose = match Purpose::of(&command.action) {
                None => continue,
                // It will be refused, and a wrong year would read the SKU's whole ledger while its
                // row is locked.
                Some(Purpose::Count(at)) if view.now.since(at) > MAX_COUNT_AGE => continue,
                Some(purpose) => purpose,
            };
            let locations = affected_locations(&command.action, view);
            for sku in command.skus() {
                let row = view.rows.iter().find(|row| row.sku == sku);
                for location in &locations {
                    let shelf = Shelf {
                        sku: sku.to_owned(),
                        epoch: row.map_or(0, |row| row.epoch),
                        location: (*location).to_owned(),
                    };
                    wanted.insert((shelf, purpose));
                }
            }
        }
        wanted
    }
}

/// Returns the locations at which an action may move units.
fn affected_locations<'a>(action: &'a Action, view: &'a View) -> Vec<&'a str> {
    match action {
        Action::Count { count, .. } => vec![count.location()],
        Action::Read { location, .. } => vec![location],
        Action::Adjust(adjust) => vec![adjust.location.as_deref().unwrap_or(DEFAULT_LOCATION)],
        Action::Transfer(transfer) => vec![&transfer.from, &transfer.to],
        Action::Update {
            step:
                Step::Fulfill {
                    location: Some(code),
                    ..
                }
                | Step::Return {
                    location: Some(code),
                    ..
                },
            ..
        } => vec![code],
        _ => view
            .locations
            .iter()
            .map(|location| location.code.as_str())
            .chain([DEFAULT_LOCATION])
            .collect(),
    }
}
