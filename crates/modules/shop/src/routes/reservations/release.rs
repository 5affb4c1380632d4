use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::Reservation;
use stanchion_stock::command::End;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::respond;
use crate::Shop;
use crate::problems::{SettleProblems, to_problem};
use crate::routes::replay::once_in_stock;

/// An empty object.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Release)]
pub(crate) struct ReleaseInput {}

/// Release a reservation
///
/// Repeating the request is safe. A reservation that was settled in another way returns 409. With `If-Match`, nothing is
/// released if the reservation has changed since you read it.
#[utoipa::path(post, path = "/v1/reservations/{id}/release", tag = "stock", request_body = Option<ReleaseInput>,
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
pub(crate) async fn release_reservation(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<ReleaseInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/release";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let if_version = required_version(&shop.host, &id.to_string(), &headers)?;
    let change = async |key| {
        let settled = shop.sales.settle(id, End::Release, if_version, key).await?;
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
