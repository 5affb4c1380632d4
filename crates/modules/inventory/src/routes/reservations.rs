//! Reservations of stock.

pub(crate) mod confirm;
pub(crate) mod create;
pub(crate) mod expire;
pub(crate) mod fulfill;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod movements;
pub(crate) mod release;
pub(crate) mod returns;
pub(crate) mod unfulfill;
pub(crate) mod update;

use axum::response::Response;
use stanchion_catalog::normalize_sku;
use stanchion_kernel::{Uuid, calls};
use stanchion_shop::ShopError;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::{of_reservation, to_problem};
use stanchion_stock::{Invalid, Lines, OrderLine, Reservation, StockError};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::versioned;
use stanchion_web::problem::Problem;

use crate::routes::replay::once_in_stock;
use crate::sales::Wanted;
use crate::{Inventory, Sales};

/// Responds with a reservation and its entity tag.
fn respond(inventory: &Inventory, reservation: &Reservation) -> Response {
    versioned(
        inventory.shop.host(),
        &reservation.id.to_string(),
        Some(reservation.version),
        reservation,
    )
}

/// Takes a step of a reservation, unless its idempotency key has an outcome. A retry gets the
/// response of the first request.
async fn step_once(
    inventory: &Inventory,
    caller: &Caller,
    id: Uuid,
    key: Option<IdempotencyKey>,
    step: impl AsyncFnOnce(Sales, Option<IdempotencyKey>) -> Result<Reservation, ShopError>,
) -> Result<Response, Problem> {
    let change = async |key, seen| match step(inventory.sales.with_seen(seen), key).await {
        Ok(changed) => Ok(respond(inventory, &changed)),
        Err(error) => Err(of_reservation(error, can_read_inactive(caller))),
    };
    let replay = async |outcome| {
        let first = Reservation::try_from(outcome).map_err(to_problem)?;
        Ok(respond(inventory, &first))
    };
    once_in_stock(inventory, Wanted::new(key, Some(id), None), change, replay).await
}

/// Checks the lines of a request. Their SKUs are normalized first, so that two encodings of one SKU
/// are a duplicate.
fn checked(lines: Vec<impl Into<OrderLine>>) -> Result<Lines, Problem> {
    let mut lines: Vec<OrderLine> = lines.into_iter().map(Into::into).collect();
    for line in &mut lines {
        line.sku = normalize_sku(std::mem::take(&mut line.sku));
        line.ordered_as = line.ordered_as.take().map(normalize_sku);
    }
    let lines = Lines::of_order(lines)
        .map_err(|error| to_problem(StockError::Invalid(Invalid::Lines(error))))?;
    for sku in lines.skus() {
        calls::tag(calls::SKU_TAG, &sku);
    }
    Ok(lines)
}

/// Checks the locations of a request. Only a missing list stands for all locations, because an
/// empty one is more likely a bug.
fn checked_locations(codes: Option<Vec<String>>) -> Result<Vec<String>, Problem> {
    if codes.as_ref().is_some_and(Vec::is_empty) {
        let why = "must not be empty: omit it or send `null` to use all locations";
        return Err(Problem::invalid("/locations", why));
    }
    Ok(codes.unwrap_or_default())
}
