//! Undoes an action's changes of the stock.
//!
//! A wrong file has raised 10 tents to 100, and 3 have shipped since. Setting the stock back to 10
//! would sell those again, so the undo subtracts the file's 90 instead. That is right only while
//! the file's difference is still a part of our number. Once someone has counted that shelf, or a
//! report was judged by the wrong number, the SKU is skipped.
//!
//! The file's count time is taken back with its units, so that late reports are judged by the count
//! before it.
//!
//! A preview decides without locks. The run decides again under the lock of the SKU's row, and
//! marks the change as undone in the same transaction, so no retry and no second undo moves the
//! stock again.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::iter::zip;

use serde_json::json;
use stanchion_catalog::history::{Batch, FieldDiff, Planned, StockChange, StockUndo};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_shop::stock_history::{
    BACKORDER_LIMIT, CONFIRMED, ON_HAND, PREORDER, StockValues, describe,
};
use stanchion_stock::{
    Adjust, Configure, LaterMovements, LedgerTail, RowChange, StockError, StockRow,
};
use stanchion_store::Tx;

use crate::Products;
use crate::products::save::{lock_bundles, stale};

/// The reason of an undo's movements.
const REASON: &str = "undo";

/// The state to which an undo takes one SKU.
struct Reversal {
    wanted: StockValues,
    /// The differences to the current state.
    effect: Vec<FieldDiff>,
    /// The settings that stay, because they were changed again.
    kept: Vec<String>,
    /// Whether any unit is on hand or promised afterwards.
    has_units: bool,
}

/// The reversal of a SKU, or a sentence that says why its stock stays.
type Decision = Result<Reversal, &'static str>;

/// The decisions for a batch, by product and SKU.
#[derive(Default)]
pub(super) struct Reversals(HashMap<(Uuid, String), Result<Reversal, String>>);

impl Reversals {
    /// Updates the SKUs that have units to the state after the undo.
    pub(super) fn update_stocked(&self, stocked: &mut HashSet<String>) {
        for ((_, sku), decision) in &self.0 {
            let Ok(reversal) = decision else {
                continue;
            };
            if reversal.has_units {
                stocked.insert(sku.clone());
            } else {
                stocked.remove(sku);
            }
        }
    }

    /// Gives a plan the effects on its SKUs, and turns those that must stay into skips.
    pub(super) fn add_to(&self, planned: &mut Planned) {
        for mut undo in std::mem::take(&mut planned.stock) {
            let sku = undo.change.sku.clone();
            match self.0.get(&(planned.product_id, sku.clone())) {
                Some(Ok(reversal)) => {
                    for setting in &reversal.kept {
                        let detail = if setting == BACKORDER_LIMIT {
                            "It may have changed since, so it stays. If it is a preorder's allotment, it needs correcting."
                        } else {
                            "It may have changed since, so it stays."
                        };
                        planned.skip_stock(&sku, setting, detail);
                    }
                    undo.effect.clone_from(&reversal.effect);
                    planned.stock.push(undo);
                }
                Some(Err(detail)) => planned.skip_stock(&sku, "stock", detail),
                None => {}
            }
        }
    }
}

impl Products {
    pub(super) async fn plan_reversals(&self, batch: &Batch) -> Result<Reversals, ShopError> {
        let undos = batch.stock_undos();
        let mut reversals = Reversals::default();
        if undos.is_empty() {
            return Ok(reversals);
        }
        let locations = self.shop.locations().list().await?;
        let skus = undos.iter().map(|undo| undo.change.sku.clone()).collect();
        let rows = self.shop.stock().rows(skus).await?;
        let rows: HashMap<_, _> = rows.iter().map(|row| (&row.sku, row)).collect();
        let tails: Vec<_> = undos.iter().map(|undo| ledger_tail(&undo.change)).collect();
        let summaries = LaterMovements::read(&self.shop.host().store, &tails).await?;
        for (undo, later) in zip(undos, summaries) {
            let change = &undo.change;
            let Some(row) = rows.get(&change.sku) else {
                continue;
            };
            let exists = |code: &str| locations.iter().any(|location| location.code == code);
            let decision = decide(undo, row, later).and_then(|reversal| {
                if differences(&change.fields).keys().all(|code| exists(code)) {
                    Ok(reversal)
                } else {
                    Err("Its location has been deleted since. Count it where it is now.")
                }
            });
            let key = (change.product_id, change.sku.clone());
            let decision = decision.map_err(|reason| explain_skip(reason, change, row));
            reversals.0.insert(key, decision);
        }
        Ok(reversals)
    }

