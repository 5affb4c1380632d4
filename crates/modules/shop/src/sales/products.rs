use stanchion_catalog::{CatalogError, Edit, Precondition, Product};
use stanchion_kernel::Uuid;

use super::{ATTEMPTS, Sales, is_conflict};
use crate::AppError;

impl Sales {
    /// Changes a product. If its SKU changes, its stock moves to the new SKU in the same transaction.
    ///
    /// # Errors
    /// [`Reserved`](stanchion_stock::StockError::Reserved) if the SKU would change while units are reserved; errors of
    /// [`Catalog::update`](stanchion_catalog::backend::CatalogStore::update) and of the stock.
    pub async fn update_product(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
    ) -> Result<Product, AppError> {
        // On SQLite, an update without a shared transaction is faster, because it shares its commit with other writes.
        if matches!(&edit, Edit::Patch(patch) if patch.get("sku").is_none()) {
            return Ok(self.catalog.update(None, id, precondition, edit).await?);
        }
        let updated = self.change_product(id, precondition, Some(edit)).await?;
        updated.ok_or_else(|| CatalogError::NotFound.into())
    }

    /// Deletes a product and writes off its stock in the same transaction.
    ///
    /// # Errors
    /// [`Reserved`](stanchion_stock::StockError::Reserved) while units are reserved; errors of
    /// [`Catalog::delete`](stanchion_catalog::backend::CatalogStore::delete) and of the stock.
    pub async fn delete_product(
        &self,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<(), AppError> {
        self.change_product(id, precondition, None).await.map(drop)
    }

    /// Changes a product, or deletes it without an edit.
    async fn change_product(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Option<Edit>,
    ) -> Result<Option<Product>, AppError> {
        let mut attempts = 1..ATTEMPTS;
        loop {
            match self.try_change(id, precondition, edit.clone()).await {
                Err(error) if is_conflict(&error) && attempts.next().is_some() => {
                    tracing::debug!(%error, "repeating a change of a product");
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
    ) -> Result<Option<Product>, AppError> {
        let mut tx = self.begin().await?;
        let before = self.catalog.lock_product(&mut tx, id).await?;
        let after = match edit {
            Some(edit) => {
                let update = self.catalog.update(Some(&mut tx), id, precondition, edit);
                Some(update.await?)
            }
            None => {
                let delete = self.catalog.delete(Some(&mut tx), id, precondition);
                delete.await?;
                None
            }
        };
        let sku = after.as_ref().map(|product| product.sku.as_str());
        if sku == Some(&before.sku) {
            tx.commit().await?;
            return Ok(after);
        }
        self.stock.transfer(&before.sku, sku, &mut tx).await?;
        tx.commit().await?;
        let changed = [before.sku.as_str()].into_iter().chain(sku);
        self.statuses.remove(changed);
        Ok(after)
    }
}
