use std::sync::Arc;

use axum::Router;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_kernel::Clock;

use crate::runtime_metrics::RuntimeMetrics;

pub(crate) const TEXT_FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Creates a router with only `/metrics`, for processes without the HTTP API.
pub fn metrics_router(prometheus: PrometheusHandle, clock: Clock) -> Router {
    let runtime = Arc::new(RuntimeMetrics::new(clock));
    let metrics = move || async move {
        runtime.sample();
        ([(CONTENT_TYPE, TEXT_FORMAT)], prometheus.render())
    };
    Router::new().route("/metrics", get(metrics))
}
