//! Responses with lists from the cache of the server.

use axum::response::Response;
use bytes::Bytes;
use stanchion_guard::Switch;
use stanchion_shop::ShopError;
use stanchion_shop::access::can_read_inactive;
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;

use super::caching::{CacheHeaders, with_status};
use crate::{Freshness, ListKey, Storefront};

/// Responds with a cached list, or loads it within the concurrency limit of lists. `key` must
/// differ for callers who see different lists.
pub(crate) async fn cached_list<F, E: Into<ShopError> + 'static>(
    storefront: &Storefront,
    caller: &Caller,
    request: &CacheHeaders,
    key: &ListKey,
    load: impl Fn() -> F,
) -> Result<Response, Problem>
where
    F: Future<Output = Result<Bytes, E>> + Send + 'static,
{
    let cache = &storefront.cache;
    cache.check_overload(key, caller)?;
    let freshness = freshness(storefront, caller, request);
    // Boxed, so that the middleware does not copy the state of a load.
    let found = Box::pin(cache.list(key, freshness, Some(caller), load)).await?;
    let list = &found.value;
    let mut response = request.respond_weak(storefront, list.hash, list.json.clone());
    response.extensions_mut().insert(list.compressed.clone());
    Ok(with_status(response, found.source))
}

/// Callers that write get lists with all changes that this server knows, and never stale ones.
fn freshness(storefront: &Storefront, caller: &Caller, request: &CacheHeaders) -> Freshness {
    let mitigations = &storefront.shop.host().guard.mitigations;
    match request.freshness {
        Some(_) if can_read_inactive(caller) => Freshness::Latest,
        Some(requested) => requested,
        None if can_read_inactive(caller) => Freshness::Known,
        None if mitigations.check_switch(&Switch::StaleReads).is_enabled => Freshness::Stale,
        None => Freshness::Recent,
    }
}
