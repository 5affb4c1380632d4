//! The rules for units that are promised already: their confirmation, move, cancellation and
//! shipment.
//!
//! As for a cart, the oracle checks the ledger's choice, and that a refusal was necessary. That
//! each target had the units is checked with the movements.

use std::collections::BTreeMap;

use stanchion_stock::{BACKORDER, HeldLine, Lines, Short, State, StockRow};

use super::holds::{Cart, Placed, placed};
use super::require_equal;

/// The lines that the ledger has chosen, or those that it has refused.
pub(super) type Told<'a> = Result<&'a [HeldLine], &'a [Short]>;

type Rows = BTreeMap<String, StockRow>;

/// Checks that the allocations and the components of a line agree with its quantities.
pub(super) fn adds_up(line: &HeldLine) -> Result<(), String> {
    for part in line.parts() {
        let each = part.quantity / line.quantity;
        let scaled = [line.quantity, line.fulfilled, line.returned].map(|units| units * each);
        require_equal(
            "a component",
            &[part.quantity, part.fulfilled, part.returned],
            &scaled,
        )?;
        let mut sums = (part.backordered, 0);
        for units in &part.allocations {
            sums = (sums.0 + units.quantity, sums.1 + units.fulfilled);
        }
        let expected = if part.counted {
            (part.quantity, part.fulfilled)
        } else {
            (0, 0)
        };
        require_equal("the allocated and shipped units", &sums, &expected)?;
    }
    Ok(())
}

/// Checks the payment of a held cart. It keeps its units as far as the shelves cover them beside
/// the confirmed ones.
pub(super) fn check_confirmation(cart: &Cart<'_>, told: Told<'_>) -> Result<(), String> {
    let cart = &cart.at_payment();
    let lines = match told {
        Ok(lines) => lines,
        Err(short) => {
            return require_reason(short, |sku| {
                let row = row(cart.rows, sku);
                let may_backorder = cart.may_backorder && row.backorder_limit > 0;
                // If only some of its parts were counted, the refusal does not show which units the
                // others had taken.
                let is_contested = cart.is_newly_counted(sku) && HeldLine::units(cart.old, sku) > 0;
                cart.needs(sku) > row.on_hand + row.backorder_limit - row.confirmed
                    || cart.lacks(sku)
                    || is_contested
                    || (!may_backorder && uncovered(cart, sku) > free(&row, &cart.locations))
            });
        }
    };
    cart.check_contents(lines)?;
    for (sku, place) in gains(cart.old, lines) {
        let may_backorder = cart.may_backorder && row(cart.rows, sku).backorder_limit > 0;
        let is_allowed = cart.locations.contains(&place) || (place == BACKORDER && may_backorder);
        if !is_allowed || (uncovered(cart, sku) == 0 && !cart.is_newly_counted(sku)) {
            return Err(format!("units of {sku} have moved to {place:?}"));
        }
    }
    Ok(())
}

/// Checks that the unshipped units have moved to the locations of a reservation, and that no others
/// have.
pub(super) fn check_move(cart: &Cart<'_>, told: Told<'_>) -> Result<(), String> {
    let is_allowed = |place| cart.may_backorder || cart.locations.contains(&place);
    let outside = |lines, sku: &str| -> i64 {
        let units = parts_of(lines, sku).flat_map(HeldLine::unshipped);
        units
            .filter(|(place, _)| !is_allowed(place))
            .map(|(_, units)| units)
            .sum()
    };
    let backordered =
        |lines, sku: &str| -> i64 { parts_of(lines, sku).map(|part| part.backordered).sum() };
    let takes_from_orders = |sku: &str, units: i64| {
        let row = row(cart.rows, sku);
        let everywhere: Vec<_> = row.locations().map(|(code, _)| code).collect();
        !cart.is_order
            && !cart.may_backorder
            && units > 0
            && units + row.backorders.confirmed > free(&row, &everywhere)
    };
    let lines = match told {
        Ok(lines) => lines,
        Err(short) => {
            return require_reason(short, |sku| {
                let units = outside(cart.old, sku);
                let row = row(cart.rows, sku);
                let lacks_units = backordered(cart.old, sku) > 0 || row.shortage() > 0;
                units > free(&row, &cart.locations)
                    || (lacks_units && takes_from_orders(sku, units))
            });
        }
    };
    let mut parts = cart.old.iter().flat_map(HeldLine::parts);
    if parts.any(|part| takes_from_orders(&part.sku, backordered(cart.old, &part.sku))) {
        return Err("a cart has taken the units of a confirmed backorder".to_owned());
    }
    check_same_shipments(cart, lines)?;
    let is_left = lines
        .iter()
        .flat_map(HeldLine::parts)
        .any(|part| outside(lines, &part.sku) > 0);
    let is_taken = gains(lines, cart.old)
        .into_iter()
        .any(|(_, place)| is_allowed(place));
    if is_left || is_taken {
        return Err("the wrong units have moved".to_owned());
    }
    Ok(())
}

