//! Preorders: a backorder limit that can be used only once.
//!
//! A shop has ordered 20 tents from its supplier, and sells them in advance with a backorder limit of 20. When they arrive, an ordinary
//! limit would let it sell 20 more. So the arriving units take the place of the allotment.
//!
//! A count can see a delivery before it is booked, but it shows only the net change. If 10 tents have arrived and 4 of them have shipped,
//! it finds 6 and lowers the allotment by 6. The row remembers these as `counted_arrivals`, so that the late delivery lowers it by the
//! other 4. With 0 we would sell four tents that never come, and with 10 we would turn six customers away.

use std::collections::BTreeMap;

use super::{Decider, Entry};
use crate::model::{Movement, MovementKind, Outcome};

/// The units that one command has added to a SKU.
#[derive(Default)]
struct Arrival {
    units: i64,
    /// The part of `units` that an earlier count has seen.
    already_counted: i64,
    is_count: bool,
}

impl Decider {
    /// Lowers each allotment by the units that one command has added, and updates the row in its outcome. The movements from
    /// `first_movement` on are added up, so that the two sides of a transfer cancel out.
    pub(super) fn lower_allotments(&mut self, first_movement: usize, outcome: &mut Outcome) {
        let mut arrivals: BTreeMap<String, Arrival> = BTreeMap::new();
        for movement in &self.plan.movements[first_movement..] {
            if self.counts_against_allotment(movement) {
                let arrival = arrivals.entry(movement.sku.clone()).or_default();
                // Units have arrived even if a count has seen them, or if they have left again.
                let units = movement.on_hand_delta + movement.unapplied_delta.max(0);
                arrival.units += units;
                if movement.on_hand_delta == 0 {
                    arrival.already_counted += units;
                }
                arrival.is_count |= movement.kind == MovementKind::Counted;
            }
        }
        arrivals.retain(|_, arrival| arrival.units > 0);
        for (sku, arrival) in arrivals {
            let Some(mut row) = self.rows.get_mut(&sku).and_then(|slot| slot.now.as_mut()) else {
                continue;
            };
            let deducted = arrival.already_counted.min(row.counted_arrivals);
            let lowered = (arrival.units - deducted).min(row.backorder_limit);
            row.counted_arrivals -= deducted;
            if arrival.is_count {
                row.counted_arrivals += lowered;
            }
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
            if let Outcome::Changed(reported) = outcome {
                reported.clone_from(row);
            }
        }
    }

    fn counts_against_allotment(&self, movement: &Movement) -> bool {
        // A rename, or a shipment that is taken back, adds only units that have arrived before.
        (movement.on_hand_delta != 0 || movement.unapplied_delta > 0)
            && !matches!(
                movement.kind,
                MovementKind::Renamed | MovementKind::Fulfilled
            )
            && !self.is_unsellable(&movement.location)
            && self.row(&movement.sku).is_some_and(|row| row.preorder)
    }
}
