use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{CONTENT_TYPE, HeaderName};

use crate::Ops;
use crate::metrics_router::TEXT_FORMAT;

/// Get metrics in the Prometheus text format
///
/// If `server.metrics_listen` is set, this route is served only at that address, where it needs no
/// credentials.
#[utoipa::path(get, path = "/metrics", tag = "service", responses(
    (status = 200, description = "All metrics", body = String, content_type = "text/plain"),
))]
pub(crate) async fn get_metrics(
    State(ops): State<Arc<Ops>>,
) -> ([(HeaderName, &'static str); 1], String) {
    ops.runtime.sample();
    ([(CONTENT_TYPE, TEXT_FORMAT)], ops.config.metrics.render())
}
