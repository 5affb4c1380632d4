//! The units that carts hold.
//!
//! A cart with a camping kit and a tent needs two tents, although each line alone would pass with
//! one. So the lines are expanded into their parts first, and all parts of a SKU draw on the same
//! units.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::Uuid;

use super::lot::Lot;
use super::update::short_line;
use super::{Decider, Entry};
use crate::model::{
    HeldLine, Line, Lines, MAX_CART_SKUS, MAX_QUANTITY, MovementKind, Outcome, Refusal,
    Reservation, Units,
};

/// The content of a new reservation.
#[derive(Clone, Copy)]
pub(super) struct Cart<'a> {
    pub(super) lines: &'a Lines,
    pub(super) locations: &'a [String],
    pub(super) reference: Option<&'a str>,
    pub(super) safety_stock: SafetyStock,
}

/// Whether a hold may take the safety stock. A confirmation always may, because its customer has
/// paid.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SafetyStock {
    Kept,
    Usable,
}

impl SafetyStock {
    pub(super) fn usable_if(is_requested: bool) -> Self {
        if is_requested {
            Self::Usable
        } else {
            Self::Kept
        }
    }
}

impl Decider {
    pub(super) fn reserve(
        &mut self,
        id: Uuid,
        cart: Cart<'_>,
        ttl: Duration,
    ) -> Result<Outcome, Refusal> {
        let held = |lines, now| Reservation {
            locations: cart.locations.to_vec(),
            ..Reservation::held(id, lines, cart.reference.map(str::to_owned), now, ttl)
        };
        // An earlier attempt made it. The caller gets its first state, unless that is no longer
        // known.
        if let Some(made) = self.reservations.get(&id) {
            let requested = cart.lines.iter().map(|line| (&line.sku, line.quantity, 0));
            let current = made.lines.iter();
            let is_same =
                requested.eq(current.map(|line| (&line.sku, line.quantity, line.fulfilled)));
            return Ok(Outcome::Reserved(if is_same {
                held(made.lines.clone(), made.created_at)
            } else {
                made.clone()
            }));
        }
        self.check_sellable(cart.locations)?;
        let mut lines = self.expand(&[], cart.lines)?;
        if let Some(unexpanded) = self.unexpanded(cart.lines.skus()) {
            return Ok(unexpanded);
        }
        self.hold(id, &[], &mut lines, cart.locations, cart.safety_stock)?;
        let made = held(lines, self.now);
        self.reservations.insert(id, made.clone());
        self.plan.made.push(made.clone());
        Ok(Outcome::Reserved(made))
    }

    /// Replaces the lines of a cart, and reserves or releases the difference. Returns
    /// [`Outcome::Unexpanded`] if it needs more rows.
    pub(super) fn replace_lines(
        &mut self,
        cart: &mut Reservation,
        wanted: &Lines,
        safety_stock: SafetyStock,
    ) -> Result<Option<Outcome>, Refusal> {
        let old = &cart.lines;
        let mut lines = self.expand(old, wanted)?;
        let grown = wanted.iter().filter(|line| kept(old, line).is_none());
        if let Some(unexpanded) = self.unexpanded(grown.map(|line| &*line.sku)) {
            return Ok(Some(unexpanded));
        }
        self.hold(cart.id, old, &mut lines, &cart.locations, safety_stock)?;
        cart.lines = lines;
        Ok(None)
    }

    /// The current epoch of a SKU.
    pub(super) fn epoch(&self, sku: &str) -> i64 {
        self.row(sku).map_or(0, |row| row.epoch)
    }

