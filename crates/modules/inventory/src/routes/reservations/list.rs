use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::normalize_sku;
use stanchion_shop::UnmatchedFilter;
use stanchion_shop::problems::to_problem;
use stanchion_stock::{Reservation, ReservationFilter, StockError};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::Inventory;
use crate::routes::stock::list::unmatched_location;

/// Page of reservations.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReservationPage {
    /// Reservations, newest first. With `state=confirmed`, the oldest order comes first, and with
    /// `state=held` the latest expiry, unless `sku` has tracked stock of its own. With
    /// `short=true`, the newest orders come first, and carts last. With `reference` or `q`, the
    /// newest always come first.
    items: Vec<Reservation>,
    /// Value of `cursor` for the next page with the same filters; `null` on the last page.
    next_cursor: Option<String>,
    /// The filter `location`, if no location has that code. The page is then empty. Otherwise this
    /// field is omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unmatched_filters: Vec<UnmatchedFilter>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReservationsQuery {
    /// Only reservations with this SKU in a line, or as a component of a bundle
    sku: Option<String>,
    /// Only reservations with units at this location. With `state=confirmed`, only orders that
    /// still have units to ship from there
    location: Option<String>,
    /// Only reservations with this reference
    #[param(min_length = 1, max_length = 200)]
    reference: Option<String>,
    /// Only reservations whose reference contains this text, with the letters A to Z in any case.
    /// It searches the latest 50,000 reservations, and as many unshipped orders and carts. An older
    /// one is found only by its whole reference, which must be stored as given, in lowercase or in
    /// uppercase
    #[param(min_length = 1, max_length = 200)]
    q: Option<String>,
    /// Only reservations in this state
    state: Option<stanchion_stock::State>,
    /// `true` for only those with unshipped units at a location that is short, or with backorders
    /// beyond the limit
    short: Option<bool>,
    /// `true` for only those that stand for the unshipped orders of another shop system
    imported: Option<bool>,
    /// `true` for only orders: reservations that were confirmed, even if they have been shipped or
    /// canceled since
    paid: Option<bool>,
    /// Maximum number of reservations; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for ReservationsQuery {}

/// List reservations
///
/// A page examines about 1,000 reservations or movements, so it can be short or empty although
/// `next_cursor` is not `null`.
#[utoipa::path(get, path = "/v1/reservations", tag = "stock",
    params(ReservationsQuery),
    responses((status = 200, description = "Page of results", body = ReservationPage)))]
pub(crate) async fn list_reservations(
    State(inventory): State<Arc<Inventory>>,
    Query(query): Query<ReservationsQuery>,
) -> Result<Json<ReservationPage>, Problem> {
    let cursor = query.cursor.as_deref().map(str::parse).transpose();
    let cursor = cursor.map_err(|()| ProblemKind::INVALID_CURSOR)?;
    if let Some(unmatched) = unmatched_location(&inventory, query.location.as_deref()).await? {
        return Ok(Json(ReservationPage {
            items: Vec::new(),
            next_cursor: None,
            unmatched_filters: vec![unmatched],
        }));
    }
    let filter = ReservationFilter {
        state: query.state,
        reference: query.reference,
        search: query.q,
        sku: query.sku.map(normalize_sku),
        location: query.location,
        only_short: only("short", query.short)?,
        only_imported: only("imported", query.imported)?,
        only_paid: only("paid", query.paid)?,
    };
    let stock = inventory.shop.stock();
    let page = stock.reservations(&filter, cursor, query.limit.get());
    let page = page.await.map_err(|error| match error {
        StockError::Invalid(why) => Problem::new(ProblemKind::BAD_REQUEST).detail(why.to_string()),
        other => to_problem(other),
    })?;
    Ok(Json(ReservationPage {
        items: page.items,
        next_cursor: page.next.map(|cursor| cursor.to_string()),
        unmatched_filters: Vec::new(),
    }))
}

/// Reads a filter that has no opposite. Ignoring `false` would list the very reservations that the
/// caller wanted to leave out.
fn only(name: &str, value: Option<bool>) -> Result<bool, Problem> {
    if value == Some(false) {
        let why = format!("`{name}` can only be `true`: omit it to list all reservations");
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(why));
    }
    Ok(value.is_some())
}
