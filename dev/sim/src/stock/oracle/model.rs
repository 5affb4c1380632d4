//! An independent model of the ledger that decides one command after another.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{Action, Command, End};
use stanchion_stock::{
    Allocation, HeldLine, Lines, Movement, MovementKind, Outcome, Refusal, Reservation, Short,
    State, StockRow,
};
use stanchion_store::idempotency::IdempotencyKey;

use super::holds::{Cart, sell};
use super::levels::{Cause, require_known};
use crate::stock::history::Decision;
use crate::stock::workload::LOCATIONS;

/// The expected content of the database.
#[derive(Debug, Default)]
pub(super) struct Model {
    pub(super) rows: BTreeMap<String, StockRow>,
    pub(super) reservations: BTreeMap<Uuid, Reservation>,
    pub(super) movements: Vec<Movement>,
    /// The first state of each reservation.
    made: BTreeMap<Uuid, Reservation>,
    /// What the present decision has read, and the outcome that the ledger has reported for the present command.
    pub(super) now: Timestamp,
    uncounted: BTreeSet<String>,
    read: Option<BTreeMap<String, StockRow>>,
    told: Option<Outcome>,
    /// The reason why the ledger's choice of units for the present command is wrong.
    pub(super) objection: Option<String>,
    responses: BTreeMap<(String, String), First>,
}

/// The first result for a key.
#[derive(Debug)]
struct First {
    fingerprint: [u8; 32],
    outcome: Outcome,
    until: Timestamp,
}

pub(super) type Decided<T> = Result<T, Refusal>;

impl Model {
    /// The expected outcome of a command. A key that expires during the transaction may count or not; `told` is the actual
    /// outcome, which shows it.
    pub(super) fn respond(
        &mut self,
        decision: &Decision,
        command: &Command,
        told: &Outcome,
    ) -> Outcome {
        let at = decision.at;
        self.uncounted.clone_from(&decision.uncounted);
        self.now = at;
        self.read = decision.read.clone();
        self.told = Some(told.clone());
        // A command that names a bundle may be put off without an effect, until it has asked for all components.
        if let Outcome::Unexpanded(bundles) = told
            && bundles
                .iter()
                .flat_map(|row| &row.components)
                .any(|component| !command.components.contains(&component.sku))
        {
            return told.clone();
        }
        // A command may be put off without an effect, but only if another one has changed its reservation.
        if let Action::Amend { seen, .. } | Action::Settle { seen, .. } = &command.action
            && *told == Outcome::Stale
            && self.reservations.get(&seen.id) != Some(seen)
        {
            return Outcome::Stale;
        }
        let Some(key) = &command.key else {
            return self.act(at, &command.action);
        };
        if let Some(first) = self.responses.get(&name(key))
            && first.until > at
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
        let outcome = self.act(at, &command.action);
        let first = First {
            fingerprint: key.fingerprint,
            outcome: outcome.clone(),
            until: at.saturating_add(decision.keep),
        };
        self.responses.insert(name(key), first);
        outcome
    }

    /// Returns the reservation of an action whose required version is out of date.
    fn changed(&self, at: Timestamp, action: &Action) -> Option<Reservation> {
        let (Action::Amend {
            seen, if_version, ..
        }
        | Action::Settle {
            seen, if_version, ..
        }) = action
        else {
            return None;
        };
        let now = self.reservations.get(&seen.id)?;
        let required = (*if_version)?;
        let is_changed = match (now.state, action) {
            (State::Held, _) => at < now.expires_at && required != now.version,
            (
                State::Committed,
                Action::Settle {
                    end: End::Commit(lines),
                    ..
                },
            ) => {
                sold(now) == wanted(now, lines.as_ref())
                    && !(now.version - 1..=now.version).contains(&required)
            }
            _ => false,
        };
        is_changed.then(|| now.clone())
    }

