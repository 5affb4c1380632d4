//! Adjustments, counts, transfers and settings.

use super::{Decider, Entry, is_repeatable};
use crate::model::{
    DEFAULT_LOCATION, MAX_LOCATIONS, MAX_ON_HAND, MovementKind, Outcome, Refusal, StockRow,
};
use crate::request::{Adjust, Configure, Count, Transfer};

impl Decider {
    pub(super) fn adjust(&mut self, adjust: &Adjust) -> Result<Outcome, Refusal> {
        let location = adjust.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        self.check_locations([location])?;
        let current = self.own_stock(&adjust.sku, adjust.if_version)?;
        check_bounds(&current, location, adjust.delta, 0)?;
        let entry = Entry::adjustment(location, adjust.delta, adjust.reason.as_deref());
        Ok(Outcome::Changed(self.restock(&adjust.sku, entry)))
    }

    pub(super) fn count(
        &mut self,
        count: &Count,
        reason: Option<&str>,
    ) -> Result<Outcome, Refusal> {
        let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        let current = self.own_stock(&count.sku, None)?;
        // A deleted location may be back under another code.
        let is_deleted = |code| !self.locations.contains(code);
        if count.only_first
            && (current.was_stocked(location) || current.elsewhere.keys().any(is_deleted))
        {
            return Err(Refusal::AlreadyStocked { current });
        }
        self.check_locations([location])?;
        // The count may be the total of all locations, or that of the default one.
        if count.location.is_none() && current.locations().any(|(code, _)| code != location) {
            return Err(Refusal::AmbiguousCount { current });
        }
        let on_hand = current.at(location).on_hand;
        if count.expected.is_some_and(|expected| expected != on_hand) {
            return Err(Refusal::CountConflict { current });
        }
        let delta = count.on_hand.saturating_sub(on_hand);
        if delta == 0 {
            return Ok(Outcome::Unchanged(current));
        }
        // A shelf never has fewer than 0 units, so its count would erase the units that are owed. An import can still add to them.
        if on_hand < 0 && delta > 0 && count.expected.is_none() {
            return Err(Refusal::Owed { current });
        }
        let may_owe = count.may_owe && location == DEFAULT_LOCATION;
        check_bounds(
            &current,
            location,
            delta,
            if may_owe { current.backorder_limit } else { 0 },
        )?;
        let entry = Entry::adjustment(location, delta, reason);
        Ok(Outcome::Changed(self.restock(&count.sku, entry)))
    }

    pub(super) fn transfer(&mut self, transfer: &Transfer) -> Result<Outcome, Refusal> {
        let Transfer {
            sku,
            from,
            to,
            quantity,
            ..
        } = transfer;
        self.check_locations([&**from, &**to])?;
        let current = self.own_stock(sku, transfer.if_version)?;
        check_bounds(&current, from, -quantity, 0)?;
        let entry = |location, delta| Entry {
            kind: MovementKind::Transferred,
            ..Entry::adjustment(location, delta, transfer.reason.as_deref())
        };
        self.restock(sku, entry(from, -quantity));
        Ok(Outcome::Changed(self.restock(sku, entry(to, *quantity))))
    }

    pub(super) fn configure(&mut self, configure: &Configure) -> Result<Outcome, Refusal> {
        let current = self.own_stock(&configure.sku, None)?;
        let keeps_own = current.has_own_low_stock && !configure.resets_low_stock;
        let own = configure
            .low_stock
            .or(keeps_own.then_some(current.low_stock));
        let low_stock = own.unwrap_or(self.default_low_stock);
        let limit = configure.backorder_limit.unwrap_or(current.backorder_limit);
        // A retry finds its own change, which has raised the version by one.
        if (low_stock, limit) == (current.low_stock, current.backorder_limit)
            && own.is_some() == current.has_own_low_stock
            && is_repeatable(current.version, configure.if_version)
        {
            return Ok(Outcome::Changed(current));
        }
        if configure
            .if_version
            .is_some_and(|version| version != current.version)
        {
            return Err(Refusal::VersionConflict { current });
        }
        let reason = format!("low-stock threshold {low_stock}, backorder limit {limit}");
        let row = self.change(&configure.sku, Entry::setting(&reason));
        row.low_stock = low_stock;
        row.has_own_low_stock = own.is_some();
        set_backorder_limit(row, limit);
        Ok(Outcome::Changed(row.clone()))
    }

    /// Returns the row of a SKU that is not a bundle, if it has the required version.
    fn own_stock(&self, sku: &str, if_version: Option<i64>) -> Result<StockRow, Refusal> {
        let current = self.row_or_new(sku);
        if !current.components.is_empty() {
            return Err(Refusal::IsBundle { sku: current.sku });
        }
        if if_version.is_none_or(|version| version == current.version) {
            Ok(current)
        } else {
            Err(Refusal::VersionConflict { current })
        }
    }

    /// Changes the units on hand, and returns the row afterwards.
    fn restock(&mut self, sku: &str, entry: Entry<'_>) -> StockRow {
        let locations = self.locations.clone();
        let row = self.change(sku, entry);
        // The entries of deleted locations keep old files from undoing sales, but they must not pile up without a bound.
        if row.elsewhere.len() > 2 * MAX_LOCATIONS {
            row.elsewhere
                .retain(|code, units| !units.is_empty() || locations.contains(code));
        }
        let row = row.clone();
        self.announce(sku);
        row
    }
}

/// Sets the limit, and records a shortfall that exceeds it.
pub(super) fn set_backorder_limit(row: &mut StockRow, limit: i64) {
    row.backorder_limit = limit;
    row.accepted_shortfall = if row.shortfall() > limit {
        row.shortfall()
    } else {
        0
    };
}

/// Checks that a location can gain or lose units. It may lose those that are available, and up to `shortfall` more.
fn check_bounds(row: &StockRow, location: &str, delta: i64, shortfall: i64) -> Result<(), Refusal> {
    let is_allowed = match delta {
        0.. => delta <= MAX_ON_HAND - row.on_hand,
        _ => row.at(location).available().saturating_add(delta) >= -shortfall,
    };
    is_allowed
        .then_some(())
        .ok_or_else(|| Refusal::OutOfBounds {
            current: row.clone(),
            location: location.to_owned(),
        })
}