/// Checks that an order has only lost unshipped units.
pub(super) fn check_reduction(cart: &Cart<'_>, told: Told<'_>) -> Result<(), String> {
    let lines = told.map_err(|_| "a reduction needs no units")?;
    check_same_shipments(cart, lines)?;
    require_equal("the new places", &gains(cart.old, lines), &Vec::new())
}

fn check_same_shipments(cart: &Cart<'_>, lines: &[HeldLine]) -> Result<(), String> {
    cart.check_contents(lines)?;
    require_equal(
        "the shipments and returns",
        &progress(lines),
        &progress(cart.old),
    )?;
    require_equal("the shipped units", &shipped(lines), &shipped(cart.old))
}

/// A request to ship.
pub(super) struct Shipment<'a> {
    pub(super) named: Option<&'a Lines>,
    pub(super) location: Option<&'a str>,
    /// The locations whose free units may replace backorders, or the units at another location than
    /// the named one.
    pub(super) suppliers: Vec<&'a str>,
}

impl Shipment<'_> {
    /// Checks that the named units have left, or at least one, and that they left from the right
    /// locations.
    pub(super) fn check_lines(&self, cart: &Cart<'_>, lines: &[HeldLine]) -> Result<(), String> {
        cart.check_contents(lines)?;
        for line in lines {
            let old = cart.old.iter().find(|old| old.sku == line.sku);
            let units = line.fulfilled - old.map_or(0, |old| old.fulfilled);
            if units < 0
                || self
                    .named
                    .is_some_and(|named| named.quantity_of(&line.sku) != units)
            {
                return Err(format!("{units} units of {} were shipped", line.sku));
            }
        }
        if progress(lines) == progress(cart.old) {
            return Err("nothing was shipped".to_owned());
        }
        let earlier = shipped(cart.old);
        for (shelf @ (_, location), units) in shipped(lines) {
            // Named units that are missing from their shelf can be anywhere.
            let is_candidate = cart.locations.contains(&location) || self.named.is_some();
            let is_allowed = self.location.map_or(is_candidate, |only| only == location);
            if !is_allowed && earlier.get(&shelf) != Some(&units) {
                return Err(format!("units were shipped from {location}"));
            }
        }
        Ok(())
    }

    /// Checks that a reservation in this state could not be confirmed, or could not ship.
    pub(super) fn check_refusal(
        &self,
        cart: &Cart<'_>,
        state: State,
        short: &[Short],
    ) -> Result<(), String> {
        let is_uncovered =
            |part: &HeldLine| uncovered(cart, &part.sku) > 0 || cart.is_newly_counted(&part.sku);
        let has_limit = |sku: &str| row(cart.rows, sku).backorder_limit > 0;
        match state {
            // The refusal does not show where the new hold had its units, which matters for a named
            // location and for backorders.
            State::Expired if self.location.is_some() => Ok(()),
            State::Expired => cart
                .check_refusal(short)
                .or_else(|_| require_reason(short, has_limit)),
            State::Held if cart.old.iter().flat_map(HeldLine::parts).any(is_uncovered) => Ok(()),
            State::Held if check_confirmation(cart, Err(short)).is_ok() => Ok(()),
            _ => match self.named {
                Some(named) => require_reason(short, |sku| self.lacks(named, cart, sku)),
                None if self.can_ship_any(cart.old, cart.rows) => {
                    Err("a unit could ship".to_owned())
                }
                None => Ok(()),
            },
        }
    }

    /// Whether the named lines need more units of a SKU than are allocated to them or free.
    fn lacks(&self, named: &Lines, cart: &Cart<'_>, sku: &str) -> bool {
        let mut missing = 0;
        for line in cart.old {
            for part in parts_of(std::slice::from_ref(line), sku) {
                let own = part.unshipped().filter(|(place, _)| self.ships_from(place));
                let own: i64 = own.map(|(_, units)| units).sum();
                missing +=
                    (part.quantity / line.quantity * named.quantity_of(&line.sku) - own).max(0);
            }
        }
        missing > free(&row(cart.rows, sku), &self.suppliers)
    }

    /// Whether a location that may have sent the parcel has units of a SKU that are allocated to no
    /// reservation.
    pub(super) fn has_free_units(&self, sku: &str, rows: &Rows) -> bool {
        let row = row(rows, sku);
        let mut locations = row.locations();
        locations.any(|(location, units)| self.ships_from(location) && units.available() > 0)
    }

    /// Whether the shelves have all parts for one more unit of a line.
    pub(super) fn can_ship_any(&self, lines: &[HeldLine], rows: &Rows) -> bool {
        let ready = |part: &HeldLine| {
            let row = row(rows, &part.sku);
            let (own, others): (Vec<_>, Vec<_>) = part
                .unshipped()
                .partition(|(place, _)| self.ships_from(place));
            let own: i64 = own
                .iter()
                .map(|(place, units)| row.at(place).on_hand.min(*units))
                .sum();
            let others: i64 = others.iter().map(|(_, units)| units).sum();
            own + others.min(free(&row, &self.suppliers))
        };
        lines.iter().any(|line| {
            let mut parts = line.parts().iter().filter(|part| part.counted);
            line.fulfilled < line.quantity
                && parts.all(|part| ready(part) >= part.quantity / line.quantity)
        })
    }

    fn ships_from(&self, place: &str) -> bool {
        place != BACKORDER && self.location.is_none_or(|only| only == place)
    }
}

