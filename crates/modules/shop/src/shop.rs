//! The catalog and the stock of a process.

mod bulk_work;
pub mod stock_history;

use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::history::{Action, ActionKind};
use stanchion_catalog::{Catalog, CatalogError, Status, UNTRACKED_POSTGRES, UNTRACKED_SQLITE};
use stanchion_guard::Switch;
use stanchion_kernel::Author;
use stanchion_stock::{Locations, Stock, StockConfig, UncountedSkus};
use stanchion_store::{StoreError, Tx};
use stanchion_web::Host;
use stanchion_web::auth::{Caller, Scope};
use stanchion_web::guard::SwitchedOff;

use crate::{ShopSettings, StatusCache};

/// Largest number of attempts at a transaction.
pub const ATTEMPTS: u32 = 5;

/// The catalog and the stock, which a process opens once and hands to each module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Shop {
    shared: Arc<Shared>,
    catalog: Arc<Catalog>,
    stock: Stock,
}

/// The parts that do not depend on the author.
#[derive(Debug)]
struct Shared {
    host: Host,
    settings: ShopSettings,
    locations: Locations,
    statuses: StatusCache,
}

impl Shop {
    /// Opens the catalog and the stock.
    ///
    /// # Errors
    /// If `catalog.product_url`, `stock.order_url` or `media.public_url` is invalid.
    pub fn open(host: &Host, settings: ShopSettings) -> anyhow::Result<Self> {
        let store = &host.store;
        settings.catalog.check_product_url()?;
        settings.stock.check_order_url()?;
        let base_url = settings.media.base_url()?;
        let catalog = Catalog::new(store, host.ids.clone()).with_public_url(base_url);
        let stock = StockConfig {
            keep_outcomes: Duration::from_secs(host.http.idempotency_retention_seconds),
            uncounted: Some(UncountedSkus {
                sqlite: UNTRACKED_SQLITE,
                postgres: UNTRACKED_POSTGRES,
            }),
            ..settings.stock.config()
        };
        let stock = Stock::new(
            store,
            host.ids.clone(),
            store.clock().clone(),
            host.entropy.clone(),
            stock,
        );
        let shared = Shared {
            host: host.clone(),
            settings,
            locations: Locations::new(store),
            statuses: StatusCache::new(host.clock.clone()),
        };
        Ok(Self {
            shared: Arc::new(shared),
            catalog: Arc::new(catalog),
            stock,
        })
    }

    /// Returns a handle whose writes are recorded as one new action by this author, who is also
    /// named in their stock movements.
    #[must_use]
    pub fn new_action(&self, kind: ActionKind, author: Author) -> Self {
        let id = self.shared.host.ids.next();
        self.acting(Action { id, kind, author })
    }

    /// Returns a handle whose writes are recorded as a part of this action.
    #[must_use]
    pub fn acting(&self, action: Action) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            stock: self.stock.with_author(action.author.clone()),
            catalog: Arc::new(self.catalog.acting(action)),
        }
    }

    /// Returns a handle for a caller's writes. A person needs `stock:write` to stop tracking a
    /// variant. An API key or a token does not, because the integrations that sync a catalog have
    /// always been able to.
    #[must_use]
    pub fn limited_to(&self, caller: &Caller) -> Self {
        let mut shop = self.clone();
        if caller.session().is_some() && !caller.scopes.allows(Scope::StockWrite) {
            shop.catalog = Arc::new(self.catalog.keeping_tracking());
        }
        shop
    }

    /// Returns the parts of the process that all modules share.
    pub fn host(&self) -> &Host {
        &self.shared.host
    }

    /// Returns the settings.
    pub fn settings(&self) -> &ShopSettings {
        &self.shared.settings
    }

    /// Returns the catalog, for reads that bypass the cache. A write to it neither obeys
    /// `read-only` nor waits for the cache.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Returns the stock, for reads. `Sales` of the module `inventory` changes it.
    pub fn stock(&self) -> &Stock {
        &self.stock
    }

    /// Returns the locations of the stock.
    pub fn locations(&self) -> &Locations {
        &self.shared.locations
    }

    /// Checks the switch `read-only`, for a caller that writes to the catalog or the stock
    /// directly.
    ///
    /// # Errors
    /// If it is enabled.
    pub fn check_writable(&self) -> Result<(), SwitchedOff> {
        self.shared.host.guard.require_default(&Switch::ReadOnly)
    }

    /// Returns the status of each SKU as [`Catalog::statuses`] does. An active one may be up to 500
    /// ms old.
    pub async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        if let Some(statuses) = self.shared.statuses.get(skus) {
            return Ok(statuses);
        }
        let statuses = self.catalog.statuses(skus).await?;
        self.shared.statuses.put(skus, &statuses);
        Ok(statuses)
    }

    /// Returns the cache behind [`Shop::statuses`].
    pub fn status_cache(&self) -> &StatusCache {
        &self.shared.statuses
    }

    /// Begins a transaction that changes stock.
    pub async fn begin(&self) -> Result<Tx, StoreError> {
        self.within_deadline(self.shared.host.store.begin()).await
    }

    /// Like [`Shop::begin`], for a transaction that starts with a lock, which saves a round trip.
    pub async fn begin_with_reads(&self) -> Result<Tx, StoreError> {
        let store = &self.shared.host.store;
        // Behind a pooler it is `BEGIN` that waits for a connection, so it has to be within the
        // deadline.
        if store.config().pooler {
            return self.begin().await;
        }
        self.within_deadline(store.begin_with_reads()).await
    }

    async fn within_deadline(
        &self,
        begin: impl Future<Output = Result<Tx, StoreError>>,
    ) -> Result<Tx, StoreError> {
        let begin = tokio::time::timeout(self.stock.config().deadline, begin);
        let busy = || StoreError::Busy("timed out waiting for other changes");
        begin.await.unwrap_or_else(|_| Err(busy()))
    }
}
