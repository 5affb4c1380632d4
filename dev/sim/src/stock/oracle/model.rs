//! An independent model of the ledger that decides one command after another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{Action, Command};
use stanchion_stock::{
    BACKORDER, HeldLine, Lines, Movement, MovementKind, Outcome, Refusal, Reservation, State,
    StockRow, Units,
};
use stanchion_store::idempotency::IdempotencyKey;

use super::holds::Cart;
use super::levels::{delta_of, require_sellable};
use super::orders::{Told, adds_up};
use crate::stock::history::Decision;
use crate::stock::workload::LOCATIONS;

/// The expected content of the database.
#[derive(Debug, Default)]
pub(super) struct Model {
    pub(super) rows: BTreeMap<String, StockRow>,
    pub(super) reservations: BTreeMap<Uuid, Reservation>,
    pub(super) movements: Vec<(Timestamp, Movement)>,
    /// The time of the last count, by SKU and location.
    pub(super) counts: BTreeMap<(String, String), Timestamp>,
    /// The first state of each reservation.
    made: BTreeMap<Uuid, Reservation>,
    /// The time and the switches that the current decision has read.
    pub(super) now: Timestamp,
    uncounted: BTreeSet<String>,
    /// The rows that the current commit has read but does not write. Without locks, they may have
    /// changed since.
    only_read: BTreeMap<String, StockRow>,
    /// The movements of reservations that the current commit writes, and that no command has
    /// explained yet.
    unexplained: VecDeque<Movement>,
    /// The outcome that the ledger has reported for the current command.
    told: Option<Outcome>,
    /// The reason why the ledger's choice of units for the current command is wrong.
    pub(super) objection: Option<String>,
    responses: BTreeMap<(String, String), First>,
}

/// Changes of units by SKU and place.
pub(super) type Deltas = BTreeMap<(String, String), Units>;

/// The first result for a key.
#[derive(Debug)]
struct First {
    fingerprint: [u8; 32],
    outcome: Outcome,
    /// The end of the transaction that has stored it.
    stored_at: Timestamp,
    until: Timestamp,
}

/// Whether an outcome leaves its key unused, so that the caller can go on with the current version.
fn is_failed_precondition(outcome: &Outcome) -> bool {
    matches!(
        outcome,
        Outcome::Refused(Refusal::ReservationChanged { .. } | Refusal::VersionConflict { .. })
    )
}

pub(super) type Decided<T> = Result<T, Refusal>;

impl Model {
    /// Prepares for the commands of a decision.
    pub(super) fn begin(&mut self, decision: &Decision) {
        self.now = decision.at;
        self.uncounted.clone_from(&decision.uncounted);
        self.only_read = decision.read.clone().unwrap_or_default();
        self.only_read
            .retain(|sku, _| decision.is_commit && decision.rows.iter().all(|row| row.sku != *sku));
        let movements = decision.movements.iter();
        self.unexplained = movements
            .filter(|one| one.reservation.is_some())
            .cloned()
            .collect();
    }

    /// The expected outcome of a command. A key that expires during the transaction may count or
    /// not; `told` is the actual outcome, which shows it.
    pub(super) fn respond(
        &mut self,
        decision: &Decision,
        command: &Command,
        told: &Outcome,
    ) -> Outcome {
        let at = decision.at;
        self.told = Some(told.clone());
        if self.puts_off(command, told) {
            return told.clone();
        }
        // This refusal only asks the caller to check the products and to continue with the same
        // key, so it neither reads nor uses it.
        let is_interim = matches!(told, Outcome::Refused(Refusal::Expired { .. }));
        let Some(key) = command.key.as_ref().filter(|_| !is_interim) else {
            return self.act(&command.action);
        };
        // A refusal is ordered at its read, but its key appears only with its commit. A second
        // request that stores nothing does not run into that key until then.
        let is_hidden = |first: &First| {
            matches!(first.outcome, Outcome::Refused(_))
                && first.stored_at >= at
                && is_failed_precondition(told)
        };
        if let Some(first) = self.responses.get(&name(key))
            && first.until > at
            && !is_hidden(first)
        {
            let again = if first.fingerprint == key.fingerprint {
                first.outcome.clone()
            } else {
                Outcome::Refused(Refusal::KeyReused)
            };
            if first.until > decision.ended || again == *told {
                return again;
            }
        }
        let outcome = self.act(&command.action);
        if is_failed_precondition(&outcome) {
            return outcome;
        }
        let first = First {
            fingerprint: key.fingerprint,
            outcome: outcome.clone(),
            stored_at: decision.ended,
            until: at.saturating_add(decision.keep),
        };
        self.responses.insert(name(key), first);
        outcome
    }

