//! The stock according to the responses that the clients have got.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use stanchion_stock::{BACKORDER, Reservation, State, Units};

use super::{LOCATIONS, LOSSY};

#[derive(Debug, Default)]
pub(super) struct Ledger {
    levels: BTreeMap<(String, String), Level>,
    events: BTreeMap<&'static str, u64>,
}

/// A SKU at one location.
#[derive(Debug, Default)]
pub(super) struct Level {
    pub(super) units: Units,
    /// The differences of counts without a response. These have no idempotency key, so each may or
    /// may not have been applied.
    pub(super) unknown: Vec<i64>,
}

impl Ledger {
    pub(super) fn level(&mut self, sku: &str, location: &str) -> &mut Level {
        self.levels
            .entry((sku.to_owned(), location.to_owned()))
            .or_default()
    }

    pub(super) fn note(&mut self, event: &'static str) {
        *self.events.entry(event).or_default() += 1;
    }

    pub(super) fn count(&self, event: &str) -> u64 {
        self.events.get(event).copied().unwrap_or_default()
    }

    /// Books the promises and shipments of a reservation, or takes them back if `sign` is -1.
    pub(super) fn book(&mut self, reservation: &Reservation, sign: i64) {
        for part in reservation.parts() {
            for (place, quantity) in part.unshipped().filter(|_| reservation.state.is_open()) {
                let units = &mut self.level(&part.sku, place).units;
                units.reserved += sign * quantity;
                if reservation.state == State::Confirmed {
                    units.confirmed += sign * quantity;
                }
            }
            for allocation in &part.allocations {
                self.level(&part.sku, &allocation.location).units.on_hand -=
                    sign * allocation.fulfilled;
            }
        }
    }

    /// Checks the server's stock of a SKU against this ledger and against its bounds.
    pub(super) fn compare(&mut self, stock: &Value) {
        let sku = stock["sku"].as_str().expect("a SKU");
        let levels = stock["locations"].as_array().expect("locations");
        for location in LOCATIONS {
            let found = levels.iter().find(|level| level["location"] == location);
            let found: Units = found.map_or(Units::default(), |level| {
                serde_json::from_value(level.clone()).expect("units")
            });
            let ours = self.level(sku, location);
            let mut possible = BTreeSet::from([ours.units.on_hand]);
            for difference in &ours.unknown {
                possible.extend(
                    possible
                        .iter()
                        .map(|units| units + difference)
                        .collect::<Vec<_>>(),
                );
            }
            assert!(
                possible.contains(&found.on_hand)
                    && (found.reserved, found.confirmed)
                        == (ours.units.reserved, ours.units.confirmed),
                "{sku} at {location}: the server has {found:?}, and the clients have {ours:?}"
            );
        }
        assert_eq!(
            stock["backordered"],
            self.level(sku, BACKORDER).units.reserved,
            "{stock}"
        );
        assert!(
            LOSSY.contains(&sku) || stock["shortage"] == 0,
            "oversold: {stock}"
        );
    }
}
