mod audit;
mod products;
mod replays;
mod status_cache;

use std::sync::Arc;

use stanchion_catalog::{Catalog, CatalogError, Status};
use stanchion_kernel::Clock;
use stanchion_stock::{
    Adjust, Lines, Refusal, Reservation, Reserve, Short, Stock, StockError, StockRow,
};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Store, StoreError, Tx};

use crate::AppError;
pub use replays::KeyLookup;
use replays::Replays;
use status_cache::StatusCache;

/// Largest number of attempts at a transaction.
const ATTEMPTS: u32 = 5;

/// Stock operations that depend on the catalog, and changes of products that affect their stock. Cheap to clone.
///
/// The status of a product is cached for at most 500 ms: an archived product can be sold for this time.
#[derive(Clone, Debug)]
pub struct Sales {
    store: Store,
    catalog: Catalog,
    stock: Stock,
    statuses: Arc<StatusCache>,
    replays: Arc<Replays>,
}

impl Sales {
    /// Joins the catalog and the stock of one database.
    #[must_use]
    pub fn new(store: Store, catalog: Catalog, stock: Stock, clock: Clock) -> Self {
        let statuses = Arc::new(StatusCache::new(clock));
        Self {
            replays: Arc::new(Replays::new(stock.clone())),
            store,
            catalog,
            stock,
            statuses,
        }
    }

    /// Returns whether a product with any status has this SKU.
    ///
    /// # Errors
    /// Errors of the catalog.
    pub async fn has_product(&self, sku: &str) -> Result<bool, CatalogError> {
        Ok(self.statuses(&[sku]).await? != [None])
    }

    /// Changes the number of units on hand of an existing product. The product is locked, so that it cannot be deleted or get another
    /// SKU at the same time.
    ///
    /// # Errors
    /// [`AppError::UnknownSkus`], errors of the stock.
    pub async fn adjust(&self, mut adjust: Adjust) -> Result<StockRow, AppError> {
        // An attempt with the same key finds the outcome of a lost commit.
        adjust.key.get_or_insert_with(|| self.stock.new_key());
        let mut attempts = 1..ATTEMPTS;
        loop {
            match self.try_adjust(adjust.clone()).await {
                Err(error)
                    if (is_conflict(&error) || is_lost(&error)) && attempts.next().is_some() =>
                {
                    tracing::debug!(%error, "repeating a stock adjustment");
                }
                outcome => return outcome,
            }
        }
    }

    async fn try_adjust(&self, adjust: Adjust) -> Result<StockRow, AppError> {
        let mut tx = self.begin().await?;
        if self.catalog.lock_sku(&mut tx, &adjust.sku).await? {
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
        Err(AppError::UnknownSkus(vec![adjust.sku]))
    }

    /// Begins a transaction that changes stock.
    async fn begin(&self) -> Result<Tx, StoreError> {
        let begin = tokio::time::timeout(self.stock.config().deadline, self.store.begin());
        let busy = || StoreError::Busy("other changes take too long");
        begin.await.unwrap_or_else(|_| Err(busy()))
    }

    /// Reserves units of active products.
    ///
    /// # Errors
    /// [`AppError::UnknownSkus`], [`AppError::NotForSale`], errors of the stock.
    pub async fn reserve(&self, reserve: Reserve) -> Result<Reservation, AppError> {
        let lines = reserve.lines.clone();
        if let Err(error) = self.check_for_sale(&lines).await
            && !self.is_retry(reserve.key.as_ref()).await?
        {
            return Err(error);
        }
        let reserved = self.stock.reserve(reserve, None).await;
        Ok(reserved.map_err(|error| without_stock(error, &lines))?)
    }

    /// Returns whether the stock has an outcome for an idempotency key. A retry gets it even if the product was archived or
    /// deleted after the first request.
    async fn is_retry(&self, key: Option<&IdempotencyKey>) -> Result<bool, StockError> {
        match key {
            Some(key) => self.stock.has_outcome(key).await,
            None => Ok(false),
        }
    }

    async fn check_for_sale(&self, lines: &Lines) -> Result<(), AppError> {
        let skus: Vec<&str> = lines.skus().collect();
        let statuses = self.statuses(&skus).await?;
        let with = |is_wanted: fn(Option<Status>) -> bool| -> Vec<String> {
            let pairs = skus.iter().zip(&statuses);
            let wanted = pairs.filter(|(_, status)| is_wanted(**status));
            wanted.map(|(sku, _)| (*sku).to_owned()).collect()
        };
        let unknown = with(|status| status.is_none());
        if !unknown.is_empty() {
            return Err(AppError::UnknownSkus(unknown));
        }
        let inactive = with(|status| status != Some(Status::Active));
        if !inactive.is_empty() {
            return Err(AppError::NotForSale(inactive));
        }
        Ok(())
    }

    async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        if let Some(statuses) = self.statuses.get(skus) {
            return Ok(statuses);
        }
        let statuses = self.catalog.statuses(skus).await?;
        self.statuses.put(skus, &statuses);
        Ok(statuses)
    }
}

/// Whether the transaction was rolled back because of a deadlock, for example with an import.
fn is_conflict(error: &AppError) -> bool {
    matches!(store_error(error), Some(StoreError::Conflict(_)))
}

/// Whether the connection was lost during the commit.
fn is_lost(error: &AppError) -> bool {
    matches!(store_error(error), Some(StoreError::CommitUnknown(_)))
}

fn store_error(error: &AppError) -> Option<&StoreError> {
    match error {
        AppError::Catalog(CatalogError::Store(error))
        | AppError::Stock(StockError::Store(error))
        | AppError::Store(error) => Some(error),
        _ => None,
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
