//! The time zone of the reports.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_shop::problems::to_problem;
use stanchion_web::extract::Strict;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::progress;
use crate::Inventory;
use crate::problems::PutStockSettingsProblems;

/// Settings of the reports.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReportSettings {
    /// The IANA time zone in which the shop's days begin. It is `UTC` at first.
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
}

/// Get the shop's time zone
#[utoipa::path(get, path = "/v1/reports/settings", tag = "stock",
    responses((status = 200, description = "The settings", body = ReportSettings)))]
pub(crate) async fn get_report_settings(
    State(inventory): State<Arc<Inventory>>,
) -> Result<Json<ReportSettings>, Problem> {
    let calendar = progress(&inventory).await?.calendar;
    Ok(Json(ReportSettings {
        time_zone: calendar.time_zone().to_owned(),
    }))
}

/// Set the shop's time zone
///
/// Earlier sales move to their new days in the background, unless the retention has deleted their
/// orders. Until then, reports have `pending_orders`.
#[utoipa::path(put, path = "/v1/reports/settings", tag = "stock", request_body = ReportSettings,
    responses((status = 200, description = "The new settings", body = ReportSettings), PutStockSettingsProblems))]
pub(crate) async fn put_report_settings(
    State(inventory): State<Arc<Inventory>>,
    input: Strict<ReportSettings>,
) -> Result<Json<ReportSettings>, Problem> {
    inventory.shop.check_writable().map_err(to_problem)?;
    let totals = &inventory.reports.totals;
    let set = totals.set_time_zone(&input.value.time_zone).await;
    set.map_err(to_problem)?;
    get_report_settings(State(inventory)).await
}
