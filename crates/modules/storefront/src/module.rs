use std::sync::Arc;

use async_trait::async_trait;
use axum::http::HeaderValue;
use stanchion_catalog::View;
use stanchion_shop::{Shop, ShopError, ShopProblem};
use stanchion_web::{Host, Module, ProblemKind, Route, WaitSlots};

use crate::{CatalogCache, Search, tasks};

/// Largest number of requests that wait for changes.
const MAX_WAITING: usize = 256;

/// Everything that shoppers read.
pub struct Storefront {
    /// The cache of pages and lists.
    pub cache: CatalogCache,
    /// The search index.
    pub search: Search,
    pub(crate) shop: Shop,
    /// `Cache-Control` of responses that anyone may read.
    pub(crate) public_caching: HeaderValue,
    /// One slot for each request that waits for changes.
    pub(crate) waiting_for_changes: WaitSlots,
}

impl Storefront {
    /// Creates the storefront, with an empty cache and without an index.
    ///
    /// # Errors
    /// If `[cache]` cannot be used.
    pub fn open(shop: &Shop) -> anyhow::Result<Self> {
        let max_age = shop.host().http.product_max_age_seconds;
        let stale = shop.settings().cache.stale_if_error_seconds;
        Ok(Self {
            cache: CatalogCache::open(shop)?,
            search: Search::new(shop)?,
            shop: shop.clone(),
            public_caching: format!("public, max-age={max_age}, stale-if-error={stale}")
                .try_into()?,
            waiting_for_changes: WaitSlots::new(MAX_WAITING),
        })
    }

    /// Starts the task that keeps the cache up to date, and loads popular products. Until then all
    /// reads use the database.
    ///
    /// # Errors
    /// If the cache would be larger than the memory of this machine.
    pub async fn start_cache(&self) -> anyhow::Result<()> {
        tasks::cache::start(self.shop.host(), &self.cache, &self.shop.settings().cache).await
    }

    /// Counts a view. It changes neither the version of the product nor the cache. With `read-only`
    /// the view is dropped, because a storefront could do nothing about an error.
    pub(crate) async fn count_view(&self, view: View) -> Result<(), ShopError> {
        if self.shop.check_writable().is_err() {
            return Ok(());
        }
        Ok(self.shop.catalog().count_view(view).await?)
    }
}

#[async_trait]
impl Module for Storefront {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    /// Also those of `inventory`, `images` and `merchant`, which share one error type with the
    /// storefront.
    fn problems() -> &'static [ProblemKind] {
        ShopProblem::ALL
    }

    fn host(&self) -> &Host {
        self.shop.host()
    }

    async fn start(&self) -> anyhow::Result<()> {
        tokio::join!(self.start_cache(), self.search.start()).0?;
        tasks::start(&self.shop);
        Ok(())
    }
}
