use axum::extract::{Extension, State};
use axum::http::StatusCode;

use crate::app::App;
use crate::cache_status::WrittenProduct;
use crate::describe::PictureNameProblems;
use crate::extract::Id;
use crate::problem::Problem;

/// Delete a product picture
///
/// The URLs of its renditions may keep working for a while.
#[utoipa::path(delete, path = "/v1/images/{id}", tag = "pictures",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the picture")),
    responses((status = 204, description = "Deleted"), PictureNameProblems))]
pub(crate) async fn delete_image(
    State(app): State<App>,
    Id(id): Id,
) -> Result<(StatusCode, Extension<WrittenProduct>), Problem> {
    let product = app.pictures.delete(id).await?;
    Ok((StatusCode::NO_CONTENT, Extension(WrittenProduct(product))))
}
