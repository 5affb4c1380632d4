//! The rules for a change that ends the stock of a SKU.

use std::collections::HashSet;

use stanchion_catalog::{CatalogError, Precondition, Product, Variant};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_stock::{ReservationFilter, State, StockRow};
use stanchion_store::Tx;
use stanchion_web::auth::{Caller, Scope};

use super::save::lock_bundles;
use super::{Products, retried};

/// Number of orders that a deletion reads at once.
const ORDER_PAGE: u32 = 1_000;

/// Permission to write off units: those of a deleted variant, or those that an earlier variant has
/// left at a variant's new SKU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOff {
    /// The units are written off.
    Allowed,
    /// The change fails with [`ShopError::WriteOffForbidden`] if there are any units.
    Forbidden,
}

impl WriteOff {
    pub(crate) fn of(caller: &Caller) -> Self {
        if caller.scopes.allows(Scope::StockWrite) {
            Self::Allowed
        } else {
            Self::Forbidden
        }
    }

    /// Checks a row that the transaction has locked, so that no delivery can arrive between the
    /// check and the commit.
    pub(super) fn check(self, row: StockRow) -> Result<(), ShopError> {
        if self == Self::Forbidden && row.has_units() {
            return Err(ShopError::WriteOffForbidden(row.sku));
        }
        Ok(())
    }
}

impl Products {
    pub(super) async fn delete_with_stock(
        &self,
        id: Uuid,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let read = self.shop.catalog().stored_product(id).await?;
        let read = read.ok_or(CatalogError::NotFound)?;
        self.check_shipped(&read.variants).await?;
        retried(|| async {
            let mut tx = self.shop.begin().await?;
            let variants = self
                .delete_in(&mut tx, &read, precondition, write_off)
                .await?;
            tx.commit().await?;
            self.forget_statuses(&variants);
            Ok(())
        })
        .await
    }

    /// Deletes a product that was `read` without a lock, and ends its stock. Returns its variants.
    pub(super) async fn delete_in(
        &self,
        tx: &mut Tx,
        read: &Product,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<Vec<Variant>, ShopError> {
        let catalog = self.shop.catalog();
        let is_bundle = |variant: &Variant| !variant.fields.components.is_empty();
        if read.variants.iter().any(is_bundle) {
            lock_bundles(tx).await?;
        }
        let mut product = catalog.lock_product(tx, read.id).await?;
        precondition.check_unchanged(&product)?;
        catalog.delete(tx, &product).await?;
        // A component cannot be deleted before its bundle.
        product.variants.sort_by_key(|variant| !is_bundle(variant));
        for row in self.shop.write_off(tx, &product.variants).await? {
            write_off.check(row)?;
        }
        Ok(product.variants)
    }

    /// Checks that no order is waiting for the bundles and untracked variants among these. The
    /// stock refuses for all others.
    ///
    /// Their stock rows do not count orders, so this reads all unshipped ones, without a lock. An
    /// order that is confirmed meanwhile can still ship, because a line records its components.
    pub(super) async fn check_shipped(&self, deleted: &[Variant]) -> Result<(), ShopError> {
        let skus: HashSet<&str> = deleted
            .iter()
            .map(|variant| &variant.fields)
            .filter(|fields| !fields.track_stock || !fields.components.is_empty())
            .map(|fields| fields.sku.as_str())
            .collect();
        if skus.is_empty() {
            return Ok(());
        }
        let filter = ReservationFilter {
            state: Some(State::Confirmed),
            ..ReservationFilter::default()
        };
        let mut cursor = None;
        loop {
            let page = self
                .shop
                .stock()
                .reservations(&filter, cursor, ORDER_PAGE)
                .await?;
            let lines = page.items.iter().flat_map(|order| &order.lines);
            let unshipped = lines
                .filter(|line| line.fulfilled < line.quantity)
                .flat_map(|line| line.components.iter().chain([line]))
                .find(|line| skus.contains(line.sku.as_str()));
            if let Some(line) = unshipped {
                return Err(ShopError::Unshipped(line.sku.clone()));
            }
            cursor = page.next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }
}
