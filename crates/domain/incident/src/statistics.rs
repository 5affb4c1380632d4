//! Robust statistics, and numbers as text.

use std::ops::Range;

/// Returns a quantile with linear interpolation; 0 without values.
pub(crate) fn quantile(values: &[f64], quantile: f64) -> f64 {
    let Some(last) = values.len().checked_sub(1) else {
        return 0.0;
    };
    let rank = quantile * last as f64;
    let mut values = values.to_vec();
    let (_, low, above) = values.select_nth_unstable_by(rank as usize, f64::total_cmp);
    let high = above.iter().copied().reduce(f64::min).unwrap_or(*low);
    *low + (high - *low) * rank.fract()
}

pub(crate) fn median(values: &[f64]) -> f64 {
    quantile(values, 0.5)
}

/// Number of events in a number of trials.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Share {
    pub(crate) events: f64,
    pub(crate) trials: f64,
}

impl Share {
    pub(crate) fn new(events: f64, trials: f64) -> Self {
        Self { events, trials }
    }

    /// Adds a trial with a weight.
    pub(crate) fn count(&mut self, is_event: bool, weight: f64) {
        self.trials += weight;
        self.events += weight * f64::from(is_event);
    }

    /// Returns the trials that are not in `part`.
    pub(crate) fn without(self, part: Self) -> Self {
        Self::new(self.events - part.events, self.trials - part.trials)
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self::new(self.events + other.events, self.trials + other.trials)
    }

    pub(crate) fn value(self) -> f64 {
        ratio(self.events, self.trials)
    }

    /// Returns the log-likelihood ratio for a higher probability than in `lower` (half the
    /// statistic of the G-test).
    pub(crate) fn exceeds(self, lower: Self) -> f64 {
        let pooled = self.plus(lower);
        if self.value() > lower.value() {
            (self.likelihood() + lower.likelihood() - pooled.likelihood()).max(0.0)
        } else {
            0.0
        }
    }

    fn likelihood(self) -> f64 {
        let counts = [self.events, self.trials - self.events].into_iter();
        counts
            .filter(|count| *count > 0.0)
            .map(|count| count * (count / self.trials).ln())
            .sum()
    }
}

/// Returns a quantile of values with weights; 0 without values.
pub(crate) fn weighted_quantile(mut values: Vec<(f64, f64)>, quantile: f64) -> f64 {
    values.sort_by(|one, other| one.0.total_cmp(&other.0));
    let mut rank = quantile * values.iter().map(|(_, weight)| weight).sum::<f64>();
    let reaches_rank = |(_, weight): &&(f64, f64)| {
        rank -= weight;
        rank <= 0.0
    };
    values
        .iter()
        .find(reaches_rank)
        .map_or(0.0, |(value, _)| *value)
}

/// Returns the index at which the mean of a series rises most significantly by least squares, and
/// the size of that step.
pub(crate) fn change_point(values: &[f64], splits: Range<usize>) -> Option<(usize, f64)> {
    let mut sums = vec![0.0];
    for (index, value) in values.iter().enumerate() {
        sums.push(sums[index] + value);
    }
    let all = values.len();
    let statistic = |split: usize| {
        let before = split as f64;
        let after = (all - split) as f64;
        let step = (sums[all] - sums[split]) / after - sums[split] / before;
        (split, step * (before * after / all as f64).sqrt())
    };
    let splits = (splits.start.max(1)..splits.end.min(all)).map(statistic);
    splits.max_by(|one, other| one.1.total_cmp(&other.1))
}

/// Divides two numbers; 0 unless the divisor is positive.
pub(crate) fn ratio(dividend: f64, divisor: f64) -> f64 {
    if divisor > 0.0 {
        dividend / divisor
    } else {
        0.0
    }
}

/// Formats a number with three significant digits, but at most two decimals. Large numbers get the
/// prefix k, M or G.
pub(crate) fn number(value: f64) -> String {
    for (limit, size, prefix) in [(1e9, 1e9, "G"), (1e6, 1e6, "M"), (1e5, 1e3, "k")] {
        if (limit..1e12).contains(&value.abs()) {
            return number(value / size) + prefix;
        }
    }
    if value > 0.0 && value < 0.01 {
        return "<0.01".to_owned();
    }
    let decimals = (2.0 - value.abs().log10().floor()).clamp(0.0, 2.0) as usize;
    let text = format!("{:.decimals$}", value + 0.0);
    match decimals {
        0 => text,
        _ => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
    }
}

pub(crate) fn millis(micros: f64) -> String {
    quantity(micros / 1e3, "ms")
}

pub(crate) fn percent(share: f64) -> String {
    format!("{:.0} %", share * 100.0 + 0.0)
}

/// Formats a value with a unit, which may be empty. Long times are in seconds.
pub(crate) fn quantity(value: f64, unit: &str) -> String {
    match unit {
        "" => number(value),
        "ms" if value >= 10_000.0 => format!("{} s", number(value / 1e3)),
        _ => format!("{} {unit}", number(value)),
    }
}
