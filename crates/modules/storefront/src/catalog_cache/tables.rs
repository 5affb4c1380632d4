//! The cached markets and locales. Each is a small table that a server holds as a whole, because
//! every view needs it.

use std::sync::Arc;

use stanchion_cache::{Cache, Cached, Need};
use stanchion_catalog::{Catalog, Fallbacks, LanguageTag, Locales, Market, Markets};
use stanchion_guard::Class;
use stanchion_shop::access::{can_read_inactive, find_market};
use stanchion_shop::problems::to_problem;
use stanchion_web::Problem;
use stanchion_web::auth::Caller;

use super::{CatalogCache, Freshness};

/// A cache with a single entry.
pub(super) type TableCache<T> = Cache<(), T, Problem>;

/// All rows of a table.
pub(super) trait Table: Clone + Send + Sync + 'static {
    fn query(catalog: Catalog) -> impl Future<Output = Result<Self, Problem>> + Send + 'static;
}

impl Table for Markets {
    async fn query(catalog: Catalog) -> Result<Self, Problem> {
        catalog
            .markets_with_previous_values()
            .await
            .map_err(to_problem)
    }
}

impl Table for Locales {
    async fn query(catalog: Catalog) -> Result<Self, Problem> {
        Ok(catalog.locales().await?)
    }
}

impl CatalogCache {
    /// Returns all markets, unless that needs the database.
    pub fn try_markets(&self, freshness: Freshness) -> Option<Cached<Markets>> {
        self.try_table(&self.markets, freshness)
    }

    /// Reads all markets, including those that the caller may not see.
    ///
    /// # Errors
    /// As for [`CatalogCache::product`].
    pub async fn markets(
        &self,
        freshness: Freshness,
        caller: &Caller,
    ) -> Result<Cached<Markets>, Problem> {
        self.read_table(&self.markets, freshness, caller).await
    }

    /// Finds a market that the caller may see.
    ///
    /// # Errors
    /// `unknown-market`, and those of [`CatalogCache::product`].
    pub async fn market(
        &self,
        key: &str,
        freshness: Freshness,
        caller: &Caller,
    ) -> Result<Cached<Arc<Market>>, Problem> {
        let markets = self.markets(freshness, caller).await?;
        Ok(Cached {
            value: find_market(&markets.value, key, caller)?,
            source: markets.source,
        })
    }

    /// Returns all locales, unless that needs the database.
    pub fn try_locales(&self, freshness: Freshness) -> Option<Cached<Locales>> {
        self.try_table(&self.locales, freshness)
    }

    /// Reads all locales, including drafts.
    ///
    /// # Errors
    /// As for [`CatalogCache::product`].
    pub async fn locales(
        &self,
        freshness: Freshness,
        caller: &Caller,
    ) -> Result<Cached<Locales>, Problem> {
        self.read_table(&self.locales, freshness, caller).await
    }

    /// Finds the locales for a caller who asks for `tag`. Only editors get drafts.
    ///
    /// # Errors
    /// As for [`CatalogCache::product`].
    pub async fn fallbacks(
        &self,
        tag: &LanguageTag,
        freshness: Freshness,
        caller: &Caller,
    ) -> Result<Cached<Fallbacks>, Problem> {
        let locales = self.locales(freshness, caller).await?;
        Ok(Cached {
            value: locales.value.fallbacks(tag, can_read_inactive(caller)),
            source: locales.source,
        })
    }

    /// Loads a table again without waiting for a reader, who might only come once the database is
    /// down.
    pub(super) fn reload_table<T: Table>(&self, cache: &TableCache<T>) {
        cache.forget_all();
        cache.refresh(&(), || self.load_table::<T>(None));
    }

    pub(super) async fn warm_table<T: Table>(
        &self,
        cache: &TableCache<T>,
    ) -> Result<(), Arc<Problem>> {
        cache.warm(&(), || T::query(self.catalog.clone())).await
    }

    fn try_table<T: Table>(
        &self,
        cache: &TableCache<T>,
        freshness: Freshness,
    ) -> Option<Cached<T>> {
        cache.try_get(&(), freshness.need()?, || self.load_table::<T>(None))
    }

    async fn read_table<T: Table>(
        &self,
        cache: &TableCache<T>,
        freshness: Freshness,
        caller: &Caller,
    ) -> Result<Cached<T>, Problem> {
        if let Some(table) = self.try_table(cache, freshness) {
            return Ok(table);
        }
        // A known change removes the entry, so a market or a locale that was closed is not served
        // as a stale public one.
        let if_error = (freshness != Freshness::Latest).then_some(Need::Recent);
        let load = || self.load_table::<T>(Some(caller));
        Box::pin(self.read(cache, &(), freshness, if_error, load)).await
    }

    fn load_table<T: Table>(
        &self,
        caller: Option<&Caller>,
    ) -> impl Future<Output = Result<T, Problem>> + Send + use<T> {
        self.admitted(Class::Reads, caller, T::query(self.catalog.clone()))
    }
}
