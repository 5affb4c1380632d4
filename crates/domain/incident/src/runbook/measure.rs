//! Quantities that show a cause. Verification reads them again to see whether the cause has ended.

use std::fmt;

use super::budget::time_per_request;
use super::load::request_rate;
use crate::conventions::{PER_SECOND, Quantity, Unit};
use crate::signals::Signal;
use crate::statistics::quantity;
use crate::window::per_second;
use crate::{Name, Operation, Period, SECOND, SeriesKey, Tag, Window};

/// Quantity that shows a cause.
#[derive(Clone, Debug)]
pub(crate) enum Measure {
    Series(SeriesKey),
    /// Requests per second to a service, optionally with a tag.
    Requests(Name, Option<(Tag, Name)>),
    /// Milliseconds of an operation in each request that uses it.
    Time(Operation),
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
            Self::Time(operation) => time_per_request(window, operation, period),
            Self::Lines(id) => window
                .templates
                .by_id
                .get(id)
                .map_or(0.0, |template| per_second(template.count(period), period)),
        })
    }

    /// Whether a lower value can be the worse one, as for an availability, an unknown metric, or a
    /// log line that has stopped.
    pub(crate) fn can_be_too_low(&self) -> bool {
        match self {
            Self::Series(key) => {
                Signal::named(&key.metric).is_none()
                    && matches!(Quantity::of(&key.metric), None | Some(Quantity::Outcomes))
            }
            Self::Requests(..) | Self::Time(_) => false,
            Self::Lines(_) => true,
        }
    }

    /// Returns the unit for readers. An unknown metric has none.
    pub(crate) fn unit(&self) -> Unit {
        match self {
            Self::Series(key) => title(&key.metric).1,
            Self::Requests(..) => PER_SECOND,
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

/// Returns the name of a metric for readers, and its unit.
pub(super) fn title(metric: &str) -> (&str, Unit) {
    let known = Signal::named(metric).map(|signal| signal.title);
    known
        .or_else(|| Quantity::title(metric))
        .unwrap_or((metric, ("", 1.0)))
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Series(key) => {
                write!(f, "{} in {}", title(&key.metric).0, key.service)?;
                // Of the many attributes of an HTTP metric, only the route helps a reader.
                let mut values = key.labels.split(',');
                let route = values.clone().find(|label| label.starts_with('/'));
                match route.or(values
                    .next()
                    .filter(|label| !label.is_empty() && values.count() == 0))
                {
                    Some(label) => write!(f, " ({label})"),
                    None => Ok(()),
                }
            }
            Self::Requests(_, None) => f.write_str("Request rate"),
            Self::Requests(_, Some((_, value))) => write!(f, "Request rate of {value}"),
            Self::Time(operation) => write!(f, "Time per request in {}", operation.name),
            Self::Lines(_) => f.write_str("Rate of the log line"),
        }
    }
}
