//! The cached markets, and the pages in each of them.
//!
//! Only the shop's own page is loaded. A market's page is computed from it, and memoized under a key that changes with either of the two.
//! So a new rate causes no load of a product, and during an outage every cached product can be shown in every market.

use std::sync::Arc;

use bytes::Bytes;
use stanchion_cache::{Cached, Need};
use stanchion_catalog::{CatalogError, Market, MarketInputs, Markets};
use stanchion_guard::Class;
use stanchion_shop::access::find_market;
use stanchion_shop::problems::to_problem;
use stanchion_store::StoreError;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::body_hash;
use stanchion_web::{CompressOnce, Problem};

use super::{CachedProduct, CatalogCache, Freshness, PageKey, json};
use crate::ProductPage;

/// [`MarketInputs`] as JSON, and its hash. Both are empty for most products of a shop without markets.
#[derive(Clone, Debug, Default)]
pub(super) struct EncodedInputs {
    pub(super) json: Bytes,
    pub(super) hash: u64,
}

impl EncodedInputs {
    pub(super) fn new(inputs: &MarketInputs) -> Result<Self, CatalogError> {
        if inputs.is_empty() {
            return Ok(Self::default());
        }
        json(inputs).map(Self::from_json)
    }

    pub(super) fn from_json(json: Bytes) -> Self {
        let hash = if json.is_empty() { 0 } else { body_hash(&json) };
        Self { json, hash }
    }

    pub(super) fn decode(&self) -> serde_json::Result<MarketInputs> {
        if self.json.is_empty() {
            return Ok(MarketInputs::default());
        }
        serde_json::from_slice(&self.json)
    }
}

impl CatalogCache {
    /// Returns all markets, unless that needs the database.
    pub fn try_markets(&self, freshness: Freshness) -> Option<Cached<Markets>> {
        self.markets
            .try_get(&(), freshness.need()?, || self.load_markets(None))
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
        if let Some(markets) = self.try_markets(freshness) {
            return Ok(markets);
        }
        // A known change removes the entry, so a market that has become private is not served as a stale public one.
        let if_error = (freshness != Freshness::Latest).then_some(Need::Recent);
        let load = || self.load_markets(Some(caller));
        Box::pin(self.read(&self.markets, &(), freshness, if_error, load)).await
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

    /// Returns a page from [`CatalogCache::product`] as a market shows it; `None` if nothing is for sale there.
    pub(crate) fn in_market(
        &self,
        page: &CachedProduct,
        market: &Market,
    ) -> Result<Option<Arc<CachedProduct>>, Problem> {
        let key = PageKey::InMarket {
            hashes: [page.hash, page.market_inputs.hash],
            market: market.key.clone(),
            version: market.version,
            updated_at: market.updated_at,
        };
        self.products
            .memoize(key, || page.in_market(market).map_err(to_problem))
    }

    /// Loads the markets again without waiting for a reader, who might only come once the database is down.
    pub(super) fn reload_markets(&self) {
        self.markets.forget_all();
        self.markets.refresh(&(), || self.load_markets(None));
    }

    fn load_markets(
        &self,
        caller: Option<&Caller>,
    ) -> impl Future<Output = Result<Markets, Problem>> + Send + use<> {
        self.admitted(Class::Reads, caller, self.query_markets())
    }

    pub(super) fn query_markets(
        &self,
    ) -> impl Future<Output = Result<Markets, Problem>> + Send + use<> {
        let catalog = self.catalog.clone();
        async move {
            catalog
                .markets_with_former_values()
                .await
                .map_err(to_problem)
        }
    }
}

impl CachedProduct {
    fn in_market(&self, market: &Market) -> Result<Option<Arc<Self>>, CatalogError> {
        let corrupt = |error: serde_json::Error| StoreError::Corrupt(error.to_string());
        let page: ProductPage = serde_json::from_slice(&self.json).map_err(corrupt)?;
        let inputs = self.market_inputs.decode().map_err(corrupt)?;
        let Some(page) = page.in_market(market, &inputs) else {
            return Ok(None);
        };
        let json = json(&page)?;
        Ok(Some(Arc::new(Self {
            hash: body_hash(&json),
            json,
            compressed: CompressOnce::default(),
            market_inputs: EncodedInputs::default(),
            ..self.clone()
        })))
    }
}
