use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_catalog::{Image, ImageEdit, ImagePatch};
use stanchion_shop::extract::ActionKey;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, MergePatch};
use stanchion_web::problem::Problem;

use crate::Images;
use crate::problems::EditImageProblems;

/// Update an image's alternative text or position
///
/// The product gets a new version, unless nothing changes.
#[utoipa::path(patch, path = "/v1/images/{id}", tag = "images",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the image"), ActionKey),
    request_body(content((ImagePatch = "application/merge-patch+json"), (ImagePatch = "application/json")),
        description = "Fields to change"),
    responses((status = 200, description = "Updated image", body = Image), EditImageProblems))]
pub(crate) async fn update_image(
    State(images): State<Arc<Images>>,
    Id(id): Id,
    caller: Caller,
    action_key: ActionKey,
    MergePatch(patch): MergePatch,
) -> Result<Json<Image>, Problem> {
    let edit = ImageEdit::from_json(&patch).map_err(to_problem)?;
    let action = action_key.action(images.shop.catalog(), &caller).await?;
    Ok(Json(images.acting(action).edit(id, edit).await?))
}
