use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use stanchion_catalog::{ExportOptions, Status};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Parameters, boolean, once, unknown};
use stanchion_web::problem::Problem;

use super::import::JsonLines;
use crate::Shop;
use crate::problems::{ReadProblems, to_problem};
use crate::routes::visibility::can_read_inactive;

/// Export all products
///
/// The response has one JSON object per line, sorted by SKU. An import with `replace=true` restores exactly these products. If the
/// database fails during the export or a product is unreadable, the connection is closed, so that the client can detect an incomplete
/// export. Only callers with `catalog:write` get `private_attributes` and `components`.
#[utoipa::path(get, path = "/v1/products/export", tag = "catalog",
    params(("complete" = Option<bool>, Query, description = "Whether the lines are complete products with `id` and `version`, as in \
        `GET /v1/products/{id}`. An import ignores the additional fields")),
    responses(
        (status = 200, description = "One `ProductInput` or `Product` per line", body = JsonLines, content_type = "application/x-ndjson"),
        ReadProblems,
    ))]
pub(crate) async fn export_products(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let mut complete = None;
    for (name, value) in parameters {
        match name.as_str() {
            "complete" => once(&mut complete, &name, boolean(&name, &value)?)?,
            _ => return Err(unknown(&name)),
        }
    }
    let statuses: &[Status] = if can_read_inactive(&caller) {
        &Status::ALL
    } else {
        &[Status::Active]
    };
    let options = ExportOptions {
        complete: complete.unwrap_or_default(),
        private: can_read_inactive(&caller),
    };
    let mut chunks = Box::pin(shop.products.catalog().export_with(statuses, options));
    // If the database is unavailable, the first chunk fails, and the client gets a problem instead of an empty export.
    let first: Bytes = chunks
        .next()
        .await
        .transpose()
        .map_err(to_problem)?
        .unwrap_or_default();
    let body = Body::from_stream(stream::iter([Ok(first)]).chain(chunks));
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], body).into_response())
}
