//! Time series of a service for a dashboard.

use std::collections::BTreeMap;

use serde::Serialize;
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::signals::{BACKLOG, CPU, MEMORY, STATEMENTS};
use crate::window::{SLOT, floor, per_second};
use crate::{Micros, Name, Period, SECOND, Window};

const STEP: Micros = 2 * SLOT;
const LENGTH: Micros = 300 * SECOND;

/// A service's activity during a four-second interval.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Activity {
    /// End of the interval.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Requests, including the failed and the shed ones.
    pub requests_per_second: f64,
    /// Requests that failed because of an error in the service.
    pub errors_per_second: f64,
    /// Requests that load shedding or a mitigation rejected.
    pub shed_per_second: f64,
    /// 95th percentile latency of the slowest route, accurate to within 19%; `null` if there were
    /// no requests. A percentile over all requests would hide a slow route among the cached reads.
    pub p95_ms: Option<f64>,
    /// Share of single-product reads that were not cache misses, from 0 to 1; `null` if there were
    /// no reads.
    pub cache_hit_ratio: Option<f64>,
    /// Number of waiting jobs in all queues; `null` if it was not measured.
    pub queue_depth: Option<f64>,
    /// Share of its CPU cores that the busiest server has used, from 0 to 1; `null` if it was not
    /// measured. It is 0 outside Linux.
    pub cpu_used_ratio: Option<f64>,
    /// Resident memory of the largest server in bytes; `null` if it was not measured.
    pub memory_bytes: Option<f64>,
    /// Mean duration of the slowest SQL statement; `null` if none has run. A mean over all
    /// statements would hide it.
    pub statement_ms: Option<f64>,
}

impl Window {
    /// Returns the activity of a service in the five minutes before `now`, oldest first. The newest
    /// slot is left out, because its requests may not have been collected yet.
    pub fn activity(&self, service: &Name, now: Micros) -> Vec<Activity> {
        let end = floor(now - SLOT, STEP);
        let point = |start| {
            let period = start..start + STEP;
            let requests = self.requests(service, &period);
            let admitted = requests.admitted();
            let rate = |count: f64| per_second(count, &period);
            let routes = self.routes(service);
            let p95s = routes.map(|(route, _)| self.latency(route, &period).p95());
            let misses = self.highest(service, "cache_miss_share", &period);
            let backlogs = self.highest(service, BACKLOG, &period);
            let peak = |metric| {
                let values = self.highest(service, metric, &period).into_values();
                values.reduce(f64::max)
            };
            Activity {
                at: Timestamp::from_micros(period.end),
                requests_per_second: rate(requests.total()),
                errors_per_second: rate(requests.errors().events),
                shed_per_second: rate(requests.total() - admitted),
                p95_ms: (admitted > 0.0).then(|| p95s.fold(0.0, f64::max) / 1e3),
                cache_hit_ratio: misses.get("products").map(|share| 1.0 - share),
                queue_depth: backlogs.into_values().reduce(|a, b| a + b),
                cpu_used_ratio: peak(CPU),
                memory_bytes: peak(MEMORY),
                statement_ms: peak(STATEMENTS).map(|seconds| seconds * 1e3),
            }
        };
        (end - LENGTH..end)
            .step_by(STEP as usize)
            .map(point)
            .collect()
    }

    /// Returns the highest value of a metric for each label. A sum would count a queue once for
    /// each server.
    fn highest(&self, service: &Name, metric: &str, period: &Period) -> BTreeMap<&str, f64> {
        let mut highest = BTreeMap::new();
        for (key, series) in self.series_of(service, metric) {
            for (_, value) in series.within(period) {
                let known = highest.entry(&*key.labels).or_insert(*value);
                *known = value.max(*known);
            }
        }
        highest
    }
}
