//! Changes of a cart or an order: its lifetime, its lines and its locations.

use std::iter::zip;
use std::time::Duration;

use super::Decider;
use super::allocate::Owner;
use super::hold::SafetyStock;
use super::named_lines::kept_units;
use super::update::{check_none_short, short_line};
use crate::model::{Lines, MovementKind, Outcome, Refusal, Reservation, State};

impl Decider {
    pub(super) fn extend(&self, cart: &mut Reservation, ttl: Duration, longest: Duration) {
        let latest = cart.created_at.saturating_add(longest).max(cart.expires_at);
        cart.expires_at = self
            .now
            .max(cart.created_at)
            .saturating_add(ttl)
            .min(latest);
    }

    /// The lines change first, so that units which are given up need no room at the new locations.
    pub(super) fn amend(
        &mut self,
        reservation: &mut Reservation,
        lines: Option<&Lines>,
        locations: Option<&[String]>,
        safety_stock: SafetyStock,
    ) -> Result<Option<Outcome>, Refusal> {
        if let Some(locations) = locations {
            self.check_sellable(locations)?;
            reservation.locations = locations.to_vec();
        }
        if let Some(wanted) = lines {
            if reservation.state == State::Confirmed {
                self.reduce(reservation, wanted)?;
            } else if let Some(undecided) = self.replace_lines(reservation, wanted, safety_stock)? {
                return Ok(Some(undecided));
            }
        }
        if locations.is_some_and(|listed| !listed.is_empty()) {
            self.relocate(reservation)?;
        }
        Ok(None)
    }

    /// Cancels unshipped units of an order.
    fn reduce(&mut self, order: &mut Reservation, wanted: &Lines) -> Result<(), Refusal> {
        let kept = kept_units(wanted, &order.lines)?;
        let skus: Vec<_> = zip(&order.lines, &kept)
            .filter(|(line, kept)| **kept < line.fulfilled)
            .map(|(line, _)| line.sku.clone())
            .collect();
        if !skus.is_empty() {
            return Err(Refusal::AlreadyShipped { skus });
        }
        let owner = Owner::of(order);
        for (line, after) in zip(&mut order.lines, kept) {
            let before = line.quantity;
            for part in line.parts_mut() {
                let mut surplus = part.quantity / before * (before - after);
                part.quantity -= surplus;
                for (place, units) in self.weakest_first(part) {
                    let canceled = units.min(surplus);
                    if canceled > 0 {
                        self.promise(owner, part, MovementKind::Amended, &place, -canceled);
                        surplus -= canceled;
                    }
                }
            }
            line.quantity = after;
        }
        order.lines.retain(|line| line.quantity > 0);
        Ok(())
    }

    /// Moves the unshipped units that are not at one of the reservation's locations.
    fn relocate(&mut self, reservation: &mut Reservation) -> Result<(), Refusal> {
        let owner = Owner::of(reservation);
        let listed = &reservation.locations;
        let mut short = Vec::new();
        for line in &mut reservation.lines {
            let quantity = line.quantity;
            let mut possible = Vec::new();
            for part in line.parts_mut() {
                let mut stranded = 0;
                for (place, units) in self.weakest_first(part) {
                    if !listed.contains(&place) {
                        let allowed = if owner.is_confirmed {
                            units
                        } else {
                            self.movable_by_cart(&part.sku, &place, units)
                        };
                        stranded += units - self.reallocate(owner, part, &place, allowed, listed);
                    }
                }
                let each = part.quantity / quantity;
                possible.push(((part.quantity - stranded) / each, part.sku.clone()));
            }
            let scarcest = possible
                .into_iter()
                .min()
                .filter(|(lines, _)| *lines < quantity);
            short.extend(
                scarcest.map(|(available, sku)| short_line(line, quantity, available, &sku)),
            );
        }
        check_none_short(short)
    }
}
