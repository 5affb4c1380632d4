use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use stanchion_shop::extract::ActionKey;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use crate::Images;
use crate::problems::DeleteImageProblems;

/// Delete a product image
///
/// It also leaves the `image_ids` of all variants. The URLs of its renditions may keep working for
/// a while. For 30 days, you can restore it by undoing the action with `POST /v1/actions`.
#[utoipa::path(delete, path = "/v1/images/{id}", tag = "images",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the image"), ActionKey),
    responses((status = 204, description = "Deleted"), DeleteImageProblems))]
pub(crate) async fn delete_image(
    State(images): State<Arc<Images>>,
    Id(id): Id,
    caller: Caller,
    action_key: ActionKey,
) -> Result<StatusCode, Problem> {
    let action = action_key.action(images.shop.catalog(), &caller).await?;
    images.acting(action).delete(id).await?;
    Ok(StatusCode::NO_CONTENT)
}
