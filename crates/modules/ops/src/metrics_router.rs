use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::header::{CONTENT_TYPE, HeaderName};
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_kernel::Clock;

use crate::runtime_metrics::RuntimeMetrics;

pub(crate) const TEXT_FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

#[derive(Clone)]
struct Shown {
    prometheus: PrometheusHandle,
    runtime: Arc<RuntimeMetrics>,
}

/// Creates a router with only `/metrics`, for processes without the HTTP API.
pub fn metrics_router(prometheus: PrometheusHandle, clock: Clock) -> Router {
    let runtime = Arc::new(RuntimeMetrics::new(clock));
    Router::new()
        .route("/metrics", get(metrics))
        .with_state(Shown {
            prometheus,
            runtime,
        })
}

async fn metrics(State(shown): State<Shown>) -> ([(HeaderName, &'static str); 1], String) {
    shown.runtime.sample();
    ([(CONTENT_TYPE, TEXT_FORMAT)], shown.prometheus.render())
}
