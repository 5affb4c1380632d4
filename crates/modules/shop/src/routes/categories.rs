use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::Category;
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::cached_list::cached_list;
use super::caching::CacheHeaders;
use crate::{ListKey, Shop, json};

/// List of categories.
#[derive(Serialize, ToSchema)]
pub(crate) struct CategoryList {
    /// Categories by name, at most 10,000.
    items: Vec<Category>,
}

/// List all categories, sorted by name
#[utoipa::path(get, path = "/v1/categories", tag = "catalog", responses(
    (status = 200, description = "All categories", body = CategoryList, headers(
        ("ETag" = String, description = "Hash of the body; `If-None-Match` with it returns 304"),
        ("Cache-Control" = String, description = "Caching rules"),
        ("Cache-Status" = String, description = "Use of the cache of the server (RFC 9211)"),
    )),
))]
pub(crate) async fn list_categories(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let load = || {
        let catalog = shop.products.catalog().clone();
        async move {
            let items = catalog.categories().await?;
            json(&CategoryList { items })
        }
    };
    cached_list(&shop, &caller, &request, &ListKey::Categories, load).await
}
