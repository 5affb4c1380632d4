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
    /// The SKUs that follow renames. A cart keeps the SKUs with which it was made.
    pub(crate) fn renamable(&self) -> BTreeSet<&str> {
        let lines = self.lines.iter().filter(|_| self.confirmed_at.is_some());
        lines
            .flat_map(|line| line.components.iter().chain([line]))
            .map(|line| line.sku.as_str())
            .chain(self.totals.iter().map(LineTotals::present_sku))
            .collect()
    }

    /// Replaces previous SKUs in an order's lines with their products' current ones. A cart that
    /// was never confirmed keeps its SKUs.
    pub fn follow_renames(&mut self, previous: &[FormerSku]) {
        if self.confirmed_at.is_none() || previous.is_empty() {
            return;
        }
        follow(&mut self.lines, previous);
        for totals in &mut self.totals {
            if let Some(name) = find(previous, totals.present_sku(), totals.epoch) {
                totals.renamed_to = Some(name.present_sku.clone());
                totals.epoch = name.present_epoch;
            }
        }
        // Release 0.3 stores a new SKU only in the lines, so they may not have matched their totals
        // until now.
        self.update_totals();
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
    // A line can take the SKU of a shipped line whose product was deleted. It comes first, so that
    // requests with this SKU mean it.
    lines.sort_by_cached_key(|line| (line.sku.clone(), Reverse(line.epoch)));
}
