use axum::Json;
use axum::extract::State;
use stanchion_catalog::{Picture, PictureState};

use crate::app::App;
use crate::auth::Caller;
use crate::describe::PictureNameProblems;
use crate::extract::Id;
use crate::problem::{Problem, ProblemKind};

/// Get a product picture
///
/// Callers without `catalog:write` see only the pictures of active products. `renditions` grows while the picture is being
/// processed: JPEG renditions come first, then WebP. A failed picture has the reason in `failure`.
#[utoipa::path(get, path = "/v1/images/{id}", tag = "pictures",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the picture")),
    responses((status = 200, description = "The picture", body = Picture), PictureNameProblems))]
pub(crate) async fn get_image(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<Picture>, Problem> {
    let product = caller.seeing(app.catalog.product_of_picture(id).await?)?;
    let mut images = product.images.into_iter();
    let image = images.find(|image| image.id == id);
    let mut image = image.ok_or_else(|| Problem::new(ProblemKind::NotFound))?;
    if image.state == PictureState::Failed {
        image.failure = Some(app.pictures.failure(id).await?);
    }
    Ok(Json(image))
}
