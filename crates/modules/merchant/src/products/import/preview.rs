//! Adds quantities and names to the preview of a dry run.

use std::collections::HashMap;

use stanchion_catalog::CatalogError;
use stanchion_importer::{ImportError, ImportReport, ProductChange};
use stanchion_stock::{Count, Counted, DEFAULT_LOCATION, StockRow};

use super::Target;

impl Target {
    /// Records the counts that would change the stock.
    pub(super) async fn preview_quantities(
        &self,
        counts: &[Count],
        results: &[Counted],
    ) -> Result<(), CatalogError> {
        let skus = counts.iter().map(|count| count.sku.clone()).collect();
        let rows = self.products.shop.stock().rows(skus).await?;
        let mut rows: HashMap<_, _> = rows.iter().map(|row| (&row.sku, row)).collect();
        let empty = StockRow::default();
        for (count, result) in counts.iter().zip(results) {
            let Counted::Changed(new) = result else {
                continue;
            };
            let old = rows.insert(&count.sku, new).unwrap_or(&empty);
            let location = count.location();
            let quantity = quantity_field(location);
            let fields = [
                (
                    &*quantity,
                    old.on_hand_at(location),
                    new.on_hand_at(location),
                ),
                ("confirmed", old.confirmed, new.confirmed),
            ];
            for (field, old, new) in fields {
                if old != new {
                    self.preview.add_units(&count.sku, field, old, new);
                }
            }
        }
        Ok(())
    }

    /// Adds the changes to a report. Only a dry run has any.
    pub(super) async fn with_changes(
        &self,
        report: ImportReport,
    ) -> Result<ImportReport, ImportError> {
        let changes = self.changes().await.map_err(|error| ImportError {
            committed: report.summary,
            cause: error.into(),
        })?;
        Ok(ImportReport { changes, ..report })
    }

    /// Returns the changes, and looks up the names of the products of which only a quantity
    /// changes.
    async fn changes(&self) -> Result<Vec<ProductChange>, CatalogError> {
        let mut changes = self.preview.take();
        let nameless: Vec<_> = changes
            .iter_mut()
            .filter(|change| change.name.is_empty())
            .collect();
        if !nameless.is_empty() {
            let skus: Vec<_> = nameless.iter().map(|change| change.sku.as_str()).collect();
            let catalog = self.products.shop.catalog();
            let variants = catalog.variants_by_sku(&skus, false).await?;
            for (change, found) in nameless.into_iter().zip(variants) {
                change.name = found.map(|found| found.product.name).unwrap_or_default();
            }
        }
        Ok(changes)
    }
}

/// Returns the name under which a preview lists the units at a location.
pub(super) fn quantity_field(location: &str) -> String {
    match location {
        DEFAULT_LOCATION => "quantity".to_owned(),
        code => format!("quantity/{code}"),
    }
}
