use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{CONTENT_TYPE, HeaderName};

use crate::Ops;
use crate::metrics_router::TEXT_FORMAT;

/// Get metrics in the Prometheus text format
///
/// No credentials are required on a separate address for metrics. If the server listens on a
/// loopback address only, they are required only for a request that a proxy has forwarded.
#[utoipa::path(get, path = "/metrics", tag = "service", responses(
    (status = 200, description = "All metrics", body = String, content_type = "text/plain"),
))]
pub(crate) async fn get_metrics(
    State(ops): State<Arc<Ops>>,
) -> ([(HeaderName, &'static str); 1], String) {
    ops.runtime.sample();
    ([(CONTENT_TYPE, TEXT_FORMAT)], ops.config.metrics.render())
}
