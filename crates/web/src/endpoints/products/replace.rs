use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use stanchion_catalog::{Edit, NewProduct, Product, ProductInput};
use stanchion_kernel::json;

use super::representation::{precondition, respond};
use crate::app::App;
use crate::describe::{ChangeProblems, IfMatch};
use crate::extract::{Id, Strict};
use crate::problem::Problem;

/// Replace a product
///
/// Replaces all writable fields. A missing field is set to its default value. With a new `sku` the stock moves to this SKU, unless
/// units are reserved. The body can be the response to a `GET`: `id`, `images`, `version`, `created_at` and `updated_at` are ignored.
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
    State(app): State<App>,
    Id(id): Id,
    headers: HeaderMap,
    input: Strict<serde_json::Value>,
) -> Result<Response, Problem> {
    let precondition = precondition(&app, &headers)?;
    let new = NewProduct::from_json(json::without(input.value, Product::READ_ONLY))?;
    let edit = Edit::Replace(Box::new(new));
    let product = app.sales.update_product(id, &precondition, edit).await?;
    Ok(respond(&app, StatusCode::OK, &product))
}
