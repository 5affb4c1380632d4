use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::command::End;
use stanchion_stock::{Line, Reservation};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::json::not_null;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::respond;
use crate::Shop;
use crate::problems::{SettleProblems, to_problem};
use crate::routes::replay::once_in_stock;

/// The sold units of a reservation.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Commit)]
pub(crate) struct CommitInput {
    /// The lines to sell, with at most the reserved quantity of each. The rest is released. Omit the field to sell all lines.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100)]
    lines: Option<Vec<Line>>,
}

/// Commit a reservation
///
/// Sells all reserved units, or only the `lines` of the body; the remaining units are released. Repeating the same request is
/// safe. A reservation that was settled in another way returns 409. With `If-Match`, nothing is sold if the reservation has changed
/// since you read it.
#[utoipa::path(post, path = "/v1/reservations/{id}/commit", tag = "stock", request_body = Option<CommitInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        SettleProblems,
    ))]
pub(crate) async fn commit_reservation(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<CommitInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/commit";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let lines = input.value.and_then(|input| input.lines);
    let lines = lines.map(super::checked).transpose()?;
    let if_version = required_version(&shop.host, &id.to_string(), &headers)?;
    let change = async |key| {
        let settled = shop
            .sales
            .settle(id, End::Commit(lines), if_version, key)
            .await?;
        Ok(respond(&shop, &settled))
    };
    let replay = async |outcome| {
        Ok(respond(
            &shop,
            &Reservation::try_from(outcome).map_err(to_problem)?,
        ))
    };
    once_in_stock(&shop, key, change, replay).await
}
