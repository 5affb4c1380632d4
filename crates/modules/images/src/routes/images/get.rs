use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_catalog::{Audience, Image, ImageState};
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Images;
use crate::problems::ImageNameProblems;

/// Get a product image
///
/// Callers without `catalog:write` see only the images of public products, and none that shows only
/// disabled variants. `renditions` grows while the image is being processed: JPEG renditions come
/// first, then WebP. A failed image has the reason in `failure`.
#[utoipa::path(get, path = "/v1/images/{id}", tag = "images",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the image")),
    responses((status = 200, description = "The image", body = Image), ImageNameProblems))]
pub(crate) async fn get_image(
    State(images): State<Arc<Images>>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<Image>, Problem> {
    let product = images
        .shop
        .catalog()
        .product_of_image(id)
        .await
        .map_err(to_problem)?;
    let product = product.ok_or(ProblemKind::NOT_FOUND)?;
    let is_wanted = |image: &&Image| image.id == id;
    let image = if can_read_inactive(&caller) {
        product.images.iter().find(is_wanted)
    } else if product.is_public() {
        product.shown_to(Audience::Public).images().find(is_wanted)
    } else {
        None
    };
    let mut image = image.ok_or(ProblemKind::NOT_FOUND)?.clone();
    if image.state == ImageState::Failed {
        image.failure = Some(images.failure(id).await?);
    }
    Ok(Json(image))
}