/// Checks that a refusal names lines, and that the scarce SKU of each one `lacks` units.
fn require_reason(short: &[Short], lacks: impl Fn(&str) -> bool) -> Result<(), String> {
    let has_reason = |line: &Short| lacks(line.component.as_ref().unwrap_or(&line.sku));
    if short.is_empty() || !short.iter().all(has_reason) {
        return Err("a refused line had its units".to_owned());
    }
    Ok(())
}

/// The held units of a SKU that their shelves do not have beside the confirmed ones.
fn uncovered(cart: &Cart<'_>, sku: &str) -> i64 {
    let row = row(cart.rows, sku);
    let held = placed(cart.old).into_iter();
    let held = held.filter(|((of, place), _)| *of == sku && *place != BACKORDER);
    let each = held.map(|((_, location), units)| {
        let shelf = row.at(location);
        (units - (shelf.on_hand - shelf.confirmed).max(0)).max(0)
    });
    each.sum()
}

/// The units at some locations that are allocated to no reservation.
fn free(row: &StockRow, locations: &[&str]) -> i64 {
    locations
        .iter()
        .map(|code| row.at(code).available().max(0))
        .sum()
}

/// The SKUs and places at which the `new` lines have more units than the `old` ones.
fn gains<'a>(old: &'a [HeldLine], new: &'a [HeldLine]) -> Vec<(&'a str, &'a str)> {
    let before = placed(old);
    let grown = placed(new)
        .into_iter()
        .filter(|(place, units)| units > before.get(place).unwrap_or(&0));
    grown.map(|(place, _)| place).collect()
}

/// The shipped units by SKU and location.
pub(super) fn shipped(lines: &[HeldLine]) -> Placed<'_> {
    let mut shipped = Placed::new();
    for part in lines.iter().flat_map(HeldLine::parts) {
        for units in part.allocations.iter().filter(|units| units.fulfilled > 0) {
            *shipped.entry((&part.sku, &units.location)).or_default() += units.fulfilled;
        }
    }
    shipped
}

/// The lines with shipped units: their SKUs, and the numbers of shipped and returned units.
pub(super) fn progress(lines: &[HeldLine]) -> Vec<(&str, i64, i64)> {
    let started = lines.iter().filter(|line| line.fulfilled > 0);
    started
        .map(|line| (&*line.sku, line.fulfilled, line.returned))
        .collect()
}

fn parts_of<'a>(lines: &'a [HeldLine], sku: &str) -> impl Iterator<Item = &'a HeldLine> {
    let parts = lines.iter().flat_map(HeldLine::parts);
    parts.filter(move |part| part.counted && part.sku == sku)
}

fn row(rows: &Rows, sku: &str) -> StockRow {
    rows.get(sku).cloned().unwrap_or_default()
}