    /// Reverts the stock of variants that the action has kept. This comes before the step, which
    /// may rename or delete them.
    pub(super) async fn revert_counts(
        &self,
        tx: &mut Tx,
        planned: &Planned,
    ) -> Result<(), ShopError> {
        let mut undos: Vec<_> = planned.stock.iter().collect();
        undos.retain(|undo| undo.deleted_variant.is_none());
        if !undos.is_empty() && planned.step.is_some() {
            // The step needs these locks, which all other writers take before the stock.
            lock_bundles(tx).await?;
            self.shop
                .catalog()
                .lock_product(tx, planned.product_id)
                .await?;
        }
        self.revert_stock(tx, &undos).await
    }

    /// Brings back the stock of deleted variants. This comes after the step, which restores them.
    pub(super) async fn revert_write_offs(
        &self,
        tx: &mut Tx,
        planned: &Planned,
    ) -> Result<(), ShopError> {
        let mut undos: Vec<_> = planned.stock.iter().collect();
        undos.retain(|undo| undo.deleted_variant.is_some());
        if undos.is_empty() {
            return Ok(());
        }
        let catalog = self.shop.catalog();
        let skus: Vec<_> = undos.iter().map(|undo| undo.change.sku.clone()).collect();
        let to_lock: Vec<_> = skus.iter().map(String::as_str).collect();
        catalog.lock_skus(tx, &to_lock, true).await?;
        let owners = catalog.ids_of_skus_in(tx, &skus).await?;
        if skus
            .iter()
            .any(|sku| owners.get(sku) != Some(&planned.product_id))
        {
            return Err(stale().into());
        }
        self.revert_stock(tx, &undos).await
    }

    /// Reverts the stock of distinct SKUs. Each step is one batch for all of them, because a
    /// product can have thousands.
    async fn revert_stock(&self, tx: &mut Tx, undos: &[&StockUndo]) -> Result<(), ShopError> {
        let catalog = self.shop.catalog();
        let stock = self.shop.stock();
        let reads = undos
            .iter()
            .map(|undo| Configure::nothing(&undo.change.sku))
            .collect();
        let rows_before = all_accepted(stock.configure_all(reads, tx).await?)?;
        let tails: Vec<_> = undos.iter().map(|undo| ledger_tail(&undo.change)).collect();
        let summaries = LaterMovements::read_in(tx, &tails).await?;
        let mut adjustments = Vec::new();
        let mut settings = Vec::new();
        for ((undo, before), later) in zip(undos, &rows_before).zip(summaries) {
            let reversal = decide(undo, before, later).map_err(|_| stale())?;
            adjustments.extend(corrections(&undo.change));
            settings.push(reversal.wanted.to_configure(&undo.change.sku));
        }
        catalog.mark_stock_undone(tx, undos).await?;
        all_accepted(stock.adjust_all(adjustments, tx).await?)?;
        // This comes last, because returning units have lowered a preorder allotment as if they had
        // just arrived.
        let rows_after = all_accepted(stock.configure_all(settings, tx).await?)?;
        let times: Vec<_> = zip(&rows_after, undos)
            .map(|(row, undo)| (row, &undo.change.earlier_counts))
            .collect();
        let replaced = stock.replace_count_times(&times, tx).await?;
        stock.clear_revived_quantities(&times, tx).await?;
        let changes =
            zip(rows_before, rows_after)
                .zip(replaced)
                .map(|((before, after), earlier_counts)| RowChange {
                    before,
                    after,
                    earlier_counts,
                });
        let described = zip(undos, changes)
            .filter_map(|(undo, rows)| {
                let change = &undo.change;
                describe(change.product_id, &rows, change.position.counted_at)
            })
            .collect();
        Ok(catalog.record_stock(tx, described).await?)
    }
}

/// Returns the rows of a batch, or its first refusal.
fn all_accepted(results: Vec<Result<StockRow, StockError>>) -> Result<Vec<StockRow>, StockError> {
    results.into_iter().collect()
}

/// Returns the adjustments that take back a change's quantities.
fn corrections(change: &StockChange) -> Vec<Adjust> {
    let mut deltas: Vec<_> = differences(&change.fields).into_iter().collect();
    // The other order could announce a shortage that never exists.
    deltas.sort_by_key(|(_, delta)| *delta > 0);
    deltas
        .into_iter()
        .map(|(location, delta)| Adjust {
            location: Some(location.to_owned()),
            is_correction: true,
            occurred_at: change.position.counted_at,
            reason: Some(REASON.to_owned()),
            ..Adjust::new(&change.sku, -delta)
        })
        .collect()
}

