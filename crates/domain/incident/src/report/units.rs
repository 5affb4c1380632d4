//! Units of measured values.

use crate::signals::Signal;
use crate::statistics::number;
use crate::verify::Measure;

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

impl Measure {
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

/// Formats a value with a unit, which may be empty. Long times are in seconds.
pub(super) fn quantity(value: f64, unit: &str) -> String {
    match unit {
        "" => number(value),
        "ms" if value >= 10_000.0 => format!("{} s", number(value / 1e3)),
        _ => format!("{} {unit}", number(value)),
    }
}
