//! The state machine of a reservation: which [`Step`] is allowed when, and how reservations end.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_store::feed::{Change, Kind};

use super::hold::SafetyStock;
use super::{Decider, Entry, ORDER_TOPIC, RESERVATION_TOPIC, is_repeatable};
use crate::command::Step;
use crate::model::{
    HeldLine, LineTotals, Lines, MovementKind, Outcome, Refusal, Reservation, Short, State, Units,
};

impl Decider {
    pub(super) fn update(
        &mut self,
        seen: &Reservation,
        step: &Step,
        if_version: Option<i64>,
    ) -> Result<Outcome, Refusal> {
        let id = seen.id;
        let found = self.reservations.get(&id).cloned();
        let mut reservation = found.ok_or(Refusal::NoReservation { id })?;
        if needs_other_rows(&reservation, seen) {
            return Ok(Outcome::Stale);
        }
        let has_changed = reservation.version != seen.version;
        // The background task has not released it yet. The expiry stays even if the step is
        // refused.
        if reservation.state == State::Held && self.now >= reservation.expires_at {
            // The command's author has only come across the expiry, and has not caused it.
            let author = self.author.take();
            self.end(&mut reservation, State::Expired);
            reservation = self.store(reservation);
            self.author = author;
            if *step == Step::Expire {
                return Ok(Outcome::Updated(reservation));
            }
        }
        // There is no cart to give up, whichever version the caller has seen.
        if *step == Step::ExpireNow && reservation.state != State::Held {
            return Ok(Outcome::Updated(reservation));
        }
        if is_done(&reservation, step) {
            return if meets_precondition(&reservation, step, if_version, true) {
                Ok(Outcome::Updated(reservation))
            } else {
                Err(Refusal::ReservationChanged { reservation })
            };
        }
        if !is_allowed(&reservation, step) {
            return Err(Refusal::Settled { reservation });
        }
        if !meets_precondition(&reservation, step, if_version, false) {
            return Err(Refusal::ReservationChanged { reservation });
        }
        let earlier_totals = reservation.totals.clone();
        match self.all_or_nothing(|decider| decider.take_step(&mut reservation, step)) {
            Ok(None) => {
                // A receiver that writes an unchanged order back must not hear of it again.
                let has_effect = self.reservations.get(&id) != Some(&reservation);
                let reservation = self.store(reservation);
                if has_effect {
                    self.announce_order(&reservation, &earlier_totals);
                }
                Ok(Outcome::Updated(reservation))
            }
            Ok(Some(undecided)) => Ok(undecided),
            // Without locks, the rows may have been read before the other change, and the
            // reservation after it.
            Err(Refusal::Insufficient { .. }) if has_changed => Ok(Outcome::Stale),
            Err(refusal) => Err(refusal),
        }
    }

    /// Changes a reservation and its stock. Returns an outcome only if the batch lacks a row that
    /// the step needs.
    fn take_step(
        &mut self,
        reservation: &mut Reservation,
        step: &Step,
    ) -> Result<Option<Outcome>, Refusal> {
        match step {
            Step::Amend {
                lines,
                locations,
                ttl,
                longest,
                use_safety_stock,
            } => {
                if let Some(ttl) = ttl {
                    self.extend(reservation, *ttl, *longest);
                }
                let safety_stock = SafetyStock::usable_if(*use_safety_stock);
                return self.amend(
                    reservation,
                    lines.as_ref(),
                    locations.as_deref(),
                    safety_stock,
                );
            }
            Step::Confirm { lines, only_held } => {
                return self.confirm(reservation, lines.as_ref(), *only_held);
            }
            Step::Fulfill {
                lines,
                location,
                occurred_at,
                only_held,
            } => {
                self.check_past(*occurred_at)?;
                self.check_sellable(location.as_slice())?;
                if reservation.state != State::Confirmed
                    && let Some(undecided) = self.confirm(reservation, None, *only_held)?
                {
                    return Ok(Some(undecided));
                }
                self.fulfill(reservation, lines.as_ref(), location.as_ref(), *occurred_at)?;
            }
            Step::Unfulfill { lines } => self.unfulfill(reservation, lines.as_ref())?,
            Step::Return {
                lines,
                location,
                occurred_at,
            } => {
                self.take_return(reservation, lines, location.as_deref(), *occurred_at)?;
            }
            Step::StartCounting { skus } => return Ok(self.follow_switch(reservation, skus)),
            Step::Release => self.end(reservation, State::Released),
            Step::ExpireNow => {
                // The database requires a lifetime.
                let earliest = reservation
                    .created_at
                    .saturating_add(Duration::from_micros(1));
                reservation.expires_at = self.now.max(earliest);
                self.end(reservation, State::Expired);
            }
            Step::Expire => {}
        }
        Ok(None)
    }

