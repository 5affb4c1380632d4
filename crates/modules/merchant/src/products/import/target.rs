//! Connects an import with the stock and the images.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use stanchion_catalog::{CatalogError, ImportedImages, Write};
use stanchion_guard::Switch;
use stanchion_importer::shop_file::{Format, Warning};
use stanchion_importer::{
    Gallery, ImportOptions, ImportReport, ImportTarget, Preview, StatedQuantity, StatedStock,
};
use stanchion_kernel::Uuid;
use stanchion_store::Tx;

use super::to_catalog;
use crate::Products;

/// The stock and the images of an import.
pub(super) struct Target {
    pub(super) products: Products,
    pub(super) dry_run: bool,
    pub(super) set_stock: bool,
    pub(super) can_write_stock: bool,
    pub(super) preview: Preview,
    warnings: Mutex<Vec<Warning>>,
    images: Mutex<ImportedImages>,
}

impl Target {
    pub(super) fn new(products: Products, options: &ImportOptions, can_write_stock: bool) -> Self {
        Self {
            products,
            dry_run: options.dry_run,
            set_stock: options.set_stock,
            can_write_stock,
            preview: Preview::default(),
            warnings: Mutex::default(),
            images: Mutex::default(),
        }
    }

    fn images(&self) -> MutexGuard<'_, ImportedImages> {
        self.images.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn warnings(&self) -> MutexGuard<'_, Vec<Warning>> {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds its warnings and images to the report of a file.
    pub(super) fn complete(&self, report: &mut ImportReport) {
        if let Some(file) = &mut report.file {
            file.warnings.append(&mut self.warnings());
            report.summary.images = (file.format != Format::Stanchion).then(|| *self.images());
        }
    }

    pub(super) fn warn(&self, new: Warning) {
        let mut warnings = self.warnings();
        match warnings.iter_mut().find(|warning| warning.kind == new.kind) {
            Some(known) => known.count += new.count,
            None => warnings.push(new),
        }
    }
}

#[async_trait]
impl ImportTarget for Target {
    fn check(&self) -> io::Result<()> {
        // Only a refusal counts as a request that depends on the switch.
        let switches = &self.products.shop.host().guard.mitigations;
        if switches.switch(&Switch::ReadOnly).is_enabled {
            self.products
                .shop
                .check_writable()
                .map_err(io::Error::other)?;
        }
        Ok(())
    }

    fn preview(&self) -> &Preview {
        &self.preview
    }

    async fn cleared_skus(
        &self,
        write: &Write,
        stocks: &[&StatedStock],
    ) -> Result<Vec<String>, CatalogError> {
        self.foresee_cleared_skus(write, stocks).await
    }

    async fn store(
        &self,
        write: Arc<[Write]>,
        stocks: &[&StatedStock],
    ) -> Result<bool, CatalogError> {
        self.store_with_stock(write, stocks).await
    }

    async fn first_stock(&self, tx: &mut Tx, stocks: &[&StatedStock]) -> Result<(), CatalogError> {
        self.set_first_stock(tx, stocks).await
    }

    async fn later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError> {
        self.set_later_stock(stocks).await
    }

    async fn has_quantities(&self, stocks: &[&StatedStock]) -> Result<Vec<bool>, CatalogError> {
        // The result would reveal the stock to a caller who may only edit the catalog.
        if !self.can_write_stock {
            return Ok(vec![false; stocks.len()]);
        }
        let skus: Vec<_> = stocks.iter().map(|stock| stock.sku.clone()).collect();
        let rows = self.products.shop.stock().rows(skus).await?;
        let rows: HashMap<_, _> = rows.iter().map(|row| (&row.sku, row)).collect();
        let results = stocks.iter().map(|stock| {
            let row = rows.get(&stock.sku);
            let on_hand = row.map_or(0, |row| row.on_hand);
            let confirmed = row.map_or(0, |row| row.confirmed);
            stock.quantity.is_none_or(|quantity| match quantity {
                StatedQuantity::Available(units) => units == on_hand - confirmed,
                StatedQuantity::OnHand { units, .. } => units.max(0) == on_hand,
            })
        });
        Ok(results.collect())
    }

    async fn link_images(&self, galleries: &[(u64, Uuid, &Gallery)]) -> Result<(), CatalogError> {
        let pairs: Vec<_> = galleries
            .iter()
            .map(|&(_, id, gallery)| (id, gallery))
            .collect();
        let stated = self.products.state_images(&pairs, self.dry_run).await;
        let stated = stated.map_err(to_catalog)?;
        *self.images() += stated.images;
        for (product, count) in stated.skipped {
            if let Some((line, _, gallery)) = galleries.iter().find(|(_, id, _)| *id == product) {
                let example = format!("{} images", gallery.images.len());
                self.warn(Warning {
                    count,
                    ..Warning::new("skipped_images", *line, &example)
                });
            }
        }
        Ok(())
    }
}
