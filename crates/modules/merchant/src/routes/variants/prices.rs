use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use stanchion_catalog::PriceHistory;
use stanchion_shop::access::find_market;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::IntoParams;

use crate::Merchant;
use crate::problems::PriceHistoryProblems;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct HistoryQuery {
    /// Key of a market, to list the prices there in its currency
    market: Option<String>,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for HistoryQuery {}

/// List the changes of a variant's price
///
/// Lists each change of the price that shoppers pay, whether an edit or the start or end of a sale
/// has caused it. It requires `catalog:write`, because it includes the prices from before the
/// product was published.
#[utoipa::path(get, path = "/v1/variants/{id}/prices", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the variant"),
        HistoryQuery,
    ),
    responses((status = 200, description = "Page of results", body = PriceHistory), PriceHistoryProblems))]
pub(crate) async fn list_price_changes(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    Id(id): Id,
    Query(query): Query<HistoryQuery>,
) -> Result<Json<PriceHistory>, Problem> {
    let catalog = merchant.shop.catalog();
    let cursor = query.cursor.as_deref();
    let history = match &query.market {
        Some(key) => {
            let markets = catalog.markets().await?;
            let market = find_market(&markets, key, &caller)?;
            catalog.market_price_history(id, &market, cursor).await
        }
        None => catalog.price_history(id, cursor).await,
    };
    Ok(Json(history.map_err(to_problem)?))
}
