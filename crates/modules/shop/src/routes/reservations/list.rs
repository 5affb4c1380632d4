use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_stock::{Page, Reservation};
use stanchion_web::extract::{PageRequest, Parameters};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Shop;
use crate::problems::to_problem;

/// Page of reservations.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReservationPage {
    /// Reservations, newest first. With `state=held` and no SKU, the latest expiry comes first.
    items: Vec<Reservation>,
    /// Value of `cursor` for the next page with the same filters; `null` on the last page.
    next_cursor: Option<String>,
}

impl<C: ToString> From<Page<Reservation, C>> for ReservationPage {
    fn from(page: Page<Reservation, C>) -> Self {
        Self {
            items: page.items,
            next_cursor: page.next.map(|cursor| cursor.to_string()),
        }
    }
}

/// List reservations
///
/// A page examines at most 1,000 reservations or movements, so it can be short or empty although `next_cursor` is not `null`.
#[utoipa::path(get, path = "/v1/reservations", tag = "stock",
    params(
        ("sku" = Option<String>, Query, description = "Only reservations with a line of this SKU"),
        ("state" = Option<stanchion_stock::State>, Query, description = "Only reservations in this state"),
        ("limit" = Option<u32>, Query, description = "Maximum number of reservations; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
    ),
    responses((status = 200, description = "Page of results", body = ReservationPage)))]
pub(crate) async fn list_reservations(
    State(shop): State<Arc<Shop>>,
    mut parameters: Parameters,
) -> Result<Json<ReservationPage>, Problem> {
    let (stock, state) = (shop.products.stock(), parameters.take("state")?);
    let page = if let Some(sku) = parameters.take::<String>("sku")? {
        let PageRequest { limit, cursor } = parameters.page()?;
        stock
            .reservations_of(&sku, state, cursor, limit)
            .await
            .map(Into::into)
    } else {
        let PageRequest { limit, cursor } = parameters.page()?;
        stock
            .reservations(state, cursor, limit)
            .await
            .map(Into::into)
    };
    page.map(Json).map_err(to_problem)
}
