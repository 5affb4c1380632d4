//! Robust statistics, and numbers as text.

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

    /// Returns the log-likelihood ratio for a higher probability than in `lower` (half the statistic of the G-test).
    pub(crate) fn exceeds(self, lower: Self) -> f64 {
        let pooled = self.plus(lower);
        match self.value() > lower.value() {
            true => (self.likelihood() + lower.likelihood() - pooled.likelihood()).max(0.0),
            false => 0.0,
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

/// Reduces large log-likelihood ratios, because requests are not independent.
pub(crate) fn dampen(ratio: f64) -> f64 {
    4.0 * (ratio.min(100.0) / 4.0).asinh()
}

/// Rises linearly from 0 at `low` to 1 at `high`; 0 for a value that is not a number.
pub(crate) fn ramp(value: f64, low: f64, high: f64) -> f64 {
    if value > low {
        ((value - low) / (high - low)).min(1.0)
    } else {
        0.0
    }
}

/// Divides two numbers; 0 unless the divisor is positive.
pub(crate) fn ratio(dividend: f64, divisor: f64) -> f64 {
    if divisor > 0.0 {
        dividend / divisor
    } else {
        0.0
    }
}

/// Formats a number with three significant digits.
pub(crate) fn number(value: f64) -> String {
    let decimals = (2.0 - value.abs().log10().floor()).clamp(0.0, 6.0) as usize;
    let text = format!("{:.decimals$}", value + 0.0);
    match decimals {
        0 => text,
        _ => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
    }
}

pub(crate) fn millis(micros: f64) -> String {
    format!("{} ms", number(micros / 1e3))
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