    /// Returns the `wanted` lines with their components, but without allocations.
    ///
    /// A line that does not grow keeps its record, so that it is never refused. Any other follows
    /// the current components and switches as a whole.
    fn expand(&self, old: &[HeldLine], wanted: &Lines) -> Result<Vec<HeldLine>, Refusal> {
        if wanted.with_ordered_as().any(|(_, sku)| sku.is_some()) {
            return Err(Refusal::NotAnOrder);
        }
        let mut lines = Vec::with_capacity(wanted.iter().len());
        for wanted @ Line { sku, quantity } in wanted.iter() {
            let line = match kept(old, wanted) {
                Some(old) => {
                    let scaled = |part: &HeldLine| HeldLine {
                        sku: part.sku.clone(),
                        epoch: part.epoch,
                        rename: part.rename.clone(),
                        quantity: part.quantity / old.quantity * quantity,
                        counted: part.counted,
                        ..HeldLine::default()
                    };
                    bundle(scaled(old), old.components.iter().map(scaled).collect())
                }
                None => {
                    let part = |sku: &str, quantity| HeldLine {
                        sku: sku.to_owned(),
                        epoch: self.epoch(sku),
                        quantity,
                        counted: !self.uncounted.contains(sku),
                        ..HeldLine::default()
                    };
                    let components = self.row(sku).into_iter().flat_map(|row| &row.components);
                    let components = components.map(|component| {
                        part(&component.sku, component.quantity.saturating_mul(*quantity))
                    });
                    bundle(part(sku, *quantity), components.collect())
                }
            };
            if line
                .components
                .iter()
                .any(|component| component.quantity > MAX_QUANTITY)
            {
                return Err(Refusal::TooManyUnits { sku: line.sku });
            }
            lines.push(line);
        }
        let parts = || lines.iter().flat_map(HeldLine::parts).map(|part| &part.sku);
        if parts().count() > MAX_CART_SKUS && parts().collect::<BTreeSet<_>>().len() > MAX_CART_SKUS
        {
            return Err(Refusal::TooManySkus);
        }
        Ok(lines)
    }

    /// Allocates the `new` lines, and reserves and releases the difference to the `old` ones. A
    /// refusal changes no stock.
    pub(super) fn hold(
        &mut self,
        id: Uuid,
        old: &[HeldLine],
        new: &mut [HeldLine],
        listed: &[String],
        safety_stock: SafetyStock,
    ) -> Result<(), Refusal> {
        // Each part keeps its own units. Those that it no longer needs are spare, so that a
        // customer who replaces the kit with its tent keeps that tent.
        let mut spare: BTreeMap<String, Lot> = BTreeMap::new();
        for (index, line) in old.iter().enumerate() {
            // After a rename, a paid cart can have two lines with the same SKU.
            let earlier = old[..index]
                .iter()
                .filter(|other| other.sku == line.sku)
                .count();
            let mut successor = new
                .iter_mut()
                .filter(|new| new.sku == line.sku)
                .nth(earlier);
            for part in line.parts().iter().filter(|part| part.counted) {
                let mut lot = Lot::of(part);
                let mut heirs = successor.iter_mut().flat_map(|line| line.parts_mut());
                if let Some(heir) = heirs.find(|heir| heir.counted && heir.sku == part.sku) {
                    let covered = |location: &str| self.unconfirmed(&part.sku, location);
                    lot.take_covered(heir.quantity, covered).record(heir);
                }
                spare.entry(part.sku.clone()).or_default().merge(lot);
            }
        }
        let locations = self.candidates(listed, new);
        let demand = self.demand(new, &spare, &locations, listed.is_empty(), safety_stock)?;
        for (sku, lot) in self.allocate(&demand, &locations) {
            spare.entry(sku.to_owned()).or_default().merge(lot);
        }
        for line in new.iter_mut() {
            for part in line.parts_mut() {
                if let Some(spare) = spare.get_mut(&part.sku).filter(|_| part.counted) {
                    let mut lot = Lot::of(part);
                    lot.merge(spare.take(missing(part)));
                    lot.record(part);
                }
            }
            line.count_backordered_bundles();
        }
        self.move_holds(id, old, new);
        Ok(())
    }

