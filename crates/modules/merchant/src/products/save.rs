//! Writes a product together with its effects on the stock and the images, all or nothing.
//!
//! Most edits concern only the catalog. They read the product without a lock, and write it in a
//! shared transaction if it is still the same. All others, and an edit that has lost that race,
//! lock the product and plan their change again.
//!
//! A bundle is recorded twice: as `components` of its variant, which clients edit, and in its stock
//! row, which sales lock. An edit of a kit locks the kit and then its tent, whereas a new SKU for
//! the tent locks the tent and then the kit. So changes of bundles and of SKUs first take one
//! common lock. Sales and other edits never need it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use stanchion_catalog::{
    CatalogError, Component, FieldError, Precondition, Product, ProductEdit, ProductKey, Saved,
    VariantWrite, Write,
};
use stanchion_images::delete_images;
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_stock::{Configure, Count, Line};
use stanchion_store::query::Query;
use stanchion_store::{StoreError, Tx};
use stanchion_storefront::Written;

pub(super) use self::counts::Counts;
pub(crate) use self::counts::VariantCount;
use super::import::applied;
use super::{Products, WriteOff, retried};

mod counts;

/// The result of a write.
pub(crate) struct Stored {
    pub(crate) saved: Saved,
    /// Ids of the other products in whose bundles a SKU was replaced.
    pub(crate) bundles: Vec<Uuid>,
}

/// What an edit does to one state of a product.
struct Plan {
    /// `None` if the catalog stays as it is.
    write: Option<Arc<[Write]>>,
    counts: Counts,
}

