//! Time series of a service for a dashboard.

use std::collections::BTreeMap;

use serde::Serialize;
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::signals::BACKLOG;
use crate::window::{SLOT, floor, seconds};
use crate::{Micros, Name, Period, SECOND, Window};

const STEP: Micros = 2 * SLOT;
const LENGTH: Micros = 300 * SECOND;

/// Activity of a service in four seconds.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Activity {
    /// End of the interval.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Requests, including the failed and the shed ones.
    pub requests_per_second: f64,
    /// Requests that failed through an error of the service.
    pub errors_per_second: f64,
    /// Requests that load shedding or a mitigation rejected.
    pub shed_per_second: f64,
    /// 95th percentile of the latency of the slowest route, within 19 %; `null` without requests. That of all requests would hide a slow
    /// route among cached reads.
    pub p95_ms: Option<f64>,
    /// Share of the reads of single products that were not cache misses, from 0 to 1; `null` without reads.
    pub cache_hit_ratio: Option<f64>,
    /// Number of jobs that wait in all queues; `null` without a measurement.
    pub queue_depth: Option<f64>,
}

impl Window {
    /// Returns the activity of a service in the five minutes before `now`, oldest first. The newest slot is left out, because its
    /// requests may not have been collected yet.
    #[must_use]
    pub fn activity(&self, service: &Name, now: Micros) -> Vec<Activity> {
        let end = floor(now - SLOT, STEP);
        let point = |start| {
            let period = start..start + STEP;
            let requests = self.requests(service, &period);
            let (admitted, rate) = (requests.admitted(), |count: f64| count / seconds(&period));
            let routes = self.routes(service);
            let p95s = routes.map(|(route, _)| self.latency(route, &period).p95());
            let misses = self.highest(service, "cache_miss_share", &period);
            let backlogs = self.highest(service, BACKLOG, &period);
            Activity {
                at: Timestamp::from_micros(period.end),
                requests_per_second: rate(requests.total()),
                errors_per_second: rate(admitted - requests.successes_within(f64::MAX)),
                shed_per_second: rate(requests.total() - admitted),
                p95_ms: (admitted > 0.0).then(|| p95s.fold(0.0, f64::max) / 1e3),
                cache_hit_ratio: misses.get("products").map(|share| 1.0 - share),
                queue_depth: backlogs.into_values().reduce(|a, b| a + b),
            }
        };
        (end - LENGTH..end)
            .step_by(STEP as usize)
            .map(point)
            .collect()
    }

    /// Returns the highest value of a metric for each label. A sum would count a queue once for each server.
    fn highest(&self, service: &Name, metric: &str, period: &Period) -> BTreeMap<&str, f64> {
        let mut highest = BTreeMap::new();
        let all = self.series.iter();
        for (key, series) in
            all.filter(|(key, _)| key.service == *service && &*key.metric == metric)
        {
            for (_, value) in series.within(period) {
                let known = highest.entry(&*key.labels).or_insert(*value);
                *known = value.max(*known);
            }
        }
        highest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, Operation, Outcome, Point, SeriesKey, Span, Value, WindowConfig};

    #[test]
    fn requests_are_counted_by_outcome_and_a_queue_once_for_all_servers() {
        let (service, mut batch) = (Name::from("shop"), Batch::default());
        let outcomes = [
            Outcome::Success,
            Outcome::Failure,
            Outcome::Rejection,
            Outcome::Rejection,
        ];
        for (trace, outcome) in (1..).zip(outcomes) {
            let operation = Operation {
                service: service.clone(),
                name: "GET /".into(),
            };
            batch.spans.push(Span {
                outcome,
                ..Span::request(trace, operation, 397 * SECOND, 10_000)
            });
        }
        for (instance, queue) in [("a", "mail"), ("b", "mail"), ("a", "images")] {
            let key = SeriesKey {
                service: service.clone(),
                metric: BACKLOG.into(),
                labels: queue.into(),
                instance: instance.into(),
            };
            batch.points.push(Point {
                key,
                at: 398 * SECOND,
                value: Value::Gauge(7.0),
            });
        }
        let mut window = Window::new(WindowConfig::default());
        window.add(batch);

        let points = window.activity(&service, 403 * SECOND);
        let (last, idle) = (&points[74], &points[73]);
        assert_eq!(
            [
                last.requests_per_second,
                last.errors_per_second,
                last.shed_per_second
            ],
            [1.0, 0.25, 0.5]
        );
        assert!((8.0..12.0).contains(&last.p95_ms.unwrap()));
        assert_eq!(
            (last.queue_depth, idle.queue_depth, idle.p95_ms),
            (Some(14.0), None, None)
        );
    }

    #[test]
    fn a_slow_route_is_not_hidden_by_a_busy_one() {
        let request = |trace| {
            let (name, duration) = match trace {
                1 => ("GET /slow", 300_000),
                _ => ("GET /cached", 100),
            };
            let operation = Operation {
                service: "shop".into(),
                name: name.into(),
            };
            Span::request(trace, operation, 397 * SECOND, duration)
        };
        let mut window = Window::new(WindowConfig::default());
        window.add(Batch {
            spans: (1..100).map(request).collect(),
            ..Batch::default()
        });
        let points = window.activity(&"shop".into(), 403 * SECOND);
        assert!(points[74].p95_ms.unwrap() > 200.0);
    }
}