    /// Returns the number of units of each SKU that the lines need beyond their own and the `spare`
    /// ones, or names all short lines.
    ///
    /// Single products get their units before bundles. A cart with the `available` quantity of each
    /// short line would succeed.
    fn demand<'a>(
        &self,
        lines: &'a [HeldLine],
        spare: &BTreeMap<String, Lot>,
        locations: &[&str],
        may_backorder: bool,
        safety_stock: SafetyStock,
    ) -> Result<BTreeMap<&'a str, i64>, Refusal> {
        let mut demand = BTreeMap::<&str, i64>::new();
        let mut short = Vec::new();
        let spare = |sku: &str| spare.get(sku).map_or(0, Lot::quantity);
        let of_kind = |is_single| {
            lines
                .iter()
                .filter(move |line| line.components.is_empty() == is_single)
        };
        for line in of_kind(true).chain(of_kind(false)) {
            let parts = || line.parts().iter().filter(|part| missing(part) > 0);
            let own = |part: &HeldLine| part.quantity - missing(part);
            let each = |part: &HeldLine| part.quantity / line.quantity;
            let possible = parts().map(|part| {
                let sku = &*part.sku;
                let free = spare(sku)
                    + self.obtainable(sku, locations, may_backorder, safety_stock)
                    - demand.get(sku).unwrap_or(&0);
                ((own(part) + free) / each(part), sku)
            });
            let scarcest = possible
                .min()
                .filter(|(available, _)| *available < line.quantity);
            let served = scarcest.map_or(line.quantity, |(available, _)| available);
            for part in parts() {
                *demand.entry(&part.sku).or_default() += (served * each(part) - own(part)).max(0);
            }
            short.extend(
                scarcest.map(|(available, sku)| short_line(line, line.quantity, available, sku)),
            );
        }
        if !short.is_empty() {
            short.sort_by(|a, b| a.sku.cmp(&b.sku));
            return Err(Refusal::Insufficient { lines: short });
        }
        demand.retain(|sku, quantity| {
            *quantity -= spare(sku);
            *quantity > 0
        });
        Ok(demand)
    }

    /// Adds a movement for each SKU and place at which the `new` lines hold other units than the
    /// `old` ones.
    fn move_holds(&mut self, id: Uuid, old: &[HeldLine], new: &[HeldLine]) {
        let mut deltas: BTreeMap<(&str, &str), i64> = BTreeMap::new();
        for (lines, sign) in [(old, -1), (new, 1)] {
            for part in lines.iter().flat_map(HeldLine::parts) {
                for (place, quantity) in part.unshipped() {
                    *deltas.entry((&part.sku, place)).or_default() += sign * quantity;
                }
            }
        }
        for ((sku, place), delta) in deltas.into_iter().filter(|(_, delta)| *delta != 0) {
            let kind = match HeldLine::units(old, sku) {
                0 => MovementKind::Reserved,
                _ => MovementKind::Amended,
            };
            let delta = Units::promised(delta, false);
            self.change(sku, Entry::of_reservation(id, kind, place, delta));
        }
    }
}

/// Finds the old line that has at least the wanted quantity.
fn kept<'a>(old: &'a [HeldLine], wanted: &Line) -> Option<&'a HeldLine> {
    old.iter()
        .find(|old| old.sku == wanted.sku && old.quantity >= wanted.quantity)
}

/// Gives a line its components, if it has any.
fn bundle(mut line: HeldLine, components: Vec<HeldLine>) -> HeldLine {
    line.components = components;
    line.counted = line.parts().iter().any(|part| part.counted);
    line
}

/// Number of units that a part needs and has not been allocated.
fn missing(part: &HeldLine) -> i64 {
    let allocated: i64 = part
        .allocations
        .iter()
        .map(|allocation| allocation.quantity)
        .sum();
    if part.counted {
        part.quantity - allocated - part.backordered
    } else {
        0
    }
}
