//! Latency distribution with logarithmic buckets: DDSketch (Masson, Rim and Lee, VLDB 2019) with
//! weighted counts.

use stanchion_kernel::sampling::{PER_OCTAVE, bucket};

use crate::statistics::Share;
use crate::{Micros, Outcome};

fn is_admitted(outcome: Outcome) -> bool {
    outcome != Outcome::Rejection
}

/// Numbers of requests by duration and outcome.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sketch {
    /// Sorted by bucket and outcome.
    counts: Vec<((u8, Outcome), f32)>,
}

impl Sketch {
    pub(crate) fn add(&mut self, duration: Micros, outcome: Outcome, weight: f32) {
        self.increment((bucket(duration) as u8, outcome), weight);
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (key, count) in &other.counts {
            self.increment(*key, *count);
        }
    }

    pub(crate) fn sum<'a>(parts: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        parts.into_iter().for_each(|part| sum.merge(part));
        sum
    }

    fn increment(&mut self, key: (u8, Outcome), weight: f32) {
        match self.counts.binary_search_by_key(&key, |(key, _)| *key) {
            Ok(place) => self.counts[place].1 += weight,
            Err(place) => self.counts.insert(place, (key, weight)),
        }
    }

    /// Counts the requests with a matching outcome and at most this duration.
    fn count(&self, matches: impl Fn(Outcome) -> bool, upper_bound: f64) -> f64 {
        let limit = upper_bound.log2() * PER_OCTAVE;
        let counts = self
            .counts
            .iter()
            .filter(|((_, outcome), _)| matches(*outcome));
        counts.fold(0.0, |sum, ((bucket, _), count)| {
            sum + f64::from(*count) * (limit - f64::from(*bucket)).clamp(0.0, 1.0)
        })
    }

    pub(crate) fn total(&self) -> f64 {
        self.count(|_| true, f64::MAX)
    }

    pub(crate) fn admitted(&self) -> f64 {
        self.count(is_admitted, f64::MAX)
    }

    /// Returns the share of an outcome among the admitted requests.
    pub(crate) fn share(&self, outcome: Outcome) -> Share {
        Share::new(
            self.count(|other| other == outcome, f64::MAX),
            self.admitted(),
        )
    }

    /// Returns the failures among the admitted requests. A rejection is deliberate, and therefore
    /// not an error.
    pub(crate) fn errors(&self) -> Share {
        self.share(Outcome::Failure)
    }

    pub(crate) fn successes_within(&self, duration: f64) -> f64 {
        self.count(
            |outcome| is_admitted(outcome) && outcome != Outcome::Failure,
            duration,
        )
    }

    pub(crate) fn slower_than(&self, duration: f64) -> f64 {
        self.admitted() - self.count(is_admitted, duration)
    }

    /// Estimates the total duration of the admitted requests.
    pub(crate) fn time(&self) -> f64 {
        let counts = self.counts.iter();
        counts
            .filter(|((_, outcome), _)| *outcome != Outcome::Rejection)
            .map(|((bucket, _), count)| {
                f64::from(*count) * (f64::from(*bucket) / PER_OCTAVE).exp2()
            })
            .sum()
    }

    /// Returns a quantile of the admitted requests in microseconds; 0 without requests.
    pub(crate) fn quantile(&self, quantile: f64) -> f64 {
        let mut rank = quantile * self.admitted();
        for ((bucket, outcome), count) in &self.counts {
            let count = f64::from(*count);
            if *outcome == Outcome::Rejection {
                continue;
            }
            if rank <= count {
                return ((f64::from(*bucket) + rank / count) / PER_OCTAVE).exp2();
            }
            rank -= count;
        }
        0.0
    }

    pub(crate) fn p95(&self) -> f64 {
        self.quantile(0.95)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_p95_is_within_one_bucket(mut durations in prop::collection::vec(1..60_000_000_i64, 1..300)) {
            let mut sketch = Sketch::default();
            sketch.add(1, Outcome::Rejection, 1_000.0);
            for duration in &durations {
                sketch.add(*duration, Outcome::Success, 1.0);
            }
            durations.sort_unstable();
            let exact = durations[(durations.len() as f64 * 0.95).ceil() as usize - 1];
            prop_assert!((0.84..1.19).contains(&(sketch.p95() / exact as f64)));
        }
    }
}