fn decide(undo: &StockUndo, row: &StockRow, later: LaterMovements) -> Decision {
    check_revertible(undo, row, later)?;
    let fields = &undo.change.fields;
    let current = StockValues::of(row);
    let mut wanted = current.clone();
    let mut falls_short = false;
    for (location, delta) in differences(fields) {
        let units = row.on_hand_at(location) - delta;
        falls_short |= units < 0;
        wanted.set(&format!("{ON_HAND}{location}"), json!(units.max(0)));
    }
    // The missing units may be the very ones that another location has, or would get back.
    if falls_short && wanted.has_units() {
        return Err("Its units have left their location since. Count it instead.");
    }
    // An allotment that deliveries have used up must not open again.
    let keeps_limit =
        later.new_limits > 0 || (is_preorder(&undo.change, row) && later.arrivals > 0);
    let mut kept = Vec::new();
    for diff in fields
        .iter()
        .rev()
        .filter(|diff| !diff.field.starts_with(ON_HAND))
    {
        let value = wanted.get(&diff.field);
        if value == diff.after && !(keeps_limit && diff.field == BACKORDER_LIMIT) {
            wanted.set(&diff.field, diff.before.clone());
        } else if value != diff.before && !kept.contains(&diff.field) {
            kept.push(diff.field.clone());
        }
    }
    Ok(Reversal {
        effect: current.compare(&wanted, &row.sku),
        has_units: wanted.has_units() || row.reserved > 0,
        wanted,
        kept,
    })
}

/// Checks that the action's difference is still a part of the SKU's stock.
fn check_revertible(
    undo: &StockUndo,
    row: &StockRow,
    later: LaterMovements,
) -> Result<(), &'static str> {
    let change = &undo.change;
    let is_write_off = undo.deleted_variant.is_some();
    if undo.is_redone {
        return Err(
            "Its stock was undone before, and then changed back. Undo that last change instead.",
        );
    }
    if change.fields.is_empty() || later.is_incomplete {
        return Err("Its movements since then are no longer known. Count it instead.");
    }
    if !row.components.is_empty() || (!is_write_off && row.epoch != change.position.epoch) {
        return Err("It has been renamed, deleted or made a bundle since. Count it instead.");
    }
    if change.fields.iter().any(|diff| diff.field == CONFIRMED) {
        return Err("The file has also changed its unshipped orders. Correct those, and count it.");
    }
    let Some(counted_at) = change.position.counted_at else {
        return Ok(());
    };
    if later.unapplied > 0 || later.occurred_at.is_some_and(|at| at <= counted_at) {
        return Err(
            "A later report was backdated, or took more than was on hand. Count it instead.",
        );
    }
    if later.is_recounted || later.counted_at > Some(counted_at) {
        return Err("It has been counted since, and that count is kept.");
    }
    if is_write_off && later.arrivals > 0 {
        return Err("It has received units since, which may be the same ones. Count it instead.");
    }
    Ok(())
}

/// A wrong quantity has also used up an allotment, which no count brings back.
fn explain_skip(reason: &str, change: &StockChange, row: &StockRow) -> String {
    if is_preorder(change, row) {
        format!("{reason} Its preorder allotment needs correcting too.")
    } else {
        reason.to_owned()
    }
}

fn is_preorder(change: &StockChange, row: &StockRow) -> bool {
    row.preorder || change.fields.iter().any(|diff| diff.field == PREORDER)
}

/// Returns the ledger after a change, with the locations whose quantity or count time an undo would
/// change.
fn ledger_tail(change: &StockChange) -> LedgerTail<'_> {
    let timed = change.earlier_counts.keys().map(String::as_str);
    LedgerTail {
        sku: &change.sku,
        version: change.position.version,
        locations: differences(&change.fields)
            .into_keys()
            .chain(timed)
            .collect(),
    }
}

/// Adds up the changes of the units on hand, by location.
fn differences(fields: &[FieldDiff]) -> BTreeMap<&str, i64> {
    let mut deltas = BTreeMap::new();
    for diff in fields {
        if let Some(location) = diff.field.strip_prefix(ON_HAND) {
            let delta = diff.after.as_i64().unwrap_or(0) - diff.before.as_i64().unwrap_or(0);
            *deltas.entry(location).or_default() += delta;
        }
    }
    deltas.retain(|_, delta| *delta != 0);
    deltas
}
