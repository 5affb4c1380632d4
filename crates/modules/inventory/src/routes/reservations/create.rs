use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::Deserialize;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::of_reservation;
use stanchion_stock::{Line, Reservation, Reserve};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Inventory;
use crate::problems::ReserveProblems;
use crate::routes::replay::once_in_stock;
use crate::sales::Wanted;

/// A new reservation.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReservationInput {
    /// The units, with at most one line for each SKU.
    #[schema(min_items = 1, max_items = 100)]
    lines: Vec<Line>,
    /// Codes of the locations from which units may be reserved, in order; by default all of them by
    /// priority. A location that has the whole cart is preferred. A reservation with this list
    /// cannot backorder.
    #[serde(default)]
    #[schema(min_items = 1, max_items = 32)]
    locations: Option<Vec<String>>,
    /// Lifetime of the reservation, from 1 second to 7 days. The default is 15 minutes.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 604_800, example = 900)]
    ttl_seconds: Option<u64>,
    /// A name by which the reservation can be found, such as the id of a cart or an order. It need
    /// not be unique.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 200, example = "cart-7")]
    reference: Option<String>,
    /// Whether the cart may take the safety stock. Set it for a sale that has already happened,
    /// such as at a till or on a marketplace.
    #[serde(default)]
    use_safety_stock: bool,
}

/// Create a reservation
///
/// Reserves all lines or none. The units stay reserved until the reservation is confirmed or
/// released, or expires at `expires_at`. With an `Idempotency-Key`, a retry returns the original
/// status code, even if that was a refusal, and the reservation's current state.
#[utoipa::path(post, path = "/v1/reservations", tag = "stock", request_body = ReservationInput,
    params(IdempotencyKey),
    responses(
        (status = 201, description = "The reservation", body = Reservation, headers(
            ("Location" = String, description = "URL of the new resource"),
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        ReserveProblems,
    ))]
pub(crate) async fn create_reservation(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<ReservationInput>,
) -> Result<Response, Problem> {
    let key = idempotency::key(
        &caller,
        "POST /v1/reservations",
        Some(""),
        &headers,
        &input.bytes,
    )?;
    let lines = super::checked(input.value.lines)?;
    let mut reserve = Reserve::new(lines);
    reserve.ttl = input.value.ttl_seconds.map(Duration::from_secs);
    reserve.locations = super::checked_locations(input.value.locations)?;
    reserve.reference = input.value.reference;
    reserve.use_safety_stock = input.value.use_safety_stock;
    let wanted = Wanted::new(key, None, Some(&reserve.lines));
    let change = async |key, _| {
        let made = inventory.sales.reserve(Reserve { key, ..reserve }).await;
        let made = made.map_err(|error| of_reservation(error, can_read_inactive(&caller)))?;
        Ok(created(&inventory, &made))
    };
    let replay = async |outcome| {
        Ok(created(
            &inventory,
            &inventory.sales.replay_reservation(outcome).await?,
        ))
    };
    once_in_stock(&inventory, wanted, change, replay).await
}

fn created(inventory: &Inventory, made: &Reservation) -> Response {
    let mut response = (StatusCode::CREATED, super::respond(inventory, made)).into_response();
    if let Ok(location) = HeaderValue::from_str(&format!("/v1/reservations/{}", made.id)) {
        response.headers_mut().insert(LOCATION, location);
    }
    response
}
