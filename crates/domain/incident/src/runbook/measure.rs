//! Quantities that show a cause. Verification reads them again to see whether the cause has ended.

use std::fmt;

use super::load::request_rate;
use super::traces::time_per_request;
use crate::signals::Signal;
use crate::statistics::quantity;
use crate::window::per_second;
use crate::{Name, Operation, Period, SECOND, SeriesKey, Tag, Window};

/// Ends of the names of signals, each with the unit for readers and the factor that converts to it.
const UNITS: [(&str, &str, f64); 8] = [
    ("_seconds", "ms", 1e3),
    ("_share", "%", 100.0),
    ("_requests_per_second", "req/s", 1.0),
    ("_jobs", "jobs", 1.0),
    ("_skus", "SKUs", 1.0),
    ("_waiters", "transactions", 1.0),
    ("_breakers", "breakers", 1.0),
    ("_for_cpu", "threads", 1.0),
];

/// Quantity that shows a cause.
#[derive(Clone, Debug)]
pub(crate) enum Measure {
    Series(SeriesKey),
    /// Requests per second to a service, optionally with a tag.
    Requests(Name, Option<(Tag, Name)>),
    /// Milliseconds of an operation for each request to an endpoint.
    Time(Option<Operation>, Operation),
    /// Lines per second of a log template.
    Lines(u32),
}

impl Measure {
    /// Returns the mean in a period; `None` for a series without recent points.
    pub(crate) fn value(&self, window: &Window, period: &Period) -> Option<f64> {
        Some(match self {
            Self::Series(key) => {
                let series = window.series.get(key)?;
                let values = series.values(period);
                if values.is_empty() {
                    // Many exporters send one point each minute.
                    return series.values(&(period.end - 90 * SECOND..period.end)).pop();
                }
                values.iter().sum::<f64>() / values.len() as f64
            }
            Self::Requests(service, group) => request_rate(window, service, group.as_ref(), period),
            Self::Time(endpoint, operation) => {
                time_per_request(window, endpoint.as_ref(), operation, period)
            }
            Self::Lines(id) => window
                .templates
                .by_id
                .get(id)
                .map_or(0.0, |template| per_second(template.count(period), period)),
        })
    }

    /// Returns the unit for readers, and the factor that converts to it. Metrics of other services have no known unit.
    pub(crate) fn unit(&self) -> (&'static str, f64) {
        match self {
            Self::Series(key) => Signal::named(&key.metric)
                .and_then(|signal| UNITS.iter().find(|(end, ..)| signal.name.ends_with(end)))
                .map_or(("", 1.0), |&(_, unit, factor)| (unit, factor)),
            Self::Requests(..) => ("req/s", 1.0),
            Self::Time(..) => ("ms", 1.0),
            Self::Lines(_) => ("lines/s", 1.0),
        }
    }

    /// Formats a value with its unit.
    pub(crate) fn format(&self, value: f64) -> String {
        let (unit, factor) = self.unit();
        quantity(value * factor, unit)
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Series(key) if key.labels.is_empty() => {
                write!(f, "{} in {}", key.metric, key.service)
            }
            Self::Series(key) => write!(f, "{} of {} in {}", key.metric, key.labels, key.service),
            Self::Requests(_, None) => f.write_str("request rate"),
            Self::Requests(_, Some((_, value))) => write!(f, "request rate of {value}"),
            Self::Time(_, operation) => write!(f, "time per request in {}", operation.name),
            Self::Lines(_) => f.write_str("rate of the log line"),
        }
    }
}
