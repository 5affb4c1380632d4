mod replays;

use std::sync::Arc;

use stanchion_catalog::{CatalogError, Status};
use stanchion_kernel::Uuid;
use stanchion_stock::{
    Adjust, Lines, Refusal, Reservation, Reserve, SetLowStock, Short, Stock, StockError, StockRow,
};
use stanchion_store::idempotency::IdempotencyKey;

use crate::error::ShopError;
use crate::products::{ATTEMPTS, Products};
pub use replays::KeyLookup;
use replays::Replays;

/// Changes of stock and reservations. Cheap to clone.
///
/// Every change fails with [`ShopError::SwitchedOff`] while the switch `read-only` is enabled. The status of a product is cached for at
/// most 500 ms: an archived product can be sold for this time.
#[derive(Clone, Debug)]
pub struct Sales {
    products: Products,
    stock: Stock,
    replays: Arc<Replays>,
}

impl Sales {
    /// Sells these products.
    #[must_use]
    pub fn new(products: Products) -> Self {
        let stock = products.stock().clone();
        Self {
            replays: Arc::new(Replays::new(stock.clone())),
            products,
            stock,
        }
    }

    /// Returns whether a product with any status has this SKU.
    ///
    /// # Errors
    /// Errors of the catalog.
    pub async fn has_product(&self, sku: &str) -> Result<bool, CatalogError> {
        Ok(self.products.statuses(&[sku]).await? != [None])
    }

    /// Changes the number of units on hand of an existing product. The product is locked, so that it cannot be deleted or get another
    /// SKU at the same time.
    ///
    /// # Errors
    /// [`ShopError::UnknownSkus`], errors of the stock.
    pub async fn adjust(&self, mut adjust: Adjust) -> Result<StockRow, ShopError> {
        self.products.check_writable()?;
        // An attempt with the same key finds the outcome of a lost commit.
        adjust.key.get_or_insert_with(|| self.stock.new_key());
        let mut attempts = 1..ATTEMPTS;
        loop {
            match self.try_adjust(adjust.clone()).await {
                Err(error)
                    if (error.is_conflict() || error.is_lost()) && attempts.next().is_some() =>
                {
                    tracing::debug!(%error, "repeating a stock adjustment");
                }
                outcome => return outcome,
            }
        }
    }

    async fn try_adjust(&self, adjust: Adjust) -> Result<StockRow, ShopError> {
        let mut tx = self.products.begin().await?;
        if self
            .products
            .catalog()
            .lock_sku(&mut tx, &adjust.sku)
            .await?
        {
            let adjusted = self.stock.adjust(adjust, Some(&mut tx)).await;
            // A retry with the same key also gets a refusal again.
            if matches!(adjusted, Ok(_) | Err(StockError::Refused(_))) {
                tx.commit().await?;
            }
            return Ok(adjusted?);
        }
        tx.rollback().await?;
        if self.is_retry(adjust.key.as_ref()).await? {
            return Ok(self.stock.adjust(adjust, None).await?);
        }
        Err(ShopError::UnknownSkus(vec![adjust.sku]))
    }

    /// Reserves units of active products.
    ///
    /// # Errors
    /// [`ShopError::UnknownSkus`], [`ShopError::NotForSale`], errors of the stock.
    pub async fn reserve(&self, reserve: Reserve) -> Result<Reservation, ShopError> {
        self.products.check_writable()?;
        let lines = reserve.lines.clone();
        if let Err(error) = self.check_for_sale(&lines).await
            && !self.is_retry(reserve.key.as_ref()).await?
        {
            return Err(error);
        }
        let reserved = self.stock.reserve(reserve, None).await;
        Ok(reserved.map_err(|error| without_stock(error, &lines))?)
    }

    /// Sells the reserved units, or only `lines` of them.
    ///
    /// # Errors
    /// Errors of the stock.
    pub async fn commit(
        &self,
        id: Uuid,
        lines: Option<Lines>,
        key: Option<IdempotencyKey>,
    ) -> Result<Reservation, ShopError> {
        self.products.check_writable()?;
        Ok(self.stock.commit(id, lines, key, None).await?)
    }

    /// Makes the reserved units available again.
    ///
    /// # Errors
    /// Errors of the stock.
    pub async fn release(
        &self,
        id: Uuid,
        key: Option<IdempotencyKey>,
    ) -> Result<Reservation, ShopError> {
        self.products.check_writable()?;
        Ok(self.stock.release(id, key, None).await?)
    }

    /// Sets the level at which the stock of a product counts as low.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] without a product, errors of the stock.
    pub async fn set_low_stock(&self, set: SetLowStock) -> Result<StockRow, ShopError> {
        self.products.check_writable()?;
        if !self.has_product(&set.sku).await? {
            return Err(CatalogError::NotFound.into());
        }
        Ok(self.stock.set_low_stock(set, None).await?)
    }

    /// Returns whether the stock has an outcome for an idempotency key. A retry gets it even if the product was archived or
    /// deleted after the first request.
    async fn is_retry(&self, key: Option<&IdempotencyKey>) -> Result<bool, StockError> {
        match key {
            Some(key) => self.stock.has_outcome(key).await,
            None => Ok(false),
        }
    }

    async fn check_for_sale(&self, lines: &Lines) -> Result<(), ShopError> {
        let skus: Vec<&str> = lines.skus().collect();
        let statuses = self.products.statuses(&skus).await?;
        let with = |is_wanted: fn(Option<Status>) -> bool| -> Vec<String> {
            let pairs = skus.iter().zip(&statuses);
            let wanted = pairs.filter(|(_, status)| is_wanted(**status));
            wanted.map(|(sku, _)| (*sku).to_owned()).collect()
        };
        let unknown = with(|status| status.is_none());
        if !unknown.is_empty() {
            return Err(ShopError::UnknownSkus(unknown));
        }
        let inactive = with(|status| status != Some(Status::Active));
        if !inactive.is_empty() {
            return Err(ShopError::NotForSale(inactive));
        }
        Ok(())
    }
}

/// Reports products that never had stock as out of stock. The stock has no row for them and calls their SKUs unknown.
fn without_stock(error: StockError, lines: &Lines) -> StockError {
    let StockError::Refused(Refusal::UnknownSkus { skus }) = error else {
        return error;
    };
    let lines = skus.into_iter().map(|sku| Short {
        requested: lines.quantity_of(&sku),
        available: 0,
        sku,
    });
    StockError::Refused(Refusal::Insufficient {
        lines: lines.collect(),
    })
}
