use metrics::{describe_counter, describe_gauge, describe_histogram};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};

use super::TelemetryError;

/// The reference of the metrics, whose tables are the source of their `HELP`.
const HANDBOOK: &str = include_str!("../../../../../docs/metrics.md");

/// Histogram buckets for requests, statements and waiting times, in seconds.
const SECONDS: &[f64] = &[
    0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
    1.0, 2.5, 10.0,
];
/// Histogram buckets for the check of a rate limit, in seconds: from memory to a remote server.
const CHECK_SECONDS: &[f64] = &[
    0.000_000_25,
    0.000_000_5,
    0.000_001,
    0.000_002,
    0.000_005,
    0.000_01,
    0.000_1,
    0.001,
    0.005,
    0.025,
    0.1,
    1.0,
];
/// Histogram buckets for the waiting time and duration of jobs and for the delivery of events, in
/// seconds.
const JOB_SECONDS: &[f64] = &[
    0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0,
    300.0, 1_800.0, 10_800.0,
];
/// Histogram buckets for the number of changes in a batch.
const COMMANDS: &[f64] = &[
    1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1000.0,
];
/// Histogram buckets for the number of writes in a commit.
const WRITES: &[f64] = &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0];

/// Installs the Prometheus recorder. All histograms whose name ends in `_seconds` have buckets.
pub(super) fn install() -> Result<PrometheusHandle, TelemetryError> {
    let installed = |error: metrics_exporter_prometheus::BuildError| {
        TelemetryError::Installed(error.to_string())
    };
    let full = |name: &str| Matcher::Full(name.to_owned());
    let handle = PrometheusBuilder::new()
        .set_buckets_for_metric(full("stanchion_db_group_commit_writes"), WRITES)
        .map_err(installed)?
        .set_buckets_for_metric(full("stanchion_stock_batch_commands"), COMMANDS)
        .map_err(installed)?
        .set_buckets_for_metric(
            full("stanchion_limiter_check_duration_seconds"),
            CHECK_SECONDS,
        )
        .map_err(installed)?
        .set_buckets_for_metric(full("stanchion_jobs_claim_jobs"), COMMANDS)
        .map_err(installed)?
        .set_buckets_for_metric(full("stanchion_jobs_claim_seconds"), SECONDS)
        .map_err(installed)?
        .set_buckets_for_metric(Matcher::Prefix("stanchion_jobs_".to_owned()), JOB_SECONDS)
        .map_err(installed)?
        .set_buckets_for_metric(full("stanchion_webhook_delivery_seconds"), JOB_SECONDS)
        .map_err(installed)?
        .set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), SECONDS)
        .map_err(installed)?
        .install_recorder()
        .map_err(installed)?;
    describe();
    metrics::gauge!("stanchion_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1.0);
    create_rare_counters();
    Ok(handle)
}

fn describe() {
    for row in HANDBOOK.lines() {
        let cells: Vec<_> = row.split('|').map(str::trim).collect();
        match cells[..] {
            [_, name, "counter", _, help, _] => describe_counter!(name.trim_matches('`'), help),
            [_, name, "gauge", _, help, _] => describe_gauge!(name.trim_matches('`'), help),
            [_, name, "histogram", _, help, _] => describe_histogram!(name.trim_matches('`'), help),
            _ => {}
        }
    }
}

/// Creates the counters of rare events with the value 0, because `rate()` ignores the first value
/// of a counter.
fn create_rare_counters() {
    for name in [
        "stanchion_panics_total",
        "stanchion_log_lines_dropped_total",
        "stanchion_http_accept_errors_total",
        "stanchion_http_connections_idled_total",
        "stanchion_http_tls_handshakes_failed_total",
    ] {
        metrics::counter!(name).increment(0);
    }
    for consumer in ["cache", "keys", "limits", "search"] {
        metrics::counter!("stanchion_feed_lagged_total", "consumer" => consumer).increment(0);
    }
    for outcome in ["ok", "failed"] {
        metrics::counter!("stanchion_auth_jwks_refreshes_total", "outcome" => outcome).increment(0);
    }
    create_stock_metrics();
}

fn create_stock_metrics() {
    metrics::counter!("stanchion_stock_expired_total").increment(0);
    // The histogram has no value before the first batch.
    drop(metrics::histogram!("stanchion_stock_batch_commands"));
    metrics::gauge!("stanchion_stock_batch_queue_depth").set(0.0);
    for reason in ["insufficient", "settled", "key_reused"] {
        metrics::counter!("stanchion_stock_rejected_total", "reason" => reason).increment(0);
    }
    metrics::gauge!("stanchion_stock_locked_skus").set(0.0);
    for strategy in ["atomic", "batched", "sweeper"] {
        metrics::counter!("stanchion_stock_attempts_total", "strategy" => strategy).increment(0);
        metrics::counter!("stanchion_stock_conflicts_total", "strategy" => strategy).increment(0);
    }
}
