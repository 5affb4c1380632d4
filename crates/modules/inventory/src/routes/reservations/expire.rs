use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Expire, Reservation};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::step_once;
use crate::problems::ExpireProblems;
use crate::{Inventory, Sales};

/// An empty object.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ExpiryInput)]
pub(crate) struct ExpireInput {}

/// Give up a cart
///
/// Lets a held cart expire now, so that its units go back on sale. A payment can still confirm it
/// while they are available. In any other state, the reservation is returned unchanged, so this
/// never cancels an order, and repeating it is safe. With `If-Match`, a held cart expires only if
/// it has not changed since you read it.
#[utoipa::path(post, path = "/v1/reservations/{id}/expire", tag = "stock", request_body = Option<ExpireInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        ExpireProblems,
    ))]
pub(crate) async fn expire_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<ExpireInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/expire";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let if_version = required_version(inventory.shop.host(), &target, &headers)?;
    let expire = async |sales: Sales, key| sales.expire(id, Expire { if_version, key }).await;
    step_once(&inventory, &caller, id, key, expire).await
}
