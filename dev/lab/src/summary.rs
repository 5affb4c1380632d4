//! Repeated measurements of the same value.

/// Median and range of repeated measurements.
#[derive(Clone, Copy)]
pub(crate) struct Summary {
    pub median: f64,
    pub least: f64,
    pub maximum: f64,
}

impl Summary {
    /// Summarizes at least one value.
    pub(crate) fn of(values: &[f64]) -> Self {
        Self {
            median: median(values),
            least: values.iter().copied().fold(f64::INFINITY, f64::min),
            maximum: values.iter().copied().fold(0.0, f64::max),
        }
    }

    pub(crate) fn rate(self) -> String {
        let Self {
            median,
            least,
            maximum,
        } = self;
        format!("{median:.0}/s ({least:.0} to {maximum:.0})")
    }
}

pub(crate) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

/// Median of the ratios of all rounds. A busy machine affects both rates of a round.
pub(crate) fn ratio(ours: &[f64], theirs: &[f64]) -> f64 {
    let ratios = ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs);
    median(&ratios.collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ratio_compares_the_rates_of_each_round() {
        let ours = [20.0, 300.0, 40.0];
        let theirs = [10.0, 100.0, 10.0];
        assert!((ratio(&ours, &theirs) - 3.0).abs() < f64::EPSILON);
    }

    #[test]
    fn a_rate_shows_median_and_range() {
        let summary = Summary::of(&[30.0, 10.0, 20.0]);
        assert_eq!(summary.rate(), "20/s (10 to 30)");
    }
}
