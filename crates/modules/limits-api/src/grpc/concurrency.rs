use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use metrics::counter;
use stanchion_web::response_body::GuardedBody;
use tokio::sync::Semaphore;
use tonic::Status;

pub(super) const REFUSED: &str = "stanchion_envoy_rejected_total";

/// Limits the number of concurrent calls, and the time until a response starts. Excess calls are
/// rejected immediately.
#[derive(Clone)]
pub(super) struct ConcurrencyLimit {
    permits: Arc<Semaphore>,
    timeout: Duration,
}

impl ConcurrencyLimit {
    pub(super) fn new(max_calls: usize, timeout: Duration) -> Self {
        let max_calls = max_calls.clamp(1, Semaphore::MAX_PERMITS);
        Self {
            permits: Arc::new(Semaphore::new(max_calls)),
            timeout,
        }
    }
}

pub(super) async fn limit_concurrency(
    State(limit): State<ConcurrencyLimit>,
    request: Request,
    next: Next,
) -> Response {
    let Ok(permit) = limit.permits.try_acquire_owned() else {
        return reject("crowded", Status::resource_exhausted("too many calls"));
    };
    match tokio::time::timeout(limit.timeout, next.run(request)).await {
        Ok(response) => GuardedBody::attach(response, permit),
        Err(_) => reject("late", Status::deadline_exceeded("timeout")),
    }
}

fn reject(reason: &'static str, status: Status) -> Response {
    counter!(REFUSED, "reason" => reason).increment(1);
    status.into_http()
}
