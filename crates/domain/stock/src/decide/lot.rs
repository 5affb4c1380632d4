//! The units of one SKU in a line of a cart, with their locations.

use crate::model::{Allocation, HeldLine};

/// Units in the order in which a customer wants to keep them: those in stock before backordered
/// ones.
///
/// Reductions and partial confirmations both keep the front of this order, so they give up
/// backordered units first.
#[derive(Clone, Debug, Default)]
pub(super) struct Lot {
    in_stock: Vec<Allocation>,
    backordered: i64,
}

impl Lot {
    /// The units that a line or a component holds.
    pub(super) fn of(part: &HeldLine) -> Self {
        Self {
            in_stock: part.allocations.clone(),
            backordered: part.backordered,
        }
    }

    pub(super) fn quantity(&self) -> i64 {
        self.in_stock
            .iter()
            .map(|allocation| allocation.quantity)
            .sum::<i64>()
            + self.backordered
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
                fulfilled: 0,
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
        let mut taken = self.take_in_stock(quantity, |_| i64::MAX);
        let missing = quantity - taken.quantity();
        taken.backorder(missing);
        self.backordered -= missing;
        taken
    }

    /// Like [`Lot::take`], but starts with the units that exist. After a count, a location may have
    /// `covered` fewer than were held there.
    pub(super) fn take_covered(&mut self, quantity: i64, covered: impl Fn(&str) -> i64) -> Self {
        if quantity >= self.quantity() {
            return std::mem::take(self);
        }
        let mut taken = self.take_in_stock(quantity, covered);
        taken.merge(self.take(quantity - taken.quantity()));
        taken
    }

    fn take_in_stock(&mut self, quantity: i64, limit: impl Fn(&str) -> i64) -> Self {
        let mut taken = Self::default();
        let mut missing = quantity;
        self.in_stock.retain_mut(|allocation| {
            let some = limit(&allocation.location)
                .min(allocation.quantity)
                .min(missing);
            taken.add(&allocation.location, some);
            missing -= some;
            allocation.quantity -= some;
            allocation.quantity > 0
        });
        taken
    }

    /// Records the units in a line or a component.
    pub(super) fn record(self, part: &mut HeldLine) {
        part.backordered = self.backordered;
        part.allocations = self.in_stock;
    }
}
