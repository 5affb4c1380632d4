use std::cmp::Reverse;

use super::{HeldLine, Reservation};

/// A SKU that a product had before it was renamed, or before it was deleted and [restored](crate::Stock::restore).
///
/// An order for `TENT` can wait for weeks, and come back after months. Meanwhile the product may have become `TENT-2`, and a new one may
/// have taken `TENT`. Rewriting all old orders would make a rename arbitrarily slow, so each is translated when it is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerSku {
    /// The old SKU.
    pub sku: String,
    /// Its [epoch](crate::StockRow::epoch) at that time. The product's movements have higher versions.
    pub epoch: i64,
    /// The version of the product's last movement under the old SKU.
    pub last_version: i64,
    /// The product's latest SKU.
    pub present_sku: String,
    /// The epoch of that SKU when the product got it.
    pub present_epoch: i64,
}

impl Reservation {
    /// The lines and components whose SKUs follow renames. A cart keeps the SKUs with which it was made.
    pub(crate) fn renamable(&self) -> impl Iterator<Item = &HeldLine> {
        let lines = self.lines.iter().filter(|_| self.confirmed_at.is_some());
        lines.flat_map(|line| line.components.iter().chain([line]))
    }

    /// Replaces former SKUs with the present ones, if the reservation was confirmed.
    pub fn follow_renames(&mut self, former: &[FormerSku]) {
        if self.confirmed_at.is_some() && !former.is_empty() {
            follow(&mut self.lines, former);
        }
    }
}

fn follow(lines: &mut [HeldLine], former: &[FormerSku]) {
    for line in &mut *lines {
        let is_of_line = |name: &&FormerSku| name.epoch == line.epoch && name.sku == line.sku;
        if let Some(name) = former.iter().find(is_of_line) {
            line.sku.clone_from(&name.present_sku);
            line.epoch = name.present_epoch;
        }
        follow(&mut line.components, former);
    }
    // A line can take the SKU of a shipped line whose product was deleted. It comes first, so that requests with this SKU mean it.
    lines.sort_by_cached_key(|line| (line.sku.clone(), Reverse(line.epoch)));
}
