//! Metrics.

use std::time::Duration;

use metrics::{counter, gauge, histogram};

use crate::model::Refusal;

/// `stanchion_stock_attempts_total`: attempts by strategy.
pub(crate) fn attempt(strategy: &'static str) {
    counter!("stanchion_stock_attempts_total", "strategy" => strategy).increment(1);
}

/// `stanchion_stock_conflicts_total`: attempts that lost against a concurrent writer, by strategy.
pub(crate) fn conflict(strategy: &'static str) {
    counter!("stanchion_stock_conflicts_total", "strategy" => strategy).increment(1);
}

/// `stanchion_stock_batch_commands`: commands in a batch.
pub(crate) fn batch(size: usize) {
    histogram!("stanchion_stock_batch_commands").record(number(size));
}

/// `stanchion_stock_batch_queue_depth`: commands that wait for the next batch.
pub(crate) fn queue_depth(depth: usize) {
    gauge!("stanchion_stock_batch_queue_depth").set(number(depth));
}

/// `stanchion_stock_locked_skus`: SKUs that are kept out of the queue, because another client has
/// locked their rows.
pub(crate) fn locked_rows(count: usize) {
    gauge!("stanchion_stock_locked_skus").set(number(count));
}

/// `stanchion_stock_rejected_total`: rejected commands by reason.
pub(crate) fn refused(refusal: &Refusal) {
    counter!("stanchion_stock_rejected_total", "reason" => refusal.name()).increment(1);
}

/// `stanchion_stock_expired_total`: reservations that the sweeper ended.
pub(crate) fn expired(count: usize) {
    counter!("stanchion_stock_expired_total").increment(u64::try_from(count).unwrap_or(u64::MAX));
}

/// `stanchion_stock_unreleasable_reservations`: expired reservations that the database refuses to
/// end.
pub(crate) fn unreleasable(count: usize) {
    gauge!("stanchion_stock_unreleasable_reservations").set(number(count));
}

/// `stanchion_stock_oldest_unshipped_seconds`: time since the oldest order with unshipped units was
/// confirmed.
pub(crate) fn oldest_unshipped(age: Duration) {
    gauge!("stanchion_stock_oldest_unshipped_seconds").set(age.as_secs_f64());
}

fn number(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX))
}
