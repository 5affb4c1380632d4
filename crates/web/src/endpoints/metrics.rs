use axum::extract::State;
use axum::http::header::{CONTENT_TYPE, HeaderName};

use crate::app::App;

pub(crate) const TEXT_FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Get metrics in the Prometheus text format
///
/// If the server listens on a loopback address only, or on a separate address for metrics, no credentials are required.
#[utoipa::path(get, path = "/metrics", tag = "service", responses(
    (status = 200, description = "All metrics", body = String, content_type = "text/plain"),
))]
pub(crate) async fn get_metrics(
    State(app): State<App>,
) -> ([(HeaderName, &'static str); 1], String) {
    app.surface.runtime.sample();
    ([(CONTENT_TYPE, TEXT_FORMAT)], app.prometheus.render())
}
