//! The decisions of the ledger, as a pure function that all strategies and databases share.
//!
//! Commands are decided in their order. Each sees the changes of the commands before it. A command that needs too many
//! units is refused, and a smaller one after it may still succeed.

mod allocate;
mod hold;
mod identity;
mod levels;
mod lot;
mod settle;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, Kind};
use stanchion_store::idempotency::IdempotencyKey;

use crate::command::{Action, Batch, Command};
use crate::model::{
    DEFAULT_LOCATION, Level, Movement, MovementKind, Outcome, Refusal, Reservation, StockRow,
};
use hold::Cart;

/// The topic of stock changes on the change feed: adjustments, and changes of the [`Level`].
pub const TOPIC: &str = "stock";
/// The topic of reservations on the change feed. Only expired ones are announced, because clients end the others.
pub const RESERVATION_TOPIC: &str = "reservation";

/// The stored values that a batch needs.
#[derive(Clone, Debug, Default)]
pub struct View {
    /// The time of the database, read after the rows were locked.
    pub now: Timestamp,
    /// The rows of the SKUs.
    pub rows: Vec<StockRow>,
    /// The SKUs that are sold without counting, if [`Batch::reserves`]. They are read without a lock, because a concurrent change
    /// of the switch can be ordered after the batch.
    pub uncounted: BTreeSet<String>,
    /// The codes of all locations by priority, if [`Batch::needs_locations`]. An empty list stands for the default location alone.
    pub locations: Vec<String>,
    /// The threshold of SKUs without their own, if [`Batch::needs_default_low_stock`].
    pub default_low_stock: i64,
    /// The reservations of [`Batch::reservations`].
    pub reservations: Vec<Reservation>,
    /// The stored outcomes of [`Batch::keys`].
    pub known: Vec<Known>,
}

/// The stored outcome of an idempotency key.
#[derive(Clone, Debug)]
pub struct Known {
    /// The key.
    pub key: IdempotencyKey,
    /// The outcome.
    pub outcome: Outcome,
}

/// The changes to write in one transaction.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The time of the decision, by the database's clock.
    pub now: Timestamp,
    /// Changed rows, each with the expected stored version; 0 for a new row.
    pub rows: Vec<(i64, StockRow)>,
    /// Whether the plan involves more than the totals at the default location. A backend can leave out the other columns if not.
    pub is_detailed: bool,
    /// The locations, other than the default one, that receive units. The write must keep them from being deleted until its commit, and
    /// fail with a conflict if one is gone.
    pub restocked: BTreeSet<String>,
    /// New movements.
    pub movements: Vec<Movement>,
    /// New reservations.
    pub made: Vec<Reservation>,
    /// Amended and settled reservations, each with the expected stored version.
    pub updated: Vec<(i64, Reservation)>,
    /// Outcomes to store. Their keys must be unused or expired.
    pub outcomes: Vec<Known>,
    /// The time at which the outcomes expire.
    pub keep_until: Timestamp,
    /// Changes for the feed.
    pub changes: Vec<Change>,
}

impl Plan {
    /// Whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
            && self.made.is_empty()
            && self.updated.is_empty()
            && self.outcomes.is_empty()
    }
}

/// Decides a batch. Returns an outcome for each command, and the changes to write.
#[must_use]
pub fn decide(view: View, batch: &Batch) -> (Vec<Outcome>, Plan) {
    let mut decider = Decider::new(view, batch);
    let outcomes = batch
        .commands
        .iter()
        .map(|command| decider.respond(command))
        .collect();
    (outcomes, decider.into_plan(batch.keep))
}

/// A stored row and its present state.
#[derive(Default)]
struct Slot {
    before: Option<StockRow>,
    now: Option<StockRow>,
    /// Whether the feed reports the row even if its level stays the same.
    is_announced: bool,
}

/// A movement before it has its version.
#[derive(Clone, Copy)]
struct Entry<'a> {
    kind: MovementKind,
    location: &'a str,
    /// The changes of `on_hand` and `reserved`.
    deltas: (i64, i64),
    reservation: Option<Uuid>,
    reason: Option<&'a str>,
}

impl<'a> Entry<'a> {
    fn of_reservation(id: Uuid, kind: MovementKind, location: &'a str, deltas: (i64, i64)) -> Self {
        Self {
            kind,
            location,
            deltas,
            reservation: Some(id),
            reason: None,
        }
    }

