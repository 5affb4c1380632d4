//! The choice of locations for the units that a cart needs.
//!
//! Suppose that Berlin has a tent, and Paris has a tent and a stove. A cart with both is served from Paris even if Berlin has the higher
//! priority, because that is one parcel. Only if no location has everything is the cart split, in the order of the locations.
//!
//! Backorders need one more rule. If the default location owes 3 units and 5 arrive in Berlin, only 2 of them are free, although Berlin
//! itself has no reservation. So a cart never takes more units from stock than the SKU has available in total.

use std::collections::BTreeMap;

use super::Decider;
use super::lot::Lot;
use crate::model::DEFAULT_LOCATION;

impl Decider {
    /// Returns the largest number of further units of a SKU that a cart can get from these locations.
    pub(super) fn obtainable(&self, sku: &str, locations: &[&str]) -> i64 {
        let Some(row) = self.row(sku) else { return 0 };
        let may_backorder = locations.contains(&DEFAULT_LOCATION);
        self.in_stock(sku, locations)
            + if may_backorder {
                row.backorderable()
            } else {
                0
            }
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
}
