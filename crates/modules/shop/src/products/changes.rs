//! Changes of a product that reach its stock: another SKU, other components, and the deletion.
//!
//! A bundle is recorded twice: as `components` of its product, which clients edit, and in its stock row, which sales lock. Both are
//! written here, in one transaction.
//!
//! An edit of a kit locks the kit and then its tent, whereas a new SKU for the tent locks the tent and then the kit. So all these changes
//! first take one common lock. Sales and other edits never need it.

use serde_json::json;
use stanchion_catalog::{
    CatalogError, Component, Edit, FieldError, NewProduct, Precondition, Product,
};
use stanchion_kernel::Uuid;
use stanchion_stock::{Configure, Count, Line};
use stanchion_store::Tx;
use stanchion_store::query::Query;

use super::import::applied;
use super::{ATTEMPTS, Products, WriteOff};
use crate::error::ShopError;

const LOCK: &str = "SELECT 1
    FROM pg_advisory_xact_lock(hashtextextended('stanchion bundles', 0)) --? postgres";

/// The result of a change.
pub(crate) struct Changed {
    /// The product afterwards; `None` if it is deleted.
    pub(crate) product: Option<Product>,
    /// Ids of the bundles in which its SKU was replaced.
    pub(crate) bundles: Vec<Uuid>,
}

/// Whether an edit can change the SKU or the components of a product. Without the `current` product, every replacement can.
pub(super) fn reaches_stock(edit: &Edit, current: Option<&Product>) -> bool {
    match edit {
        Edit::Patch(patch) => patch.get("sku").is_some() || patch.get("components").is_some(),
        Edit::Replace(new) => current
            .is_none_or(|product| product.sku != new.sku || product.components != new.components),
    }
}

impl Products {
    /// Creates a product in a transaction, and records its components in the stock.
    pub(super) async fn create_in(
        &self,
        tx: &mut Tx,
        new: NewProduct,
    ) -> Result<Product, ShopError> {
        if new.components.is_empty() {
            return Ok(self.catalog().create(Some(tx), new).await?);
        }
        lock_bundles(tx).await?;
        let product = self.catalog().create(Some(tx), new).await?;
        self.record_components(tx, &product).await?;
        Ok(product)
    }

    /// Changes a product, or deletes it without an edit. The caller applies the write to the cache.
    pub(crate) async fn change_product(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Option<Edit>,
        write_off: WriteOff,
    ) -> Result<Changed, ShopError> {
        self.change_and_count(id, precondition, edit, write_off, None)
            .await
    }

    /// Like [`Products::change_product`]. The same transaction applies a count to the SKU that a patch gives the product.
    pub(super) async fn change_and_count(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Option<Edit>,
        write_off: WriteOff,
        count: Option<&Count>,
    ) -> Result<Changed, ShopError> {
        let mut attempts = 1..ATTEMPTS;
        loop {
            match self
                .try_change(id, precondition, edit.clone(), write_off, count)
                .await
            {
                Err(error) if error.is_conflict() && attempts.next().is_some() => {
                    tracing::debug!(%error, "retrying a product change");
                }
                outcome => return outcome,
            }
        }
    }

    async fn try_change(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Option<Edit>,
        write_off: WriteOff,
        count: Option<&Count>,
    ) -> Result<Changed, ShopError> {
        let catalog = self.catalog();
        let mut tx = self.begin().await?;
        // Most replacements keep the SKU and the components, and need not wait for the common lock.
        if let Some(edit @ Edit::Replace(_)) = &edit {
            if !reaches_stock(edit, Some(&catalog.lock_product(&mut tx, id).await?)) {
                let product = Some(
                    catalog
                        .update(Some(&mut tx), id, precondition, edit.clone())
                        .await?,
                );
                tx.commit().await?;
                return Ok(Changed {
                    product,
                    bundles: Vec::new(),
                });
            }
            tx.rollback().await?;
            tx = self.begin().await?;
        }
        lock_bundles(&mut tx).await?;
        let before = catalog.lock_product(&mut tx, id).await?;
        let changed = self
            .change_locked(&mut tx, &before, precondition, edit, write_off)
            .await?;
        if let Some((count, product)) = count.zip(changed.product.as_ref()) {
            let counts = [Count {
                sku: product.sku.clone(),
                ..count.clone()
            }];
            let counted = self.stock().count(&counts, Some("import"), Some(&mut tx));
            counted.await?.into_iter().try_for_each(applied)?;
        }
        tx.commit().await?;
        let sku = changed.product.as_ref().map(|product| product.sku.as_str());
        if sku != Some(&before.sku) {
            self.0
                .statuses
                .remove([before.sku.as_str()].into_iter().chain(sku));
        }
        Ok(changed)
    }

