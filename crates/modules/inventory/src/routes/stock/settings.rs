use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_shop::problems::to_problem;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Inventory;
use crate::problems::PutStockSettingsProblems;

/// Settings for the stock of all SKUs.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StockSettings {
    /// The low-stock threshold of SKUs that have none of their own. It is 0 at first.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_i64, example = 5)]
    low_stock: i64,
    /// The safety stock of SKUs that have none of their own. Responses omit it while it is 0, and a
    /// request without it keeps it.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    #[schema(
        nullable = false,
        minimum = 0,
        maximum = 1_000_000_000_000_i64,
        example = 1
    )]
    safety_stock: Option<i64>,
    /// Whether some SKUs may still have the previous values. It is ignored in requests.
    #[serde(default)]
    applying: bool,
    /// Address of an order's page in the shop's own system, with `{reference}` or `{id}` in place
    /// of its reservation's; omitted unless `stock.order_url` is set. It is ignored in requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(
        nullable = false,
        example = "https://shop.example/admin/orders/{reference}"
    )]
    order_url: Option<String>,
}

/// Get the default low-stock threshold and safety stock
#[utoipa::path(get, path = "/v1/stock-settings", tag = "stock",
    responses((status = 200, description = "The settings", body = StockSettings)))]
pub(crate) async fn get_stock_settings(
    State(inventory): State<Arc<Inventory>>,
) -> Result<Json<StockSettings>, Problem> {
    let stored = inventory
        .sales
        .default_threshold()
        .get()
        .await
        .map_err(to_problem)?;
    let order_url = inventory.shop.settings().stock.order_url.as_ref();
    Ok(Json(StockSettings {
        low_stock: stored.defaults.low_stock,
        safety_stock: Some(stored.defaults.safety_stock).filter(|units| *units > 0),
        applying: !stored.is_applied,
        order_url: order_url.map(|url| url.reveal().to_owned()),
    }))
}

/// Set the default low-stock threshold and safety stock
///
/// Each value applies to all new and existing SKUs that have none of their own. If applying it
/// takes more than a second, the response has `applying` set, and the servers continue in the
/// background. An event is sent for each SKU whose availability changes.
#[utoipa::path(put, path = "/v1/stock-settings", tag = "stock", request_body = StockSettings,
    responses((status = 200, description = "The new settings", body = StockSettings), PutStockSettingsProblems))]
pub(crate) async fn put_stock_settings(
    State(inventory): State<Arc<Inventory>>,
    input: Strict<StockSettings>,
) -> Result<Json<StockSettings>, Problem> {
    inventory
        .sales
        .set_default_threshold(input.value.low_stock, input.value.safety_stock)
        .await?;
    get_stock_settings(State(inventory)).await
}