impl Products {
    /// Applies an edit. Returns the product afterwards, and the changes for the cache.
    pub(super) async fn save(
        &self,
        key: ProductKey<'_>,
        edit: &ProductEdit,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<(Product, Written), ShopError> {
        let catalog = self.shop.catalog();
        let markets = self.markets_for(edit).await?;
        let locales = self.locales_for(edit).await?;
        let plan = |current: &Product| {
            let now = self.shop.host().clock.now();
            let input = edit.apply_in(&markets, &locales, Some(current), precondition, now)?;
            let counts = Counts::of(edit, &input)?;
            let write = catalog.prepare(Some(current), input)?;
            if let Some(write) = &write {
                write.check_conversions(&markets, current.currency())?;
                if !edit.force {
                    write.check_running_sales(&markets, current.currency(), now)?;
                }
            }
            let write = write.map(|write| Arc::from([write]));
            Ok::<_, CatalogError>(Plan { write, counts })
        };
        let read = catalog.find_stored_product(key).await?;
        let mut read = read.ok_or(CatalogError::NotFound)?;
        let images = edit.removed_images(&read)?;
        read.drop_images(&images);
        let first = plan(&read)?;
        let needs_lock = !first.counts.is_empty() || !images.is_empty();
        match &first.write {
            None if !needs_lock => {
                let written = Written::from(&read);
                return Ok((read, written));
            }
            Some(writes) if !needs_lock && !writes[0].reaches_stock() => {
                if let Some((saved, _)) = self.shared.writes.write(&writes[0], None).await? {
                    self.forget_statuses(&read.variants);
                    let product = writes[0].applied_to(Some(read), saved);
                    let written = Written {
                        is_complete: !writes[0].state.concerns_bundles,
                        ..Written::from(&product)
                    };
                    return Ok((product, written));
                }
            }
            Some(writes) => self.check_shipped(&writes[0].removed).await?,
            None => {}
        }
        let mut writes = first.write.iter();
        let changes_bundles = writes.any(|writes| writes[0].may_change_bundles());
        let (product, bundles) = retried(|| async {
            let mut tx = self.shop.begin().await?;
            if changes_bundles {
                lock_bundles(&mut tx).await?;
            }
            if !images.is_empty() {
                let locked = catalog.lock_images(&mut tx, read.id).await?;
                let images = edit.removed_images(locked.product())?;
                delete_images(catalog, &mut tx, locked, &images).await?;
            }
            let mut product = catalog.lock_product(&mut tx, read.id).await?;
            let Plan { write, counts } = plan(&product)?;
            let mut bundles = Vec::new();
            if let Some(writes) = &write {
                let stored = self.write_in(&mut tx, writes, write_off).await?;
                let stored = stored.ok_or_else(stale)?;
                product = writes[0].applied_to(Some(product), stored.saved);
                bundles = stored.bundles;
            } else if !counts.changed.is_empty() {
                product.revision = catalog.touch(&mut tx, &product).await?;
            }
            // Buyers of these SKUs wait from here until the commit.
            counts.apply(&self.shop, &mut tx).await?;
            if !counts.changed.is_empty() {
                catalog
                    .note_saved_quantities(&mut tx, &product, &counts.changed, precondition)
                    .await?;
            }
            if let Some(writes) = &write {
                self.start_tracking(&mut tx, &writes[0]).await?;
            }
            tx.commit().await?;
            Ok((product, bundles))
        })
        .await?;
        self.forget_statuses(&read.variants);
        let written = Written {
            ids: Some([&[product.id], &bundles[..]].concat()),
            ..Written::from(&product)
        };
        Ok((product, written))
    }

    /// Writes one product of an import, and applies `counts` to its SKUs. Returns `None` if the
    /// product has changed since it was read. The caller applies the write to the cache.
    pub(crate) async fn store(
        &self,
        writes: Arc<[Write]>,
        counts: &[Count],
        write_off: WriteOff,
    ) -> Result<Option<Stored>, ShopError> {
        let write = &writes[0];
        self.check_shipped(&write.removed).await?;
        let stored = retried(|| async {
            let mut tx = self.shop.begin().await?;
            let Some(stored) = self.write_in(&mut tx, &writes, write_off).await? else {
                return Ok(None);
            };
            if !counts.is_empty() {
                let counted = self.shop.count(&mut tx, counts, "import").await?;
                counted.into_iter().try_for_each(applied)?;
            }
            self.start_tracking(&mut tx, write).await?;
            tx.commit().await?;
            Ok(Some(stored))
        })
        .await?;
        self.forget_statuses(&write.removed);
        let renamed = write.variants.iter().filter_map(VariantWrite::former_sku);
        self.shop.status_cache().remove(renamed);
        Ok(stored)
    }

    /// Creates one product in a transaction, with its bundles and its first stock.
    pub(super) async fn create_in(
        &self,
        tx: &mut Tx,
        writes: &Arc<[Write]>,
        counts: &Counts,
    ) -> Result<Product, ShopError> {
        let stored = self.write_in(tx, writes, WriteOff::Forbidden).await?;
        counts.apply(&self.shop, tx).await?;
        Ok(writes[0].applied_to(None, stored.ok_or_else(stale)?.saved))
    }

    /// Writes one product, and makes the stock follow. Returns `None` if the product has changed
    /// since it was read.
    pub(super) async fn write_in(
        &self,
        tx: &mut Tx,
        writes: &Arc<[Write]>,
        write_off: WriteOff,
    ) -> Result<Option<Stored>, ShopError> {
        let write = &writes[0];
        let stock = self.shop.stock();
        if write.may_change_bundles() {
            lock_bundles(tx).await?;
        }
        let mut saved = self
            .shop
            .catalog()
            .write(Some(tx), Arc::clone(writes))
            .await?;
        let Some(saved) = saved.pop().flatten() else {
            return Ok(None);
        };
        let mut changed: Vec<_> = write.variants.iter().collect();
        changed.retain(|variant| variant.changes_components());
        // An adjustment locks a variant and then its stock row, so the components are locked before
        // any stock.
        let mut skus = Vec::new();
        for variant in &changed {
            skus.extend(variant.fields.components.iter().map(|part| &*part.sku));
        }
        let known = if skus.is_empty() {
            Vec::new()
        } else {
            self.shop.catalog().lock_skus(tx, &skus, true).await?
        };
        self.check_keeps_limits(Some(tx), write).await?;
        let bundles = self.rename_components(tx, write).await?;
        // A bundle must let go of a component before that can be removed, or become a bundle
        // itself.
        changed.sort_by_key(|variant| !variant.fields.components.is_empty());
        if !write.removed.is_empty() {
            for before in changed.iter().filter_map(|variant| variant.before.as_ref()) {
                stock
                    .set_components(&before.sku, Vec::new(), Some(tx))
                    .await?;
            }
        }
        for row in self.shop.write_off(tx, &write.removed).await? {
            write_off.check(row)?;
        }
        for variant in &write.variants {
            if let Some(from) = variant.former_sku() {
                self.move_stock(tx, from, &variant.fields.sku, write_off)
                    .await?;
            }
        }
        for variant in changed {
            self.record_components(tx, variant, &known).await?;
        }
        Ok(Some(Stored { saved, bundles }))
    }

    /// Gives unshipped orders their units of the variants that are tracked from now on, or that
    /// now consist of others, and clears the quantities that untracked shipments have outdated.
    /// Before the counts of the same transaction, this would announce a shortage that never exists.
    pub(super) async fn start_tracking(&self, tx: &mut Tx, write: &Write) -> Result<(), ShopError> {
        let tracked: Vec<_> = write
            .variants
            .iter()
            .filter(|variant| variant.starts_tracking() || becomes_bundle_untracked(variant))
            .map(|variant| variant.fields.sku.clone())
            .collect();
        if !tracked.is_empty() {
            let stock = self.shop.stock();
            stock.start_counting(&tracked, tx).await?;
            stock.clear_outdated_quantities(&tracked, tx).await?;
        }
        Ok(())
    }

    async fn move_stock(
        &self,
        tx: &mut Tx,
        from: &str,
        to: &str,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let stock = self.shop.stock();
        if write_off == WriteOff::Forbidden {
            // Only a read in this transaction sees whether it has already moved these units away.
            write_off.check(stock.configure(Configure::nothing(to), Some(tx)).await?)?;
        }
        stock.rename(from, Some(to), tx).await?;
        Ok(())
    }

    /// Checks that the components of a variant are among the `known` SKUs, and writes them to its
    /// stock row.
    async fn record_components(
        &self,
        tx: &mut Tx,
        variant: &VariantWrite,
        known: &[String],
    ) -> Result<(), ShopError> {
        let components = &variant.fields.components;
        let mut errors = Vec::new();
        for (at, Component { sku, .. }) in components.iter().enumerate() {
            if !known.contains(sku) {
                errors.push(FieldError::new(
                    format!("{}/components/{at}/sku", variant.pointer),
                    format!("must be the SKU of an existing variant, but no variant has `{sku}`"),
                ));
            }
        }
        FieldError::none_in(errors)?;
        let line = |component: &Component| Line {
            sku: component.sku.clone(),
            quantity: component.quantity,
        };
        let lines = components.iter().map(line).collect();
        self.shop
            .stock()
            .set_components(&variant.fields.sku, lines, Some(tx))
            .await?;
        Ok(())
    }

    /// Gives the bundles of other products the new SKUs of their components, and returns the ids of
    /// these products.
    async fn rename_components(&self, tx: &mut Tx, write: &Write) -> Result<Vec<Uuid>, ShopError> {
        let catalog = self.shop.catalog();
        let mut new_skus = HashMap::new();
        let mut bundles = Vec::new();
        for variant in &write.variants {
            if let Some(previous) = variant.former_sku() {
                new_skus.insert(previous, &variant.fields.sku);
                bundles.extend(self.shop.stock().bundles_of(previous, tx).await?);
            }
        }
        if bundles.is_empty() {
            return Ok(Vec::new());
        }
        let owners = catalog.ids_of_skus_in(tx, &bundles).await?;
        let mut ids: BTreeSet<_> = owners.into_values().collect();
        ids.remove(&write.id);
        for id in &ids {
            let product = catalog.lock_product(tx, *id).await?;
            product.check_readable().map_err(CatalogError::from)?;
            let mut input = product.to_input();
            let variants = input.variants.iter_mut();
            for component in variants.flat_map(|variant| &mut variant.fields.components) {
                if let Some(sku) = new_skus.get(component.sku.as_str()) {
                    component.sku.clone_from(sku);
                }
            }
            if let Some(renamed) = catalog.prepare(Some(&product), input)? {
                catalog.write(Some(tx), Arc::from([renamed])).await?;
            }
        }
        Ok(ids.into_iter().collect())
    }
}

/// Whether an untracked variant becomes a bundle. Unlike a tracked one, it can have open orders.
fn becomes_bundle_untracked(variant: &VariantWrite) -> bool {
    let before = variant.before.as_ref();
    !variant.fields.components.is_empty()
        && before.is_some_and(|before| !before.track_stock && before.components.is_empty())
}

/// The error for a write that was skipped because its product has another version.
pub(super) fn stale() -> StoreError {
    StoreError::Conflict("the product has changed".into())
}

pub(super) async fn lock_bundles(tx: &mut Tx) -> Result<(), ShopError> {
    Query::advisory_lock("product_lock_bundles", "stanchion bundles")
        .run_in(tx, |_| Ok(()))
        .await?;
    Ok(())
}
