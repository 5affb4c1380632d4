use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_catalog::Status;
use stanchion_stock::Page;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{PageRequest, Parameters};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::representation::StockView;
use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::visibility::can_read;
use crate::{Availability, Shop};

/// Number of products that a filtered page examines.
const SCAN: u32 = 2_000;

/// Page of stock levels.
#[derive(Serialize, ToSchema)]
pub(crate) struct StockPage {
    /// Stock levels by SKU.
    items: Vec<StockView>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// List stock levels
///
/// A product that has never received stock is sold out, and one that does not track its stock is always in stock. For callers without
/// `catalog:write`, products that are not active are missing. A page examines at most 2,000 products, so it can be short or empty
/// although `next_cursor` is not `null`.
#[utoipa::path(get, path = "/v1/stock", tag = "stock",
    params(
        ("state" = Option<Availability>, Query, description = "Only SKUs with this availability"),
        ("limit" = Option<u32>, Query, description = "Maximum number of stock levels; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
    ),
    responses((status = 200, description = "Page of results", body = StockPage)))]
pub(crate) async fn list_stock(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    mut parameters: Parameters,
) -> Result<Json<StockPage>, Problem> {
    let state: Option<Availability> = parameters.take("state")?;
    let PageRequest { limit, cursor } = parameters.page()?;
    let statuses: Vec<_> = Status::ALL
        .into_iter()
        .filter(|status| can_read(&caller, *status))
        .collect();
    let (catalog, byte_limit) = (
        shop.products.catalog().backend(),
        state.map_or(limit + 1, |_| SCAN),
    );
    let products = catalog
        .export(cursor, &statuses, byte_limit)
        .await
        .map_err(to_problem)?;
    let skus: Vec<String> = products.iter().map(|product| product.sku.clone()).collect();
    // Large products make the range shorter, so only an empty one shows the end.
    let has_more = match skus.last() {
        Some(last) => !catalog
            .export(Some(last.clone()), &statuses, 1)
            .await
            .map_err(to_problem)?
            .is_empty(),
        None => false,
    };
    let supply = Supply::read(&shop.products, skus.clone())
        .await
        .map_err(to_problem)?;
    let levels = products.into_iter().zip(skus).map(|(product, sku)| {
        let is_wanted = state.is_none_or(|state| state == supply.exact(&product));
        (sku, is_wanted.then(|| StockView::of(product, &supply)))
    });
    let Page { items, next } = Page::of(levels, limit, has_more);
    Ok(Json(StockPage {
        items,
        next_cursor: next,
    }))
}