    /// Undoes the movements of a step that does not succeed, such as the confirmation of a cart
    /// that then cannot ship.
    fn all_or_nothing(
        &mut self,
        step: impl FnOnce(&mut Self) -> Result<Option<Outcome>, Refusal>,
    ) -> Result<Option<Outcome>, Refusal> {
        let movements = self.plan.movements.len();
        let counted = self.plan.counted.clone();
        let uncounted_shipments = self.plan.uncounted_shipments.clone();
        self.undo = Some(BTreeMap::new());
        let result = step(self);
        let undo = self.undo.take().unwrap_or_default();
        if !matches!(result, Ok(None)) {
            self.plan.movements.truncate(movements);
            self.plan.counted = counted;
            self.plan.uncounted_shipments = uncounted_shipments;
            self.rows.extend(undo);
        }
        result
    }

    /// Releases the unshipped units, with one movement for each SKU and place.
    fn end(&mut self, reservation: &mut Reservation, state: State) {
        let kind = match state {
            State::Expired => MovementKind::Expired,
            _ => MovementKind::Released,
        };
        let mut released: BTreeMap<(&str, &str), i64> = BTreeMap::new();
        for part in reservation.parts().filter(|_| reservation.state.is_open()) {
            for (place, quantity) in part.unshipped() {
                *released.entry((&part.sku, place)).or_default() += quantity;
            }
        }
        for ((sku, place), quantity) in released {
            let delta = -Units::promised(quantity, reservation.state == State::Confirmed);
            self.change(
                sku,
                Entry::of_reservation(reservation.id, kind, place, delta),
            );
        }
        reservation.state = state;
    }

    /// Plans the next version of a reservation, with the fields that follow from its state. A batch
    /// writes each reservation once.
    pub(super) fn store(&mut self, mut reservation: Reservation) -> Reservation {
        let id = reservation.id;
        let expected = reservation.version;
        reservation.version += 1;
        let is_shipped = |line: &HeldLine| line.fulfilled == line.quantity;
        if reservation.state == State::Confirmed && reservation.lines.iter().all(is_shipped) {
            reservation.state = State::Fulfilled;
        }
        if reservation.state != State::Held {
            reservation.held_version.get_or_insert(expected);
        }
        reservation.settled_at = (!reservation.state.is_open()).then_some(self.now);
        for line in &mut reservation.lines {
            line.count_backordered_bundles();
        }
        reservation.update_totals();
        if reservation.state == State::Expired {
            self.plan.changes.push(Change {
                topic: RESERVATION_TOPIC.into(),
                key: id.to_string(),
                version: reservation.version,
                kind: Kind::Updated,
                state: None,
            });
        }
        self.reservations.insert(id, reservation.clone());
        let updated = self.plan.updated.iter_mut().map(|(_, updated)| updated);
        let mut planned = self.plan.made.iter_mut().chain(updated);
        match planned.find(|planned| planned.id == id) {
            Some(planned) => planned.clone_from(&reservation),
            None => self.plan.updated.push((expected, reservation.clone())),
        }
        reservation
    }

