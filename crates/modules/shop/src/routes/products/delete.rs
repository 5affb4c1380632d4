use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use super::representation::precondition;
use crate::problems::DeleteProblems;
use crate::{Shop, WriteOff};

/// Delete a product
///
/// Its SKU can be used again. Its stock is written off, so a product that has units at any location also requires the scope `stock:write`.
/// A product cannot be deleted while it is in a cart, in an unshipped order or in a bundle.
#[utoipa::path(delete, path = "/v1/products/{id}", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        IfMatch,
    ),
    responses((status = 204, description = "Deleted"), DeleteProblems))]
pub(crate) async fn delete_product(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let precondition = precondition(&shop, &headers)?;
    shop.products
        .delete(id, &precondition, WriteOff::of(&caller))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