    /// Whether the ledger has put off a command for a good reason: it has not asked for all
    /// components of a bundle, or another one has changed its reservation. The only effect is that
    /// an overdue cart expires, if the command has its rows.
    fn puts_off(&mut self, command: &Command, told: &Outcome) -> bool {
        let seen = match &command.action {
            Action::Update { seen, .. } => Some(seen),
            _ => None,
        };
        let is_put_off = match told {
            Outcome::Unexpanded(bundles) => {
                let mut components = bundles.iter().flat_map(|row| &row.components);
                components.any(|component| !command.components.contains(&component.sku))
            }
            Outcome::Stale => {
                seen.is_some_and(|seen| self.reservations.get(&seen.id) != Some(seen))
            }
            _ => false,
        };
        if let Some(seen) = seen.filter(|_| is_put_off) {
            let has_row =
                |part: &HeldLine| !part.counted || HeldLine::units(&seen.lines, &part.sku) > 0;
            if self
                .reservations
                .get(&seen.id)
                .is_some_and(|now| now.parts().all(has_row))
            {
                self.expire_if_due(seen.id);
            }
        }
        is_put_off
    }

    fn act(&mut self, action: &Action) -> Outcome {
        let outcome = match action {
            Action::Reserve {
                id,
                lines,
                locations,
                ttl,
                reference,
                ..
            } => {
                let empty = Reservation {
                    id: *id,
                    state: State::Held,
                    version: 1,
                    held_version: None,
                    confirmed_lines: Vec::new(),
                    totals: Vec::new(),
                    imported: false,
                    reference: reference.clone(),
                    locations: locations.clone(),
                    lines: Vec::new(),
                    created_at: self.now,
                    expires_at: self.now.saturating_add(*ttl),
                    confirmed_at: None,
                    settled_at: None,
                };
                self.reserve(&empty, lines).map(Outcome::Reserved)
            }
            Action::Update {
                seen,
                step,
                if_version,
            } => self
                .update(seen.id, step, *if_version)
                .map(Outcome::Updated),
            Action::Count { count, reason, .. } => self.count(count, reason.as_deref()),
            Action::Adjust(adjust) => self.adjust(adjust),
            Action::Transfer(transfer) => self.transfer(transfer),
            Action::Configure(configure) => self.configure(configure),
            Action::SetComponents { sku, components } => Ok(self.set_components(sku, components)),
            Action::Rename { .. } => unreachable!("a new SKU needs a shared transaction"),
            Action::Read { .. } => unreachable!("the simulation records no changes"),
        };
        outcome.unwrap_or_else(Outcome::Refused)
    }

    /// Gives an empty reservation its lines.
    fn reserve(&mut self, empty: &Reservation, lines: &Lines) -> Decided<Reservation> {
        if let Some(made) = self.made.get(&empty.id) {
            return Ok(made.clone());
        }
        require_sellable(&empty.locations)?;
        let made = Reservation {
            lines: self.hold(empty, lines)?,
            ..empty.clone()
        };
        self.book(empty, &made, Deltas::new(), &[MovementKind::Reserved]);
        self.made.insert(made.id, made.clone());
        self.reservations.insert(made.id, made.clone());
        Ok(made)
    }

    /// Returns the new lines of a cart, all or none.
    pub(super) fn hold(&mut self, held: &Reservation, wanted: &Lines) -> Decided<Vec<HeldLine>> {
        self.adopt(held, wanted, |cart, told| match told {
            Ok(lines) => cart.check_lines(lines),
            Err(short) => cart.check_refusal(short),
        })
    }

    /// Takes over the lines that the ledger has chosen for a reservation, or its refusal for short
    /// ones, after a `check`.
    pub(super) fn adopt(
        &mut self,
        before: &Reservation,
        wanted: &Lines,
        check: impl FnOnce(&Cart<'_>, Told<'_>) -> Result<(), String>,
    ) -> Decided<Vec<HeldLine>> {
        let cart = Cart {
            old: if before.state.is_open() {
                &before.lines
            } else {
                &[]
            },
            wanted,
            locations: allowed_locations(before),
            may_backorder: before.locations.is_empty(),
            rows: &self.rows_as_read(),
            uncounted: &self.uncounted,
            is_paid: false,
            is_order: before.state == State::Confirmed,
        };
        let (checked, adopted) = match self.told.clone() {
            Some(Outcome::Reserved(told) | Outcome::Updated(told)) => {
                let checked = told.lines.iter().try_for_each(adds_up);
                (
                    checked.and_then(|()| check(&cart, Ok(&told.lines))),
                    Ok(told.lines),
                )
            }
            Some(Outcome::Refused(Refusal::Insufficient { lines })) => (
                check(&cart, Err(&lines)),
                Err(Refusal::Insufficient { lines }),
            ),
            _ => (
                Err("it had to be served, or refused for its short lines".to_owned()),
                Ok(before.lines.clone()),
            ),
        };
        self.object(checked);
        adopted
    }

    pub(super) fn is_told_insufficient(&self) -> bool {
        matches!(
            self.told,
            Some(Outcome::Refused(Refusal::Insufficient { .. }))
        )
    }

