use axum::Json;
use axum::extract::State;
use stanchion_catalog::{Image, ImageState};

use crate::app::App;
use crate::auth::Caller;
use crate::describe::ImageNameProblems;
use crate::extract::Id;
use crate::problem::{Problem, ProblemKind};

/// Get a product image
///
/// Callers without `catalog:write` see only the images of active products. `renditions` grows while the image is being
/// processed: JPEG renditions come first, then WebP. A failed image has the reason in `failure`.
#[utoipa::path(get, path = "/v1/images/{id}", tag = "images",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the image")),
    responses((status = 200, description = "The image", body = Image), ImageNameProblems))]
pub(crate) async fn get_image(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<Image>, Problem> {
    let product = caller.seeing(app.catalog.product_of_image(id).await?)?;
    let mut images = product.images.into_iter();
    let image = images.find(|image| image.id == id);
    let mut image = image.ok_or_else(|| Problem::new(ProblemKind::NotFound))?;
    if image.state == ImageState::Failed {
        image.failure = Some(app.images.failure(id).await?);
    }
    Ok(Json(image))
}
