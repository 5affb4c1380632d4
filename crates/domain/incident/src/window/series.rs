use crate::{Defect, Micros, Period, Value};

/// Largest magnitude of a value, so that sums and products stay finite.
const MAX_VALUE: f64 = 1e30;

/// Values of one metric in the order of their times.
#[derive(Clone, Debug, Default)]
pub(crate) struct Series {
    pub(crate) points: Vec<(Micros, f64)>,
    pub(crate) last: Option<(Micros, Value)>,
}

impl Series {
    /// Adds a point, unless it is less than `spacing` after the previous one.
    pub(super) fn add(&mut self, at: Micros, value: Value, spacing: Micros) -> Result<(), Defect> {
        match self.last.map(|(last, _)| at - last) {
            Some(..0) => return Err(Defect::WrongTime),
            Some(0) => return Err(Defect::Duplicate),
            Some(interval) if interval < spacing => return Ok(()),
            _ => {}
        }
        let number = match (self.last.replace((at, value)), value) {
            (_, Value::Gauge(number)) => number,
            (Some((then, Value::Counter(old))), Value::Counter(new)) if new >= old => {
                super::per_second(new - old, &(then..at))
            }
            (Some((_, Value::Mean(old_sum, old_count))), Value::Mean(sum, count))
                if count > old_count && sum >= old_sum =>
            {
                (sum - old_sum) / (count - old_count)
            }
            // The first point, a reset of the counter, or an interval without events.
            _ => return Ok(()),
        };
        if !(-MAX_VALUE..MAX_VALUE).contains(&number) {
            return Err(Defect::Invalid);
        }
        self.points.push((at, number));
        Ok(())
    }

    /// Removes the points outside a period. Returns whether the series is still in use.
    pub(super) fn retain(&mut self, period: &Period) -> bool {
        self.points.retain(|(at, _)| period.contains(at));
        self.last.is_some_and(|(at, _)| period.contains(&at))
    }

    pub(crate) fn within(&self, period: &Period) -> &[(Micros, f64)] {
        let place = |time| self.points.partition_point(|(at, _)| *at < time);
        self.points
            .get(place(period.start)..place(period.end))
            .unwrap_or_default()
    }

    pub(crate) fn values(&self, period: &Period) -> Vec<f64> {
        self.within(period)
            .iter()
            .map(|(_, value)| *value)
            .collect()
    }
}
