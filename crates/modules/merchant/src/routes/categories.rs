use std::borrow::Cow;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use stanchion_catalog::{CategoryEdit, CategoryInput, CategoryView};
use stanchion_shop::extract::{CategoryKey, CategoryQuery};
use stanchion_shop::problems::EditProblems;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{MergePatch, Query, Strict};
use stanchion_web::problem::Problem;
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::products::schemas::{Schemas, add_translation_schemas, object, with_translations};
use crate::Merchant;
use crate::problems::DeleteCategoryProblems;

/// The schema of a [`CategoryEdit`].
pub(crate) struct CategoryPatch;

impl PartialSchema for CategoryPatch {
    fn schema() -> RefOr<Schema> {
        with_translations(object::<CategoryInput>()).into()
    }
}

impl ToSchema for CategoryPatch {
    fn name() -> Cow<'static, str> {
        CategoryInput::name()
    }

    fn schemas(schemas: &mut Schemas) {
        CategoryInput::schemas(schemas);
        add_translation_schemas(schemas);
    }
}

/// Create or update a category
///
/// Send `null` to reset a field. A new category `Men/Tops` gets the parent `Men`, which is created
/// if it is missing.
#[utoipa::path(put, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, CategoryQuery),
    request_body(content = CategoryPatch, description = "The category"),
    responses(
        (status = 200, description = "Updated category", body = CategoryView),
        (status = 201, description = "New category", body = CategoryView),
        EditProblems,
    ))]
pub(crate) async fn put_category(
    State(merchant): State<Arc<Merchant>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    Query(query): Query<CategoryQuery>,
    body: Strict<serde_json::Value>,
) -> Result<(StatusCode, Json<CategoryView>), Problem> {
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
/// The body is a JSON Merge Patch (RFC 7396), except that `rule` is replaced as a whole. A new
/// `parent` moves the category with its descendants, and changes no product.
#[utoipa::path(patch, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, CategoryQuery),
    request_body(content((CategoryPatch = "application/merge-patch+json"), (CategoryPatch = "application/json")),
        description = "Fields to change"),
    responses((status = 200, description = "Updated category", body = CategoryView), EditProblems))]
pub(crate) async fn update_category(
    State(merchant): State<Arc<Merchant>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    Query(query): Query<CategoryQuery>,
    MergePatch(patch): MergePatch,
) -> Result<Json<CategoryView>, Problem> {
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
