use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::StockView;
use crate::Shop;
use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::extract::Sku;

/// Get the stock level of a SKU
///
/// The stock level of a product without any stock movement is 0.
#[utoipa::path(get, path = "/v1/stock/{sku}", tag = "stock",
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64)),
    responses(
        (status = 200, description = "Stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "No product has this SKU (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_stock(
    State(shop): State<Arc<Shop>>,
    Sku(sku): Sku,
) -> Result<Response, Problem> {
    let supply = Supply::read(&shop.products, vec![sku.clone()])
        .await
        .map_err(to_problem)?;
    let catalog = shop.products.catalog();
    let found = catalog.products_by_sku(&[&sku], usize::MAX).await;
    let view = match (found.map_err(to_problem)?.pop().flatten(), supply.row(&sku)) {
        (Some(product), _) => StockView::of(product, &supply),
        // The row of an earlier product remains without units.
        (None, Some(row)) if row.locations().next().is_some() => StockView::from(row.clone()),
        (None, _) => return Err(Problem::new(ProblemKind::NOT_FOUND)),
    };
    Ok(view.respond(&shop))
}
