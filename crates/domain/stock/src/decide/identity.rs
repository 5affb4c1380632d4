//! Changes of what a SKU stands for: it becomes a bundle, gets another name, or is given up.
//!
//! The rules for bundles involve several SKUs. For example, `KIT` must not gain the component
//! `TENT` while `TENT` itself becomes a bundle. Both commands write the row of `TENT`, because a
//! component counts its bundles, so one of them sees the other.

use super::{Decider, Entry, new_row};
use crate::model::{
    BACKORDER, DEFAULT_LOCATION, FormerSku, Line, MAX_BUNDLES, MovementKind, Outcome, Refusal,
    StockRow, Units,
};
use crate::threshold::Defaults;

impl Decider {
    pub(super) fn set_components(
        &mut self,
        sku: &str,
        components: &[Line],
    ) -> Result<Outcome, Refusal> {
        let current = self.row_or_new(sku);
        if current.components == components {
            return Ok(Outcome::Changed(current));
        }
        if let Some(unexpanded) = self.unexpanded([sku]) {
            return Ok(unexpanded);
        }
        check_no_component(&current)?;
        if current.has_units() {
            return Err(Refusal::HasUnits { current });
        }
        for component in components {
            let sku = component.sku.clone();
            let row = self.row_or_new(&component.sku);
            if !row.components.is_empty() {
                return Err(Refusal::NestedBundle { sku });
            }
            if row.bundle_count >= MAX_BUNDLES && !contains(&current.components, &sku) {
                return Err(Refusal::TooManyBundles { sku });
            }
        }
        self.count_bundle(sku, &current.components, components);
        let reason = match components {
            [] => "the SKU is no longer a bundle",
            _ => "the components were set",
        };
        self.announce(sku);
        let defaults = self.defaults;
        let entry = Entry {
            limit_delta: -current.backorder_limit,
            ..Entry::setting(reason)
        };
        let row = self.change(sku, entry);
        *row = blank(row, defaults);
        row.components = components.to_vec();
        Ok(Outcome::Changed(row.clone()))
    }

    /// Moves everything from one SKU to another, or writes it off. `bundles` must be all bundles
    /// that contain `from`. The outcome has the row of `from` as it was before.
    pub(super) fn rename(
        &mut self,
        from: &str,
        to: Option<&str>,
        bundles: &[String],
    ) -> Result<Outcome, Refusal> {
        let moved = self.row_or_new(from);
        let left = to.map(|to| self.row_or_new(to));
        if let Some(current) = [&moved].into_iter().chain(&left).find(|row| row.held() > 0) {
            return Err(Refusal::HasUnits {
                current: current.clone(),
            });
        }
        if let Some(bundle) = left.as_ref().filter(|left| !left.components.is_empty()) {
            return Err(Refusal::IsBundle {
                sku: bundle.sku.clone(),
            });
        }
        // The row that loses its content.
        let ended = left.as_ref().unwrap_or(&moved);
        check_no_component(ended)?;
        if ended.confirmed > 0 {
            return Err(Refusal::Unshipped {
                current: ended.clone(),
            });
        }
        if let Some(unexpanded) = self.unexpanded([&*ended.sku]) {
            return Ok(unexpanded);
        }
        let is_bundle = |sku: &&String| {
            self.row(sku)
                .is_some_and(|row| contains(&row.components, from))
        };
        let bundles: Vec<_> = bundles.iter().filter(is_bundle).collect();
        if i64::try_from(bundles.len()) != Ok(moved.bundle_count) {
            return Ok(Outcome::Stale);
        }
        self.count_bundle(&ended.sku, &ended.components, &[]);
        if let Some(left) = left.as_ref().filter(|left| !is_blank(left)) {
            self.give_up(left, MovementKind::Adjusted, "left by an earlier product");
        }
        let Some(to) = to else {
            self.give_up(&moved, MovementKind::Adjusted, "the product was deleted");
            return Ok(Outcome::Changed(moved));
        };
        let last_version = self.give_up(
            &moved,
            MovementKind::Renamed,
            &format!("the SKU is now {to}"),
        );
        self.inherit(to, &moved);
        self.plan.renamed.push(FormerSku {
            sku: from.to_owned(),
            epoch: moved.epoch,
            last_version,
            present_sku: to.to_owned(),
            present_epoch: self.epoch(to),
        });
        for bundle in bundles {
            let row = self.change(
                bundle,
                Entry::setting(&format!("the component {from} is now {to}")),
            );
            let renamed = row
                .components
                .iter_mut()
                .filter(|component| component.sku == from);
            renamed.for_each(|component| to.clone_into(&mut component.sku));
            row.components.sort_by(|a, b| a.sku.cmp(&b.sku));
            self.announce(bundle);
        }
        Ok(Outcome::Changed(moved))
    }

