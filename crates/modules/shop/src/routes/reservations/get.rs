use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_stock::Reservation;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Shop;
use crate::problems::to_problem;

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
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
) -> Result<Response, Problem> {
    let found = shop
        .products
        .stock()
        .reservation(id)
        .await
        .map_err(to_problem)?;
    found
        .map(|found| super::respond(&shop, &found))
        .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}
