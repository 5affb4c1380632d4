use std::sync::Arc;

use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;
use stanchion_web::problem::Problem;

use crate::Ops;

/// Get this OpenAPI 3.1 document
#[utoipa::path(get, path = "/openapi.json", tag = "service", responses(
    (status = 200, description = "The document", body = Object, content_type = "application/json"),
))]
pub(crate) async fn get_openapi(
    State(ops): State<Arc<Ops>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let mut response = ops.document.response(&headers).await?;
    let caching = HeaderValue::from_static("no-cache");
    response.headers_mut().insert(CACHE_CONTROL, caching);
    Ok(response)
}