    /// Changes or deletes a product, and its stock with it. The transaction must hold the common lock and that of the product.
    pub(super) async fn change_locked(
        &self,
        tx: &mut Tx,
        before: &Product,
        precondition: &Precondition,
        edit: Option<Edit>,
        write_off: WriteOff,
    ) -> Result<Changed, ShopError> {
        let catalog = self.catalog();
        let id = before.id;
        let product = match edit {
            Some(edit) => Some(catalog.update(Some(tx), id, precondition, edit).await?),
            None => catalog
                .delete(Some(tx), id, precondition)
                .await
                .map(|_| None)?,
        };
        let sku = product.as_ref().map(|product| product.sku.as_str());
        let mut bundles = Vec::new();
        if sku != Some(&before.sku) {
            if let Some(sku) = sku {
                bundles = self.rename_component(tx, &before.sku, sku).await?;
            }
            self.move_stock(tx, &before.sku, sku, write_off).await?;
        }
        // Unreadable components are read as none.
        if let Some(product) = product.as_ref().filter(|product| {
            product.components != before.components || !before.unreadable.is_empty()
        }) {
            self.record_components(tx, product).await?;
        }
        Ok(Changed { product, bundles })
    }

    /// Moves the stock of a SKU to another one, or writes it off.
    async fn move_stock(
        &self,
        tx: &mut Tx,
        from: &str,
        to: Option<&str>,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let stock = self.stock();
        let Some(to) = to else {
            return write_off.check(stock.rename(from, None, tx).await?);
        };
        if write_off == WriteOff::Forbidden {
            // Without settings, this reads the row under its lock, and sees whether this transaction has already moved its units away.
            let unchanged = Configure {
                sku: to.to_owned(),
                ..Configure::default()
            };
            write_off.check(stock.configure(unchanged, Some(tx)).await?)?;
        }
        stock.rename(from, Some(to), tx).await?;
        Ok(())
    }

    /// Checks that the components of a product exist, and writes them to its stock row.
    async fn record_components(&self, tx: &mut Tx, product: &Product) -> Result<(), ShopError> {
        let skus: Vec<_> = product
            .components
            .iter()
            .map(|component| component.sku.as_str())
            .collect();
        let known = self.catalog().lock_skus(tx, &skus, true).await?;
        let unknown = skus
            .iter()
            .enumerate()
            .filter(|(_, sku)| !known.iter().any(|other| other == *sku));
        let errors: Vec<_> = unknown
            .map(|(at, sku)| FieldError {
                pointer: format!("/components/{at}/sku"),
                message: format!(
                    "must be the SKU of an existing product, but no product has `{sku}`"
                ),
            })
            .collect();
        if !errors.is_empty() {
            return Err(CatalogError::Invalid(errors).into());
        }
        let line = |component: &Component| Line {
            sku: component.sku.clone(),
            quantity: component.quantity,
        };
        let lines = product.components.iter().map(line).collect();
        self.stock()
            .set_components(&product.sku, lines, Some(tx))
            .await?;
        Ok(())
    }

    /// Replaces a SKU in the products of its bundles, and returns their ids.
    async fn rename_component(
        &self,
        tx: &mut Tx,
        old: &str,
        new: &str,
    ) -> Result<Vec<Uuid>, ShopError> {
        let catalog = self.catalog();
        let mut ids = Vec::new();
        for sku in self.stock().bundles_of(old, tx).await? {
            // The common lock keeps its SKU as it is, so its id can be read outside of the transaction.
            let Some(Product { id, .. }) = catalog
                .products_by_sku(&[&sku], usize::MAX)
                .await?
                .pop()
                .flatten()
            else {
                continue;
            };
            // This transaction may have renamed another of its components.
            let mut bundle = catalog.lock_product(tx, id).await?;
            bundle
                .components
                .iter_mut()
                .filter(|component| component.sku == old)
                .for_each(|component| new.clone_into(&mut component.sku));
            let edit = Edit::Patch(json!({"components": bundle.components}));
            ids.push(
                catalog
                    .update(Some(tx), bundle.id, &Precondition::Exists, edit)
                    .await?
                    .id,
            );
        }
        Ok(ids)
    }
}

pub(super) async fn lock_bundles(tx: &mut Tx) -> Result<(), ShopError> {
    Query::new("product_lock_bundles", LOCK)
        .run_in(tx, |_| Ok(()))
        .await?;
    Ok(())
}
