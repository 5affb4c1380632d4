use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;

use crate::app::App;
use crate::problem::Problem;

/// Get this OpenAPI 3.1 document
#[utoipa::path(get, path = "/openapi.json", tag = "service", responses(
    (status = 200, description = "The document", body = Object, content_type = "application/json"),
))]
pub(crate) async fn get_openapi(
    State(app): State<App>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let mut response = app.surface.document.response(&headers).await?;
    let caching = HeaderValue::from_static("no-cache");
    response.headers_mut().insert(CACHE_CONTROL, caching);
    Ok(response)
}