    fn act(&mut self, at: Timestamp, action: &Action) -> Outcome {
        if let Some(reservation) = self.changed(at, action) {
            return Outcome::Refused(Refusal::ReservationChanged { reservation });
        }
        let outcome = match action {
            Action::Reserve {
                id,
                lines,
                locations,
                ttl,
                reference,
            } => {
                let empty = Reservation {
                    id: *id,
                    state: State::Held,
                    version: 1,
                    reference: reference.clone(),
                    locations: locations.clone(),
                    lines: Vec::new(),
                    created_at: at,
                    expires_at: at.saturating_add(*ttl),
                    settled_at: None,
                };
                self.reserve(empty, lines).map(Outcome::Reserved)
            }
            Action::Amend {
                seen,
                lines,
                ttl,
                longest,
                ..
            } => self
                .amend(at, seen.id, lines.as_ref(), *ttl, *longest)
                .map(Outcome::Amended),
            Action::Settle { seen, end, .. } => self.settle(at, seen.id, end).map(Outcome::Settled),
            Action::Count { count, reason } => self.count(count, reason.as_deref()),
            Action::Adjust(adjust) => self.adjust(adjust),
            Action::Transfer(transfer) => self.transfer(transfer),
            Action::Configure(configure) => self.configure(configure),
            Action::SetComponents { sku, components } => Ok(self.set_components(sku, components)),
            Action::Rename { .. } => unreachable!("a new SKU needs a shared transaction"),
        };
        outcome.unwrap_or_else(Outcome::Refused)
    }

    /// Gives an empty reservation its lines.
    fn reserve(&mut self, mut made: Reservation, lines: &Lines) -> Decided<Reservation> {
        if let Some(made) = self.made.get(&made.id) {
            return Ok(made.clone());
        }
        require_known(made.locations.iter().map(String::as_str))?;
        made.lines = self.hold(&made, lines)?;
        self.made.insert(made.id, made.clone());
        self.reservations.insert(made.id, made.clone());
        Ok(made)
    }

    fn amend(
        &mut self,
        at: Timestamp,
        id: Uuid,
        lines: Option<&Lines>,
        ttl: Option<Duration>,
        longest: Duration,
    ) -> Decided<Reservation> {
        let mut reservation = self.settle(at, id, &End::Expire)?;
        if reservation.state == State::Expired {
            return Err(Refusal::Settled { reservation });
        }
        if let Some(lines) = lines {
            reservation.lines = self.hold(&reservation, lines)?;
        }
        if let Some(ttl) = ttl {
            let latest = reservation.created_at.saturating_add(longest);
            reservation.expires_at = at.saturating_add(ttl).min(latest);
        }
        reservation.version += 1;
        self.reservations.insert(id, reservation.clone());
        Ok(reservation)
    }

    /// Replaces the lines of a reservation, all or none. It takes over the ledger's choice of units, after a check.
    fn hold(&mut self, held: &Reservation, wanted: &Lines) -> Decided<Vec<HeldLine>> {
        let cart = Cart {
            old: &held.lines,
            wanted,
            locations: if held.locations.is_empty() {
                LOCATIONS.to_vec()
            } else {
                held.locations.iter().map(String::as_str).collect()
            },
            rows: &self.rows,
            bundles: self.read.as_ref().unwrap_or(&self.rows),
            uncounted: &self.uncounted,
        };
        let new = match self.told.clone() {
            Some(Outcome::Reserved(told) | Outcome::Amended(told)) => {
                self.objection = cart.check_lines(&told.lines).err();
                told.lines
            }
            Some(Outcome::Refused(Refusal::Insufficient { lines })) => {
                self.objection = cart.check_refusal(&lines).err();
                return Err(Refusal::Insufficient { lines });
            }
            _ => {
                self.objection =
                    Some("the cart had to be served, or refused for its short lines".to_owned());
                return Ok(Vec::new());
            }
        };
        let mut deltas: BTreeMap<_, i64> = BTreeMap::new();
        for (lines, sign) in [(&held.lines, -1), (&new, 1)] {
            for (place, allocation) in allocations(lines) {
                *deltas.entry(place).or_default() += sign * allocation.quantity;
            }
        }
        for ((sku, location), delta) in deltas.into_iter().filter(|(_, delta)| *delta != 0) {
            let kind = if allocations(&held.lines).any(|((of, _), _)| of == sku) {
                MovementKind::Amended
            } else {
                MovementKind::Reserved
            };
            self.move_units(
                sku,
                location,
                kind,
                (0, delta),
                &Cause::Reservation(held.id),
            );
        }
        Ok(new)
    }

