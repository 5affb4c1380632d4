//! Shipments and returns.
//!
//! A caller without lines asks what can leave, and gets only the units that are on the shelf. A
//! caller that names lines reports a parcel that has left. If Berlin ships the tent that was
//! allocated there, we record that even though our `on_hand` is 0, because the last count may have
//! missed the packed parcel. Neither can take units at another location that are allocated to
//! someone else.
//!
//! The report may not say where the parcel came from. If Berlin has no tent and Paris has a free
//! one, we take that of Paris: it may be the order's own tent after a transfer, and booking the
//! parcel in Berlin would put it on sale again. A wrong guess only hides one tent until Paris is
//! counted.

use std::iter::zip;

use stanchion_kernel::Timestamp;

use super::allocate::{Owner, owned};
use super::levels::check_bounds;
use super::named_lines::{shipped_units, unshipped_units};
use super::update::{check_none_short, short_line};
use super::{Decider, Entry};
use crate::model::{
    BACKORDER, DEFAULT_LOCATION, HeldLine, Lines, MovementKind, Refusal, Reservation, Units,
};

/// The source of a shipment.
#[derive(Clone)]
struct Shipment<'a> {
    owner: Owner,
    /// The only location that ships, if the caller has named one.
    location: Option<&'a String>,
    /// The locations that can supply units which are not allocated at a shipping location.
    suppliers: Vec<String>,
    /// Whether allocated units ship even if they are not on the shelf.
    is_reported: bool,
    occurred_at: Option<Timestamp>,
}

impl Shipment<'_> {
    /// Whether the units at a place leave from there. The others have to be moved first.
    fn ships_from(&self, place: &str) -> bool {
        self.location
            .map_or(place != BACKORDER, |only| only == place)
    }
}

impl Decider {
    pub(super) fn fulfill(
        &mut self,
        order: &mut Reservation,
        named: Option<&Lines>,
        location: Option<&String>,
        occurred_at: Option<Timestamp>,
    ) -> Result<(), Refusal> {
        let unshipped = |line: &HeldLine| line.quantity - line.fulfilled;
        let quantities = match named {
            Some(named) => unshipped_units(named, &order.lines)?,
            None => order.lines.iter().map(unshipped).collect(),
        };
        let mut shipment = Shipment {
            owner: Owner::of(order),
            location,
            suppliers: match location {
                Some(only) => vec![only.clone()],
                None => owned(self.candidates(&order.locations, &order.lines)),
            },
            is_reported: named.is_some(),
            occurred_at,
        };
        let mut short = Vec::new();
        let mut unshelved = Vec::new();
        let mut has_shipped = false;
        for (line, wanted) in zip(&mut order.lines, quantities) {
            let quantity = line.quantity;
            let counted = line.parts().iter().filter(|part| part.counted);
            let possible = counted.map(|part| {
                let each = part.quantity / quantity;
                let exempt = match self.counted_supplier(&part.sku, &shipment) {
                    Some(_) => part.quantity,
                    None => self.uncounted_backorders(part),
                };
                (self.shippable(part, &shipment, exempt) / each, &part.sku)
            });
            let scarcest = possible.min().filter(|(lines, _)| *lines < wanted);
            short.extend(scarcest.map(|(available, sku)| short_line(line, wanted, available, sku)));
            let shipped = scarcest.map_or(wanted, |(available, _)| available);
            let fulfilled = line.fulfilled + shipped;
            for part in line.parts_mut() {
                unshelved.push(self.ship(part, part.quantity / quantity * shipped, &shipment));
            }
            line.fulfilled = fulfilled;
            has_shipped |= shipped > 0;
        }
        // A transfer can have taken the order's units to any location, whichever ones it was
        // reserved for.
        if location.is_none() {
            shipment.suppliers.extend_from_slice(&self.locations);
        }
        // These come last, because they can do without the free units that the backorders of a
        // later line need.
        let parts = order.lines.iter_mut().flat_map(HeldLine::parts_mut);
        for (part, quantity) in parts.zip(unshelved) {
            self.ship_unshelved(part, quantity, &shipment);
        }
        if has_shipped && !shipment.is_reported {
            return Ok(());
        }
        check_none_short(short)
    }

