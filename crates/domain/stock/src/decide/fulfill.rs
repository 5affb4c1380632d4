//! Shipments and returns.
//!
//! A caller that names lines reports a parcel that has left. If Berlin ships the tent that was allocated there, we record that even though
//! our `on_hand` is 0, because the last count may have missed the packed parcel. A caller without lines asks what can leave, and gets only
//! the units that are on the shelf. Neither can take units at another location that are allocated to someone else.

use super::allocate::{Owner, owned};
use super::levels::check_bounds;
use super::update::{check_none_short, exceeding, short_line};
use super::{Decider, Entry};
use crate::model::{BACKORDER, HeldLine, Lines, MovementKind, Refusal, Reservation, Units};

/// The source of a shipment.
struct Shipment<'a> {
    owner: Owner,
    /// The only location that ships, if the caller has named one.
    location: Option<&'a String>,
    /// The locations that can supply units which are not allocated at a shipping location.
    suppliers: Vec<String>,
    /// Whether allocated units ship even if they are not on the shelf.
    is_reported: bool,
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
    ) -> Result<(), Refusal> {
        let unshipped = |line: &HeldLine| line.quantity - line.fulfilled;
        if let Some(lines) = named.and_then(|named| exceeding(named, &order.lines, unshipped)) {
            return Err(Refusal::MoreThanReserved { lines });
        }
        let shipment = Shipment {
            owner: Owner::of(order),
            location,
            suppliers: match location {
                Some(only) => vec![only.clone()],
                None => owned(self.candidates(&order.locations, &order.lines)),
            },
            is_reported: named.is_some(),
        };
        let mut short = Vec::new();
        let mut has_shipped = false;
        for line in &mut order.lines {
            let wanted = named.map_or(i64::MAX, |named| named.quantity_of(&line.sku));
            let wanted = wanted.min(unshipped(line));
            let quantity = line.quantity;
            let counted = line.parts().iter().filter(|part| part.counted);
            let possible = counted.map(|part| {
                let each = part.quantity / quantity;
                (self.shippable(part, &shipment) / each, &part.sku)
            });
            let scarcest = possible.min().filter(|(lines, _)| *lines < wanted);
            short.extend(scarcest.map(|(available, sku)| short_line(line, wanted, available, sku)));
            let shipped = scarcest.map_or(wanted, |(available, _)| available);
            let fulfilled = line.fulfilled + shipped;
            for part in line.parts_mut() {
                self.ship(part, part.quantity / quantity * shipped, &shipment);
            }
            line.fulfilled = fulfilled;
            has_shipped |= shipped > 0;
        }
        if has_shipped && !shipment.is_reported {
            return Ok(());
        }
        check_none_short(short)
    }

    /// Returns the number of units of a part that can ship.
    fn shippable(&self, part: &HeldLine, shipment: &Shipment<'_>) -> i64 {
        let mut ready = 0;
        let mut movable = 0;
        for (place, units) in part.unshipped() {
            if !shipment.ships_from(place) {
                movable += units;
            } else if shipment.is_reported {
                ready += units;
            } else {
                ready += units.min(self.units(&part.sku, place).on_hand);
            }
        }
        ready + movable.min(self.unallocated(&part.sku, &shipment.suppliers))
    }

    /// Ships units of a part that are [shippable](Self::shippable). Its own units on the shelf go first.
    fn ship(&mut self, part: &mut HeldLine, quantity: i64, shipment: &Shipment<'_>) {
        part.fulfilled += quantity;
        let mut left = quantity - self.ship_allocated(part, quantity, shipment, false);
        if shipment.is_reported {
            left -= self.ship_allocated(part, left, shipment, true);
        }
        let mut missing = left;
        for (place, units) in self.weakest_first(part) {
            if !shipment.ships_from(&place) {
                let units = units.min(missing);
                missing -=
                    self.reallocate(shipment.owner, part, &place, units, &shipment.suppliers);
            }
        }
        self.ship_allocated(part, left, shipment, false);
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
            if !ignores_shelf {
                units = units.min(self.units(sku, location).on_hand);
            }
            if units > 0 && shipment.ships_from(location) {
                let delta = Units {
                    on_hand: self.take_from_shelf(sku, location, units),
                    ..Units::promised(units, true)
                };
                let id = shipment.owner.id;
                self.change(
                    sku,
                    Entry::of_reservation(id, MovementKind::Fulfilled, location, -delta),
                );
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
    ) -> Result<(), Refusal> {
        self.check_locations(location.as_slice())?;
        let returnable = |line: &HeldLine| line.fulfilled - line.returned;
        if let Some(lines) = exceeding(returned, &order.lines, returnable) {
            return Err(Refusal::MoreThanShipped { lines });
        }
        for wanted in returned.iter() {
            let Some(line) = order.lines.iter_mut().find(|line| line.sku == wanted.sku) else {
                continue;
            };
            let quantity = line.quantity;
            let total = line.returned + wanted.quantity;
            for part in line.parts_mut() {
                let units = part.quantity / quantity * wanted.quantity;
                part.returned += units;
                let Some(location) = location.filter(|_| part.counted) else {
                    continue;
                };
                let row = self.row_or_new(&part.sku);
                if row.epoch != part.epoch || !row.components.is_empty() {
                    return Err(Refusal::NotRestockable { sku: row.sku });
                }
                check_bounds(&row, location, units)?;
                let delta = Units::on_shelf(units);
                let entry =
                    Entry::of_reservation(order.id, MovementKind::Returned, location, delta);
                self.restock(&part.sku, entry);
            }
            line.returned = total;
        }
        Ok(())
    }
}
