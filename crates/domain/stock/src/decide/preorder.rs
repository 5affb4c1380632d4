//! Preorders: a backorder limit that can be used only once.
//!
//! A shop has ordered 20 tents from its supplier, and sells them in advance with a backorder limit
//! of 20. When they arrive, an ordinary limit would let it sell 20 more. So the arriving units take
//! the place of the allotment.
//!
//! A count can see a delivery before it is booked, but it shows only the net change. If 10 tents
//! have arrived and 4 of them have shipped, it finds 6 and lowers the allotment by 6. The other 4
//! are hidden until the delivery or the shipment is reported. So the row remembers the arrivals and
//! departures that only counts have seen. If a late report has more, the rest was offset by units
//! that went the other way.

use std::collections::BTreeMap;

use super::{Decider, Entry};
use crate::model::{Movement, MovementKind, Outcome, StockRow};

/// The net changes of a SKU's units in one command.
#[derive(Default)]
struct Changes {
    /// The difference that a count has found.
    counted: i64,
    /// The reported change that an earlier count has seen.
    already_counted: i64,
    /// Any other reported change.
    reported: i64,
}

impl Changes {
    /// Returns the number of units that we now know to have arrived, and updates the row's memory
    /// of counts.
    fn settle(&self, row: &mut StockRow) -> i64 {
        let arrivals = row.counted_arrivals + self.counted.max(0) - self.already_counted.max(0);
        let departures = row.counted_departures - self.counted.min(0) + self.already_counted.min(0);
        let hidden = -arrivals.min(departures).min(0);
        row.counted_arrivals = arrivals + hidden;
        row.counted_departures = departures + hidden;
        self.counted + self.reported + hidden
    }
}

impl Decider {
    /// Lowers each allotment by the units that one command has added, and updates the row in its
    /// outcome. The movements from `first_movement` on are added up, so that the two sides of a
    /// transfer cancel out.
    pub(super) fn lower_allotments(&mut self, first_movement: usize, outcome: &mut Outcome) {
        let mut by_sku: BTreeMap<String, Changes> = BTreeMap::new();
        for movement in &self.plan.movements[first_movement..] {
            if self.counts_against_allotment(movement) {
                let changes = by_sku.entry(movement.sku.clone()).or_default();
                if movement.kind == MovementKind::Counted {
                    changes.counted += movement.on_hand_delta;
                } else if self.is_counted_since(
                    &movement.sku,
                    &movement.location,
                    movement.occurred_at,
                ) {
                    changes.already_counted += movement.unapplied_delta;
                } else if movement.kind != MovementKind::Fulfilled {
                    changes.reported += movement.on_hand_delta + movement.unapplied_delta;
                }
            }
        }
        for (sku, changes) in by_sku {
            let Some(mut row) = self.rows.get_mut(&sku).and_then(|slot| slot.now.as_mut()) else {
                continue;
            };
            let lowered = changes.settle(row).min(row.backorder_limit);
            if lowered > 0 {
                let reason = format!(
                    "preorder allotment lowered to {}",
                    row.backorder_limit - lowered
                );
                let entry = Entry {
                    limit_delta: -lowered,
                    ..Entry::setting(&reason)
                };
                row = self.change(&sku, entry);
            }
            if let Outcome::Changed(reported) = outcome
                && reported.sku == sku
            {
                reported.clone_from(row);
            }
        }
    }

    /// Takes a correction, and the wrong count that it undoes, out of the row's memory. They would
    /// otherwise pass for an arrival and a departure, which could hide real ones.
    /// [`Self::lower_allotments`] adds the correction like any count.
    pub(super) fn forget_corrected_count(&mut self, sku: &str, location: &str, delta: i64) {
        if !self.is_unsellable(location)
            && let Some(row) = self.rows.get_mut(sku).and_then(|slot| slot.now.as_mut())
            && row.preorder
        {
            row.counted_arrivals -= delta.abs();
            row.counted_departures -= delta.abs();
        }
    }

    fn counts_against_allotment(&self, movement: &Movement) -> bool {
        // A rename, or a shipment that is taken back, adds only units that have arrived before.
        (movement.on_hand_delta != 0 || movement.unapplied_delta != 0)
            && movement.kind != MovementKind::Renamed
            && movement.confirmed_delta <= 0
            && !self.is_unsellable(&movement.location)
            && self.row(&movement.sku).is_some_and(|row| row.preorder)
    }
}
