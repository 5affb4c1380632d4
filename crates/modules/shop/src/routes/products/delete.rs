use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use super::representation::precondition;
use crate::Shop;
use crate::problems::DeleteProblems;

/// Delete a product
///
/// Its SKU can be used again. Its stock is written off, so a product with reserved or owed units cannot be deleted. Neither can
/// a component of a bundle.
#[utoipa::path(delete, path = "/v1/products/{id}", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        IfMatch,
    ),
    responses((status = 204, description = "Deleted"), DeleteProblems))]
pub(crate) async fn delete_product(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let precondition = precondition(&shop, &headers)?;
    shop.products.delete(id, &precondition).await?;
    Ok(StatusCode::NO_CONTENT)
}