    /// Returns a location that can supply a reported parcel without free units, because its last
    /// count no longer included them. If there are several suppliers, that must hold for all of
    /// them.
    fn counted_supplier<'a>(&self, sku: &str, shipment: &'a Shipment<'_>) -> Option<&'a String> {
        let is_counted = |code: &String| self.is_counted_since(sku, code, shipment.occurred_at);
        shipment
            .suppliers
            .first()
            .filter(|_| shipment.is_reported && shipment.suppliers.iter().all(is_counted))
    }

    /// Returns the number of units of a part that can ship, if `exempt` of those that have to move
    /// need no stock.
    fn shippable(&self, part: &HeldLine, shipment: &Shipment<'_>, exempt: i64) -> i64 {
        let mut ready = 0;
        let mut movable = 0;
        for (place, units) in part.unshipped() {
            if !shipment.ships_from(place) {
                movable += units;
            } else if shipment.is_reported
                || self.is_counted_since(&part.sku, place, shipment.occurred_at)
            {
                ready += units;
            } else {
                ready += units.min(self.units(&part.sku, place).on_hand);
            }
        }
        ready + movable.min(exempt + self.unallocated(&part.sku, &shipment.suppliers))
    }

    /// Ships units of a part that are [shippable](Self::shippable), starting with its own. Returns
    /// the number of those that are reported but not on their shelf, which are left to
    /// [`Self::ship_unshelved`].
    fn ship(&mut self, part: &mut HeldLine, quantity: i64, shipment: &Shipment<'_>) -> i64 {
        part.fulfilled += quantity;
        let lacking = quantity - self.shippable(part, shipment, 0);
        let exempt = lacking.clamp(0, self.uncounted_backorders(part));
        if exempt > 0 {
            let location = shipment.location.map_or(DEFAULT_LOCATION, String::as_str);
            self.promise(
                shipment.owner,
                part,
                MovementKind::Amended,
                BACKORDER,
                -exempt,
            );
            self.record_uncounted_shipment(shipment.owner, part, location, exempt);
        }
        if exempt > 0 || (quantity > 0 && !part.counted) {
            let shipped_at = shipment.occurred_at.map_or(self.now, |at| at.min(self.now));
            let product = (part.sku.clone(), part.epoch);
            let last = self.plan.uncounted_shipments.entry(product).or_default();
            *last = shipped_at.max(*last);
        }
        let mut left = quantity - exempt;
        left -= self.ship_allocated(part, left, shipment, false);
        let reported = part
            .unshipped()
            .filter(|(place, _)| shipment.is_reported && shipment.ships_from(place));
        let unshelved = left.min(reported.map(|(_, units)| units).sum());
        left -= unshelved;
        left -= self.ship_from_suppliers(part, left, shipment, |place| !shipment.ships_from(place));
        if let Some(supplier) = self.counted_supplier(&part.sku, shipment) {
            self.ship_from_counted(part, left, shipment, supplier);
        }
        unshelved
    }

    /// Ships units from a [counted supplier](Self::counted_supplier). They move there as imported
    /// ones, which need no stock.
    fn ship_from_counted(
        &mut self,
        part: &mut HeldLine,
        mut quantity: i64,
        shipment: &Shipment<'_>,
        supplier: &str,
    ) {
        for (place, units) in self.weakest_first(part) {
            let units = units.min(quantity);
            if units > 0 && !shipment.ships_from(&place) {
                self.promise(shipment.owner, part, MovementKind::Amended, &place, -units);
                self.promise(
                    shipment.owner,
                    part,
                    MovementKind::Imported,
                    supplier,
                    units,
                );
                quantity -= self.ship_allocated(part, units, shipment, false);
            }
        }
    }

