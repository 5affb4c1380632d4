use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use serde::Deserialize;
use stanchion_stock::Reservation;
use utoipa::ToSchema;

use crate::app::App;
use crate::auth::Caller;
use crate::describe::{IdempotencyKey, SettleProblems};
use crate::extract::{Id, Optional};
use crate::idempotency;
use crate::problem::Problem;

/// An empty object.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Release)]
pub(crate) struct ReleaseInput {}

/// Release a reservation
///
/// Repeating the request is safe. A reservation that was settled in another way returns 409.
#[utoipa::path(post, path = "/v1/reservations/{id}/release", tag = "stock", request_body = Option<ReleaseInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
    ),
    responses((status = 200, description = "The reservation", body = Reservation), SettleProblems))]
pub(crate) async fn release_reservation(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<ReleaseInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/release";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let change = async |key| Ok(Json(app.stock.release(id, key, None).await?).into_response());
    let replay = async |outcome| Ok(Json(Reservation::try_from(outcome)?).into_response());
    idempotency::once_in_stock(&app, key, change, replay).await
}
