//! The rules for a change that ends the stock of a SKU.

use std::collections::HashSet;

use stanchion_catalog::Product;
use stanchion_stock::{ReservationFilter, State, StockRow};
use stanchion_web::auth::{Caller, Scope};

use super::Products;
use crate::error::ShopError;

/// Number of orders that a deletion reads at once.
const ORDER_PAGE: u32 = 1_000;

/// Permission to write off units: those of a deleted product, or those that an earlier product has left at a product's new SKU.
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

    /// Checks a row that the transaction has locked, so that no delivery can arrive between the check and the commit.
    pub(super) fn check(self, row: StockRow) -> Result<(), ShopError> {
        if self == Self::Forbidden && row.has_units() {
            return Err(ShopError::WriteOffForbidden(row.sku));
        }
        Ok(())
    }
}

impl Products {
    /// Checks that no order is waiting for the bundles and untracked products among these. The stock refuses for all other products.
    ///
    /// Their stock rows do not count orders, so this reads all unshipped ones, without a lock. An order that is confirmed meanwhile can
    /// still ship, because a line records its components.
    pub(super) async fn check_shipped(
        &self,
        deleted: impl IntoIterator<Item = &Product>,
    ) -> Result<(), ShopError> {
        let skus: HashSet<&str> = deleted
            .into_iter()
            .filter(|product| !product.track_stock || !product.components.is_empty())
            .map(|product| product.sku.as_str())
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
