use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use serde::Deserialize;
use stanchion_stock::{Invalid, Line, Lines, Reservation, StockError};
use utoipa::ToSchema;

use crate::app::App;
use crate::auth::Caller;
use crate::describe::{IdempotencyKey, SettleProblems};
use crate::extract::{Id, Optional};
use crate::idempotency;
use crate::problem::Problem;

/// The sold units of a reservation.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Commit)]
pub(crate) struct CommitInput {
    /// The lines to sell, with at most the reserved quantity of each. The rest is released. The default is all lines.
    #[serde(default)]
    #[schema(min_items = 1, max_items = 100)]
    lines: Option<Vec<Line>>,
}

/// Commit a reservation
///
/// Sells all reserved units, or only the `lines` of the body; the remaining units are released. Repeating the same request is
/// safe. A reservation that was settled in another way returns 409.
#[utoipa::path(post, path = "/v1/reservations/{id}/commit", tag = "stock", request_body = Option<CommitInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
    ),
    responses((status = 200, description = "The reservation", body = Reservation), SettleProblems))]
pub(crate) async fn commit_reservation(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<CommitInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/commit";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let lines = input.value.and_then(|input| input.lines);
    let lines = lines.map(Lines::new).transpose();
    let lines = lines.map_err(|error| StockError::Invalid(Invalid::Lines(error)))?;
    let change =
        async |key| Ok(Json(app.stock.commit(id, lines, key, None).await?).into_response());
    let replay = async |outcome| Ok(Json(Reservation::try_from(outcome)?).into_response());
    idempotency::once_in_stock(&app, key, change, replay).await
}