    /// Records the first failed check of the current command.
    pub(super) fn object(&mut self, checked: Result<(), String>) {
        self.objection = self.objection.take().or(checked.err());
    }

    /// The rows as the current decision knows them.
    pub(super) fn rows_as_read(&self) -> BTreeMap<String, StockRow> {
        let mut rows = self.rows.clone();
        rows.extend(self.only_read.clone());
        rows
    }

    /// The units that the current shipment books at a SKU's location without taking them from the
    /// shelf. [`Self::book`] allows that only for uncounted SKUs.
    pub(super) fn shipped_without_stock(
        &self,
        before: &Reservation,
        after: &Reservation,
        shelf: (&str, &str),
    ) -> i64 {
        let mut unshipped = shipped_units(after) - shipped_units(before);
        let mut units = 0;
        for movement in &self.unexplained {
            match movement.kind {
                _ if unshipped <= 0 => break,
                MovementKind::Fulfilled => unshipped += movement.confirmed_delta,
                MovementKind::Imported if (&*movement.sku, &*movement.location) == shelf => {
                    units += movement.confirmed_delta;
                }
                _ => {}
            }
        }
        units
    }

    /// Applies the ledger's movements for the change of a reservation. They must add up to the
    /// difference of its promises and the `physical` changes, and each of them must keep the
    /// guarantees.
    pub(super) fn book(
        &mut self,
        before: &Reservation,
        after: &Reservation,
        physical: Deltas,
        kinds: &[MovementKind],
    ) {
        let mut missing = physical;
        for (reservation, sign) in [(before, -1), (after, 1)] {
            for part in reservation.parts().filter(|_| reservation.state.is_open()) {
                for (place, units) in part.unshipped() {
                    let delta = missing
                        .entry((part.sku.clone(), place.to_owned()))
                        .or_default();
                    delta.reserved += sign * units;
                    if reservation.state == State::Confirmed {
                        delta.confirmed += sign * units;
                    }
                }
            }
        }
        // A cart that is confirmed and shipped at once can balance before its last movement, if the
        // shelf is empty.
        let mut unshipped = shipped_units(after) - shipped_units(before);
        while unshipped > 0 || missing.values().any(|delta| !delta.is_empty()) {
            let is_own =
                |one: &Movement| one.reservation == Some(after.id) && kinds.contains(&one.kind);
            let Some(movement) = self.unexplained.pop_front().filter(is_own) else {
                return self.object(Err(format!("there are no movements for {missing:?}")));
            };
            if movement.kind == MovementKind::Fulfilled {
                unshipped += movement.confirmed_delta;
            }
            let delta = missing
                .entry((movement.sku.clone(), movement.location.clone()))
                .or_default();
            *delta = *delta + -delta_of(&movement);
            let is_uncounted = self.uncounted.contains(&movement.sku);
            let row = self.apply(movement.clone());
            let is_allowed = match movement.kind {
                MovementKind::Imported => is_uncounted,
                _ => keeps_guarantees(&movement, row),
            };
            if !is_allowed {
                let objection = format!("{movement:?} breaks a guarantee in {row:?}");
                return self.object(Err(objection));
            }
        }
    }
}

/// Whether a movement of a reservation is covered by the `row` after it.
fn keeps_guarantees(movement: &Movement, row: &StockRow) -> bool {
    let here = row.at(&movement.location);
    let is_covered_here = |units| movement.location == BACKORDER || units <= here.on_hand;
    let is_covered = |units| units <= row.on_hand + row.backorder_limit;
    let is_new = movement.kind != MovementKind::Reallocated;
    let keeps_holds = is_covered_here(here.reserved) && (!is_new || is_covered(row.reserved));
    let keeps_orders = is_covered_here(here.confirmed) && (!is_new || is_covered(row.confirmed));
    let moves_shelf = matches!(
        movement.kind,
        MovementKind::Fulfilled | MovementKind::Returned
    );
    (movement.reserved_delta <= 0 || keeps_holds)
        && (movement.confirmed_delta <= 0 || keeps_orders)
        && (movement.on_hand_delta == 0 || moves_shelf)
        && here.on_hand >= 0
        && (0..=here.reserved).contains(&here.confirmed)
}

fn shipped_units(reservation: &Reservation) -> i64 {
    let counted = reservation.parts().filter(|part| part.counted);
    counted.map(|part| part.fulfilled).sum()
}

/// The locations that a reservation may use, in order.
pub(super) fn allowed_locations(reservation: &Reservation) -> Vec<&str> {
    if reservation.locations.is_empty() {
        LOCATIONS.to_vec()
    } else {
        reservation.locations.iter().map(String::as_str).collect()
    }
}

fn name(key: &IdempotencyKey) -> (String, String) {
    (format!("{} {}", key.caller, key.route), key.key.clone())
}
