use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Confirm, Line, Reservation};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::json::not_null;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::step_once;
use crate::problems::ConfirmProblems;
use crate::{Inventory, Sales};

/// The paid units of a reservation.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmationInput)]
pub(crate) struct ConfirmInput {
    /// The paid lines, with at most the reserved quantity of each. The rest is released. Omit the
    /// field to confirm all lines.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100)]
    lines: Option<Vec<Line>>,
}

/// Confirm a reservation
///
/// Call this after the payment. The units no longer expire, and stay on hand until you fulfill the
/// reservation. An expired cart is confirmed if its variants are still for sale and available.
/// After a 409 `insufficient-stock`, nothing is sold. Repeating the request is safe, even after the
/// order has shipped. With `If-Match`, nothing is sold if the cart has changed since you read it;
/// its expiry is no such change.
#[utoipa::path(post, path = "/v1/reservations/{id}/confirm", tag = "stock", request_body = Option<ConfirmInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        ConfirmProblems,
    ))]
pub(crate) async fn confirm_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<ConfirmInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/confirm";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let lines = input.value.and_then(|input| input.lines);
    let lines = lines.map(super::checked).transpose()?;
    let if_version = required_version(inventory.shop.host(), &id.to_string(), &headers)?;
    let confirm = async |sales: Sales, key| {
        let confirm = Confirm {
            lines,
            if_version,
            key,
            ..Confirm::default()
        };
        sales.confirm(id, confirm).await
    };
    step_once(&inventory, &caller, id, key, confirm).await
}
