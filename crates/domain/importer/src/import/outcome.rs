//! Applies the stock and the images of written products, and counts their rows.

use std::collections::{HashMap, HashSet};

use stanchion_catalog::{CatalogError, FieldError, VariantWrite, Write};
use stanchion_kernel::Uuid;

use super::batch::Item;
use super::{
    BadLine, ImportFailure, ImportOptions, ImportedStock, Reason, Run, StatedQuantity, StatedStock,
};
use crate::plan::{Gallery, Plan, Row};
use crate::shop_file::Warnings;

const NEEDS_SET_STOCK: &str = "is not applied, unlike the row's other cells: choose to overwrite the stock (--set-stock), or map the column to `ignore`";

/// Result of a batch. After a failure, the rows that were not committed are missing.
#[derive(Default)]
pub(super) struct Outcome {
    pub created: u64,
    pub updated: u64,
    pub unchanged: u64,
    pub rejected: Vec<BadLine>,
    pub stock: ImportedStock,
    pub warnings: Warnings,
    pub deferred: Vec<Item>,
    pub failure: Option<ImportFailure>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Created,
    Updated,
    Unchanged,
}

/// When the stock in a row is applied.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// In the transaction that creates its variant.
    First,
    /// After the write, because its variant existed before.
    Later,
    Applied,
    Skipped,
}

/// A plan with the effect that its write has on each row.
pub(super) struct Planned {
    /// Index of its draft in the batch.
    pub at: usize,
    pub product: Option<Uuid>,
    rows: Vec<(Row, Effect)>,
    rejected: Vec<BadLine>,
    warnings: Vec<(u64, &'static str, String)>,
    stocks: Vec<(u64, StatedStock, Stage)>,
    pub gallery: Option<Gallery>,
}

impl Planned {
    pub(super) fn new(
        at: usize,
        plan: Plan,
        write: Option<&Write>,
        options: &ImportOptions,
    ) -> Self {
        let variants = write.into_iter().flat_map(|write| &write.variants);
        let variants: HashMap<&str, &VariantWrite> =
            variants.map(|new| (&*new.fields.sku, new)).collect();
        let effect = |row: &Row| {
            let variant = row.sku.as_deref().and_then(|sku| variants.get(sku));
            match (write, variant) {
                (Some(write), _) if write.is_new() => Effect::Created,
                (_, Some(variant)) if variant.before.is_none() => Effect::Created,
                (_, Some(_)) => Effect::Updated,
                (Some(write), None) if write.is_edited => Effect::Updated,
                _ => Effect::Unchanged,
            }
        };
        let bad_lines: HashSet<u64> = plan.rejected.iter().map(|bad| bad.line).collect();
        let stage = |line: u64, stock: &StatedStock| match variants.get(&*stock.sku) {
            _ if bad_lines.contains(&line) => Stage::Skipped,
            Some(variant) if variant.before.is_none() => Stage::First,
            // After a dry run, a variant that stops being a bundle still is one, and would refuse
            // its quantity.
            Some(variant)
                if options.dry_run && options.set_stock && variant.changes_components() =>
            {
                Stage::Applied
            }
            _ => Stage::Later,
        };
        let rows = plan.rows.into_iter().map(|row| {
            let effect = effect(&row);
            (row, effect)
        });
        let stocks = plan.stocks.into_iter().map(|(line, stock)| {
            let stage = stage(line, &stock);
            (line, stock, stage)
        });
        Self {
            at,
            product: write.map(|write| write.id).or(plan.product),
            rows: rows.collect(),
            rejected: plan.rejected,
            warnings: plan.warnings,
            stocks: stocks.collect(),
            gallery: plan.gallery,
        }
    }

    /// Rejects all rows, because the product cannot be written.
    pub(super) fn refused(mut self, error: CatalogError) -> Self {
        let reason = Reason::from(error);
        self.rows.dedup_by_key(|(row, _)| row.line);
        for (Row { line, .. }, _) in self.rows.drain(..) {
            let reason = reason.clone();
            self.rejected.push(BadLine { line, reason });
        }
        for (_, _, stage) in &mut self.stocks {
            *stage = Stage::Skipped;
        }
        self.warnings.clear();
        self.gallery = None;
        self
    }

    /// Corrects the rows whose variants an earlier pass has created.
    pub(super) fn count_as_created(&mut self, is_new: impl Fn(&str) -> bool) {
        for (row, effect) in &mut self.rows {
            if row.sku.as_deref().is_some_and(&is_new) {
                *effect = Effect::Created;
            }
        }
    }

    /// Adds a warning to the row of each of these SKUs.
    pub(super) fn warn_of(&mut self, kind: &'static str, skus: Vec<String>) {
        for sku in skus {
            let mut rows = self.rows.iter();
            let own = rows.find(|(row, _)| row.sku.as_ref() == Some(&sku));
            let line = own.or(self.rows.first()).map_or(0, |(row, _)| row.line);
            self.warnings.push((line, kind, sku));
        }
    }

    pub(super) fn is_rejected(&self) -> bool {
        self.rows.is_empty()
    }

    pub(super) fn first_sku(&self) -> Option<&str> {
        self.rows.iter().find_map(|(row, _)| row.sku.as_deref())
    }

    /// Returns the stock of all accepted rows.
    pub(super) fn stocks(&self) -> Vec<&StatedStock> {
        let accepted = self.stocks.iter().filter(|entry| entry.2 != Stage::Skipped);
        accepted.map(|(_, stock, _)| stock).collect()
    }

