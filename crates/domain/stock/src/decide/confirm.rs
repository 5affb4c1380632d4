//! The payment of a cart.
//!
//! A hold is not proof that the units exist: two carts may hold a tent each when a count finds only
//! one. So a confirmation looks at the shelf again. It ignores the other carts, and the first
//! customer to pay gets the tent.

use super::allocate::{Owner, owned};
use super::hold::SafetyStock;
use super::named_lines::kept_units;
use super::update::{check_none_short, short_line};
use super::{Decider, Entry};
use crate::model::{
    BACKORDER, HeldLine, Line, Lines, MovementKind, Outcome, Refusal, Reservation, Short, State,
    Units,
};

impl Decider {
    /// Confirms the `paid` lines of a held or expired cart, or all of them. Returns an outcome only
    /// if the batch lacks a row.
    pub(super) fn confirm(
        &mut self,
        cart: &mut Reservation,
        paid: Option<&Lines>,
        only_held: bool,
    ) -> Result<Option<Outcome>, Refusal> {
        if let Some(paid) = paid {
            kept_units(paid, &cart.lines)?;
        }
        let undecided = match (cart.state, paid) {
            (State::Expired, _) if only_held => {
                let reservation = cart.clone();
                return Err(Refusal::Expired { reservation });
            }
            (State::Expired, _) => self.hold_again(cart, paid)?,
            (_, Some(paid)) => self.replace_lines(cart, paid, SafetyStock::Usable)?,
            (_, None) => None,
        };
        if undecided.is_some() {
            return Ok(undecided);
        }
        cart.state = State::Confirmed;
        cart.confirmed_at = Some(self.now);
        cart.confirmed_lines = paid.into_iter().flat_map(Lines::iter).cloned().collect();
        cart.follow_noted_renames();
        let mut confirmed = self.confirm_lines(cart);
        if let Err(Refusal::Insufficient { lines }) = &mut confirmed {
            use_skus_of_cart(lines, &cart.lines);
        }
        confirmed
    }

    /// Turns the holds of a paid cart into confirmed units. Returns an outcome only if the batch
    /// lacks a row.
    fn confirm_lines(&mut self, cart: &mut Reservation) -> Result<Option<Outcome>, Refusal> {
        if let Some(undecided) = self.start_counting_cart(cart)? {
            return Ok(Some(undecided));
        }
        let owner = Owner {
            id: cart.id,
            is_confirmed: false,
        };
        let locations = owned(self.candidates(&cart.locations, &cart.lines));
        let may_backorder = cart.locations.is_empty();
        let mut short = Vec::new();
        for line in &mut cart.lines {
            let quantity = line.quantity;
            let mut possible = Vec::new();
            for part in line.parts_mut() {
                let units = if part.counted {
                    self.confirm_part(owner, part, &locations, may_backorder)
                } else if part.epoch == self.epoch(&part.sku) {
                    part.quantity
                } else {
                    // Its product was deleted. The order would ship the units of the next product
                    // with this SKU, without holding them.
                    0
                };
                if units < part.quantity {
                    possible.push((units / (part.quantity / quantity), part.sku.clone()));
                }
            }
            let scarcest = possible.into_iter().min();
            short.extend(
                scarcest.map(|(available, sku)| short_line(line, quantity, available, &sku)),
            );
        }
        check_none_short(short).map(|()| None)
    }

    /// Reserves the lines of an expired cart like new ones, unless their SKUs have been given up
    /// since.
    fn hold_again(
        &mut self,
        cart: &mut Reservation,
        paid: Option<&Lines>,
    ) -> Result<Option<Outcome>, Refusal> {
        let mut wanted = Vec::new();
        let mut gone = Vec::new();
        for line in std::mem::take(&mut cart.lines) {
            let quantity = paid.map_or(line.quantity, |paid| paid.quantity_of(&line.sku));
            if !self.rows.contains_key(&line.sku) {
                return Ok(Some(Outcome::Stale));
            } else if quantity > 0 && line.epoch != self.epoch(&line.sku) {
                gone.push(Short {
                    sku: line.sku,
                    requested: quantity,
                    available: 0,
                    component: None,
                });
            } else if quantity > 0 {
                let sku = line.sku;
                wanted.push(Line { sku, quantity });
            }
        }
        // The other lines are tried in any case, so that the refusal names all short ones.
        let held = Lines::new(wanted).map_or(Ok(None), |wanted| {
            self.replace_lines(cart, &wanted, SafetyStock::Usable)
        });
        match held {
            Ok(None) => {}
            Err(Refusal::Insufficient { lines }) => gone.extend(lines),
            other => return other,
        }
        gone.sort_by(|a, b| a.sku.cmp(&b.sku));
        check_none_short(gone).map(|()| None)
    }

    /// Confirms as many units of a part as possible, and returns their number. If it is too low,
    /// the caller has to undo the movements. Until then they keep the cart's other lines from
    /// counting on the same units.
    fn confirm_part(
        &mut self,
        owner: Owner,
        part: &mut HeldLine,
        locations: &[String],
        may_backorder: bool,
    ) -> i64 {
        let Some(row) = self.row(&part.sku) else {
            return 0;
        };
        let room = (row.on_hand + row.backorder_limit - row.confirmed).max(0);
        let may_backorder = may_backorder && row.backorder_limit > 0;
        let allocated = part.unshipped().filter(|(place, _)| *place != BACKORDER);
        let uncovered = allocated.filter_map(|(location, quantity)| {
            let missing = quantity - self.unconfirmed(&part.sku, location);
            (missing > 0).then(|| (location.to_owned(), missing))
        });
        let mut lacking = 0;
        for (location, missing) in uncovered.collect::<Vec<_>>() {
            let mut targets = locations.to_vec();
            targets.extend(may_backorder.then(|| BACKORDER.to_owned()));
            lacking += missing - self.reallocate(owner, part, &location, missing, &targets);
        }
        let possible = room.min(part.quantity - lacking);
        let mut left = possible;
        for (place, units) in part.unshipped() {
            let confirmed = match place {
                BACKORDER => units.min(left),
                _ => units.min(left).min(self.unconfirmed(&part.sku, place)),
            };
            if confirmed > 0 {
                let delta = Units {
                    confirmed,
                    ..Units::default()
                };
                let entry = Entry::of_reservation(owner.id, MovementKind::Confirmed, place, delta);
                self.change(&part.sku, entry);
                left -= confirmed;
            }
        }
        possible
    }
}

/// Gives short lines the SKUs from before their renames, which a refused cart keeps showing.
fn use_skus_of_cart(short: &mut [Short], lines: &[HeldLine]) {
    for short in short {
        let is_meant = |line: &&HeldLine| line.sku == short.sku && line.quantity == short.requested;
        if let Some(line) = lines.iter().find(is_meant) {
            line.ordered_sku().clone_into(&mut short.sku);
        }
    }
}
