use std::time::Duration;

use hdrhistogram::Histogram;

use crate::load::number;

/// Durations of calls with their percentiles.
pub(crate) struct Latencies(Histogram<u64>);

/// Largest duration. Longer calls count as this duration.
const LONGEST_US: u64 = 60_000_000;

impl Latencies {
    pub(crate) fn new() -> Self {
        let histogram = Histogram::new_with_bounds(1, LONGEST_US, 3);
        Self(histogram.expect("the bounds are valid"))
    }

    pub(crate) fn record(&mut self, took: Duration) {
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.0.saturating_record(micros);
    }

    /// Number of calls.
    pub(crate) fn count(&self) -> u64 {
        self.0.len()
    }

    /// Duration in milliseconds that a share of the calls does not exceed.
    pub(crate) fn ms(&self, share: f64) -> f64 {
        number(self.0.value_at_quantile(share)) / 1e3
    }
}
