use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::StockView;
use crate::Inventory;
use crate::routes::extract::Sku;

/// Get a SKU's stock level
///
/// The stock level of a variant without any stock movement is 0.
#[utoipa::path(get, path = "/v1/stock/{sku}", tag = "stock",
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64)),
    responses(
        (status = 200, description = "Stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "No variant has this SKU (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_stock(
    State(inventory): State<Arc<Inventory>>,
    Sku(sku): Sku,
    caller: Caller,
) -> Result<Response, Problem> {
    let found = StockView::read(&inventory, &caller, &[&sku]).await;
    if let Some(view) = found?.pop().flatten() {
        return Ok(view.respond(&inventory));
    }
    // The row of an earlier variant remains without units.
    let row = inventory.shop.stock().row(&sku).await.map_err(to_problem)?;
    let row = row.filter(|row| row.locations().next().is_some());
    Ok(StockView::without_variant(row.ok_or(ProblemKind::NOT_FOUND)?).respond(&inventory))
}
