//! Preorders: a backorder limit that can be used only once.
//!
//! A shop has ordered 20 tents from its supplier, and sells them in advance with a backorder limit of 20. When they arrive, an ordinary
//! limit would let it sell 20 more. So the arriving units take the place of the allotment. `on_hand + backorder_limit` never falls in this
//! exchange, which is why it cannot cause a shortage.

use std::collections::BTreeMap;

use super::{Decider, Entry};
use crate::model::{Movement, MovementKind, Outcome};

impl Decider {
    /// Lowers each allotment by the units that one command has added, and updates the row in its outcome. The movements from
    /// `first_movement` on are added up, so that the two sides of a transfer cancel out.
    pub(super) fn lower_allotments(&mut self, first_movement: usize, outcome: &mut Outcome) {
        let mut rises: BTreeMap<String, i64> = BTreeMap::new();
        for movement in &self.plan.movements[first_movement..] {
            if self.counts_against_allotment(movement) {
                *rises.entry(movement.sku.clone()).or_default() += movement.on_hand_delta;
            }
        }
        for (sku, rise) in rises {
            let limit = self.row(&sku).map_or(0, |row| row.backorder_limit);
            let arrived = rise.min(limit);
            if arrived <= 0 {
                continue;
            }
            let reason = format!("preorder allotment lowered to {}", limit - arrived);
            let entry = Entry {
                limit_delta: -arrived,
                ..Entry::setting(&reason)
            };
            let row = self.change(&sku, entry);
            if let Outcome::Changed(reported) = outcome {
                reported.clone_from(row);
            }
        }
    }

    fn counts_against_allotment(&self, movement: &Movement) -> bool {
        // A rename, or a shipment that is taken back, adds only units that have arrived before.
        movement.on_hand_delta != 0
            && !matches!(
                movement.kind,
                MovementKind::Renamed | MovementKind::Fulfilled
            )
            && !self.is_unsellable(&movement.location)
            && self.row(&movement.sku).is_some_and(|row| row.preorder)
    }
}
