use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::Deserialize;
use serde_json::Value;
use stanchion_catalog::{
    Audience, CatalogError, EditKind, Product, ProductEdit, ProductKey, VariantView,
};
use stanchion_kernel::Uuid;
use stanchion_storefront::etag::precondition;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::{Id, MergePatch, Query, QueryParameters, Strict};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::IntoParams;

use crate::problems::{ChangeProblems, DeleteVariantProblems};
use crate::routes::products::representation::{permitted, written};
use crate::routes::products::schemas::VariantPatch;
use crate::{Merchant, WriteOff};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WriteQuery {
    /// Whether the response includes the variant's `markets`
    #[serde(default)]
    details: bool,
    /// Confirms that a future or past sale ends a running one, which raises the price at once
    #[serde(default)]
    force: bool,
}

impl QueryParameters for WriteQuery {}

/// Update a variant
///
/// The body is a JSON Merge Patch (RFC 7396): `null` removes a field, other values replace it.
/// `If-Match` takes the `ETag` of the variant or of its product, and fails only if this variant has
/// been edited since. So price updates conflict neither with those of other variants nor with a
/// merchant who edits the product's text. Setting `stock` also requires the scope `stock:write`. A
/// person also needs it to turn off `track_stock`.
#[utoipa::path(patch, path = "/v1/variants/{id}", tag = "catalog",
    request_body(content((VariantPatch = "application/merge-patch+json"), (VariantPatch = "application/json")),
        description = "Fields to change"),
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the variant"), WriteQuery, IfMatch),
    responses(
        (status = 200, description = "Updated variant", body = VariantView,
            headers(("ETag" = String, description = "New version of the variant"))),
        ChangeProblems,
    ))]
pub(crate) async fn update_variant(
    State(merchant): State<Arc<Merchant>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    Query(WriteQuery { details, force }): Query<WriteQuery>,
    MergePatch(patch): MergePatch,
) -> Result<Response, Problem> {
    let edit = ProductEdit::of_variant(id, patch, EditKind::Patch);
    respond(
        &merchant,
        &save(&merchant, id, &caller, &headers, edit, force).await?,
        id,
        details,
    )
}

/// Save a variant that you have read
///
/// Works like `PATCH`, but the body can be the response to a `GET`: read-only fields are ignored,
/// and so is a `price` that you have not changed. Each field that the body has is replaced as a
/// whole, and the others stay as they are.
#[utoipa::path(put, path = "/v1/variants/{id}", tag = "catalog", request_body = VariantPatch,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the variant"), WriteQuery, IfMatch),
    responses(
        (status = 200, description = "Updated variant", body = VariantView,
            headers(("ETag" = String, description = "New version of the variant"))),
        ChangeProblems,
    ))]
pub(crate) async fn put_variant(
    State(merchant): State<Arc<Merchant>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    Query(WriteQuery { details, force }): Query<WriteQuery>,
    Strict { value, .. }: Strict<Value>,
) -> Result<Response, Problem> {
    let edit = ProductEdit::of_variant(id, value, EditKind::Put);
    respond(
        &merchant,
        &save(&merchant, id, &caller, &headers, edit, force).await?,
        id,
        details,
    )
}

/// Delete a variant
///
/// Its stock is written off, so a variant that has units at any location also requires the scope
/// `stock:write`. A variant cannot be deleted while it is in a cart, in an unshipped order or in a
/// bundle, or if it is the last one of its product. A disabled variant cannot be deleted while it
/// has an image that no other variant has, because shoppers would then see that image.
#[utoipa::path(delete, path = "/v1/variants/{id}", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the variant"), IfMatch),
    responses((status = 204, description = "Deleted"), DeleteVariantProblems))]
pub(crate) async fn delete_variant(
    State(merchant): State<Arc<Merchant>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    save(
        &merchant,
        id,
        &caller,
        &headers,
        Ok(ProductEdit::removing(id)),
        false,
    )
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn save(
    merchant: &Merchant,
    variant: Uuid,
    caller: &Caller,
    headers: &HeaderMap,
    edit: Result<ProductEdit, CatalogError>,
    force: bool,
) -> Result<Product, Problem> {
    let precondition = precondition(&merchant.shop, headers, Some(variant))?;
    let mut edit = permitted(caller, edit)?;
    edit.force = force;
    let products = merchant.products.limited_to(caller).by(caller.author());
    let write_off = WriteOff::of(caller);
    let updated = products.update(
        ProductKey::Variant(variant),
        &edit,
        &precondition,
        write_off,
    );
    Ok(updated.await?)
}

fn respond(
    merchant: &Merchant,
    product: &Product,
    id: Uuid,
    details: bool,
) -> Result<Response, Problem> {
    let variant = product.variant(id).ok_or(ProblemKind::NOT_FOUND)?;
    let shown = variant.shown_to(Audience::Editor);
    let view = if details {
        shown.view_with_markets()
    } else {
        shown.view()
    };
    Ok(written(&merchant.shop, &view, Some(id), product.revision)?.into_response())
}
