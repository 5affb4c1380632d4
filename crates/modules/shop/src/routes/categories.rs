use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::{Category, CategoryEdit, CategoryInput};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{MergePatch, Strict};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::cached_list::cached_list;
use super::caching::CacheHeaders;
use super::extract::CategoryKey;
use super::visibility::can_read_inactive;
use crate::problems::{CategoryProblems, DeleteCategoryProblems, EditProblems, to_problem};
use crate::{ListKey, Shop, json};

/// List of categories.
#[derive(Serialize, ToSchema)]
pub(crate) struct CategoryList {
    /// Categories by key, at most 10,000.
    items: Vec<Category>,
}

/// List categories, sorted by key
///
/// Callers without `catalog:write` see only categories that contain an active product, directly or in a descendant, and only active
/// products in `featured`.
#[utoipa::path(get, path = "/v1/categories", tag = "catalog", responses(
    (status = 200, description = "All categories", body = CategoryList, headers(
        ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
        ("Cache-Control" = String, description = "Caching rules"),
        ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
    )),
))]
pub(crate) async fn list_categories(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let all = can_read_inactive(&caller);
    let load = || {
        let catalog = shop.products.catalog().clone();
        async move {
            let items = catalog.list_categories(all).await?;
            json(&CategoryList { items })
        }
    };
    let key = ListKey::Categories { all };
    cached_list(&shop, &caller, &request, &key, load).await
}

/// Get a category
///
/// You can pass the category's slug or one of its old slugs instead of its key. The response is not cached, so a storefront should list the
/// categories instead.
#[utoipa::path(get, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey),
    responses((status = 200, description = "The category", body = Category), CategoryProblems))]
pub(crate) async fn get_category(
    State(shop): State<Arc<Shop>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
) -> Result<Json<Category>, Problem> {
    let categories = shop
        .products
        .catalog()
        .list_categories(can_read_inactive(&caller))
        .await
        .map_err(to_problem)?;
    // A slug leads to one category at most, so only a key can compete with it.
    let matches = categories.into_iter().filter(|category| {
        category.key == key || category.slug == key || category.old_slugs.contains(&key)
    });
    let category = matches.max_by_key(|category| category.key == key);
    Ok(Json(category.ok_or(ProblemKind::NOT_FOUND)?))
}

/// Create or update a category
///
/// Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created if it is missing.
#[utoipa::path(put, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey),
    request_body(content = CategoryInput, description = "The category"),
    responses(
        (status = 200, description = "Updated category", body = Category),
        (status = 201, description = "New category", body = Category),
        EditProblems,
    ))]
pub(crate) async fn put_category(
    State(shop): State<Arc<Shop>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    body: Strict<serde_json::Value>,
) -> Result<(StatusCode, Json<Category>), Problem> {
    let edit = CategoryEdit::Put(body.value);
    let products = shop.products.by(caller.author());
    let saved = products.put_category(&key, edit).await?;
    let status = if saved.is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, Json(saved.category)))
}

/// Update some fields of a category
///
/// The body is a JSON Merge Patch (RFC 7396). A new `parent` moves the category with its descendants, and changes no product.
#[utoipa::path(patch, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey),
    request_body(content((CategoryInput = "application/merge-patch+json"), (CategoryInput = "application/json")),
        description = "Fields to change"),
    responses((status = 200, description = "Updated category", body = Category), EditProblems))]
pub(crate) async fn update_category(
    State(shop): State<Arc<Shop>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    MergePatch(patch): MergePatch,
) -> Result<Json<Category>, Problem> {
    let edit = CategoryEdit::Patch(patch);
    let products = shop.products.by(caller.author());
    let saved = products.put_category(&key, edit).await?;
    Ok(Json(saved.category))
}

/// Delete an empty category
///
/// It must have no subcategory, and no product may have it in its `categories`.
#[utoipa::path(delete, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey),
    responses((status = 204, description = "Deleted"), DeleteCategoryProblems))]
pub(crate) async fn delete_category(
    State(shop): State<Arc<Shop>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let products = shop.products.by(caller.author());
    products.delete_category(&key).await?;
    Ok(StatusCode::NO_CONTENT)
}
