//! Pages in a market or a locale.
//!
//! Only the shop's own page is loaded. Every other view is computed from it, and memoized under a
//! key that changes with any of its inputs. So a new rate or label causes no load of a product, and
//! during an outage every cached product can be shown in every market and locale.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use bytes::Bytes;
use stanchion_catalog::{CatalogError, Fallbacks, ViewContext, ViewInputs};
use stanchion_shop::problems::to_problem;
use stanchion_store::StoreError;
use stanchion_web::conditional::body_hash;
use stanchion_web::{CompressOnce, Problem};

use super::{CachedProduct, CatalogCache, PageKey, json};
use crate::page::ProductPage;

/// [`ViewInputs`] as JSON, and its hash. Both are empty for most products of a shop without markets
/// and locales.
#[derive(Clone, Debug, Default)]
pub(super) struct EncodedInputs {
    pub(super) json: Bytes,
    pub(super) hash: u64,
}

impl EncodedInputs {
    pub(super) fn new(inputs: &ViewInputs) -> Result<Self, CatalogError> {
        if inputs.is_empty() {
            return Ok(Self::default());
        }
        json(inputs).map(Self::from_json)
    }

    pub(super) fn from_json(json: Bytes) -> Self {
        let hash = if json.is_empty() { 0 } else { body_hash(&json) };
        Self { json, hash }
    }

    pub(super) fn decode(&self) -> serde_json::Result<ViewInputs> {
        if self.json.is_empty() {
            return Ok(ViewInputs::default());
        }
        serde_json::from_slice(&self.json)
    }
}

impl CatalogCache {
    /// Returns a page from [`CatalogCache::product`] in a market, a locale or both; `None` if
    /// nothing is for sale in that market.
    pub(crate) fn view(
        &self,
        page: &CachedProduct,
        context: ViewContext<'_>,
    ) -> Result<Option<Arc<CachedProduct>>, Problem> {
        let key = PageKey::View([page.hash, page.view_inputs.hash, context_hash(context)]);
        self.products
            .memoize(key, || page.view(context).map_err(to_problem))
    }
}

/// Identifies the market and the locales as they are now. It includes their times, because a
/// restore can lead to the same version twice.
fn context_hash(context: ViewContext<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    let market = context
        .market
        .map(|market| (&market.key, market.version, market.updated_at));
    (market, context.locale.is_some()).hash(&mut hasher);
    for locale in context.locale.into_iter().flat_map(Fallbacks::locales) {
        (&locale.tag, locale.version, locale.updated_at).hash(&mut hasher);
    }
    hasher.finish()
}

impl CachedProduct {
    fn view(&self, context: ViewContext<'_>) -> Result<Option<Arc<Self>>, CatalogError> {
        let corrupt = |error: serde_json::Error| StoreError::Corrupt(error.to_string());
        let page: ProductPage = serde_json::from_slice(&self.json).map_err(corrupt)?;
        let inputs = self.view_inputs.decode().map_err(corrupt)?;
        let Some(page) = page.into_view(context, &inputs) else {
            return Ok(None);
        };
        let json = json(&page)?;
        Ok(Some(Arc::new(Self {
            hash: body_hash(&json),
            json,
            compressed: CompressOnce::default(),
            view_inputs: EncodedInputs::default(),
            ..self.clone()
        })))
    }
}