    fn adjustment(location: &'a str, delta: i64, reason: Option<&'a str>) -> Self {
        let kind = if delta > 0 {
            MovementKind::Received
        } else {
            MovementKind::Adjusted
        };
        Self {
            kind,
            location,
            deltas: (delta, 0),
            reservation: None,
            reason,
        }
    }

    fn setting(reason: &'a str) -> Self {
        Self {
            kind: MovementKind::Configured,
            ..Self::adjustment(DEFAULT_LOCATION, 0, Some(reason))
        }
    }
}

struct Decider {
    now: Timestamp,
    /// A slot for each SKU of the batch, whether it has a row or not.
    rows: BTreeMap<String, Slot>,
    uncounted: BTreeSet<String>,
    locations: Vec<String>,
    default_low_stock: i64,
    reservations: HashMap<Uuid, Reservation>,
    known: HashMap<(String, String, String), ([u8; 32], Outcome)>,
    plan: Plan,
}

impl Decider {
    fn new(view: View, batch: &Batch) -> Self {
        let View {
            now,
            rows,
            uncounted,
            mut locations,
            default_low_stock,
            reservations,
            known,
        } = view;
        if locations.is_empty() {
            locations.push(DEFAULT_LOCATION.to_owned());
        }
        let entry = |row: StockRow| Slot {
            before: Some(row.clone()),
            now: Some(row),
            is_announced: false,
        };
        let known = known.into_iter().map(|Known { key, outcome }| {
            let fingerprint = key.fingerprint;
            (scope(&key), (fingerprint, outcome))
        });
        let mut rows: BTreeMap<_, _> = rows
            .into_iter()
            .map(|row| (row.sku.clone(), entry(row)))
            .collect();
        for sku in batch.commands.iter().flat_map(Command::skus) {
            if !rows.contains_key(sku) {
                rows.insert(sku.to_owned(), Slot::default());
            }
        }
        Self {
            now,
            rows,
            uncounted,
            locations,
            default_low_stock,
            reservations: reservations.into_iter().map(|r| (r.id, r)).collect(),
            known: known.collect(),
            plan: Plan::default(),
        }
    }

    /// Returns the stored outcome of the command's key, or decides the command.
    fn respond(&mut self, command: &Command) -> Outcome {
        let Some(key) = &command.key else {
            return self.decide(&command.action);
        };
        let scope = scope(key);
        match self.known.get(&scope) {
            Some((fingerprint, first)) if *fingerprint == key.fingerprint => first.clone(),
            Some(_) => Outcome::Refused(Refusal::KeyReused),
            None => {
                let outcome = self.decide(&command.action);
                let is_refused = matches!(outcome, Outcome::Refused(_));
                if matches!(outcome, Outcome::Stale | Outcome::Unexpanded(_))
                    || (is_refused && !command.stores_refusal())
                {
                    return outcome;
                }
                self.known.insert(scope, (key.fingerprint, outcome.clone()));
                self.plan.outcomes.push(Known {
                    key: key.clone(),
                    outcome: outcome.clone(),
                });
                outcome
            }
        }
    }

    fn decide(&mut self, action: &Action) -> Outcome {
        let decided = match action {
            Action::Reserve {
                id,
                lines,
                locations,
                ttl,
                reference,
            } => {
                let reference = reference.as_deref();
                self.reserve(
                    *id,
                    Cart {
                        lines,
                        locations,
                        reference,
                    },
                    *ttl,
                )
            }
            Action::Amend { seen, .. } | Action::Settle { seen, .. } if self.is_stale(seen) => {
                Ok(Outcome::Stale)
            }
            Action::Amend {
                seen,
                lines,
                ttl,
                longest,
                if_version,
            } => self.amend(seen, lines.as_ref(), *ttl, *longest, *if_version),
            Action::Settle {
                seen,
                end,
                if_version,
            } => self.settle(seen.id, end, *if_version).map(Outcome::Settled),
            Action::Count { count, reason } => self.count(count, reason.as_deref()),
            Action::Adjust(adjust) => self.adjust(adjust),
            Action::Transfer(transfer) => self.transfer(transfer),
            Action::Configure(configure) => self.configure(configure),
            Action::SetComponents { sku, components } => self.set_components(sku, components),
            Action::Rename { from, to, bundles } => self.rename(from, to.as_deref(), bundles),
        };
        decided.unwrap_or_else(Outcome::Refused)
    }

