use axum::extract::State;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Refusal, SetLowStock, StockError};
use utoipa::ToSchema;

use super::representation::StockView;
use crate::app::App;
use crate::describe::StockProblems;
use crate::extract::{Sku, Strict};
use crate::problem::{Problem, ProblemKind};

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
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64)),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "The SKU has no stock record (`not-found`)", body = crate::problem::ProblemSchema,
            content_type = "application/problem+json"),
        StockProblems,
    ))]
pub(crate) async fn update_low_stock_threshold(
    State(app): State<App>,
    Sku(sku): Sku,
    input: Strict<LowStockInput>,
) -> Result<Response, Problem> {
    if !app.sales.has_product(&sku).await? {
        return Err(Problem::new(ProblemKind::NotFound));
    }
    let set = SetLowStock {
        sku,
        threshold: input.value.threshold,
        key: None,
    };
    let row = app.stock.set_low_stock(set, None).await;
    let row = row.map_err(|error| match error {
        StockError::Refused(Refusal::UnknownSkus { .. }) => {
            Problem::new(ProblemKind::NotFound).detail("the SKU has no stock yet")
        }
        error => error.into(),
    })?;
    Ok(StockView::from(row).respond(&app))
}
