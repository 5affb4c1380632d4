use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_shop::problems::to_problem;
use stanchion_stock::Reservation;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Inventory;

/// Get a reservation
///
/// The state can stay `held` for a moment after `expires_at`.
#[utoipa::path(get, path = "/v1/reservations/{id}", tag = "stock",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation")),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
) -> Result<Response, Problem> {
    let found = inventory
        .shop
        .stock()
        .reservation(id)
        .await
        .map_err(to_problem)?;
    found
        .map(|found| super::respond(&inventory, &found))
        .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}
