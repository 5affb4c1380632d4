use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::Page;
use stanchion_catalog::history::{HistoryEntry, SkippedChange};
use stanchion_shop::extract::{ProductPath, ProductRef};
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::{Caller, Scope};
use stanchion_web::extract::{Id, PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use crate::Merchant;
use crate::problems::HistoryProblems;

/// Page of recorded changes.
#[derive(Serialize, ToSchema)]
pub(crate) struct HistoryPage {
    /// The changes.
    items: Vec<HistoryEntry>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// Page of skipped changes.
#[derive(Serialize, ToSchema)]
pub(crate) struct SkippedChangePage {
    /// The skipped changes, by product id.
    items: Vec<SkippedChange>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PageQuery {
    /// Size of the page; default 50. A page of large changes ends earlier
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for PageQuery {}

/// List a product's changes, newest first
///
/// It requires `catalog:write`, because it includes drafts and private fields. A deleted product
/// keeps its history under its id, and an unknown id has none.
#[utoipa::path(get, path = "/v1/products/{product}/history", tag = "catalog",
    params(ProductPath, PageQuery),
    responses((status = 200, description = "Page of results", body = HistoryPage), HistoryProblems))]
pub(crate) async fn list_product_history(
    State(merchant): State<Arc<Merchant>>,
    product: ProductRef,
    Query(query): Query<PageQuery>,
) -> Result<Json<HistoryPage>, Problem> {
    let id = product.resolve(merchant.shop.catalog()).await?;
    let catalog = merchant.shop.catalog();
    let page = catalog.product_history(id, query.cursor.as_deref(), query.limit.get());
    let Page { items, next_cursor } = page.await.map_err(to_problem)?;
    Ok(Json(HistoryPage { items, next_cursor }))
}

/// List an action's changes
///
/// They are sorted by product id. `limit` counts products, and an import can change a product more
/// than once.
#[utoipa::path(get, path = "/v1/actions/{id}/changes", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the action"), PageQuery),
    responses((status = 200, description = "Page of results", body = HistoryPage), HistoryProblems))]
pub(crate) async fn list_action_changes(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    Id(id): Id,
    Query(query): Query<PageQuery>,
) -> Result<Json<HistoryPage>, Problem> {
    let catalog = merchant.shop.catalog();
    let page = catalog.action_changes(id, query.cursor.as_deref(), query.limit.get());
    let Page {
        mut items,
        next_cursor,
    } = page.await.map_err(to_problem)?;
    if !caller.scopes.allows(Scope::StockRead) {
        for entry in &mut items {
            entry.change.stock.clear();
        }
    }
    Ok(Json(HistoryPage { items, next_cursor }))
}

/// List the changes that a bulk change or an undo has skipped
///
/// `limit` counts products, each of which can have several skipped fields. The list is final once
/// the action has finished.
#[utoipa::path(get, path = "/v1/actions/{id}/skipped", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the action"), PageQuery),
    responses((status = 200, description = "Page of results", body = SkippedChangePage), HistoryProblems))]
pub(crate) async fn list_skipped_changes(
    State(merchant): State<Arc<Merchant>>,
    Id(id): Id,
    Query(query): Query<PageQuery>,
) -> Result<Json<SkippedChangePage>, Problem> {
    let catalog = merchant.shop.catalog();
    let page = catalog.skipped_changes(id, query.cursor.as_deref(), query.limit.get());
    let Page { items, next_cursor } = page.await.map_err(to_problem)?;
    Ok(Json(SkippedChangePage { items, next_cursor }))
}
