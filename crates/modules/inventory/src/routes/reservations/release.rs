use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Release, Reservation};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::step_once;
use crate::problems::ReleaseProblems;
use crate::{Inventory, Sales};

/// An empty object.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReleaseInput)]
pub(crate) struct ReleaseInput {}

/// Release a reservation
///
/// Ends a cart for good, or cancels the unshipped units of an order. It cannot be confirmed
/// afterwards, so use this for a refund, and `/expire` for an abandoned checkout. Repeating the
/// request is safe. A fulfilled reservation returns 409. With `If-Match`, nothing is released if
/// the reservation has changed since you read it, so the `ETag` of a cart cannot cancel the order
/// that it has become.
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
        ReleaseProblems,
    ))]
pub(crate) async fn release_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<ReleaseInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/release";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let if_version = required_version(inventory.shop.host(), &id.to_string(), &headers)?;
    let release = async |sales: Sales, key| {
        sales
            .by(caller.author())
            .release(id, Release { if_version, key })
            .await
    };
    step_once(&inventory, &caller, id, key, release).await
}
