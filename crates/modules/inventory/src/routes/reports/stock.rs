//! The reports of what the stock is worth, and of what to reorder.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_shop::ndjson::JsonLines;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::{Format, Listing, Paging, ReportPage, check_days, csv};
use crate::Inventory;
use crate::reports::items::{Reorder, StockTotals, StockValue};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StockValueQuery {
    /// Whether to list only variants without a cost. The sums stay those of the whole stock
    #[serde(default)]
    without_cost: bool,
    /// `json`, the default, or `csv` for all items in one file
    #[serde(default)]
    #[param(inline)]
    format: Format,
    /// Maximum number of items; default 50
    #[param(inline)]
    limit: Option<PageSize>,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for StockValueQuery {}

/// The value of the stock at cost.
#[derive(Serialize, ToSchema)]
struct StockValueReport {
    /// ISO 4217 code of the shop's currency; `null` until it has one.
    #[schema(required = true, example = "EUR")]
    currency: Option<String>,
    #[serde(flatten)]
    totals: StockTotals,
    /// Tracked variants with units on hand, the highest value first, and then those without a cost.
    items: Vec<StockValue>,
    #[serde(flatten)]
    page: ReportPage,
}

/// Report the stock's value at cost
///
/// It also needs `catalog:write`, like every cost. Units at locations that are not sellable have no
/// value here.
#[utoipa::path(get, path = "/v1/reports/stock-value", tag = "stock", params(StockValueQuery),
    responses((status = 200, description = "Page of results, or CSV",
        content((StockValueReport = "application/json"), (JsonLines = "text/csv")))))]
pub(crate) async fn get_stock_value_report(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(query): Query<StockValueQuery>,
) -> Result<Response, Problem> {
    if !caller.scopes.allows(Scope::CatalogWrite) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let paging = Paging {
        format: query.format,
        limit: query.limit,
        cursor: query.cursor,
    };
    let selection = format!("stock-value {}", query.without_cost);
    let listing = Listing::new(&inventory, &caller, &selection, paging).await?;
    let reports = &inventory.reports;
    let currency = inventory.shop.catalog().currency().await;
    let currency = currency.map_err(to_problem)?;
    let listed = reports.stock_values(&listing.part, query.without_cost);
    if listing.format == Format::Csv {
        let items = listed.await.map_err(to_problem)?.items;
        return csv(items, currency.unwrap_or_default()).await;
    }
    let (listed, totals) = tokio::try_join!(listed, reports.stock_totals()).map_err(to_problem)?;
    let report = StockValueReport {
        currency,
        totals,
        page: listing.page(&listed),
        items: listed.items,
    };
    Ok(Json(report).into_response())
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReorderQuery {
    /// Number of days for which the stock should last, including the time until the delivery;
    /// default 30
    #[param(minimum = 1, maximum = 366)]
    days: Option<u32>,
    /// `json`, the default, or `csv` for all items in one file
    #[serde(default)]
    #[param(inline)]
    format: Format,
    /// Maximum number of items; default 50
    #[param(inline)]
    limit: Option<PageSize>,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for ReorderQuery {}

/// What to reorder.
#[derive(Serialize, ToSchema)]
struct ReorderReport {
    /// Variants with a quantity to order, the fewest days left first.
    items: Vec<Reorder>,
    #[serde(flatten)]
    page: ReportPage,
}

/// Report what to reorder
///
/// It lists the tracked variants that are not archived, and whose stock will not last at their
/// recent rate of sales. Callers without `catalog:write` get only variants that are for sale.
#[utoipa::path(get, path = "/v1/reports/reorder", tag = "stock", params(ReorderQuery),
    responses((status = 200, description = "Page of results, or CSV",
        content((ReorderReport = "application/json"), (JsonLines = "text/csv")))))]
pub(crate) async fn get_reorder_report(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(query): Query<ReorderQuery>,
) -> Result<Response, Problem> {
    let days = check_days(query.days, 30)?;
    let paging = Paging {
        format: query.format,
        limit: query.limit,
        cursor: query.cursor,
    };
    let selection = format!("reorder {days}");
    let listing = Listing::new(&inventory, &caller, &selection, paging).await?;
    let calendar = &listing.progress.calendar;
    let listed = inventory
        .reports
        .reorder(&listing.part, calendar, days)
        .await;
    let body = |items, page| ReorderReport { items, page };
    listing.respond(listed.map_err(to_problem)?, body).await
}
