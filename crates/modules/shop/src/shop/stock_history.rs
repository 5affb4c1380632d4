//! Changes of the stock that belong to an action. Each is recorded in the transaction that makes
//! it, so that an undo finds it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use stanchion_catalog::Variant;
use stanchion_catalog::history::{FieldDiff, LedgerPosition, StockChange};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::{Configure, Count, CountTimes, Counted, DeletedVariant, RowChange, StockRow};
use stanchion_store::Tx;

use super::Shop;
use crate::ShopError;

/// The start of the name of a quantity, which continues with the code of its location.
pub const ON_HAND: &str = "on_hand.";
/// The name of the units in unshipped orders.
pub const CONFIRMED: &str = "confirmed";
/// The name of the backorder limit.
pub const BACKORDER_LIMIT: &str = "backorder_limit";
/// The name of the switch that makes the limit an allotment.
pub const PREORDER: &str = "preorder";

/// The quantities and settings of a SKU that are set, by their names in the history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StockValues(BTreeMap<String, Value>);

impl StockValues {
    /// Reads the values of a row.
    pub fn of(row: &StockRow) -> Self {
        let mut values = Self::default();
        let own = |is_own: bool, value: i64| json!(is_own.then_some(value));
        for (name, value) in [
            (CONFIRMED, json!(row.confirmed)),
            (
                BACKORDER_LIMIT,
                own(row.has_backorder_limit, row.backorder_limit),
            ),
            (PREORDER, json!(row.preorder)),
            (
                "safety_stock",
                own(row.has_own_safety_stock, row.safety_stock),
            ),
            ("low_stock", own(row.has_own_low_stock, row.low_stock)),
            ("restock_expected_at", json!(row.restock_expected_at)),
        ] {
            values.set(name, value);
        }
        let sellable = row.locations().map(|(code, _)| code);
        for code in sellable.chain(row.unsellable.keys().map(String::as_str)) {
            values.set(&format!("{ON_HAND}{code}"), json!(row.on_hand_at(code)));
        }
        values
    }

    /// Returns a value; 0 for a missing quantity, and `null` for a missing setting.
    pub fn get(&self, name: &str) -> Value {
        let missing = || json!(name.starts_with(ON_HAND).then_some(0));
        self.0.get(name).cloned().unwrap_or_else(missing)
    }

    /// Sets a value.
    pub fn set(&mut self, name: &str, value: Value) {
        self.0.insert(name.to_owned(), value);
    }

    /// Whether any location has units on hand.
    pub fn has_units(&self) -> bool {
        self.0
            .iter()
            .any(|(name, units)| name.starts_with(ON_HAND) && *units != 0)
    }

    /// Lists the differences to later values.
    pub fn compare(&self, later: &Self, sku: &str) -> Vec<FieldDiff> {
        let names: BTreeSet<&String> = self.0.keys().chain(later.0.keys()).collect();
        names
            .into_iter()
            .map(|name| FieldDiff {
                field: name.clone(),
                variant_id: None,
                sku: Some(sku.to_owned()),
                before: self.get(name),
                after: later.get(name),
            })
            .filter(|diff| diff.before != diff.after)
            .collect()
    }

    /// Returns the change that gives a SKU exactly these settings.
    pub fn to_configure(&self, sku: &str) -> Configure {
        Configure {
            low_stock: self.get("low_stock").as_i64(),
            resets_low_stock: true,
            backorder_limit: self.get(BACKORDER_LIMIT).as_i64(),
            resets_backorder_limit: true,
            safety_stock: self.get("safety_stock").as_i64(),
            resets_safety_stock: true,
            preorder: self.get(PREORDER).as_bool(),
            restock_expected_at: serde_json::from_value(self.get("restock_expected_at")).ok(),
            resets_restock_expected_at: true,
            ..Configure::nothing(sku)
        }
    }
}

/// Describes the change of a row for the history; `None` if no value differs. See
/// [`LedgerPosition`] for `counted_at`.
pub fn describe(
    product_id: Uuid,
    rows: &RowChange,
    counted_at: Option<Timestamp>,
) -> Option<StockChange> {
    let RowChange { before, after, .. } = rows;
    let fields = StockValues::of(before).compare(&StockValues::of(after), &after.sku);
    (!fields.is_empty()).then(|| StockChange {
        product_id,
        sku: after.sku.clone(),
        fields,
        position: LedgerPosition {
            epoch: after.epoch,
            version: after.version,
            counted_at,
        },
        earlier_counts: rows.earlier_counts.clone(),
    })
}

impl Shop {
    /// Counts the stock of variants that the transaction has locked or created. See
    /// [`Stock::count`](stanchion_stock::Stock::count).
    ///
    /// # Errors
    /// Errors of the stock and of the database.
    pub async fn count(
        &self,
        tx: &mut Tx,
        counts: &[Count],
        reason: &str,
    ) -> Result<Vec<Counted>, ShopError> {
        let (results, changes) = self
            .stock
            .count_with_changes(counts, Some(reason), tx)
            .await?;
        self.record(tx, &changes, |row| Some(row.updated_at))
            .await?;
        Ok(results)
    }

    /// Changes the settings of such variants.
    ///
    /// # Errors
    /// The first refusal of the stock, or an error of the database. Roll back after either.
    pub async fn configure(&self, tx: &mut Tx, settings: Vec<Configure>) -> Result<(), ShopError> {
        let commands = settings
            .into_iter()
            .flat_map(|configure| [Configure::nothing(&configure.sku), configure])
            .collect();
        let mut rows = self.stock.configure_all(commands, tx).await?.into_iter();
        let mut changes = Vec::new();
        while let (Some(before), Some(after)) = (rows.next(), rows.next()) {
            changes.push(RowChange {
                before: before?,
                after: after?,
                earlier_counts: CountTimes::new(),
            });
        }
        self.record(tx, &changes, |_| None).await
    }

    /// Writes off the stock of deleted variants, and returns their rows as they were before.
    ///
    /// # Errors
    /// Those of [`Stock::write_off`](stanchion_stock::Stock::write_off).
    pub async fn write_off(
        &self,
        tx: &mut Tx,
        variants: &[Variant],
    ) -> Result<Vec<StockRow>, ShopError> {
        let deleted: Vec<_> = variants
            .iter()
            .map(|variant| DeletedVariant {
                id: variant.id,
                sku: variant.fields.sku.clone(),
                components: variant
                    .fields
                    .components
                    .iter()
                    .map(|part| part.sku.clone())
                    .collect(),
            })
            .collect();
        let changes = self.stock.write_off(&deleted, tx).await?;
        let described = variants
            .iter()
            .zip(&changes)
            .filter_map(|(variant, rows)| {
                describe(variant.product_id, rows, Some(rows.after.updated_at))
            })
            .collect();
        self.catalog.record_stock(tx, described).await?;
        Ok(changes.into_iter().map(|rows| rows.before).collect())
    }

    async fn record(
        &self,
        tx: &mut Tx,
        changes: &[RowChange],
        counted_at: fn(&StockRow) -> Option<Timestamp>,
    ) -> Result<(), ShopError> {
        if changes.is_empty() || !self.catalog.is_acting() {
            return Ok(());
        }
        let skus: Vec<_> = changes.iter().map(|rows| rows.after.sku.clone()).collect();
        let owners = self.catalog.ids_of_skus_in(tx, &skus).await?;
        let described = changes
            .iter()
            .filter_map(|rows| {
                let owner = owners.get(&rows.after.sku)?;
                describe(*owner, rows, counted_at(&rows.after))
            })
            .collect();
        Ok(self.catalog.record_stock(tx, described).await?)
    }
}
