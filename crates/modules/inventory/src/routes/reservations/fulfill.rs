use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::Timestamp;
use stanchion_stock::{Fulfill, OrderLine, Reservation};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::step_once;
use crate::problems::FulfillProblems;
use crate::{Inventory, Sales};

/// A shipment.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FulfillmentInput)]
pub(crate) struct FulfillInput {
    /// The shipped units. Omit the field to ship all unshipped units that are on the shelf.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100)]
    lines: Option<Vec<OrderLine>>,
    /// Code of the location that ships them. By default, units leave from where they are allocated.
    /// Backordered units, and those of `lines` that are missing from their shelf, leave from the
    /// first locations that have free units.
    #[serde(default)]
    #[schema(example = "berlin")]
    location: Option<String>,
    /// Time at which the parcel left; by default now. It must not be in the future. A location that
    /// was counted at or after this time keeps its `on_hand`, because the count has already seen
    /// the change.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    occurred_at: Option<Timestamp>,
}

/// Fulfill a reservation
///
/// Records a shipment, which lowers `on_hand` and `confirmed` together. The reservation stays
/// `confirmed` until all its units have shipped. A held or expired cart is confirmed as a whole in
/// the same step, so a till needs only this call. If a line of the body cannot ship, or nothing
/// can, the response is 409 `insufficient-stock` and nothing changes. Each shipment needs an
/// `Idempotency-Key` of its own.
#[utoipa::path(post, path = "/v1/reservations/{id}/fulfill", tag = "stock", request_body = Option<FulfillInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        ("Idempotency-Key" = String, Header, min_length = 1, max_length = 255,
            description = "Unique for each shipment. A retry with the same key gets the first response, and ships nothing more."),
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        FulfillProblems,
    ))]
pub(crate) async fn fulfill_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<FulfillInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/fulfill";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let key = key.ok_or_else(|| {
        let why = "a shipment needs an `Idempotency-Key`, so that a retry does not ship twice";
        Problem::new(ProblemKind::BAD_REQUEST).detail(why)
    })?;
    let FulfillInput {
        lines,
        location,
        occurred_at,
    } = input.value.unwrap_or_default();
    let lines = lines.map(super::checked).transpose()?;
    let if_version = required_version(inventory.shop.host(), &target, &headers)?;
    let fulfill = async |sales: Sales, key| {
        let fulfill = Fulfill {
            lines,
            location,
            occurred_at,
            if_version,
            key,
            ..Fulfill::default()
        };
        sales.by(caller.author()).fulfill(id, fulfill).await
    };
    step_once(&inventory, &caller, id, Some(key), fulfill).await
}
