//! The rules for the units that a reservation gets.
//!
//! The oracle does not allocate units a second time. It takes the allocations that the ledger has
//! chosen, and checks that they were allowed, and that a refusal was necessary.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_stock::{BACKORDER, HeldLine, Lines, Short, StockRow};

use super::require_equal;

/// Units by SKU and place.
pub(super) type Placed<'a> = BTreeMap<(&'a str, &'a str), i64>;

/// A new or changed cart, and the state in which it is decided.
#[derive(Clone)]
pub(super) struct Cart<'a> {
    pub(super) old: &'a [HeldLine],
    pub(super) wanted: &'a Lines,
    /// The locations that it may use, in order.
    pub(super) locations: Vec<&'a str>,
    pub(super) may_backorder: bool,
    pub(super) rows: &'a BTreeMap<String, StockRow>,
    pub(super) uncounted: &'a BTreeSet<String>,
    /// Whether it is being paid for, so that it needs the units of all SKUs that are counted by
    /// now.
    pub(super) is_paid: bool,
    /// Whether it was confirmed before.
    pub(super) is_order: bool,
}

/// The contents of one unit of a line: each SKU with its quantity, and whether it is counted.
type Recipe<'a> = Vec<(&'a str, i64, bool)>;

fn recipe(line: &HeldLine) -> Recipe<'_> {
    let parts = line.parts().iter();
    parts
        .map(|part| (&*part.sku, part.quantity / line.quantity, part.counted))
        .collect()
}

