//! Shipments that were recorded by mistake.
//!
//! The wrong order is marked as shipped on Monday, and someone notices on Wednesday. Its tent has
//! never left, so we treat the correction as a [late report](super::report) that the tent came back
//! in the moment of its shipment. If Tuesday's count has found the tent, it is therefore not added
//! a second time. The order gets it back in any case, even if it was sold again in between.

use std::collections::BTreeMap;
use std::iter::zip;

use stanchion_kernel::{Timestamp, Uuid};

use super::levels::check_bounds;
use super::named_lines::shipped_units;
use super::{Decider, Entry};
use crate::model::{HeldLine, Lines, MovementKind, Refusal, Reservation, State, Units};

/// The units of a SKU that an order has shipped from one location at one time, without those that
/// were taken back.
#[derive(Default)]
struct Parcel {
    units: i64,
    /// The units that were reported as leaving the shelf. The others shipped while their SKU was
    /// not counted.
    from_shelf: i64,
}

impl Decider {
    pub(super) fn unfulfill(
        &mut self,
        order: &mut Reservation,
        named: Option<&Lines>,
    ) -> Result<(), Refusal> {
        let quantities = match named {
            Some(named) => shipped_units(named, &order.lines)?,
            None => order.lines.iter().map(HeldLine::returnable).collect(),
        };
        if order.lines.iter().all(|line| line.returnable() == 0) {
            return Err(Refusal::NothingShipped);
        }
        for (line, wanted) in zip(&mut order.lines, quantities) {
            if wanted == 0 {
                continue;
            }
            let quantity = line.quantity;
            let fulfilled = line.fulfilled - wanted;
            for part in line.parts_mut() {
                self.unfulfill_part(order.id, part, part.quantity / quantity * wanted)?;
            }
            line.fulfilled = fulfilled;
        }
        order.state = State::Confirmed;
        // If counting was turned on after the shipment, it has skipped this order.
        let counted: Vec<_> = order
            .parts()
            .map(|part| part.sku.clone())
            .filter(|sku| self.rows.contains_key(sku) && !self.uncounted.contains(sku))
            .collect();
        self.start_counting_order(order, &counted);
        self.rely_on_uncounted(order);
        Ok(())
    }

    /// Takes back shipped units of a part, the latest first.
    fn unfulfill_part(
        &mut self,
        order: Uuid,
        part: &mut HeldLine,
        mut quantity: i64,
    ) -> Result<(), Refusal> {
        if !self.can_hold_units(part) {
            return Err(Refusal::NotRestockable {
                sku: part.sku.clone(),
            });
        }
        part.fulfilled -= quantity;
        for ((shipped_at, index), parcel) in self.parcels(part).into_iter().rev() {
            let allocation = &mut part.allocations[index];
            let units = quantity.min(parcel.units).min(allocation.fulfilled);
            if units <= 0 {
                continue;
            }
            let location = &allocation.location;
            let delta = Units {
                on_hand: parcel.from_shelf.clamp(0, units),
                ..Units::promised(units, true)
            };
            self.check_sellable(&[location])?;
            check_bounds(&self.row_or_new(&part.sku), location, delta.on_hand)?;
            let entry = Entry {
                occurred_at: shipped_at,
                reason: Some("the shipment was taken back"),
                ..Entry::of_reservation(order, MovementKind::Fulfilled, location, delta)
            };
            self.report(&part.sku, entry);
            allocation.fulfilled -= units;
            quantity -= units;
        }
        Ok(())
    }

    /// Returns the parcels of a part, by their time and the index of their allocation.
    fn parcels(&self, part: &HeldLine) -> BTreeMap<(Option<Timestamp>, usize), Parcel> {
        let mut parcels = BTreeMap::new();
        for (index, allocation) in part.allocations.iter().enumerate() {
            // The retention may have removed a shipment. We no longer know what it took, so it
            // comes last and restores nothing.
            let forgotten = Parcel {
                units: allocation.fulfilled,
                from_shelf: 0,
            };
            parcels.insert((None, index), forgotten);
            for movement in self.history(&part.sku, &allocation.location).movements {
                if movement.shipped != 0 {
                    let parcel = parcels
                        .entry((Some(movement.occurred_at), index))
                        .or_default();
                    parcel.units += movement.shipped;
                    parcel.from_shelf -= movement.moved + movement.unapplied;
                }
            }
        }
        parcels
    }
}
