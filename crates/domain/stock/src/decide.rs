//! The decisions of the ledger, as a pure function that all strategies and databases share.
//!
//! Commands are decided in their order. Each sees the changes of the commands before it. A command that needs too many
//! units is refused, and a smaller one after it may still succeed.

mod hold;
mod settle;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, Kind};
use stanchion_store::idempotency::IdempotencyKey;

use crate::command::{Action, Batch, Command};
use crate::model::{MAX_ON_HAND, Movement, MovementKind, Outcome, Refusal, Reservation, StockRow};
use crate::request::Count;

/// The topic of stock changes on the change feed: adjustments, and changes between enough, low and sold-out stock.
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
    let mut decider = Decider::new(view);
    let outcomes = batch
        .commands
        .iter()
        .map(|command| decider.respond(command))
        .collect();
    (outcomes, decider.into_plan(batch.keep))
}

/// A stored row and its present state.
struct Entry {
    before: Option<StockRow>,
    now: Option<StockRow>,
    adjusted: bool,
}

struct Decider {
    now: Timestamp,
    rows: BTreeMap<String, Entry>,
    uncounted: BTreeSet<String>,
    reservations: HashMap<Uuid, Reservation>,
    known: HashMap<(String, String, String), ([u8; 32], Outcome)>,
    plan: Plan,
}

impl Decider {
    fn new(view: View) -> Self {
        let View {
            now,
            rows,
            uncounted,
            reservations,
            known,
        } = view;
        let entry = |row: StockRow| Entry {
            before: Some(row.clone()),
            now: Some(row),
            adjusted: false,
        };
        let known = known.into_iter().map(|Known { key, outcome }| {
            let fingerprint = key.fingerprint;
            (scope(&key), (fingerprint, outcome))
        });
        Self {
            now,
            rows: rows
                .into_iter()
                .map(|row| (row.sku.clone(), entry(row)))
                .collect(),
            uncounted,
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
                if outcome == Outcome::Stale || (is_refused && !command.stores_refusal()) {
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
                ttl,
                reference,
            } => self
                .reserve(*id, lines, *ttl, reference.clone())
                .map(Outcome::Reserved),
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
            Action::Adjust {
                sku,
                delta,
                reason,
                if_version,
            } => self
                .adjust(sku, *delta, reason.as_deref(), *if_version)
                .map(Outcome::Changed),
            Action::SetLowStock {
                sku,
                threshold,
                if_version,
            } => self
                .set_low_stock(sku, *threshold, *if_version)
                .map(Outcome::Changed),
        };
        decided.unwrap_or_else(Outcome::Refused)
    }

    fn count(&mut self, count: &Count, reason: Option<&str>) -> Result<Outcome, Refusal> {
        let sku = &count.sku;
        let current = self.row(sku).cloned().unwrap_or_else(|| self.new_row(sku));
        if count
            .expected
            .is_some_and(|expected| expected != current.on_hand)
        {
            return Err(Refusal::CountConflict { current });
        }
        match count.on_hand.saturating_sub(current.on_hand) {
            0 => Ok(Outcome::Unchanged(current)),
            delta => self.adjust(sku, delta, reason, None).map(Outcome::Changed),
        }
    }

    fn adjust(
        &mut self,
        sku: &str,
        delta: i64,
        reason: Option<&str>,
        if_version: Option<i64>,
    ) -> Result<StockRow, Refusal> {
        let row = self.row(sku).cloned().unwrap_or_else(|| self.new_row(sku));
        if if_version.is_some_and(|version| version != row.version) {
            return Err(Refusal::VersionConflict { current: row });
        }
        let on_hand = row.on_hand.checked_add(delta);
        if on_hand.is_none_or(|on_hand| on_hand < row.reserved || on_hand > MAX_ON_HAND) {
            return Err(Refusal::OutOfBounds { current: row });
        }
        let kind = if delta > 0 {
            MovementKind::Received
        } else {
            MovementKind::Adjusted
        };
        let changed = self.change(sku, kind, (delta, 0), None, reason);
        self.entry(sku).adjusted = true;
        Ok(changed)
    }

    fn set_low_stock(
        &mut self,
        sku: &str,
        threshold: i64,
        if_version: Option<i64>,
    ) -> Result<StockRow, Refusal> {
        let unknown = || Refusal::UnknownSkus {
            skus: vec![sku.to_owned()],
        };
        let row = self.row(sku).ok_or_else(unknown)?;
        // A retry finds its own change, which has raised the version by one.
        if row.low_stock == threshold && is_repeatable(row.version, if_version) {
            return Ok(row.clone());
        }
        if if_version.is_some_and(|version| version != row.version) {
            return Err(Refusal::VersionConflict {
                current: row.clone(),
            });
        }
        let mut changed = self.change(sku, MovementKind::LowStockSet, (0, 0), None, None);
        changed.low_stock = threshold;
        self.entry(sku).now = Some(changed.clone());
        Ok(changed)
    }

    /// Adds a movement and changes the row. The caller has checked the bounds.
    fn change(
        &mut self,
        sku: &str,
        kind: MovementKind,
        (on_hand_delta, reserved_delta): (i64, i64),
        reservation: Option<Uuid>,
        reason: Option<&str>,
    ) -> StockRow {
        let mut row = self.row(sku).cloned().unwrap_or_else(|| self.new_row(sku));
        row.on_hand += on_hand_delta;
        row.reserved += reserved_delta;
        row.version += 1;
        row.updated_at = self.now;
        self.plan.movements.push(Movement {
            sku: sku.to_owned(),
            version: row.version,
            kind,
            on_hand_delta,
            reserved_delta,
            reservation,
            reason: reason.map(str::to_owned),
        });
        self.entry(sku).now = Some(row.clone());
        row
    }

    fn row(&self, sku: &str) -> Option<&StockRow> {
        self.rows.get(sku)?.now.as_ref()
    }

    fn entry(&mut self, sku: &str) -> &mut Entry {
        self.rows.entry(sku.to_owned()).or_insert(Entry {
            before: None,
            now: None,
            adjusted: false,
        })
    }

    /// The initial row of a SKU.
    fn new_row(&self, sku: &str) -> StockRow {
        StockRow {
            sku: sku.to_owned(),
            on_hand: 0,
            reserved: 0,
            version: 0,
            low_stock: 0,
            updated_at: self.now,
        }
    }

    fn into_plan(self, keep: Duration) -> Plan {
        let (now, keep_until) = (self.now, self.now.saturating_add(keep));
        let mut plan = self.plan;
        for entry in self.rows.into_values() {
            let (Some(row), before) = (entry.now, entry.before) else {
                continue;
            };
            let expected = before.as_ref().map_or(0, |before| before.version);
            if expected == row.version {
                continue;
            }
            let level = before.as_ref().map(StockRow::level);
            if entry.adjusted || level != Some(row.level()) {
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
