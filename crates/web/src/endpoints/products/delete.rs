use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode};

use super::representation::precondition;
use crate::app::App;
use crate::cache_status::WrittenProduct;
use crate::describe::{DeleteProblems, IfMatch};
use crate::extract::Id;
use crate::problem::Problem;

/// Delete a product
///
/// Its SKU can be used again. Its stock is written off, so a product with reserved units cannot be deleted.
#[utoipa::path(delete, path = "/v1/products/{id}", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        IfMatch,
    ),
    responses((status = 204, description = "Deleted"), DeleteProblems))]
pub(crate) async fn delete_product(
    State(app): State<App>,
    Id(id): Id,
    headers: HeaderMap,
) -> Result<(StatusCode, Extension<WrittenProduct>), Problem> {
    let precondition = precondition(&app, &headers)?;
    app.sales.delete_product(id, &precondition).await?;
    Ok((StatusCode::NO_CONTENT, Extension(WrittenProduct(id))))
}
