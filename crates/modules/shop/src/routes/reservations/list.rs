use std::str::FromStr;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::normalize_sku;
use stanchion_stock::{HeldLine, Page, Reservation, StockError};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::Shop;
use crate::problems::to_problem;

/// Page of reservations.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReservationPage {
    /// Reservations, newest first. With `state=held` and no other filter, the latest expiry comes first.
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

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReservationsQuery {
    /// Only reservations with a line for this SKU whose stock is counted
    sku: Option<String>,
    /// Only reservations with this reference
    #[param(min_length = 1, max_length = 200)]
    reference: Option<String>,
    /// Only reservations in this state
    state: Option<stanchion_stock::State>,
    /// Maximum number of reservations; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for ReservationsQuery {}

impl ReservationsQuery {
    /// Parses the cursor, whose type depends on the filters.
    fn parse_cursor<C: FromStr>(&self) -> Result<Option<C>, ProblemKind> {
        let cursor = self.cursor.as_deref().map(str::parse::<C>);
        cursor.transpose().map_err(|_| ProblemKind::INVALID_CURSOR)
    }
}

/// List reservations
///
/// A page examines at most 1,000 reservations or movements, so it can be short or empty although `next_cursor` is not `null`.
#[utoipa::path(get, path = "/v1/reservations", tag = "stock",
    params(ReservationsQuery),
    responses((status = 200, description = "Page of results", body = ReservationPage)))]
pub(crate) async fn list_reservations(
    State(shop): State<Arc<Shop>>,
    Query(query): Query<ReservationsQuery>,
) -> Result<Json<ReservationPage>, Problem> {
    let stock = shop.products.stock();
    let sku = query.sku.clone().map(normalize_sku);
    let limit = query.limit.get();
    if let (Some(sku), None) = (&sku, &query.reference) {
        let cursor = query.parse_cursor()?;
        let page = stock.reservations_of(sku, query.state, cursor, limit).await;
        return Ok(Json(page.map_err(to_problem)?.into()));
    }
    let cursor = query.parse_cursor()?;
    let page = stock.reservations(query.state, query.reference.as_deref(), cursor, limit);
    let mut page = page.await.map_err(|error| match error {
        StockError::Invalid(why) => Problem::new(ProblemKind::BAD_REQUEST).detail(why.to_string()),
        other => to_problem(other),
    })?;
    if let Some(sku) = sku {
        let is_of_sku = |line: &HeldLine| line.counted && line.sku == sku;
        page.items.retain(|found| found.lines.iter().any(is_of_sku));
    }
    Ok(Json(page.into()))
}
