use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_shop::problems::to_problem;
use stanchion_stock::ReservationMovements;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Inventory;

/// List a reservation's stock movements
///
/// Shows when its units were reserved, paid for, shipped and returned, and by whom. Untracked
/// variants and returns that were not restocked have no movements. Those of a removed bundle, of a
/// line that was removed before the confirmation, and those older than `stock.retention_days` are
/// left out. The search examines up to 100,000 movements of the reservation's SKUs, starting at its
/// creation, and returns up to 2,000.
#[utoipa::path(get, path = "/v1/reservations/{id}/movements", tag = "stock",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation")),
    responses(
        (status = 200, description = "The movements", body = ReservationMovements),
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn list_reservation_movements(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
) -> Result<Json<ReservationMovements>, Problem> {
    let shop = &inventory.shop;
    let found = shop.stock().reservation(id).await.map_err(to_problem)?;
    let reservation = found.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    let movements = ReservationMovements::read(&shop.host().store, &reservation).await;
    movements.map(Json).map_err(to_problem)
}
