use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use serde::Deserialize;
use serde_json::Value;
use stanchion_catalog::{CatalogError, EditKind, ProductEdit, ProductKey, ProductView};
use stanchion_shop::extract::{ActionKey, ProductPath, ProductRef};
use stanchion_storefront::etag::precondition;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::{MergePatch, Query, QueryParameters, Strict};
use stanchion_web::problem::Problem;
use utoipa::IntoParams;

use super::representation::{document, permitted};
use super::schemas::ProductPatch;
use crate::problems::ChangeProblems;
use crate::{Merchant, WriteOff};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SaveQuery {
    /// Confirms that a future or past sale ends a running one, which raises the price at once
    #[serde(default)]
    force: bool,
}

impl QueryParameters for SaveQuery {}

/// Update a product and its variants
///
/// Changes the product's own fields, adds, changes and removes variants, sets their stock, and
/// deletes images, all or nothing. The body is a JSON Merge Patch (RFC 7396), except for
/// `variants`: each item is a patch of the variant with its `id` or its `sku`, or else a new
/// variant. Variants that it does not list stay as they are.
///
/// `If-Match` fails only if the product's own fields have been edited since you read it, or a
/// variant that you change or remove, or if a quantity that you change has been saved since.
/// Removing a variant or changing a SKU counts as an edit of the product. Setting `stock`, or
/// removing a variant that has units, also requires the scope `stock:write`. A person also needs it
/// to turn off `track_stock`.
#[utoipa::path(patch, path = "/v1/products/{product}", tag = "catalog",
    request_body(content((ProductPatch = "application/merge-patch+json"), (ProductPatch = "application/json")),
        description = "Fields to change"),
    params(ProductPath, SaveQuery, IfMatch, ActionKey),
    responses(
        (status = 200, description = "Updated product", body = ProductView,
            headers(("ETag" = String, description = "New version of the product"))),
        ChangeProblems,
    ))]
pub(crate) async fn update_product(
    State(merchant): State<Arc<Merchant>>,
    product: ProductRef,
    caller: Caller,
    action_key: ActionKey,
    headers: HeaderMap,
    Query(SaveQuery { force }): Query<SaveQuery>,
    MergePatch(patch): MergePatch,
) -> Result<Response, Problem> {
    save(
        &merchant,
        &product,
        &caller,
        &action_key,
        &headers,
        ProductEdit::parse(patch, EditKind::Patch),
        force,
    )
    .await
}

/// Save a product that you have read
///
/// Works like `PATCH`, with two differences. The body can be the response to a `GET`: read-only
/// fields are ignored, and so is a `price` that you have not changed. And each field that it has is
/// replaced as a whole, so an attribute that is missing from `attributes` is removed. Fields and
/// variants that the body omits stay as they are, so saving a public page loses nothing private.
#[utoipa::path(put, path = "/v1/products/{product}", tag = "catalog", request_body = ProductPatch,
    params(ProductPath, SaveQuery, IfMatch, ActionKey),
    responses(
        (status = 200, description = "Updated product", body = ProductView,
            headers(("ETag" = String, description = "New version of the product"))),
        ChangeProblems,
    ))]
pub(crate) async fn put_product(
    State(merchant): State<Arc<Merchant>>,
    product: ProductRef,
    caller: Caller,
    action_key: ActionKey,
    headers: HeaderMap,
    Query(SaveQuery { force }): Query<SaveQuery>,
    Strict { value, .. }: Strict<Value>,
) -> Result<Response, Problem> {
    save(
        &merchant,
        &product,
        &caller,
        &action_key,
        &headers,
        ProductEdit::parse(value, EditKind::Put),
        force,
    )
    .await
}

async fn save(
    merchant: &Merchant,
    product: &ProductRef,
    caller: &Caller,
    action_key: &ActionKey,
    headers: &HeaderMap,
    edit: Result<ProductEdit, CatalogError>,
    force: bool,
) -> Result<Response, Problem> {
    let precondition = precondition(&merchant.shop, headers, None)?;
    let mut edit = permitted(caller, edit)?;
    edit.force = force;
    let key = match product {
        ProductRef::Id(id) => ProductKey::Id(*id),
        ProductRef::Slug(slug) => ProductKey::Slug(slug),
    };
    let write_off = WriteOff::of(caller);
    let action = action_key.action(merchant.shop.catalog(), caller).await?;
    let products = merchant.products.limited_to(caller).acting(action);
    let product = products.update(key, &edit, &precondition, write_off);
    Ok(document(&merchant.shop, &product.await?)?.into_response())
}
