//! The reports of what has sold.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_catalog::ProductKey;
use stanchion_kernel::Uuid;
use stanchion_shop::access::{can_read, can_read_inactive};
use stanchion_shop::ndjson::JsonLines;
use stanchion_shop::problems::to_problem;
use stanchion_stock::Day;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::{Format, Listing, Paging, ReportBasis, ReportPage, check_days, csv, progress};
use crate::Inventory;
use crate::problems::SalesReportProblems;
use crate::reports::items::{BestSeller, DailySales, Unsold};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SalesQuery {
    /// Number of days; default 30
    #[param(minimum = 1, maximum = 366)]
    days: Option<u32>,
    /// The last day; default today
    #[param(value_type = Option<String>, format = Date)]
    to: Option<Day>,
    /// Id of a product; default the whole shop
    product: Option<Uuid>,
    /// `json`, the default, or `csv`
    #[serde(default)]
    #[param(inline)]
    format: Format,
}

impl QueryParameters for SalesQuery {}

/// Units sold and returned.
#[derive(Serialize, ToSchema)]
struct SalesReport {
    /// Units sold on all these days.
    sold: i64,
    /// Units returned on all these days.
    returned: i64,
    /// Every day, the earliest first.
    items: Vec<DailySales>,
    #[serde(flatten)]
    basis: ReportBasis,
}

/// Report the sales of each day
///
/// Sold means confirmed and not canceled, without the orders of an import. Reports can still change
/// between releases.
#[utoipa::path(get, path = "/v1/reports/sales", tag = "stock", params(SalesQuery),
    responses(
        (status = 200, description = "The report", content((SalesReport = "application/json"), (JsonLines = "text/csv"))),
        SalesReportProblems,
    ))]
pub(crate) async fn get_sales_report(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(query): Query<SalesQuery>,
) -> Result<Response, Problem> {
    let progress = progress(&inventory).await?;
    let today = progress.calendar.day_of(progress.now);
    let days = range(query.days, query.to.unwrap_or(today))?;
    if let Some(id) = query.product {
        let catalog = inventory.shop.catalog();
        let product = catalog.find_stored_product(ProductKey::Id(id)).await;
        product
            .map_err(to_problem)?
            .filter(|product| can_read(&caller, product.fields.status))
            .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND).detail("no product has this id"))?;
    }
    let product = query.product.map(|id| (id, can_read_inactive(&caller)));
    let items = inventory.reports.sales(days, product).await;
    let items = items.map_err(to_problem)?;
    if query.format == Format::Csv {
        return csv(items, String::new()).await;
    }
    let report = SalesReport {
        sold: items.iter().map(|day| day.sold).sum(),
        returned: items.iter().map(|day| day.returned).sum(),
        items,
        basis: (&progress).into(),
    };
    Ok(Json(report).into_response())
}

/// Returns the first and the last day that the parameter `days` stands for.
fn range(days: Option<u32>, last: Day) -> Result<(Day, Day), Problem> {
    let days = check_days(days, 30)?;
    Ok((Day(last.0 + 1 - i64::from(days)), last))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct BestSellersQuery {
    /// Number of days; default 30
    #[param(minimum = 1, maximum = 366)]
    days: Option<u32>,
    /// The last day; default today
    #[param(value_type = Option<String>, format = Date)]
    to: Option<Day>,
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

impl QueryParameters for BestSellersQuery {}

/// The products that have sold most.
#[derive(Serialize, ToSchema)]
struct BestSellersReport {
    /// Products by their sold units, the most first.
    items: Vec<BestSeller>,
    #[serde(flatten)]
    page: ReportPage,
}

/// Report the best sellers
///
/// Callers without `catalog:write` get only the sales of variants that are for sale.
#[utoipa::path(get, path = "/v1/reports/best-sellers", tag = "stock", params(BestSellersQuery),
    responses((status = 200, description = "Page of results, or CSV",
        content((BestSellersReport = "application/json"), (JsonLines = "text/csv")))))]
pub(crate) async fn get_best_sellers_report(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(query): Query<BestSellersQuery>,
) -> Result<Response, Problem> {
    let paging = Paging {
        format: query.format,
        limit: query.limit,
        cursor: query.cursor,
    };
    let selection = format!("best-sellers {:?} {:?}", query.days, query.to);
    let listing = Listing::new(&inventory, &caller, &selection, paging).await?;
    let today = listing.progress.calendar.day_of(listing.part.after.now);
    let days = range(query.days, query.to.unwrap_or(today))?;
    let listed = inventory.reports.best_sellers(&listing.part, days).await;
    let body = |items, page| BestSellersReport { items, page };
    listing.respond(listed.map_err(to_problem)?, body).await
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UnsoldQuery {
    /// Number of whole days without a sale; default 90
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

impl QueryParameters for UnsoldQuery {}

/// The variants that have not sold.
#[derive(Serialize, ToSchema)]
struct UnsoldReport {
    /// Variants by their units on hand, the most first.
    items: Vec<Unsold>,
    #[serde(flatten)]
    page: ReportPage,
}

/// Report what has not sold
///
/// It leaves out variants that are younger than `days`, or that were sold out in that time. Bundles
/// and untracked variants are listed while they are for sale. Callers without `catalog:write` get
/// only variants that are for sale.
#[utoipa::path(get, path = "/v1/reports/unsold", tag = "stock", params(UnsoldQuery),
    responses((status = 200, description = "Page of results, or CSV",
        content((UnsoldReport = "application/json"), (JsonLines = "text/csv")))))]
pub(crate) async fn get_unsold_report(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(query): Query<UnsoldQuery>,
) -> Result<Response, Problem> {
    let days = check_days(query.days, 90)?;
    let paging = Paging {
        format: query.format,
        limit: query.limit,
        cursor: query.cursor,
    };
    let selection = format!("unsold {days}");
    let listing = Listing::new(&inventory, &caller, &selection, paging).await?;
    let calendar = &listing.progress.calendar;
    let listed = inventory
        .reports
        .unsold(&listing.part, calendar, days)
        .await;
    let body = |items, page| UnsoldReport { items, page };
    listing.respond(listed.map_err(to_problem)?, body).await
}