    /// Ships allocated units that are not on their shelf. Free units replace them as far as
    /// possible.
    fn ship_unshelved(&mut self, part: &mut HeldLine, quantity: i64, shipment: &Shipment<'_>) {
        // A location that was counted since would lose nothing, so a wrong guess there would leave
        // the units on sale.
        let mut guess = shipment.clone();
        guess
            .suppliers
            .retain(|code| !self.is_counted_since(&part.sku, code, shipment.occurred_at));
        let replaced =
            self.ship_from_suppliers(part, quantity, &guess, |place| shipment.ships_from(place));
        self.ship_allocated(part, quantity - replaced, shipment, true);
    }

    /// Ships up to `quantity` free units instead of those at the replaced places, and returns their
    /// number.
    fn ship_from_suppliers(
        &mut self,
        part: &mut HeldLine,
        quantity: i64,
        shipment: &Shipment<'_>,
        is_replaced: impl Fn(&str) -> bool,
    ) -> i64 {
        let mut moved = 0;
        for (place, units) in self.weakest_first(part) {
            if is_replaced(&place) {
                let units = units.min(quantity - moved);
                moved += self.reallocate(shipment.owner, part, &place, units, &shipment.suppliers);
            }
        }
        self.ship_allocated(part, moved, shipment, false)
    }

    /// Ships up to `quantity` units from the allocations of a part, and returns their number.
    fn ship_allocated(
        &mut self,
        part: &mut HeldLine,
        quantity: i64,
        shipment: &Shipment<'_>,
        ignores_shelf: bool,
    ) -> i64 {
        let sku = &part.sku;
        let mut left = quantity;
        for allocation in &mut part.allocations {
            let location = &allocation.location;
            let mut units = left.min(allocation.quantity - allocation.fulfilled);
            if !ignores_shelf && !self.is_counted_since(sku, location, shipment.occurred_at) {
                units = units.min(self.units(sku, location).on_hand);
            }
            if units > 0 && shipment.ships_from(location) {
                let delta = Units {
                    on_hand: units,
                    ..Units::promised(units, true)
                };
                let id = shipment.owner.id;
                let entry = Entry {
                    occurred_at: shipment.occurred_at,
                    ..Entry::of_reservation(id, MovementKind::Fulfilled, location, -delta)
                };
                self.report(sku, entry);
                allocation.fulfilled += units;
                left -= units;
            }
        }
        quantity - left
    }

    /// Records a return, and puts its units on the shelf of the `location` if there is one.
    pub(super) fn take_return(
        &mut self,
        order: &mut Reservation,
        returned: &Lines,
        location: Option<&str>,
        occurred_at: Option<Timestamp>,
    ) -> Result<(), Refusal> {
        self.check_past(occurred_at)?;
        self.check_locations(location.as_slice())?;
        let quantities = shipped_units(returned, &order.lines)?;
        for (line, wanted) in zip(&mut order.lines, quantities).filter(|(_, wanted)| *wanted > 0) {
            let quantity = line.quantity;
            let total = line.returned + wanted;
            for part in line.parts_mut() {
                let units = part.quantity / quantity * wanted;
                part.returned += units;
                let Some(location) = location.filter(|_| part.counted) else {
                    continue;
                };
                let row = self.row_or_new(&part.sku);
                if !self.can_hold_units(part) {
                    return Err(Refusal::NotRestockable { sku: row.sku });
                }
                check_bounds(&row, location, units)?;
                let delta = Units::on_shelf(units);
                let entry = Entry {
                    occurred_at,
                    ..Entry::of_reservation(order.id, MovementKind::Returned, location, delta)
                };
                self.restock(&part.sku, entry);
            }
            line.returned = total;
        }
        Ok(())
    }
}
