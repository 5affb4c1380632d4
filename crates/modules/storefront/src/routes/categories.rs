use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::CategoryView;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::extract::{CategoryKey, CategoryQuery};
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Query;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::cached_list::cached_list;
use super::caching::{CacheHeaders, NO_STORE};
use crate::problems::CategoryProblems;
use crate::{ListKey, Storefront, json};

/// List of categories.
#[derive(Serialize, ToSchema)]
pub(crate) struct CategoryList {
    /// Categories by key, at most 10,000.
    items: Vec<CategoryView>,
}

/// List categories, sorted by key
///
/// Callers without `catalog:write` see only categories that have an active product or a rule, directly or in a descendant, and only
/// active products in `featured`.
#[utoipa::path(get, path = "/v1/categories", tag = "catalog", params(CategoryQuery), responses(
    (status = 200, description = "All categories", body = CategoryList, headers(
        ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
        ("Cache-Control" = String, description = "Caching rules"),
        ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
    )),
))]
pub(crate) async fn list_categories(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<CategoryQuery>,
) -> Result<Response, Problem> {
    query.authorize(&caller)?;
    let all = can_read_inactive(&caller);
    let load = || {
        let catalog = storefront.shop.catalog().clone();
        async move {
            let categories = catalog.list_categories(all).await?;
            let items = categories
                .into_iter()
                .map(|category| query.view(category))
                .collect();
            json(&CategoryList { items })
        }
    };
    let key = ListKey::Categories {
        all,
        details: query.details,
    };
    let mut response = cached_list(&storefront, &caller, &request, &key, load).await?;
    if query.details {
        response.headers_mut().insert(CACHE_CONTROL, NO_STORE);
    }
    Ok(response)
}

/// Get a category
///
/// You can pass the category's slug or one of its old slugs instead of its key. The response is not cached, so a storefront should list the
/// categories instead.
#[utoipa::path(get, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, CategoryQuery),
    responses((status = 200, description = "The category", body = CategoryView), CategoryProblems))]
pub(crate) async fn get_category(
    State(storefront): State<Arc<Storefront>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    Query(query): Query<CategoryQuery>,
) -> Result<Json<CategoryView>, Problem> {
    query.authorize(&caller)?;
    let categories = storefront
        .shop
        .catalog()
        .list_categories(can_read_inactive(&caller))
        .await
        .map_err(to_problem)?;
    // A slug leads to one category at most, so only a key can compete with it.
    let matches = categories.into_iter().filter(|category| {
        category.key == key || category.slug == key || category.old_slugs.contains(&key)
    });
    let category = matches.max_by_key(|category| category.key == key);
    Ok(Json(query.view(category.ok_or(ProblemKind::NOT_FOUND)?)))
}
