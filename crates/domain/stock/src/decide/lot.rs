//! The units of one SKU in a line, with their locations.

use crate::model::{Allocation, DEFAULT_LOCATION, HeldLine};

/// Units in the order in which a customer wants to keep them: those in stock before backordered ones.
///
/// Reductions and partial commits both keep the front of this order, so they give up backordered units first.
#[derive(Clone, Debug, Default)]
pub(super) struct Lot {
    in_stock: Vec<Allocation>,
    /// Units that are promised at the default location.
    backordered: i64,
}

impl Lot {
    /// The units that a line or a component holds.
    pub(super) fn of(part: &HeldLine) -> Self {
        let mut lot = Self::default();
        for Allocation {
            location, quantity, ..
        } in &part.allocations
        {
            let backordered = if location == DEFAULT_LOCATION {
                part.backordered
            } else {
                0
            };
            lot.add(location, quantity - backordered);
            lot.backorder(backordered);
        }
        lot
    }

    pub(super) fn quantity(&self) -> i64 {
        self.in_stock
            .iter()
            .map(|allocation| allocation.quantity)
            .sum::<i64>()
            + self.backordered
    }

    /// Number of units at a location, including backordered ones.
    pub(super) fn at(&self, location: &str) -> i64 {
        let in_stock = self
            .in_stock
            .iter()
            .find(|allocation| allocation.location == location);
        let backordered = if location == DEFAULT_LOCATION {
            self.backordered
        } else {
            0
        };
        in_stock.map_or(0, |allocation| allocation.quantity) + backordered
    }

    /// Adds units that are in stock.
    pub(super) fn add(&mut self, location: &str, quantity: i64) {
        match self
            .in_stock
            .iter_mut()
            .find(|allocation| allocation.location == location)
        {
            Some(known) => known.quantity += quantity,
            None if quantity > 0 => self.in_stock.push(Allocation {
                location: location.to_owned(),
                quantity,
                committed: None,
            }),
            None => {}
        }
    }

    pub(super) fn backorder(&mut self, quantity: i64) {
        self.backordered += quantity;
    }

    pub(super) fn merge(&mut self, other: Self) {
        if self.in_stock.is_empty() {
            self.in_stock = other.in_stock;
        } else {
            for allocation in &other.in_stock {
                self.add(&allocation.location, allocation.quantity);
            }
        }
        self.backorder(other.backordered);
    }

    /// Removes up to `quantity` units from the front, and returns them.
    pub(super) fn take(&mut self, quantity: i64) -> Self {
        if quantity >= self.quantity() {
            return std::mem::take(self);
        }
        let mut taken = Self::default();
        let mut missing = quantity;
        self.in_stock.retain_mut(|allocation| {
            let some = allocation.quantity.min(missing);
            taken.add(&allocation.location, some);
            missing -= some;
            allocation.quantity -= some;
            allocation.quantity > 0
        });
        taken.backorder(missing);
        self.backordered -= missing;
        taken
    }

    /// Records the units in a line or a component.
    pub(super) fn record(mut self, part: &mut HeldLine) {
        part.backordered = self.backordered;
        self.add(DEFAULT_LOCATION, self.backordered);
        part.allocations = self.in_stock;
    }
}
