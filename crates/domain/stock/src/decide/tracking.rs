//! Reservations that are open while counting is turned on or off for their SKU.
//!
//! A shop sells five mugs without counting them. Then it turns counting on, and finds the five on
//! its shelf, because they have not shipped yet. If their orders held no units, it would sell these
//! mugs again.
//!
//! An order is a fact, so it gets its units with the switch, even if that causes a shortage. They
//! are backorders, because nobody knows yet which location has them. A cart gets its units when it
//! is paid for, and only if they exist. Changing it any earlier would invalidate the version with
//! which its customer is paying.
//!
//! A payment can overlap with the switch: it still reads that mugs are not counted, while the
//! switch does not see its order yet. So its plan lists the mugs in
//! [`Plan::uncounted`](super::Plan::uncounted). Either the switch waits for that write and finds
//! the order, or the write fails and the payment is decided again.
//!
//! The mugs can also get a new SKU, or become a bundle of a blank mug and a box, because nothing
//! holds their units. A cart follows the rename when it is paid for, and a line that has become a
//! bundle gets its components at the same moments as a counted one gets its units.
//!
//! If counting is turned off, no delivery will ever be booked for the backorders. So they take the
//! free units that are left, and the rest ship without stock, as the line of a new order would.

use super::allocate::Owner;
use super::hold::SafetyStock;
use super::{Decider, Entry};
use crate::model::{
    BACKORDER, DEFAULT_LOCATION, HeldLine, Line, MovementKind, Outcome, Refusal, Reservation, Units,
};

impl Decider {
    /// Reserves the parts of a cart whose SKUs are counted by now. Returns an outcome only if the
    /// batch lacks a row.
    pub(super) fn start_counting_cart(
        &mut self,
        cart: &mut Reservation,
    ) -> Result<Option<Outcome>, Refusal> {
        let uncounted = || cart.parts().filter(|part| !part.counted);
        if uncounted().any(|part| !self.rows.contains_key(&part.sku)) {
            return Ok(Some(Outcome::Stale));
        }
        if let Some(unexpanded) = self.unexpanded(uncounted().map(|part| &*part.sku)) {
            return Ok(Some(unexpanded));
        }
        self.expand_new_bundles(cart, |_| true);
        self.rely_on_uncounted(cart);
        let is_switched = |part: &HeldLine| !part.counted && !self.uncounted.contains(&part.sku);
        if !cart.parts().any(is_switched) {
            return Ok(None);
        }
        let mut lines = cart.lines.clone();
        for line in &mut lines {
            for part in line.parts_mut().iter_mut().filter(|part| is_switched(part)) {
                part.counted = self.can_hold_units(part);
            }
            line.counted = line.parts().iter().any(|part| part.counted);
        }
        self.hold(
            cart.id,
            &cart.lines,
            &mut lines,
            &cart.locations,
            SafetyStock::Usable,
        )?;
        cart.lines = lines;
        Ok(None)
    }

    /// Makes the write depend on the switches of the parts that stay without units.
    pub(super) fn rely_on_uncounted(&mut self, order: &Reservation) {
        for part in order.parts() {
            if !part.counted && self.uncounted.contains(&part.sku) {
                self.plan.uncounted.insert(part.sku.clone());
            }
        }
    }

    /// Promises an order its unshipped units of these SKUs, or of their counted components if they
    /// have become bundles. Returns an outcome only if the batch lacks a row.
    pub(super) fn follow_switch(
        &mut self,
        order: &mut Reservation,
        skus: &[String],
    ) -> Option<Outcome> {
        if let Some(unexpanded) = self.unexpanded(skus.iter().map(String::as_str)) {
            return Some(unexpanded);
        }
        let mut counted = self.expand_new_bundles(order, |part| part.awaits_uncounted(skus));
        counted.retain(|sku| !self.uncounted.contains(sku));
        counted.extend_from_slice(skus);
        self.start_counting_order(order, &counted);
        None
    }

    /// Replaces the selected parts that have become bundles with their components, which hold no
    /// units yet. Returns the SKUs of these components.
    fn expand_new_bundles(
        &self,
        reservation: &mut Reservation,
        is_selected: impl Fn(&HeldLine) -> bool,
    ) -> Vec<String> {
        let mut added = Vec::new();
        let is_replaced =
            |part: &HeldLine| is_selected(part) && !self.new_components(part).is_empty();
        for line in &mut reservation.lines {
            if !line.parts().iter().any(is_replaced) {
                continue;
            }
            let (replaced, mut parts): (Vec<_>, Vec<_>) =
                line.parts().iter().cloned().partition(is_replaced);
            for bundle in replaced {
                for Line { sku, quantity } in self.new_components(&bundle) {
                    added.push(sku.clone());
                    parts.push(HeldLine {
                        sku: sku.clone(),
                        epoch: self.epoch(sku),
                        quantity: bundle.quantity.saturating_mul(*quantity),
                        fulfilled: bundle.fulfilled.saturating_mul(*quantity),
                        returned: bundle.returned.saturating_mul(*quantity),
                        ..HeldLine::default()
                    });
                }
            }
            parts.sort_by(|a, b| a.sku.cmp(&b.sku));
            line.components = parts;
        }
        added
    }

    /// Returns the components of an uncounted part whose product has become a bundle.
    fn new_components(&self, part: &HeldLine) -> &[Line] {
        match self.row(&part.sku) {
            Some(row) if !part.counted && row.epoch == part.epoch => &row.components,
            _ => &[],
        }
    }

    /// Promises an order its unshipped units of these SKUs.
    pub(super) fn start_counting_order(&mut self, order: &mut Reservation, skus: &[String]) {
        let owner = Owner::of(order);
        for line in &mut order.lines {
            for part in line.parts_mut() {
                if part.awaits_uncounted(skus) && self.can_hold_units(part) {
                    part.counted = true;
                    if part.fulfilled > 0 {
                        self.record_uncounted_shipment(
                            owner,
                            part,
                            DEFAULT_LOCATION,
                            part.fulfilled,
                        );
                    }
                    let unshipped = part.quantity - part.fulfilled;
                    self.promise(owner, part, MovementKind::Imported, BACKORDER, unshipped);
                }
            }
            line.counted = line.parts().iter().any(|part| part.counted);
        }
    }

    /// Returns the number of a part's backorders that can ship without stock, because its SKU is
    /// not counted any more.
    pub(super) fn uncounted_backorders(&self, part: &HeldLine) -> i64 {
        if self.uncounted.contains(&part.sku) {
            part.backordered
        } else {
            0
        }
    }

    /// A part is counted as a whole, so the ledger must also explain the units that ship while its
    /// SKU is not counted. They take nothing from the shelf.
    pub(super) fn record_uncounted_shipment(
        &mut self,
        owner: Owner,
        part: &mut HeldLine,
        location: &str,
        quantity: i64,
    ) {
        self.promise(owner, part, MovementKind::Imported, location, quantity);
        for allocation in &mut part.allocations {
            if allocation.location == location {
                allocation.fulfilled += quantity;
            }
        }
        let delta = -Units::promised(quantity, true);
        let entry = Entry::of_reservation(owner.id, MovementKind::Fulfilled, location, delta);
        self.change(&part.sku, entry);
    }

    /// Whether a part's SKU still stands for the same product, and has not become a bundle.
    pub(super) fn can_hold_units(&self, part: &HeldLine) -> bool {
        let row = self.row(&part.sku);
        self.epoch(&part.sku) == part.epoch && row.is_none_or(|row| row.components.is_empty())
    }
}
