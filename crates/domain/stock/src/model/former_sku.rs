use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{HeldLine, LineTotals, Reservation};

/// A SKU that a product had before it was renamed, or before it was deleted and
/// [restored](crate::Stock::restore).
///
/// An order for `TENT` can wait for weeks, and come back after months. Meanwhile the product may
/// have become `TENT-2`, and a new one may have taken `TENT`. Rewriting all old orders would make a
/// rename arbitrarily slow, so each is translated when it is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerSku {
    /// The old SKU.
    pub sku: String,
    /// The old SKU's [epoch](crate::StockRow::epoch) while the product had it. The product's
    /// movements under that SKU have higher versions than this.
    pub epoch: i64,
    /// The version of the product's last movement under the old SKU.
    pub last_version: i64,
    /// The product's latest SKU.
    pub present_sku: String,
    /// The epoch of that SKU when the product got it.
    pub present_epoch: i64,
}

impl Reservation {
    /// The SKUs that may have been renamed. Those of which a cart holds units cannot be.
    pub(crate) fn renamable(&self) -> BTreeSet<&str> {
        if self.confirmed_at.is_none() {
            let uncounted = self.parts().filter(|part| !part.counted);
            return uncounted.map(|part| part.sku.as_str()).collect();
        }
        self.lines
            .iter()
            .flat_map(|line| line.components.iter().chain([line]))
            .map(|line| line.sku.as_str())
            .chain(self.totals.iter().map(LineTotals::present_sku))
            .collect()
    }

    /// Replaces previous SKUs in an order's lines with their products' current ones. A cart that
    /// was never confirmed keeps its SKUs, and only [notes](HeldLine::rename) the new ones.
    pub fn follow_renames(&mut self, previous: &[FormerSku]) {
        if previous.is_empty() {
            return;
        }
        if self.confirmed_at.is_none() {
            let parts = self.lines.iter_mut().flat_map(HeldLine::parts_mut);
            for part in parts.filter(|part| !part.counted) {
                part.rename = find(previous, &part.sku, part.epoch).cloned().map(Box::new);
            }
            return;
        }
        follow(&mut self.lines, previous);
        for totals in &mut self.totals {
            if let Some(name) = find(previous, totals.present_sku(), totals.epoch) {
                totals.renamed_to = Some(name.present_sku.clone());
                totals.epoch = name.present_epoch;
            }
        }
        self.update_totals();
    }

    /// Applies the renames that a cart has noted. Call it as soon as the cart is confirmed.
    pub(crate) fn follow_noted_renames(&mut self) {
        let parts = self.lines.iter_mut().flat_map(HeldLine::parts_mut);
        let noted: Vec<_> = parts
            .filter_map(|part| Some(*part.rename.take()?))
            .collect();
        if !noted.is_empty() {
            // The totals keep the SKUs that the customer has paid for.
            self.update_totals();
            self.follow_renames(&noted);
        }
    }
}

fn find<'a>(previous: &'a [FormerSku], sku: &str, epoch: i64) -> Option<&'a FormerSku> {
    previous
        .iter()
        .find(|name| name.epoch == epoch && name.sku == sku)
}

fn follow(lines: &mut [HeldLine], previous: &[FormerSku]) {
    for line in &mut *lines {
        if let Some(name) = find(previous, &line.sku, line.epoch) {
            line.sku.clone_from(&name.present_sku);
            line.epoch = name.present_epoch;
        }
        follow(&mut line.components, previous);
    }
    // A line can take the SKU of a shipped line whose product was deleted. The line of the product
    // that has the SKU now comes first.
    lines.sort_by_cached_key(|line| (line.sku.clone(), Reverse(line.epoch)));
}
