use axum::extract::State;
use axum::response::Response;

use super::representation::StockView;
use crate::app::App;
use crate::extract::Sku;
use crate::problem::{Problem, ProblemKind};

/// Get the stock level of a SKU
///
/// The stock level of a product without any stock movement is 0.
#[utoipa::path(get, path = "/v1/stock/{sku}", tag = "stock",
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64)),
    responses(
        (status = 200, description = "Stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "No product has this SKU (`not-found`)", body = crate::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_stock(State(app): State<App>, Sku(sku): Sku) -> Result<Response, Problem> {
    let view = match app.stock.row(&sku).await? {
        // The row of an earlier product remains without units.
        Some(row) if row.on_hand > 0 || app.sales.has_product(&sku).await? => StockView::from(row),
        Some(_) => return Err(Problem::new(ProblemKind::NotFound)),
        None if app.sales.has_product(&sku).await? => StockView::none(sku.clone()),
        None => return Err(Problem::new(ProblemKind::NotFound)),
    };
    Ok(view.respond(&app))
}
