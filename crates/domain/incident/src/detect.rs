//! Change points of the p95.

use crate::sketch::Sketch;
use crate::statistics::{Share, median, quantile};
use crate::window::{Endpoint, SLOT, within};
use crate::{Micros, Period, Question, SECOND, Window};

/// Smallest number of points on each side of a change.
const MIN_POINTS: usize = 10;
/// Largest numbers of points before and after a change.
const MAX_BEFORE: usize = 60;
const MAX_AFTER: usize = 30;
/// Smallest numbers of requests in a point. Small points are fast. Large points show a shift that affects few requests.
const RESOLUTIONS: [f64; 2] = [5.0, 50.0];
/// Smallest factor of a shift.
const MIN_FACTOR: f64 = 2.0;
/// Smallest log-likelihood ratio for a larger share of slow requests.
const MIN_LIKELIHOOD: f64 = 12.0;
/// Smallest shift of the waiting time of jobs.
const MIN_QUEUE_SHIFT: Micros = 2 * SECOND;

/// Detector for a p95 that has at least doubled.
///
/// It finds the least-squares change point of the logarithm of the p95. A G-test on the share of slow requests confirms it.
#[derive(Clone, Copy, Debug)]
pub struct Detector {
    /// Smallest increase of the p95.
    pub min_shift: Micros,
}

impl Default for Detector {
    fn default() -> Self {
        Self { min_shift: 20_000 }
    }
}

/// Requests of consecutive slots.
struct Sample {
    start: Micros,
    sketch: Sketch,
}

impl Detector {
    /// Finds the shifts that last until the end of a period. The endpoint with the most additional time is first.
    #[must_use]
    pub fn shifts(self, window: &Window, period: &Period) -> Vec<Question> {
        let mut shifts = Vec::new();
        for (operation, endpoint) in &window.endpoints {
            let is_active = within(&endpoint.slots, &(period.end - 3 * SLOT..period.end))
                .next()
                .is_some();
            let find = |requests| {
                let found = change(
                    &samples(endpoint, period, requests),
                    self.min_shift_of(endpoint),
                );
                // A queue that already had a backlog has no baseline.
                found.filter(|(baseline, _)| {
                    !endpoint.is_queue
                        || window.latency(operation, baseline).quantile(0.5)
                            < MIN_QUEUE_SHIFT as f64 / 2.0
                })
            };
            if is_active && let Some((baseline, added)) = RESOLUTIONS.into_iter().find_map(find) {
                let (endpoint, incident) = (Some(operation.clone()), baseline.end..period.end);
                shifts.push((
                    added,
                    Question {
                        endpoint,
                        baseline,
                        incident,
                    },
                ));
            }
        }
        shifts.sort_by(|one, other| other.0.total_cmp(&one.0));
        shifts.into_iter().map(|(_, question)| question).collect()
    }

    pub(crate) fn min_shift_of(self, endpoint: &Endpoint) -> f64 {
        self.min_shift.max(if endpoint.is_queue {
            MIN_QUEUE_SHIFT
        } else {
            0
        }) as f64
    }
}

/// Merges the newest slots into samples with at least this number of requests. The oldest sample is first.
fn samples(endpoint: &Endpoint, period: &Period, requests: f64) -> Vec<Sample> {
    let (mut samples, mut sketch) = (Vec::new(), Sketch::default());
    for (start, slot) in within(&endpoint.slots, period).rev() {
        sketch.merge(slot);
        // Slow jobs start rarely, so that each slot of a queue is a sample.
        if sketch.admitted() >= if endpoint.is_queue { 1.0 } else { requests } {
            samples.push(Sample {
                start: *start,
                sketch: std::mem::take(&mut sketch),
            });
        }
        if samples.len() == MAX_BEFORE + MAX_AFTER {
            break;
        }
    }
    samples.reverse();
    samples
}

/// Returns the baseline before a confirmed change, and the additional time of the requests after it.
fn change(samples: &[Sample], min_shift: f64) -> Option<(Period, f64)> {
    let levels: Vec<f64> = samples.iter().map(|sample| sample.sketch.p95()).collect();
    let split = best_split(&levels, min_shift)?;
    let (before, after) = levels.split_at(split);
    let limit = |level: f64| (level * MIN_FACTOR).max(level + min_shift);
    let high = limit(median(before));
    if after.len() < MIN_POINTS
        || quantile(after, 0.2) < high
        || median(&after[after.len() - 3..]) < high
        || calmest(&samples[split..], high).p95() < high
    {
        return None;
    }
    // Earlier spikes are not a part of the baseline.
    let usual = quantile(before, 0.8);
    let old = Sketch::sum(
        samples[..split]
            .iter()
            .map(|sample| &sample.sketch)
            .filter(|sketch| sketch.p95() <= limit(usual)),
    );
    let new = Sketch::sum(samples[split..].iter().map(|sample| &sample.sketch));
    let slow =
        |sketch: &Sketch| Share::new(sketch.slower_than(limit(old.p95())), sketch.admitted());
    let is_confirmed =
        new.p95() >= limit(old.p95()) && slow(&new).exceeds(slow(&old)) >= MIN_LIKELIHOOD;
    is_confirmed.then(|| {
        (
            samples[0].start..samples[split].start,
            slow(&new).events * new.p95(),
        )
    })
}

/// Merges the two fifths of the samples with the fewest slow requests.
///
/// One outlier can raise the p95 of a sample. Such samples before or after a short spike would make it look like a lasting shift.
fn calmest(samples: &[Sample], slow: f64) -> Sketch {
    let share = |sketch: &Sketch| sketch.slower_than(slow) / sketch.admitted();
    let mut sketches: Vec<_> = samples.iter().map(|sample| &sample.sketch).collect();
    sketches.sort_by(|one, other| share(one).total_cmp(&share(other)));
    Sketch::sum(sketches.into_iter().take(samples.len() * 2 / 5))
}

/// Returns the number of levels before the most significant increase. Changes far below `min_shift` have little influence.
fn best_split(levels: &[f64], min_shift: f64) -> Option<usize> {
    let logarithms: Vec<f64> = levels
        .iter()
        .map(|level| (level + min_shift / 10.0).ln())
        .collect();
    let mean = |values: &[f64]| values.iter().sum::<f64>() / values.len() as f64;
    let statistic = |split: usize| {
        let (before, after) = logarithms.split_at(split);
        (
            split,
            (mean(after) - mean(before)) * ((before.len() * after.len()) as f64).sqrt(),
        )
    };
    let splits = (1..levels.len())
        .map(statistic)
        .skip(levels.len().saturating_sub(MAX_AFTER + 2));
    let (best, _) = splits.max_by(|one, other| one.1.total_cmp(&other.1))?;
    (best >= MIN_POINTS && levels.len() - best <= MAX_AFTER).then_some(best)
}
