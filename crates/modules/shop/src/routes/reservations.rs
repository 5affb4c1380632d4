//! Reservations of stock.

pub(crate) mod commit;
pub(crate) mod create;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod release;
pub(crate) mod update;

use axum::response::Response;
use stanchion_catalog::normalize_sku;
use stanchion_stock::{Invalid, Line, Lines, Reservation, StockError};
use stanchion_web::conditional::versioned;
use stanchion_web::problem::Problem;

use crate::Shop;
use crate::problems::to_problem;

/// Responds with a reservation and its entity tag.
fn respond(shop: &Shop, reservation: &Reservation) -> Response {
    versioned(
        &shop.host,
        &reservation.id.to_string(),
        Some(reservation.version),
        reservation,
    )
}

/// Checks the lines of a request. Their SKUs are normalized first, so that two encodings of one SKU are a duplicate.
fn checked(mut lines: Vec<Line>) -> Result<Lines, Problem> {
    for line in &mut lines {
        line.sku = normalize_sku(std::mem::take(&mut line.sku));
    }
    let lines = Lines::new(lines)
        .map_err(|error| to_problem(StockError::Invalid(Invalid::Lines(error))))?;
    for sku in lines.skus() {
        stanchion_kernel::calls::tag(stanchion_incident::Tag::Sku.attribute(), &sku);
    }
    Ok(lines)
}
