use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use stanchion_catalog::{Category, CategoryEdit, CategoryInput};
use stanchion_shop::extract::{CategoryKey, CategoryQuery};
use stanchion_shop::problems::EditProblems;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{MergePatch, Query, Strict};
use stanchion_web::problem::Problem;

use crate::Merchant;
use crate::problems::DeleteCategoryProblems;

/// Create or update a category
///
/// Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created if it is missing.
#[utoipa::path(put, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, CategoryQuery),
    request_body(content = CategoryInput, description = "The category"),
    responses(
        (status = 200, description = "Updated category", body = Category),
        (status = 201, description = "New category", body = Category),
        EditProblems,
    ))]
pub(crate) async fn put_category(
    State(merchant): State<Arc<Merchant>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    Query(query): Query<CategoryQuery>,
    body: Strict<serde_json::Value>,
) -> Result<(StatusCode, Json<Category>), Problem> {
    let edit = CategoryEdit::Put(body.value);
    let products = merchant.products.by(caller.author());
    let saved = products.put_category(&key, edit).await?;
    let status = if saved.is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, Json(query.view(saved.category))))
}

/// Update some fields of a category
///
/// The body is a JSON Merge Patch (RFC 7396), except that `rule` is replaced as a whole. A new `parent` moves the category with its
/// descendants, and changes no product.
#[utoipa::path(patch, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, CategoryQuery),
    request_body(content((CategoryInput = "application/merge-patch+json"), (CategoryInput = "application/json")),
        description = "Fields to change"),
    responses((status = 200, description = "Updated category", body = Category), EditProblems))]
pub(crate) async fn update_category(
    State(merchant): State<Arc<Merchant>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    Query(query): Query<CategoryQuery>,
    MergePatch(patch): MergePatch,
) -> Result<Json<Category>, Problem> {
    let edit = CategoryEdit::Patch(patch);
    let products = merchant.products.by(caller.author());
    let saved = products.put_category(&key, edit).await?;
    Ok(Json(query.view(saved.category)))
}

/// Delete an empty category
///
/// It must have no subcategory, and no product may have it in its `categories`.
#[utoipa::path(delete, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey),
    responses((status = 204, description = "Deleted"), DeleteCategoryProblems))]
pub(crate) async fn delete_category(
    State(merchant): State<Arc<Merchant>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let products = merchant.products.by(caller.author());
    products.delete_category(&key).await?;
    Ok(StatusCode::NO_CONTENT)
}
