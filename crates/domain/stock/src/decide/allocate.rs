//! The choice of locations for the units that a cart needs.
//!
//! Suppose that Berlin has a tent, and Paris has a tent and a stove. A cart with both is served
//! from Paris even if Berlin has the higher priority, because that is one parcel. Only if no
//! location has everything is the cart split, in the order of the locations.
//!
//! Backorders need one more rule. If 3 units are backordered and 5 arrive in Berlin, only 2 of them
//! are free, although Berlin itself has no reservation. So a cart never takes more units from stock
//! than the SKU has available in total.

use std::collections::BTreeMap;

use stanchion_kernel::Uuid;

use super::hold::SafetyStock;
use super::lot::Lot;
use super::{Decider, Entry};
use crate::model::{BACKORDER, HeldLine, MovementKind, Reservation, State, Units};

impl Decider {
    /// Returns the largest number of further units of a SKU that a cart can get from these
    /// locations.
    pub(super) fn obtainable(
        &self,
        sku: &str,
        locations: &[&str],
        may_backorder: bool,
        safety_stock: SafetyStock,
    ) -> i64 {
        let Some(row) = self.row(sku) else { return 0 };
        let mut units = self.in_stock(sku, locations);
        if safety_stock == SafetyStock::Kept {
            units = units.min(row.offerable_from_stock());
        }
        if may_backorder {
            units += row.backorderable();
        }
        units
    }

    fn in_stock(&self, sku: &str, locations: &[&str]) -> i64 {
        let Some(row) = self.row(sku) else { return 0 };
        let free = locations.iter().map(|code| row.at(code).available().max(0));
        free.sum::<i64>().min(row.available().max(0))
    }

    /// Chooses the units for the demand of each SKU, which must be [obtainable](Self::obtainable).
    pub(super) fn allocate<'a>(
        &self,
        demand: &BTreeMap<&'a str, i64>,
        locations: &[&str],
    ) -> impl Iterator<Item = (&'a str, Lot)> {
        let has_everything = |one: &&[&str]| {
            let mut demand = demand.iter();
            demand.all(|(sku, quantity)| self.in_stock(sku, one) >= *quantity)
        };
        let locations = locations
            .chunks(1)
            .find(has_everything)
            .unwrap_or(locations);
        demand.iter().map(move |(&sku, &quantity)| {
            let mut lot = Lot::default();
            let mut missing = self.in_stock(sku, locations).min(quantity);
            lot.backorder(quantity - missing);
            for location in locations {
                let some = self.in_stock(sku, &[location]).min(missing);
                lot.add(location, some);
                missing -= some;
            }
            (sku, lot)
        })
    }

    /// Returns the locations that a reservation may use, in order. Those that it uses already come
    /// first, to avoid another parcel.
    pub(super) fn candidates<'a>(
        &'a self,
        listed: &'a [String],
        lines: &[HeldLine],
    ) -> Vec<&'a str> {
        let allowed = if listed.is_empty() {
            &self.locations
        } else {
            listed
        };
        let mut locations: Vec<_> = allowed.iter().map(String::as_str).collect();
        let used = || {
            lines
                .iter()
                .flat_map(HeldLine::parts)
                .flat_map(|part| &part.allocations)
        };
        locations.sort_by_key(|code| !used().any(|allocation| allocation.location == *code));
        locations
    }

    /// Returns the number of units of a SKU at these locations that are allocated to no
    /// reservation.
    pub(super) fn unallocated(&self, sku: &str, locations: &[String]) -> i64 {
        let each = locations
            .iter()
            .map(|code| self.units(sku, code).available().max(0));
        each.sum()
    }

    /// Returns how many of its units at a place an unpaid cart may move. A backordered or missing
    /// unit leaves none behind, so it can only take an [unallocated](Self::unallocated) one that
    /// the confirmed backorders do not need.
    pub(super) fn movable_by_cart(&self, sku: &str, place: &str, units: i64) -> i64 {
        let missing = (-self.units(sku, place).available()).max(0);
        let owed = self.units(sku, BACKORDER).confirmed;
        let spare = (self.unallocated(sku, &self.locations) - owed).max(0);
        if missing <= spare {
            units
        } else {
            units.min(spare)
        }
    }

    /// Returns the number of units of a SKU at a location that no order has. They go to the first
    /// cart that is paid for.
    pub(super) fn unconfirmed(&self, sku: &str, location: &str) -> i64 {
        let units = self.units(sku, location);
        (units.on_hand - units.confirmed).max(0)
    }

    /// Returns the unshipped units of a part by place, in the order in which it gives them up:
    /// first backorders, then units at short locations, and then the last allocations.
    pub(super) fn weakest_first(&self, part: &HeldLine) -> Vec<(String, i64)> {
        let unshipped = part.unshipped();
        let mut places: Vec<_> = unshipped
            .map(|(place, units)| (place.to_owned(), units))
            .collect();
        places.reverse();
        places.sort_by_key(|(place, _)| self.units(&part.sku, place).available() >= 0);
        places
    }

    /// Moves up to `quantity` promised units of a part from a place to the `targets`, and returns
    /// their number.
    ///
    /// The units are promised already, so a target only needs [unallocated](Self::unallocated)
    /// ones. [`BACKORDER`] takes any number.
    pub(super) fn reallocate(
        &mut self,
        owner: Owner,
        part: &mut HeldLine,
        from: &str,
        quantity: i64,
        targets: &[String],
    ) -> i64 {
        let mut left = quantity;
        for to in targets.iter().filter(|to| *to != from) {
            let moved = match to.as_str() {
                BACKORDER => left,
                _ => self.units(&part.sku, to).available().clamp(0, left),
            };
            if moved > 0 {
                self.promise(owner, part, MovementKind::Reallocated, from, -moved);
                self.promise(owner, part, MovementKind::Reallocated, to, moved);
                left -= moved;
            }
        }
        quantity - left
    }

    /// Promises further units at a place to a part, or takes them back if the quantity is negative.
    pub(super) fn promise(
        &mut self,
        owner: Owner,
        part: &mut HeldLine,
        kind: MovementKind,
        place: &str,
        quantity: i64,
    ) {
        part.allocate(place, quantity);
        let delta = Units::promised(quantity, owner.is_confirmed);
        self.change(
            &part.sku,
            Entry::of_reservation(owner.id, kind, place, delta),
        );
    }
}

/// The reservation that a part belongs to.
#[derive(Clone, Copy)]
pub(super) struct Owner {
    pub(super) id: Uuid,
    pub(super) is_confirmed: bool,
}

impl Owner {
    pub(super) fn of(reservation: &Reservation) -> Self {
        Self {
            id: reservation.id,
            is_confirmed: reservation.state == State::Confirmed,
        }
    }
}

pub(super) fn owned(codes: Vec<&str>) -> Vec<String> {
    codes.into_iter().map(str::to_owned).collect()
}
