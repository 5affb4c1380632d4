use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{OrderLine, Reservation, Unfulfill};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::{Id, Optional};
use stanchion_web::idempotency;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::step_once;
use crate::problems::UnfulfillProblems;
use crate::{Inventory, Sales};

/// Units that were marked as shipped by mistake.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UnfulfillmentInput)]
pub(crate) struct UnfulfillInput {
    /// The units to take back. Omit the field for all that are shipped and not returned.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100)]
    lines: Option<Vec<OrderLine>>,
}

/// Take back a shipment
///
/// Corrects shipments that never happened, the latest first. Their units are confirmed again, so
/// none becomes available. They return to `on_hand` too, unless a count has found them in the
/// meantime, in which case the SKU may be short. A released order returns 409. Each correction
/// needs an `Idempotency-Key` of its own.
#[utoipa::path(post, path = "/v1/reservations/{id}/unfulfill", tag = "stock", request_body = Option<UnfulfillInput>,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        ("Idempotency-Key" = String, Header, min_length = 1, max_length = 255,
            description = "Unique for each correction. A retry with the same key gets the first response, and takes back nothing more."),
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        UnfulfillProblems,
    ))]
pub(crate) async fn unfulfill_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Optional<UnfulfillInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/unfulfill";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let key = key.ok_or_else(|| {
        let why = "this needs an `Idempotency-Key`, so that a retry takes back no other shipment";
        Problem::new(ProblemKind::BAD_REQUEST).detail(why)
    })?;
    let lines = input.value.and_then(|input| input.lines);
    let lines = lines.map(super::checked).transpose()?;
    let if_version = required_version(inventory.shop.host(), &target, &headers)?;
    let unfulfill = async |sales: Sales, key| {
        let unfulfill = Unfulfill {
            lines,
            if_version,
            key,
        };
        sales.by(caller.author()).unfulfill(id, unfulfill).await
    };
    step_once(&inventory, &caller, id, Some(key), unfulfill).await
}