    fn settle(&mut self, at: Timestamp, id: Uuid, end: &End) -> Decided<Reservation> {
        let Some(now) = self.reservations.get(&id).cloned() else {
            return Err(Refusal::NoReservation { id });
        };
        if now.state != State::Held {
            let again = now.state == end.state() && *end != End::Expire;
            return match end {
                End::Commit(lines) if again && sold(&now) == wanted(&now, lines.as_ref()) => {
                    Ok(now)
                }
                End::Release if again => Ok(now),
                _ => Err(Refusal::Settled { reservation: now }),
            };
        }
        let is_over = at >= now.expires_at;
        match end {
            End::Expire if is_over => Ok(self.end(at, now, State::Expired, None)),
            End::Expire => Ok(now),
            _ if is_over => {
                let reservation = self.end(at, now, State::Expired, None);
                Err(Refusal::Settled { reservation })
            }
            End::Release => Ok(self.end(at, now, State::Released, None)),
            End::Commit(lines) => {
                let lines = lines.as_ref();
                require_no_more(&now, lines)?;
                let sale = wanted(&now, lines);
                Ok(self.end(at, now, State::Committed, Some(&sale)))
            }
        }
    }

    /// Ends a reservation. Sold units leave the stock, and the rest is available again.
    fn end(
        &mut self,
        at: Timestamp,
        mut hold: Reservation,
        state: State,
        sale: Option<&[i64]>,
    ) -> Reservation {
        let kind = match state {
            State::Committed => MovementKind::Committed,
            State::Released => MovementKind::Released,
            State::Expired | State::Held => MovementKind::Expired,
        };
        for (line, sold) in hold.lines.iter_mut().zip(sale.unwrap_or_default()) {
            sell(line, *sold);
        }
        let mut moved: BTreeMap<_, (i64, i64)> = BTreeMap::new();
        for (place, allocation) in allocations(&hold.lines) {
            let (on_hand, reserved) = moved.entry(place).or_default();
            *on_hand -= allocation.committed.unwrap_or(0);
            *reserved -= allocation.quantity;
        }
        for ((sku, location), deltas) in moved {
            self.move_units(sku, location, kind, deltas, &Cause::Reservation(hold.id));
        }
        hold.version += 1;
        hold.state = state;
        hold.settled_at = Some(at);
        self.reservations.insert(hold.id, hold.clone());
        hold
    }
}

/// The allocations of lines, each with its SKU and location.
fn allocations(lines: &[HeldLine]) -> impl Iterator<Item = ((&str, &str), &Allocation)> {
    let parts = lines.iter().flat_map(HeldLine::parts);
    parts.flat_map(|part| {
        part.allocations
            .iter()
            .map(|allocation| ((&*part.sku, &*allocation.location), allocation))
    })
}

fn name(key: &IdempotencyKey) -> (String, String) {
    (format!("{} {}", key.caller, key.route), key.key.clone())
}

fn short(sku: &str, requested: i64, available: i64) -> Short {
    Short {
        sku: sku.to_owned(),
        requested,
        available,
        component: None,
    }
}

/// The quantities to sell: all units, or those of `lines`.
fn wanted(hold: &Reservation, lines: Option<&Lines>) -> Vec<i64> {
    let each = hold.lines.iter();
    let each = each.map(|line| lines.map_or(line.quantity, |lines| lines.quantity_of(&line.sku)));
    each.collect()
}

fn sold(hold: &Reservation) -> Vec<i64> {
    let each = hold.lines.iter().map(|line| line.committed.unwrap_or(0));
    each.collect()
}

fn require_no_more(hold: &Reservation, lines: Option<&Lines>) -> Decided<()> {
    let mut too_many = Vec::new();
    for line in lines.into_iter().flat_map(Lines::iter) {
        let held = hold.lines.iter().find(|held| held.sku == line.sku);
        let held = held.map_or(0, |held| held.quantity);
        if line.quantity > held {
            too_many.push(short(&line.sku, line.quantity, held));
        }
    }
    if too_many.is_empty() {
        Ok(())
    } else {
        Err(Refusal::MoreThanReserved { lines: too_many })
    }
}