    /// Tells the components that a bundle gains or loses, or of which it needs more.
    fn count_bundle(&mut self, bundle: &str, old: &[Line], new: &[Line]) {
        for (lines, others, delta, verb) in
            [(old, new, -1, "removed from"), (new, old, 1, "added to")]
        {
            for line in lines.iter().filter(|line| !contains(others, &line.sku)) {
                let reason = format!("{verb} the bundle {bundle}");
                let row = self.change(&line.sku, Entry::setting(&reason));
                row.bundle_count += delta;
                row.max_per_bundle = match row.bundle_count {
                    0 => 0,
                    _ => row.max_per_bundle.max(line.quantity),
                };
            }
        }
        for line in new {
            if self
                .row(&line.sku)
                .is_some_and(|row| row.max_per_bundle < line.quantity)
            {
                let reason = format!("the bundle {bundle} needs more units");
                self.change(&line.sku, Entry::setting(&reason))
                    .max_per_bundle = line.quantity;
            }
        }
    }

    /// Removes the units and the settings of a row, and starts its next epoch, which it returns. A
    /// SKU without a row gets one for that.
    fn give_up(&mut self, old: &StockRow, kind: MovementKind, reason: &str) -> i64 {
        let defaults = self.defaults;
        let row = self.move_units(&old.sku, old, kind, reason);
        *row = blank(row, defaults);
        row.epoch = row.version;
        row.epoch
    }

    /// Gives an empty row the units and the settings of another one.
    fn inherit(&mut self, sku: &str, old: &StockRow) {
        let reason = format!("the SKU was {}", old.sku);
        let row = self.move_units(sku, old, MovementKind::Renamed, &reason);
        *row = StockRow {
            sku: sku.to_owned(),
            version: row.version,
            epoch: row.epoch,
            shortage_version: row.shortage_version,
            updated_at: row.updated_at,
            ..old.clone()
        };
    }

    /// Subtracts the units of `source` from its own SKU, or adds them to another one. The last
    /// movement does the same for the backorder limit, and shows the change in the ledger even if
    /// there are no units.
    fn move_units(
        &mut self,
        sku: &str,
        source: &StockRow,
        kind: MovementKind,
        reason: &str,
    ) -> &mut StockRow {
        let is_leaving = sku == source.sku;
        let entry = |(place, units): (_, Units)| Entry {
            delta: if is_leaving { -units } else { units },
            ..Entry::on_shelf(kind, place, 0, Some(reason))
        };
        let unsellable = source.unsellable.iter();
        let mut places: Vec<_> = source
            .locations()
            .chain(unsellable.map(|(code, on_hand)| (&**code, Units::on_shelf(*on_hand))))
            .chain([(BACKORDER, source.backorders)])
            .filter(|(_, units)| !units.is_empty())
            .collect();
        let last = places.pop().unwrap_or((DEFAULT_LOCATION, Units::default()));
        for place in places {
            self.change(sku, entry(place));
        }
        if source.version > 0 {
            self.announce(sku);
        }
        let limit = source.backorder_limit;
        let last = Entry {
            limit_delta: if is_leaving { -limit } else { limit },
            ..entry(last)
        };
        self.change(sku, last)
    }
}

fn blank(row: &StockRow, defaults: Defaults) -> StockRow {
    StockRow {
        version: row.version,
        epoch: row.epoch,
        ..new_row(&row.sku, row.updated_at, defaults)
    }
}

fn is_blank(row: &StockRow) -> bool {
    let copied = Defaults {
        low_stock: row.low_stock,
        safety_stock: row.safety_stock,
    };
    *row == blank(row, copied)
}

fn contains(components: &[Line], sku: &str) -> bool {
    components.iter().any(|component| component.sku == sku)
}

fn check_no_component(row: &StockRow) -> Result<(), Refusal> {
    match row.bundle_count {
        0 => Ok(()),
        bundles => Err(Refusal::IsComponent {
            sku: row.sku.clone(),
            bundles,
        }),
    }
}
