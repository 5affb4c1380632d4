//! `grpc.health.v1.Health`.

use tokio_util::sync::CancellationToken;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

/// Names of the services with a health status. The empty name stands for the whole server.
const SERVICES: [&str; 2] = ["", super::SERVICE];

pub(super) async fn set(reporter: &HealthReporter, status: ServingStatus) {
    for service in SERVICES {
        reporter.set_service_status(service, status).await;
    }
}

/// Reports `NOT_SERVING` from `draining` or `stop`, and ends all health streams after `stop`.
pub(super) async fn follow(
    mut reporter: HealthReporter,
    draining: CancellationToken,
    stop: CancellationToken,
) {
    tokio::select! {
        () = draining.cancelled() => {}
        () = stop.cancelled() => {}
    }
    set(&reporter, ServingStatus::NotServing).await;
    stop.cancelled().await;
    // An open stream would keep its connection until the drain timeout.
    for service in SERVICES {
        reporter.clear_service_status(service).await;
    }
}