    /// Returns [`Outcome::Unexpanded`] if the batch has not asked for all components of the bundles among `skus`.
    fn unexpanded<'a>(&self, skus: impl IntoIterator<Item = &'a str>) -> Option<Outcome> {
        let rows = skus.into_iter().filter_map(|sku| self.row(sku));
        let bundles: Vec<_> = rows.filter(|row| !row.components.is_empty()).collect();
        let mut components = bundles.iter().flat_map(|row| &row.components);
        let is_incomplete = components.any(|component| !self.rows.contains_key(&component.sku));
        is_incomplete.then(|| Outcome::Unexpanded(bundles.into_iter().cloned().collect()))
    }

    fn check_locations<'a>(&self, codes: impl IntoIterator<Item = &'a str>) -> Result<(), Refusal> {
        let is_unknown = |code: &&str| !self.locations.iter().any(|known| known == code);
        let codes: Vec<_> = codes
            .into_iter()
            .filter(is_unknown)
            .map(str::to_owned)
            .collect();
        if codes.is_empty() {
            Ok(())
        } else {
            Err(Refusal::UnknownLocations { codes })
        }
    }

    /// Adds a movement and changes the row. The caller has checked the bounds.
    fn change(&mut self, sku: &str, entry: Entry<'_>) -> &mut StockRow {
        let location = entry.location;
        let (on_hand_delta, reserved_delta) = entry.deltas;
        let slot = self.rows.entry(sku.to_owned()).or_default();
        let row = slot
            .now
            .get_or_insert_with(|| new_row(sku, self.now, self.default_low_stock));
        row.on_hand += on_hand_delta;
        row.reserved += reserved_delta;
        row.version += 1;
        row.updated_at = self.now;
        if location == DEFAULT_LOCATION {
            row.default_stocked |= on_hand_delta != 0 && entry.reservation.is_none();
        } else {
            let units = row.elsewhere.entry(location.to_owned()).or_default();
            units.on_hand += on_hand_delta;
            units.reserved += reserved_delta;
            self.plan.is_detailed = true;
            self.plan
                .restocked
                .extend((on_hand_delta > 0).then(|| location.to_owned()));
        }
        self.plan.movements.push(Movement {
            sku: sku.to_owned(),
            version: row.version,
            kind: entry.kind,
            location: location.to_owned(),
            on_hand_delta,
            reserved_delta,
            reservation: entry.reservation,
            reason: entry.reason.map(str::to_owned),
        });
        row
    }

    /// Reports a changed row on the feed, even if its level stays the same.
    fn announce(&mut self, sku: &str) {
        self.rows.entry(sku.to_owned()).or_default().is_announced = true;
    }

    fn row(&self, sku: &str) -> Option<&StockRow> {
        self.rows.get(sku)?.now.as_ref()
    }

    fn row_or_new(&self, sku: &str) -> StockRow {
        self.row(sku)
            .cloned()
            .unwrap_or_else(|| new_row(sku, self.now, self.default_low_stock))
    }

    fn into_plan(self, keep: Duration) -> Plan {
        let now = self.now;
        let keep_until = self.now.saturating_add(keep);
        let mut plan = self.plan;
        plan.is_detailed |= plan.made.iter().any(|made| !made.locations.is_empty());
        for entry in self.rows.into_values() {
            let (Some(row), before) = (entry.now, entry.before) else {
                continue;
            };
            let expected = before.as_ref().map_or(0, |before| before.version);
            if expected == row.version {
                continue;
            }
            let level = before.as_ref().map(StockRow::level);
            plan.is_detailed |= before
                .as_ref()
                .is_some_and(|before| !before.has_details_of(&row));
            if entry.is_announced || level.unwrap_or(Level::SoldOut) != row.level() {
                plan.changes.push(announcement(&row, before.is_none()));
            }
            plan.rows.push((expected, row));
        }
        Plan {
            now,
            keep_until,
            ..plan
        }
    }
}

/// Whether a command whose result is there already meets its precondition: it names that result, or the version just before it.
fn is_repeatable(current: i64, if_version: Option<i64>) -> bool {
    if_version.is_none_or(|version| version == current || version == current - 1)
}

/// The row of a SKU before its first movement.
fn new_row(sku: &str, now: Timestamp, low_stock: i64) -> StockRow {
    StockRow {
        low_stock,
        sku: sku.to_owned(),
        updated_at: now,
        ..StockRow::default()
    }
}

fn announcement(row: &StockRow, is_new: bool) -> Change {
    Change {
        topic: TOPIC.into(),
        key: row.sku.clone(),
        version: row.version,
        kind: if is_new { Kind::Created } else { Kind::Updated },
        state: Some(row.level().as_str().into()),
    }
}

fn scope(key: &IdempotencyKey) -> (String, String, String) {
    (key.caller.clone(), key.route.clone(), key.key.clone())
}
