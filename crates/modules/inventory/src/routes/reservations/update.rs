use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::of_reservation;
use stanchion_stock::{Amend, OrderLine, Reservation, Stock};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Strict};
use stanchion_web::idempotency;
use stanchion_web::json::not_null;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::respond;
use crate::Inventory;
use crate::problems::AmendProblems;
use crate::routes::replay::once_in_stock;
use crate::sales::Wanted;

/// Changes of a reservation. Missing fields keep their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReservationPatch {
    /// All lines that the reservation will have. A confirmed one can only lose unshipped units.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100)]
    lines: Option<Vec<OrderLine>>,
    /// Codes of the locations that the reservation may use, in order. Its unshipped units
    /// elsewhere, and its backorders, move there. With `null`, it may use all locations, and no
    /// unit moves. A cart's backorders get only units that no confirmed backorder needs.
    #[serde(default, deserialize_with = "not_null")]
    #[expect(
        clippy::option_option,
        reason = "a merge patch tells a missing field from `null`"
    )]
    #[schema(value_type = Option<Vec<String>>, min_items = 1, max_items = 32)]
    locations: Option<Option<Vec<String>>>,
    /// New lifetime of a held reservation, starting now. A reservation expires no later than 7 days
    /// after it was created.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 604_800, example = 900)]
    ttl_seconds: Option<u64>,
    /// Whether the units that this request adds may come from the safety stock. The reservation
    /// does not remember it.
    #[serde(default)]
    use_safety_stock: bool,
}

/// Update a reservation
///
/// Changes a cart, or reduces or moves an order. It reserves or releases only the difference from
/// the current lines. After a 409, the reservation is unchanged. With an `Idempotency-Key`, a retry
/// returns the original status code and the reservation's current state. With `If-Match`, the
/// reservation is changed only if its `ETag` matches, and retrying a successful request succeeds
/// even without an idempotency key.
#[utoipa::path(patch, path = "/v1/reservations/{id}", tag = "stock",
    request_body(content((ReservationPatch = "application/merge-patch+json"), (ReservationPatch = "application/json")),
        description = "Fields to change"),
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"), IdempotencyKey, OptionalIfMatch),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        AmendProblems,
    ))]
pub(crate) async fn update_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<ReservationPatch>,
) -> Result<Response, Problem> {
    let route = "PATCH /v1/reservations/{id}";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let if_version = required_version(inventory.shop.host(), &id.to_string(), &headers)?;
    // Without a key, a retry would fail its precondition because of its own first attempt.
    let key = key.or_else(|| {
        if_version.map(|_| {
            let request = idempotency::fingerprint(Some(&target), &headers, &input.bytes);
            Stock::implicit_key(caller.key(), request)
        })
    });
    let lines = input.value.lines.map(super::checked).transpose()?;
    let locations = input
        .value
        .locations
        .map(super::checked_locations)
        .transpose()?;
    let ttl = input.value.ttl_seconds.map(Duration::from_secs);
    let wanted = Wanted::new(key, Some(id), lines.as_ref());
    let change = async |key, seen| {
        let amend = Amend {
            lines,
            locations,
            ttl,
            use_safety_stock: input.value.use_safety_stock,
            if_version,
            key,
        };
        let amended = inventory.sales.with_seen(seen).amend(id, amend).await;
        let amended = amended.map_err(|error| of_reservation(error, can_read_inactive(&caller)))?;
        Ok(respond(&inventory, &amended))
    };
    let replay = async |outcome| {
        Ok(respond(
            &inventory,
            &inventory.sales.replay_reservation(outcome).await?,
        ))
    };
    once_in_stock(&inventory, wanted, change, replay).await
}