    /// Iterates over the stock of the new variants, unless it is the default.
    pub(super) fn first_stocks(&self) -> impl Iterator<Item = &StatedStock> {
        self.stocks.iter().filter_map(|(_, stock, stage)| {
            let is_stated = stock.quantity.is_some() || stock.backorders == Some(true);
            (*stage == Stage::First && is_stated).then_some(stock)
        })
    }

    /// Records the result of the later stock at an index.
    fn record_stock(&mut self, at: usize, result: Result<bool, CatalogError>, set_stock: bool) {
        let (line, stock, stage) = &mut self.stocks[at];
        let line = *line;
        match result {
            Ok(is_changed) => {
                if set_stock {
                    *stage = Stage::Applied;
                }
                // The stock that variants share has no row of its own, and counts for the first
                // one.
                let mut rows = self.rows.iter();
                let own = rows.position(|(row, _)| row.sku.as_ref() == Some(&stock.sku));
                if let Some((_, effect)) = self.rows.get_mut(own.unwrap_or(0))
                    && is_changed
                    && *effect == Effect::Unchanged
                {
                    *effect = Effect::Updated;
                }
            }
            Err(error) => {
                *stage = Stage::Skipped;
                self.rows.retain(|(row, _)| row.line != line);
                let reason = error.into();
                self.rejected.push(BadLine { line, reason });
            }
        }
    }
}

impl Outcome {
    /// Completes plans whose products are committed. They are counted even if this fails.
    pub(super) async fn settle(
        &mut self,
        run: &Run,
        mut plans: Vec<Planned>,
    ) -> Result<(), CatalogError> {
        let mut result = apply_later_stock(run, &mut plans).await;
        if result.is_ok() && !run.options.set_stock && !run.input.is_shop_export {
            result = reject_skipped_quantities(run, &mut plans).await;
        }
        let mut galleries = Vec::new();
        for planned in &plans {
            if let (Some(gallery), Some(id)) = (&planned.gallery, planned.product) {
                let line = planned.rows.first().map_or(0, |(row, _)| row.line);
                galleries.push((line, id, gallery));
            }
        }
        if result.is_ok() && !galleries.is_empty() {
            result = run.target.link_images(&galleries).await;
        }
        for planned in plans {
            self.count(planned);
        }
        result
    }

    fn count(&mut self, planned: Planned) {
        for (_, effect) in planned.rows {
            match effect {
                Effect::Created => self.created += 1,
                Effect::Updated => self.updated += 1,
                Effect::Unchanged => self.unchanged += 1,
            }
        }
        self.rejected.extend(planned.rejected);
        for (line, kind, example) in planned.warnings {
            self.warnings.add_line(line, kind, &example);
        }
        for (line, stock, stage) in planned.stocks {
            match (stock.quantity, stage) {
                (None, _) => {}
                (Some(_), Stage::Later | Stage::Skipped) => self.stock.skipped += 1,
                (Some(quantity), Stage::First | Stage::Applied) => {
                    self.stock.applied += 1;
                    if matches!(quantity, StatedQuantity::OnHand { units: ..0, .. }) {
                        self.warnings
                            .add_line(line, "negative_quantity", &stock.sku);
                    }
                }
            }
        }
    }
}

/// Applies the stock of variants that existed before. Their quantities need `set_stock`.
async fn apply_later_stock(run: &Run, plans: &mut [Planned]) -> Result<(), CatalogError> {
    let set_stock = run.options.set_stock;
    let mut stocks = Vec::new();
    let mut places = Vec::new();
    for (plan, planned) in plans.iter().enumerate() {
        for (at, (_, stock, stage)) in planned.stocks.iter().enumerate() {
            let quantity = stock.quantity.filter(|_| set_stock);
            if *stage == Stage::Later && (quantity.is_some() || stock.backorders.is_some()) {
                stocks.push(StatedStock {
                    quantity,
                    ..stock.clone()
                });
                places.push((plan, at));
            }
        }
    }
    if stocks.is_empty() {
        return Ok(());
    }
    let results = run.target.later_stock(&stocks).await?;
    for ((plan, at), result) in places.into_iter().zip(results) {
        plans[plan].record_stock(at, result, set_stock);
    }
    Ok(())
}

/// Fails the rows whose quantities would have changed the stock with `set_stock`, so that a list of
/// counts cannot succeed without effect.
async fn reject_skipped_quantities(run: &Run, plans: &mut [Planned]) -> Result<(), CatalogError> {
    let mut stocks = Vec::new();
    let mut places = Vec::new();
    for (plan, planned) in plans.iter().enumerate() {
        for (at, (_, stock, stage)) in planned.stocks.iter().enumerate() {
            if *stage == Stage::Later && stock.quantity.is_some() {
                stocks.push(stock);
                places.push((plan, at));
            }
        }
    }
    if stocks.is_empty() {
        return Ok(());
    }
    let results = run.target.has_quantities(&stocks).await?;
    for ((plan, at), has_quantity) in places.into_iter().zip(results) {
        if !has_quantity {
            let error = CatalogError::Invalid(vec![FieldError::new("/quantity", NEEDS_SET_STOCK)]);
            plans[plan].record_stock(at, Err(error), false);
        }
    }
    Ok(())
}
