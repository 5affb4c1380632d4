use std::sync::Arc;

use axum::extract::State;
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use stanchion_catalog::{EditKind, Product, ProductEdit, ProductView};
use stanchion_shop::ShopError;
use stanchion_shop::extract::ActionKey;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;

use super::representation::{document, permitted};
use super::schemas::ProductInput;
use crate::Merchant;
use crate::problems::CreateProblems;

/// Create a product
///
/// List its variants in `variants`. A product with one variant can have that variant's fields at
/// the top level instead, as in `{"name": "Lamp", "sku": "LAMP-1", "regular_price": 4900}`. Setting
/// `stock` also requires the scope `stock:write`.
///
/// With an `Idempotency-Key`, a retry returns the first response and does not create a second
/// product.
#[utoipa::path(post, path = "/v1/products", tag = "catalog", request_body = ProductInput,
    params(IdempotencyKey, ActionKey),
    responses(
        (status = 201, description = "The product", body = ProductView, headers(
            ("Location" = String, description = "URL of the new resource"),
            ("ETag" = String, description = "Current version of the product"),
        )),
        CreateProblems,
    ))]
pub(crate) async fn create_product(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    action_key: ActionKey,
    headers: HeaderMap,
    input: Strict<serde_json::Value>,
) -> Result<Response, Problem> {
    let key = idempotency::key(&caller, "POST /v1/products", None, &headers, &input.bytes)?;
    let edit = permitted(&caller, ProductEdit::parse(input.value, EditKind::Create))?;
    let action = action_key.action(merchant.shop.catalog(), &caller).await?;
    let products = merchant.products.limited_to(&caller).acting(action);
    let Some(key) = key else {
        let (headers, body) = created(&merchant, &products.create_from(&edit).await?)?;
        return Ok((StatusCode::CREATED, headers, body).into_response());
    };
    let shared = Arc::clone(&merchant);
    let respond = move |product: &Product| {
        let (headers, body) = created(&shared, product)?;
        Ok(idempotency::stored(StatusCode::CREATED, &headers, &body))
    };
    idempotency::respond(products.create_once(&edit, &key, respond).await?)
}

fn created(merchant: &Merchant, product: &Product) -> Result<(HeaderMap, Bytes), ShopError> {
    let (mut headers, body) = document(&merchant.shop, product)?;
    if let Ok(location) = HeaderValue::from_str(&format!("/v1/products/{}", product.id)) {
        headers.insert(LOCATION, location);
    }
    Ok((headers, body))
}
