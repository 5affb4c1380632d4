//! The end of reservations.

use std::collections::BTreeMap;

use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind};

use super::lot::Lot;
use super::{Decider, Entry, RESERVATION_TOPIC, is_repeatable};
use crate::command::End;
use crate::model::{HeldLine, Lines, MovementKind, Refusal, Reservation, Short, State};

impl Decider {
    pub(super) fn settle(
        &mut self,
        id: Uuid,
        end: &End,
        if_version: Option<i64>,
    ) -> Result<Reservation, Refusal> {
        let mut reservation = match end {
            End::Expire => self.find(id)?,
            End::Commit(_) | End::Release => self.unexpired(id)?,
        };
        match (reservation.state, end) {
            (State::Held, End::Expire) if self.now < reservation.expires_at => {
                return Ok(reservation);
            }
            (State::Held, _)
                if if_version.is_some_and(|version| version != reservation.version) =>
            {
                return Err(Refusal::ReservationChanged { reservation });
            }
            (State::Held, _) => {}
            (_, End::Expire) => return Err(Refusal::Settled { reservation }),
            _ => return as_before(reservation, end, if_version),
        }
        match end {
            End::Commit(None) => {
                take_all(&mut reservation.lines);
                Ok(self.end(reservation, MovementKind::Committed, State::Committed))
            }
            End::Commit(Some(wanted)) => {
                take(&mut reservation.lines, wanted)?;
                Ok(self.end(reservation, MovementKind::Committed, State::Committed))
            }
            End::Release => Ok(self.end(reservation, MovementKind::Released, State::Released)),
            End::Expire => Ok(self.end(reservation, MovementKind::Expired, State::Expired)),
        }
    }

    fn find(&self, id: Uuid) -> Result<Reservation, Refusal> {
        let found = self.reservations.get(&id).cloned();
        found.ok_or(Refusal::NoReservation { id })
    }

    /// Finds a reservation. One that is overdue, because the background task has not released it yet, expires here.
    pub(super) fn unexpired(&mut self, id: Uuid) -> Result<Reservation, Refusal> {
        let found = self.find(id)?;
        if found.state != State::Held || self.now < found.expires_at {
            return Ok(found);
        }
        let reservation = self.end(found, MovementKind::Expired, State::Expired);
        Err(Refusal::Settled { reservation })
    }

    /// Ends a reservation at its recorded locations, with one movement for each SKU and location.
    fn end(
        &mut self,
        mut reservation: Reservation,
        kind: MovementKind,
        state: State,
    ) -> Reservation {
        let mut moved: BTreeMap<(&str, &str), (i64, i64)> = BTreeMap::new();
        for part in reservation.parts() {
            for allocation in &part.allocations {
                let (on_hand, reserved) =
                    moved.entry((&part.sku, &allocation.location)).or_default();
                *on_hand -= allocation.committed.unwrap_or_default();
                *reserved -= allocation.quantity;
            }
        }
        for ((sku, location), deltas) in moved {
            self.change(
                sku,
                Entry::of_reservation(reservation.id, kind, location, deltas),
            );
        }
        reservation.state = state;
        reservation.settled_at = Some(self.now);
        let reservation = self.update(reservation);
        if state == State::Expired {
            self.plan.changes.push(Change {
                topic: RESERVATION_TOPIC.into(),
                key: reservation.id.to_string(),
                version: reservation.version,
                kind: Kind::Updated,
                state: None,
            });
        }
        reservation
    }

    /// Plans the next version of a reservation. A batch writes each reservation once, in its last state.
    pub(super) fn update(&mut self, mut reservation: Reservation) -> Reservation {
        let id = reservation.id;
        let expected = reservation.version;
        reservation.version += 1;
        self.reservations.insert(id, reservation.clone());
        let updated = self.plan.updated.iter_mut().map(|(_, updated)| updated);
        let mut planned = self.plan.made.iter_mut().chain(updated);
        match planned.find(|planned| planned.id == id) {
            Some(planned) => planned.clone_from(&reservation),
            None => self.plan.updated.push((expected, reservation.clone())),
        }
        reservation
    }
}

/// Decides a command on a settled reservation: a repeated command gets the same result, any other is refused.
fn as_before(
    reservation: Reservation,
    end: &End,
    if_version: Option<i64>,
) -> Result<Reservation, Refusal> {
    let mut repeated = reservation.lines.clone();
    let same = match end {
        End::Commit(None) => {
            take_all(&mut repeated);
            repeated == reservation.lines
        }
        End::Commit(Some(lines)) => {
            take(&mut repeated, lines).is_ok() && repeated == reservation.lines
        }
        End::Release | End::Expire => true,
    };
    if reservation.state != end.state() || !same {
        Err(Refusal::Settled { reservation })
    } else if is_repeatable(reservation.version, if_version) {
        Ok(reservation)
    } else {
        // Another caller has amended the reservation and then ended it.
        Err(Refusal::ReservationChanged { reservation })
    }
}

/// Records the sold quantity in a line, its components and their allocations. Units in stock are sold before backordered ones.
pub(super) fn set_sold(line: &mut HeldLine, sold: Option<i64>) {
    let quantity = line.quantity;
    line.committed = sold;
    for part in line.parts_mut() {
        part.committed = sold.map(|sold| part.quantity / quantity * sold);
        let lot = part.committed.map(|sold| Lot::of(part).take(sold));
        for allocation in &mut part.allocations {
            allocation.committed = lot.as_ref().map(|lot| lot.at(&allocation.location));
        }
    }
}

fn take_all(lines: &mut [HeldLine]) {
    for line in lines {
        set_sold(line, Some(line.quantity));
    }
}

/// Sets the sold quantity of each line; 0 for lines that `wanted` does not contain.
fn take(lines: &mut [HeldLine], wanted: &Lines) -> Result<(), Refusal> {
    let held = |sku: &str| {
        let line = lines.iter().find(|line| line.sku == sku);
        line.map_or(0, |line| line.quantity)
    };
    let too_many = wanted.iter().filter(|line| line.quantity > held(&line.sku));
    let too_many: Vec<Short> = too_many
        .map(|line| Short {
            sku: line.sku.clone(),
            requested: line.quantity,
            available: held(&line.sku),
            component: None,
        })
        .collect();
    if !too_many.is_empty() {
        return Err(Refusal::MoreThanReserved { lines: too_many });
    }
    for line in lines {
        set_sold(line, Some(wanted.quantity_of(&line.sku)));
    }
    Ok(())
}
