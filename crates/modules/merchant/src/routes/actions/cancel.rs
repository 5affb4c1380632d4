use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_catalog::history::ActionView;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use crate::Merchant;
use crate::problems::ActionProblems;

/// Cancel a bulk change or an undo
///
/// After the response, the action changes no more products. Those that it has already changed stay
/// so until you undo it. An action that has finished is returned as it is. This also works while
/// the switch `read-only` is enabled.
#[utoipa::path(post, path = "/v1/actions/{id}/cancel", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the bulk change or the undo")),
    responses((status = 200, description = "The finished action", body = ActionView), ActionProblems))]
pub(crate) async fn cancel_action(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    Id(id): Id,
) -> Result<Json<ActionView>, Problem> {
    let action = merchant
        .shop
        .catalog()
        .cancel_run(id, caller.author())
        .await;
    Ok(Json(action.map_err(to_problem)?))
}