    /// Reports what a step has done to an order. A cart that ships is both confirmed and fulfilled.
    fn announce_order(&mut self, order: &Reservation, earlier: &[LineTotals]) {
        if order.confirmed_at.is_none() {
            return;
        }
        let has_grown = |units: fn(&LineTotals) -> i64| {
            order.totals.iter().map(units).sum::<i64>() > earlier.iter().map(units).sum::<i64>()
        };
        let mut events: Vec<_> = [
            ("confirmed", earlier.is_empty()),
            ("fulfilled", has_grown(|totals| totals.fulfilled)),
            ("canceled", has_grown(|totals| totals.canceled)),
            ("returned", has_grown(|totals| totals.returned)),
        ]
        .into_iter()
        .filter_map(|(event, has_happened)| has_happened.then_some(event))
        .collect();
        if events.is_empty() {
            events.push("updated");
        }
        for event in events {
            self.plan.changes.push(Change {
                topic: ORDER_TOPIC.into(),
                key: order.id.to_string(),
                version: order.version,
                kind: if event == "confirmed" {
                    Kind::Created
                } else {
                    Kind::Updated
                },
                state: Some(event.into()),
            });
        }
    }
}

/// Whether a reservation has units of a SKU whose row the command has not asked for, or that may
/// have had no row then.
fn needs_other_rows(found: &Reservation, seen: &Reservation) -> bool {
    let is_new = |part: &HeldLine| part.counted && HeldLine::units(&seen.lines, &part.sku) == 0;
    found.lines != seen.lines && found.parts().any(is_new)
}

/// Whether there is nothing to do, because the step was taken before or is not due.
fn is_done(reservation: &Reservation, step: &Step) -> bool {
    match (step, reservation.state) {
        (Step::Confirm { lines, .. }, State::Confirmed | State::Fulfilled) => lines
            .as_ref()
            .is_none_or(|paid| was_confirmed_with(reservation, paid)),
        (Step::Release, State::Released) | (Step::Expire, State::Held) => true,
        (Step::StartCounting { .. }, state) => state != State::Confirmed,
        _ => false,
    }
}

/// Whether an order was confirmed with these lines, or has exactly them. For any others, a success
/// would promise units that it lacks.
fn was_confirmed_with(order: &Reservation, paid: &Lines) -> bool {
    let is_paid = |line: &HeldLine| line.quantity == paid.quantity_of(&line.sku);
    paid.iter().eq(&order.confirmed_lines)
        || (order.lines.len() == paid.iter().len() && order.lines.iter().all(is_paid))
}

fn is_allowed(reservation: &Reservation, step: &Step) -> bool {
    let state = reservation.state;
    match step {
        Step::Amend { ttl: Some(_), .. } | Step::ExpireNow => state == State::Held,
        Step::Amend { .. } => state.is_open(),
        Step::Confirm { .. } => matches!(state, State::Held | State::Expired),
        Step::Fulfill { .. } | Step::Release => state.is_open() || state == State::Expired,
        // Its lines say whether anything was shipped.
        Step::Return { .. } => true,
        Step::Unfulfill { .. } => state != State::Released,
        Step::StartCounting { .. } => state == State::Confirmed,
        Step::Expire => false,
    }
}

/// Checks the version that the caller has seen.
///
/// A customer pays for version 3 of a cart. Its expiry makes that 4, the confirmation 5 and the
/// shipment 6. The payment's webhook still names 3, whether it is late or repeated, and none of
/// these steps has changed what was paid for.
fn meets_precondition(
    reservation: &Reservation,
    step: &Step,
    if_version: Option<i64>,
    is_repeated: bool,
) -> bool {
    let Some(version) = if_version else {
        return true;
    };
    let is_same_cart = reservation.confirmed_at.is_none() || matches!(step, Step::Confirm { .. });
    match reservation.held_version {
        Some(held) if is_same_cart => (held..=reservation.version).contains(&version),
        _ if is_repeated => is_repeatable(reservation.version, if_version),
        _ => version == reservation.version,
    }
}

/// Describes a line that gets only `available` of its `requested` units, because of the part with
/// the SKU `cause`.
pub(super) fn short_line(line: &HeldLine, requested: i64, available: i64, cause: &str) -> Short {
    Short {
        sku: line.sku.clone(),
        requested,
        available,
        component: (!line.components.is_empty()).then(|| cause.to_owned()),
    }
}

/// Refuses a step if it has found short lines.
pub(super) fn check_none_short(lines: Vec<Short>) -> Result<(), Refusal> {
    if lines.is_empty() {
        Ok(())
    } else {
        Err(Refusal::Insufficient { lines })
    }
}
