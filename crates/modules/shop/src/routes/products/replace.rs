use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use stanchion_catalog::{Edit, NewProduct, Product, ProductInput};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::{Id, Strict};
use stanchion_web::problem::Problem;

use super::representation::{document, precondition};
use crate::problems::{ChangeProblems, to_problem};
use crate::{Shop, WriteOff};

/// Replace a product
///
/// Replaces all writable fields. A missing field is set to its default value. With a new `sku` the stock moves to this SKU, unless
/// carts hold units. The body can be the response to a `GET`: `id`, `images`, `version`, `created_at` and `updated_at` are ignored,
/// and so is a `price` that you have not changed.
#[utoipa::path(put, path = "/v1/products/{id}", tag = "catalog", request_body = ProductInput,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        IfMatch,
    ),
    responses(
        (status = 200, description = "Updated product", body = Product,
            headers(("ETag" = String, description = "New version of the product"))),
        ChangeProblems,
    ))]
pub(crate) async fn replace_product(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<serde_json::Value>,
) -> Result<Response, Problem> {
    let precondition = precondition(&shop, &headers)?;
    let mut fields = Product::without_read_only(input.value, None);
    // A client that changes `regular_price` usually sends the old `price` along.
    if fields.get("price").is_some() {
        let stored = shop.products.read_if(id, &precondition).await?;
        fields = Product::without_read_only(fields, Some(&stored));
    }
    let new = NewProduct::from_json(fields).map_err(to_problem)?;
    let edit = Edit::Replace(Box::new(new));
    let product = shop
        .products
        .update(id, &precondition, edit, WriteOff::of(&caller))
        .await?;
    Ok(document(&shop, &product)?.into_response())
}