impl Cart<'_> {
    pub(super) fn at_payment(&self) -> Self {
        Self {
            is_paid: true,
            ..self.clone()
        }
    }

    /// Whether the cart has an uncounted part with a SKU that is counted by now.
    pub(super) fn is_newly_counted(&self, sku: &str) -> bool {
        let mut parts = self.old.iter().flat_map(HeldLine::parts);
        parts.any(|part| part.sku == sku && !part.counted)
            && !self.uncounted.contains(sku)
            && self
                .rows
                .get(sku)
                .is_none_or(|row| row.components.is_empty())
    }

    /// Whether the cart needs more units of a SKU than it holds or can reserve.
    pub(super) fn lacks(&self, sku: &str) -> bool {
        self.needs(sku) - HeldLine::units(self.old, sku)
            > self.in_stock(sku, &self.locations) + self.backorderable(sku)
    }

    /// Checks that the lines are the wanted ones, with the right contents.
    pub(super) fn check_contents(&self, new: &[HeldLine]) -> Result<(), String> {
        let found = new
            .iter()
            .map(|line| (&*line.sku, line.quantity, recipe(line)));
        let wanted = self
            .wanted
            .iter()
            .map(|line| (&*line.sku, line.quantity, self.recipe(&line.sku)));
        require_equal("the lines", &found.collect::<Vec<_>>(), &wanted.collect())
    }

    /// Checks that the lines are the wanted ones, and that their units could be taken.
    pub(super) fn check_lines(&self, new: &[HeldLine]) -> Result<(), String> {
        self.check_contents(new)?;
        let before = placed(self.old);
        let after = placed(new);
        let growth = self.growth(&[]);
        let mut parcels = BTreeSet::new();
        for (&sku, &growth) in &growth {
            let change = |place| {
                after.get(&(sku, place)).unwrap_or(&0) - before.get(&(sku, place)).unwrap_or(&0)
            };
            let places = before
                .keys()
                .chain(after.keys())
                .filter(|(of, _)| *of == sku);
            let changes: BTreeMap<&str, i64> =
                places.map(|(_, place)| (*place, change(place))).collect();
            require_equal("the change of all places", &changes.values().sum(), &growth)?;
            if changes
                .values()
                .any(|change| *change != 0 && change.signum() != growth.signum())
            {
                return Err(format!("held units of {sku} have moved: {changes:?}"));
            }
            let old_parts = self.old.iter().flat_map(HeldLine::parts);
            if growth > 0 {
                self.check_growth(sku, growth, &changes)?;
                let sources = changes.iter().filter(|(_, change)| **change > 0);
                parcels.extend(sources.map(|(place, _)| *place));
            } else if old_parts.filter(|part| part.sku == sku).count() == 1 {
                let backordered = before.get(&(sku, BACKORDER)).unwrap_or(&0);
                require_equal(
                    "the released backorders",
                    &change(BACKORDER),
                    &growth.max(-backordered),
                )?;
            }
        }
        let has_all = |one: &&&str| {
            growth
                .iter()
                .all(|(sku, growth)| self.in_stock(sku, &[one]) >= *growth)
        };
        match self.locations.iter().find(has_all) {
            Some(first) if self.old.is_empty() && parcels.iter().any(|place| place != first) => {
                Err(format!("{first} has the whole cart"))
            }
            Some(_) if parcels.len() > 1 => Err(format!("one location could replace {parcels:?}")),
            _ => Ok(()),
        }
    }

    /// Checks the places from which a SKU has got further units.
    fn check_growth(
        &self,
        sku: &str,
        growth: i64,
        changes: &BTreeMap<&str, i64>,
    ) -> Result<(), String> {
        let backordered = changes.get(BACKORDER).copied().unwrap_or_default();
        require_equal(
            "the new backorders",
            &backordered,
            &(growth - self.in_stock(sku, &self.locations)).max(0),
        )?;
        for (&place, &change) in changes {
            let limit = match place {
                BACKORDER => self.backorderable(sku),
                _ if self.locations.contains(&place) => self.in_stock(sku, &[place]),
                _ => 0,
            };
            if change > limit {
                return Err(format!(
                    "{change} units of {sku} were taken from {place}, which had {limit}"
                ));
            }
        }
        Ok(())
    }

    /// Checks that the cart cannot be served, and that it could with the quantities that the
    /// refusal offers.
    pub(super) fn check_refusal(&self, short: &[Short]) -> Result<(), String> {
        if self.fits(&[]) || !self.fits(short) {
            return Err("the cart fits, or the offered one does not".to_owned());
        }
        for (index, line) in short.iter().enumerate() {
            let mut larger = short.to_vec();
            larger[index].available += 1;
            // A short bundle keeps all that it holds, even if another line could use it.
            let is_exact = self.old.iter().all(|line| line.components.is_empty());
            if line.requested != self.wanted.quantity_of(&line.sku)
                || line.available >= line.requested
                || (is_exact && self.fits(&larger))
            {
                return Err(format!("{line:?} is not the largest possible quantity"));
            }
        }
        Ok(())
    }

    /// A line that does not grow keeps its record. Any other follows the current bundle and
    /// switches.
    fn recipe<'a>(&'a self, sku: &'a str) -> Recipe<'a> {
        let kept = |old: &&HeldLine| old.sku == sku && self.wanted.quantity_of(sku) <= old.quantity;
        let part = |sku: &'a str, quantity| (sku, quantity, !self.uncounted.contains(sku));
        match (self.old.iter().find(kept), self.rows.get(sku)) {
            (Some(old), _) if self.is_paid => recipe(old)
                .into_iter()
                .map(|(sku, each, counted)| (sku, each, counted || self.is_newly_counted(sku)))
                .collect(),
            (Some(old), _) => recipe(old),
            (None, Some(row)) if !row.components.is_empty() => row
                .components
                .iter()
                .map(|component| part(&component.sku, component.quantity))
                .collect(),
            (None, _) => vec![part(sku, 1)],
        }
    }

    /// The units of each SKU that the cart needs beyond those that it holds, if some lines are
    /// `reduced`.
    fn growth(&self, reduced: &[Short]) -> BTreeMap<&str, i64> {
        let mut growth = BTreeMap::new();
        for ((sku, _), units) in placed(self.old) {
            *growth.entry(sku).or_default() -= units;
        }
        for line in self.wanted.iter() {
            let offer = reduced.iter().find(|offer| offer.sku == line.sku);
            let quantity = offer.map_or(line.quantity, |offer| offer.available);
            let parts = self.recipe(&line.sku).into_iter();
            for (sku, each, _) in parts.filter(|(.., is_counted)| *is_counted) {
                *growth.entry(sku).or_default() += each * quantity;
            }
        }
        growth
    }

    fn fits(&self, reduced: &[Short]) -> bool {
        let mut growth = self.growth(reduced).into_iter();
        growth.all(|(sku, units)| {
            units <= self.in_stock(sku, &self.locations) + self.backorderable(sku)
        })
    }

    /// The available units at some locations, without those that the SKU owes.
    fn in_stock(&self, sku: &str, locations: &[&str]) -> i64 {
        self.rows.get(sku).map_or(0, |row| {
            let free = locations.iter().map(|code| row.at(code).available().max(0));
            free.sum::<i64>().min(row.on_hand - row.reserved).max(0)
        })
    }

    fn backorderable(&self, sku: &str) -> i64 {
        let row = self.rows.get(sku).filter(|_| self.may_backorder);
        row.map_or(0, |row| {
            (row.backorder_limit + (row.on_hand - row.reserved).min(0)).max(0)
        })
    }

    /// The units of a SKU that the wanted lines need.
    pub(super) fn needs(&self, sku: &str) -> i64 {
        let growth = self.growth(&[]).get(sku).copied().unwrap_or_default();
        HeldLine::units(self.old, sku) + growth
    }
}

/// The units of lines at each place, including shipped ones.
pub(super) fn placed(lines: &[HeldLine]) -> Placed<'_> {
    let mut placed = Placed::new();
    for part in lines.iter().flat_map(HeldLine::parts) {
        let mut add = |place, units| *placed.entry((&part.sku, place)).or_default() += units;
        part.allocations
            .iter()
            .for_each(|allocation| add(&*allocation.location, allocation.quantity));
        add(BACKORDER, part.backordered);
    }
    placed
}
