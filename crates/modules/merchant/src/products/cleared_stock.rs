//! Foresees the quantities that a write sets to 0 by turning tracking on.
//!
//! Only the stock knows which shelves have not been counted since units were shipped untracked. So
//! it clears them in a transaction that is rolled back.

use std::collections::HashMap;
use std::iter::zip;

use stanchion_catalog::Write;
use stanchion_shop::ShopError;
use stanchion_stock::{Configure, DEFAULT_LOCATION, StockRow};

use super::Products;

/// The units of one variant that a write would take off sale.
pub(super) struct ClearedStock {
    /// The SKU after the write.
    pub(super) sku: String,
    /// The locations, each with its units on hand.
    pub(super) shelves: Vec<(String, i64)>,
}

impl Products {
    /// Lists the variants that would lose units. It briefly locks the stock of those that have
    /// units and become tracked.
    pub(super) async fn foresee_cleared_stock(
        &self,
        write: &Write,
    ) -> Result<Vec<ClearedStock>, ShopError> {
        let mut new_skus = HashMap::new();
        for variant in write.variants.iter().filter(|new| new.starts_tracking()) {
            let sku = &variant.fields.sku;
            new_skus.insert(variant.former_sku().unwrap_or(sku).to_owned(), sku);
        }
        if new_skus.is_empty() {
            return Ok(Vec::new());
        }
        let stock = self.shop.stock();
        let rows = stock.rows(new_skus.keys().cloned().collect()).await?;
        let stocked = rows.into_iter().filter(StockRow::has_units);
        let skus: Vec<_> = stocked.map(|row| row.sku).collect();
        if skus.is_empty() {
            return Ok(Vec::new());
        }
        let reads = || skus.iter().map(|sku| Configure::nothing(sku)).collect();
        let mut tx = self.shop.begin().await?;
        let before = stock.configure_all(reads(), &mut tx).await?;
        stock.clear_outdated_quantities(&skus, &mut tx).await?;
        let after = stock.configure_all(reads(), &mut tx).await?;
        tx.rollback().await?;
        let mut cleared = Vec::new();
        for (sku, rows) in zip(&skus, zip(before, after)) {
            // Only a bundle is refused, which has no units.
            if let (Ok(before), Ok(after)) = rows {
                cleared.push(ClearedStock {
                    sku: new_skus[sku].clone(),
                    shelves: emptied_shelves(&before, &after),
                });
            }
        }
        cleared.retain(|variant| !variant.shelves.is_empty());
        Ok(cleared)
    }
}

fn emptied_shelves(before: &StockRow, after: &StockRow) -> Vec<(String, i64)> {
    let others = before.elsewhere.keys().map(String::as_str);
    others
        .chain([DEFAULT_LOCATION])
        .filter(|code| after.on_hand_at(code) < before.on_hand_at(code))
        .map(|code| (code.to_owned(), before.on_hand_at(code)))
        .collect()
}
