//! Documents in the requests and responses of writes.

use axum::http::HeaderMap;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG};
use bytes::Bytes;
use serde::Serialize;
use stanchion_catalog::{Audience, CatalogError, Product, ProductEdit, Revision};
use stanchion_kernel::Uuid;
use stanchion_shop::problems::to_problem;
use stanchion_shop::{Shop, ShopError};
use stanchion_storefront::etag::etag_of;
use stanchion_storefront::{JSON, PRIVATE, json};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::conditional::body_hash;
use stanchion_web::problem::Problem;

/// Checks that a parsed document sets quantities only if the caller may change the stock.
pub(crate) fn permitted(
    caller: &Caller,
    edit: Result<ProductEdit, CatalogError>,
) -> Result<ProductEdit, Problem> {
    let edit = edit.map_err(to_problem)?;
    if edit.stocks().next().is_some() && !caller.scopes.allows(Scope::StockWrite) {
        return Err(forbidden(Scope::StockWrite));
    }
    Ok(edit)
}

/// Returns the headers and the body of the response to a write of a product.
pub(super) fn document(shop: &Shop, product: &Product) -> Result<(HeaderMap, Bytes), ShopError> {
    written(
        shop,
        &product.shown_to(Audience::Editor).view(),
        None,
        product.revision,
    )
}

/// Returns the headers and the body of the response to any write.
pub(crate) fn written(
    shop: &Shop,
    view: &impl Serialize,
    variant: Option<Uuid>,
    revision: Revision,
) -> Result<(HeaderMap, Bytes), ShopError> {
    let body = json(view)?;
    let mut headers = HeaderMap::new();
    headers.insert(CONTENT_TYPE, JSON);
    let tag = etag_of(shop, variant, revision, body_hash(&body));
    headers.insert(ETAG, tag.header());
    headers.insert(CACHE_CONTROL, PRIVATE);
    Ok((headers, body))
}
