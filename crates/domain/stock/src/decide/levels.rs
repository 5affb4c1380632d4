//! Adjustments and transfers.

use super::{Decider, Entry};
use crate::model::{
    DEFAULT_LOCATION, MAX_LOCATIONS, MAX_ON_HAND, MovementKind, Outcome, Refusal, StockRow,
};
use crate::request::{Adjust, Transfer};

impl Decider {
    pub(super) fn adjust(&mut self, adjust: &Adjust) -> Result<Outcome, Refusal> {
        let location = adjust.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        self.check_past(adjust.occurred_at)?;
        self.check_locations(&[location])?;
        let current = self.own_stock(&adjust.sku, adjust.if_version)?;
        if adjust.delta > 0 {
            check_bounds(&current, location, adjust.delta)?;
        }
        if adjust.is_correction {
            return Ok(Outcome::Changed(self.correct(adjust, &current, location)));
        }
        let kind = if adjust.delta > 0 {
            MovementKind::Received
        } else {
            MovementKind::Adjusted
        };
        let entry = Entry {
            occurred_at: adjust.occurred_at,
            ..Entry::on_shelf(kind, location, adjust.delta, adjust.reason.as_deref())
        };
        Ok(Outcome::Changed(self.restock(&adjust.sku, entry)))
    }

    /// Applies a correction. If more units have left than there were, the rest becomes a
    /// [shortfall](super::report), as after a count.
    fn correct(&mut self, adjust: &Adjust, current: &StockRow, location: &str) -> StockRow {
        let applied = adjust.delta.max(-current.on_hand_at(location));
        let reason = adjust.reason.as_deref();
        let mut entry = Entry::on_shelf(MovementKind::Counted, location, applied, reason);
        if applied != adjust.delta {
            entry.unapplied_delta = adjust.delta - applied;
            entry.occurred_at = adjust.occurred_at;
            self.record_stop(&adjust.sku, location, adjust.occurred_at);
        }
        let row = self.restock(&adjust.sku, entry);
        self.forget_corrected_count(&adjust.sku, location, applied);
        row
    }

    pub(super) fn transfer(&mut self, transfer: &Transfer) -> Result<Outcome, Refusal> {
        let Transfer {
            sku,
            from,
            to,
            quantity,
            occurred_at,
            ..
        } = transfer;
        self.check_past(*occurred_at)?;
        self.check_locations(&[from, to])?;
        let current = self.own_stock(sku, transfer.if_version)?;
        if self.is_counted_since(sku, from, *occurred_at) {
            check_bounds(&current, to, *quantity)?;
        } else {
            check_bounds(&current, from, -quantity)?;
        }
        let reason = transfer.reason.as_deref();
        let entry = |location, delta| Entry {
            occurred_at: *occurred_at,
            ..Entry::on_shelf(MovementKind::Transferred, location, delta, reason)
        };
        self.restock(sku, entry(from, -quantity));
        Ok(Outcome::Changed(self.restock(sku, entry(to, *quantity))))
    }

    /// Returns the row of a SKU that is not a bundle, if it has the required version.
    pub(super) fn own_stock(
        &self,
        sku: &str,
        if_version: Option<i64>,
    ) -> Result<StockRow, Refusal> {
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
    pub(super) fn restock(&mut self, sku: &str, entry: Entry<'_>) -> StockRow {
        if entry.kind.is_physical() {
            self.report(sku, entry);
        } else {
            self.change(sku, entry);
        }
        // The entries of deleted locations keep old files from undoing sales, but they must not
        // pile up without a bound.
        if let Some(row) = self.rows.get_mut(sku).and_then(|slot| slot.now.as_mut())
            && row.elsewhere.len() > 2 * MAX_LOCATIONS
        {
            row.elsewhere
                .retain(|code, units| !units.is_empty() || self.locations.contains(code));
        }
        self.announce(sku);
        self.row_or_new(sku)
    }
}

/// Checks that a location has the units that it loses, or that the SKU has room for those that it
/// gains.
pub(super) fn check_bounds(row: &StockRow, location: &str, delta: i64) -> Result<(), Refusal> {
    let everywhere = row.on_hand + row.unsellable.values().sum::<i64>();
    let allowed = -row.on_hand_at(location)..=MAX_ON_HAND - everywhere;
    if allowed.contains(&delta) {
        return Ok(());
    }
    Err(Refusal::OutOfBounds {
        current: row.clone(),
        location: location.to_owned(),
    })
}
