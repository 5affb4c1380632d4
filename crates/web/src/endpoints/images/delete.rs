use axum::extract::{Extension, State};
use axum::http::StatusCode;

use crate::app::App;
use crate::cache_status::WrittenProduct;
use crate::describe::ImageNameProblems;
use crate::extract::Id;
use crate::problem::Problem;

/// Delete a product image
///
/// The URLs of its renditions may keep working for a while.
#[utoipa::path(delete, path = "/v1/images/{id}", tag = "images",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the image")),
    responses((status = 204, description = "Deleted"), ImageNameProblems))]
pub(crate) async fn delete_image(
    State(app): State<App>,
    Id(id): Id,
) -> Result<(StatusCode, Extension<WrittenProduct>), Problem> {
    let product = app.images.delete(id).await?;
    Ok((StatusCode::NO_CONTENT, Extension(WrittenProduct(product))))
}
