use axum::extract::{Extension, State};
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_catalog::{NewProduct, Product, ProductInput};

use super::representation::respond;
use crate::app::App;
use crate::auth::Caller;
use crate::cache_status::WrittenProduct;
use crate::describe::{CreateProblems, IdempotencyKey};
use crate::extract::Strict;
use crate::idempotency;
use crate::problem::Problem;

/// Create a product
///
/// With an `Idempotency-Key`, a retry returns the first response and does not create a second product.
#[utoipa::path(post, path = "/v1/products", tag = "catalog", request_body = ProductInput,
    params(IdempotencyKey),
    responses(
        (status = 201, description = "The product", body = Product, headers(
            ("Location" = String, description = "URL of the new resource"),
            ("ETag" = String, description = "Current version of the product"),
        )),
        CreateProblems,
    ))]
pub(crate) async fn create_product(
    State(app): State<App>,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<serde_json::Value>,
) -> Result<Response, Problem> {
    let key = idempotency::key(&caller, "POST /v1/products", None, &headers, &input.bytes)?;
    let new = NewProduct::from_json(input.value)?;
    let response = idempotency::once(&app, key, async |tx| {
        let product = app.catalog.create(tx, new).await?;
        Ok(created(&app, &product))
    })
    .await?;
    // The id comes from a header, because a stored response has no extensions.
    let location = response.headers().get(LOCATION);
    let id = location.and_then(|path| path.to_str().ok()?.rsplit('/').next()?.parse().ok());
    Ok((id.map(WrittenProduct).map(Extension), response).into_response())
}

fn created(app: &App, product: &Product) -> Response {
    let mut response = respond(app, StatusCode::CREATED, product);
    if let Ok(location) = HeaderValue::from_str(&format!("/v1/products/{}", product.id)) {
        response.headers_mut().insert(LOCATION, location);
    }
    response
}
