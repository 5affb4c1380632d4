//! Changes of a SKU's settings.

use super::{Decider, Entry, is_repeatable};
use crate::model::{Outcome, Refusal, StockRow};
use crate::request::Configure;
use crate::threshold::Defaults;

impl Decider {
    pub(super) fn configure(&mut self, configure: &Configure) -> Result<Outcome, Refusal> {
        let current = self.own_stock(&configure.sku, None)?;
        let mut wanted = current.clone();
        apply(configure, self.defaults, &mut wanted);
        // A retry finds its own change, which has raised the version by one.
        if wanted == current && is_repeatable(current.version, configure.if_version) {
            return Ok(Outcome::Changed(current));
        }
        if configure
            .if_version
            .is_some_and(|version| version != current.version)
        {
            return Err(Refusal::VersionConflict { current });
        }
        let reason = describe(&current, &wanted);
        let entry = Entry {
            limit_delta: wanted.backorder_limit - current.backorder_limit,
            ..Entry::setting(&reason)
        };
        let defaults = self.defaults;
        let row = self.change(&configure.sku, entry);
        apply(configure, defaults, row);
        if row.backorder_limit != current.backorder_limit {
            // Earlier counts have not lowered the new allotment.
            row.counted_arrivals = 0;
            row.counted_departures = 0;
        }
        Ok(Outcome::Changed(row.clone()))
    }
}

/// Writes the settings to a row, and renews its copies of the defaults.
fn apply(configure: &Configure, defaults: Defaults, row: &mut StockRow) {
    let keeps = row.has_own_low_stock && !configure.resets_low_stock;
    let low_stock = configure.low_stock.or(keeps.then_some(row.low_stock));
    row.low_stock = low_stock.unwrap_or(defaults.low_stock);
    row.has_own_low_stock = low_stock.is_some();

    let keeps = row.has_own_safety_stock && !configure.resets_safety_stock;
    let safety_stock = configure.safety_stock.or(keeps.then_some(row.safety_stock));
    row.safety_stock = safety_stock.unwrap_or(defaults.safety_stock);
    row.has_own_safety_stock = safety_stock.is_some();

    let keeps = row.has_backorder_limit && !configure.resets_backorder_limit;
    let limit = configure
        .backorder_limit
        .or(keeps.then_some(row.backorder_limit));
    row.backorder_limit = limit.unwrap_or(0);
    row.has_backorder_limit = limit.is_some();

    row.preorder = configure.preorder.unwrap_or(row.preorder);
    if configure.restock_expected_at.is_some() || configure.resets_restock_expected_at {
        row.restock_expected_at = configure.restock_expected_at;
    }
}

/// Returns the reason for the ledger. It names the less common settings only if they change.
fn describe(old: &StockRow, new: &StockRow) -> String {
    let mut parts = vec![
        format!("low-stock threshold {}", new.low_stock),
        format!("backorder limit {}", new.backorder_limit),
    ];
    if new.safety_stock != old.safety_stock {
        parts.push(format!("safety stock {}", new.safety_stock));
    }
    if new.preorder != old.preorder {
        let state = if new.preorder { "on" } else { "off" };
        parts.push(format!("preorder {state}"));
    }
    if new.restock_expected_at != old.restock_expected_at {
        parts.push(match new.restock_expected_at {
            Some(at) => format!("restock expected at {at}"),
            None => "no restock date".to_owned(),
        });
    }
    parts.join(", ")
}
