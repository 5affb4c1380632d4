use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Refusal, SetLowStock, StockError};
use stanchion_web::conditional::required_version;
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::Strict;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::representation::StockView;
use crate::problems::StockProblems;
use crate::routes::extract::Sku;
use crate::{Shop, ShopError};

/// The low-stock threshold of a SKU.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LowStock)]
pub(crate) struct LowStockInput {
    /// Largest number of available units that is announced as low; 0 announces only sold-out stock.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_i64, example = 5)]
    threshold: i64,
}

/// Update the low-stock threshold of a SKU
///
/// The change feed reports when the stock level falls below the threshold or rises above it again.
#[utoipa::path(put, path = "/v1/stock/{sku}/low-stock", tag = "stock", request_body = LowStockInput,
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64), OptionalIfMatch),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "The SKU has no stock record (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        StockProblems,
    ))]
pub(crate) async fn update_low_stock_threshold(
    State(shop): State<Arc<Shop>>,
    Sku(sku): Sku,
    headers: HeaderMap,
    input: Strict<LowStockInput>,
) -> Result<Response, Problem> {
    let set = SetLowStock {
        if_version: required_version(&shop.host, &sku, &headers)?,
        sku,
        threshold: input.value.threshold,
        key: None,
    };
    let row = shop.sales.set_low_stock(set).await;
    let row = row.map_err(|error| match error {
        ShopError::Stock(StockError::Refused(Refusal::UnknownSkus { .. })) => {
            Problem::new(ProblemKind::NOT_FOUND).detail("the SKU has no stock yet")
        }
        error => error.into(),
    })?;
    Ok(StockView::from(row).respond(&shop))
}
