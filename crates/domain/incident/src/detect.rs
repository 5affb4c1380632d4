//! Detects lasting changes in an endpoint's latency and error ratio, and finds their onset.
//!
//! A fixed threshold does not fit every endpoint, and it cannot tell a pause from an outage.
//! Suppose that an endpoint usually has a p95 of 30 ms. One slow checkpoint raises it to 300 ms for
//! a few seconds, which should not open an incident. A bad query plan raises it to 90 ms and keeps
//! it there, which should. The runbook also needs to know when that began, because it compares the
//! telemetry before and after the onset.
//!
//! For latency, the detector works in three steps:
//!
//! 1. It merges the window's time slots into samples with a minimum number of requests, so that a
//!    quiet endpoint gets longer samples than a busy one.
//! 2. It finds the split that best divides the samples into a low and a high p95. This is the
//!    candidate for the onset.
//! 3. It confirms the split. The p95 must have doubled and risen by [`Detector::min_shift`], which
//!    means 60 ms in the example. About four fifths of the later samples must reach that level, and
//!    so must the median of the last three. A G-test on the share of slow requests then rules out
//!    chance. The query plan passes these checks, and the checkpoint is too short for them.
//!
//! Failures need not change the p95, and latency that flaps between normal and slow never stays
//! high. If there is no lasting shift, the detector therefore looks for a change point in the share
//! of each kind of error, and then in the share of very slow requests. That rise must last for
//! [`MIN_DURATION`] and show in each third of the time since its onset, so that a single burst does
//! not count. Finally, [`absence`] looks for requests and messages that have stopped.

mod absence;
mod symptom;

use crate::sketch::Sketch;
use crate::statistics::{Share, change_point, median, quantile};
use crate::window::{Endpoint, SLOT, within};
use crate::{Micros, Name, Operation, Period, Question, SECOND, Window};
pub(crate) use absence::silence;
pub(crate) use symptom::{Symptom, spike};

/// Smallest number of points on each side of a change.
pub(crate) const MIN_POINTS: usize = 10;
/// Largest numbers of points before and after a change.
const MAX_BEFORE: usize = 60;
const MAX_AFTER: usize = 30;
/// Smallest numbers of requests in a point. Small points are fast. Large points show a shift that
/// affects few requests.
const RESOLUTIONS: [f64; 2] = [5.0, 50.0];
/// Smallest factor of a shift.
pub(crate) const MIN_FACTOR: f64 = 2.0;
/// Smallest factor of a symptom that is already known to exist, as after an alert.
pub(crate) const MIN_RISE: f64 = 1.5;
/// Time that a failure is worth when it is weighed against latency, in microseconds.
pub(crate) const FAILURE_COST: f64 = 1e6;
/// Smallest log-likelihood ratio for a larger share of slow requests.
pub(crate) const MIN_LIKELIHOOD: f64 = 12.0;
/// Smallest shift of the waiting time of jobs.
const MIN_QUEUE_SHIFT: Micros = 2 * SECOND;
/// Shortest duration of errors, of flapping latency and of a silence. A restart or a single pause
/// is shorter.
pub(crate) const MIN_DURATION: Micros = 20 * SECOND;
/// Largest number of slots with requests after the onset of errors or of flapping latency.
const MAX_SLOTS_AFTER: usize = 90;
/// Smallest number of these slots that show the symptom.
pub(crate) const MIN_BAD_SLOTS: usize = 9;
/// Smallest number of requests in the baseline of a silence or of an alert.
pub(crate) const MIN_REQUESTS: f64 = 20.0;
/// Smallest increases of the error ratio, of the share of 4xx responses, and of the share of very
/// slow requests.
pub(crate) const MIN_ERRORS: f64 = 0.05;
pub(crate) const MIN_CLIENT_ERRORS: f64 = 0.25;
const MIN_FLAPPING: f64 = 0.1;

/// Detector for a p95 that has at least doubled, for a rising error ratio, and for flapping
/// latency.
///
/// It finds the least-squares change point of the logarithm of the p95. A G-test on the share of
/// slow requests confirms it. For errors and flapping latency, it finds the most likely change
/// point of a binomial share, and confirms it in each third of the rest.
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
    /// Finds the shifts that last until the end of a period. The endpoint with the most additional
    /// time is first, and a failure counts as one second.
    pub fn shifts(self, window: &Window, period: &Period) -> Vec<Question> {
        let services = window.services().into_iter();
        ranked(services.flat_map(|service| self.shifts_in(window, service, period)))
    }

    /// Finds the shifts of one service, each with its additional time.
    pub(crate) fn shifts_in(
        self,
        window: &Window,
        service: &Name,
        period: &Period,
    ) -> Vec<(f64, Question)> {
        let find = |(operation, endpoint): (&Operation, &Endpoint)| {
            within(&endpoint.slots, &(period.end - 3 * SLOT..period.end)).next()?;
            let min_shift = self.min_shift_of(endpoint);
            let lasting = |requests| {
                let found = change(&samples(endpoint, period, requests), min_shift);
                // A queue that already had a backlog has no baseline.
                found.filter(|(baseline, _)| {
                    !(endpoint.is_queue && endpoint.is_own)
                        || window.latency(operation, baseline).quantile(0.5)
                            < MIN_QUEUE_SHIFT as f64 / 2.0
                })
            };
            let (baseline, added) = RESOLUTIONS
                .into_iter()
                .find_map(lasting)
                .or_else(|| errors_or_flapping(endpoint, period, min_shift))?;
            let question = Question {
                endpoint: Some(operation.clone()),
                incident: baseline.end..period.end,
                baseline,
                is_searched: false,
            };
            Some((added, question))
        };
        let absent =
            |(operation, endpoint)| Some((0.0, absence::of(window, operation, endpoint, period)?));
        let endpoints = window.endpoints_of(service);
        endpoints
            .filter_map(|endpoint| find(endpoint).or_else(|| absent(endpoint)))
            .collect()
    }

    pub(crate) fn min_shift_of(self, endpoint: &Endpoint) -> f64 {
        if endpoint.is_queue {
            self.min_shift.max(MIN_QUEUE_SHIFT) as f64
        } else {
            self.min_shift as f64
        }
    }
}

/// Sorts shifts by their additional time, the largest first.
pub(crate) fn ranked(shifts: impl IntoIterator<Item = (f64, Question)>) -> Vec<Question> {
    let mut shifts: Vec<_> = shifts.into_iter().collect();
    shifts.sort_by(|one, other| other.0.total_cmp(&one.0));
    shifts.into_iter().map(|(_, question)| question).collect()
}

/// Returns the baseline before a rise of failed or of very slow requests, and their additional
/// time.
fn errors_or_flapping(
    endpoint: &Endpoint,
    period: &Period,
    min_shift: f64,
) -> Option<(Period, f64)> {
    // Jobs often arrive in bursts, so that their wait flaps in normal operation.
    let mut slots: Vec<_> = within(&endpoint.slots, period)
        .rev()
        .filter(|(_, sketch)| !endpoint.is_queue && sketch.admitted() > 0.0)
        .take(MAX_BEFORE + MAX_SLOTS_AFTER)
        .collect();
    slots.reverse();
    let oldest = slots.get(..MIN_POINTS.max(slots.len().saturating_sub(MAX_SLOTS_AFTER)))?;
    // The p95 of a busy host often doubles for a moment.
    let usual = Sketch::sum(oldest.iter().map(|(_, sketch)| *sketch)).p95();
    let slow = MIN_FACTOR * (MIN_FACTOR * usual).max(usual + min_shift);
    let very_slow = |sketch: &Sketch| Share::new(sketch.slower_than(slow), sketch.admitted());
    let errors = |(_, outcome, min_rise)| {
        rise(&slots, min_rise, FAILURE_COST, |sketch| {
            sketch.share(outcome)
        })
    };
    Symptom::ERRORS
        .into_iter()
        .find_map(errors)
        .or_else(|| rise(&slots, MIN_FLAPPING, slow, very_slow))
}

/// Returns the baseline before a share of bad requests has doubled and risen by `min_rise`, and
/// their number times `cost`.
///
/// The rise must show in each third of the time since its onset, and in the last slots. One burst,
/// or two distant ones, do not count.
fn rise(
    slots: &[(&Micros, &Sketch)],
    min_rise: f64,
    cost: f64,
    bad: impl Fn(&Sketch) -> Share,
) -> Option<(Period, f64)> {
    let mut sums = vec![Share::default()];
    for (place, (_, sketch)) in slots.iter().enumerate() {
        sums.push(sums[place].plus(bad(sketch)));
    }
    let between = |start: usize, end: usize| sums[end].without(sums[start]);
    let all = slots.len();
    let splits = (1..all).map(|split| (split, between(split, all).exceeds(sums[split])));
    let (split, likelihood) = splits.max_by(|one, other| one.1.total_cmp(&other.1))?;
    let old = sums[split];
    let new = between(split, all);
    let onset = *slots[split].0;
    let limit = (MIN_FACTOR * old.value()).max(old.value() + min_rise);
    let bound = |third: usize| split + (third * (all - split)).div_ceil(3);
    let is_bad = |share: Share| share.value() >= limit.max(new.value() / 4.0);
    let is_high = |third: usize| {
        let share = between(bound(third), bound(third + 1));
        is_bad(share) && share.exceeds(old) >= MIN_LIKELIHOOD / 4.0
    };
    let bad_slots = (split..all).filter(|place| is_bad(between(*place, place + 1)));
    let is_confirmed = split >= MIN_POINTS
        && all - split <= MAX_SLOTS_AFTER
        && slots[all - 1].0 + SLOT - onset >= MIN_DURATION
        && likelihood >= MIN_LIKELIHOOD
        && bad_slots.count() >= MIN_BAD_SLOTS
        && between(all - 3, all).value() >= limit
        && (0..3).all(is_high);
    let start = *slots[split.saturating_sub(MAX_BEFORE)].0;
    is_confirmed.then_some((start..onset, new.events * cost))
}

/// Merges the newest slots into samples with at least this number of requests. The oldest sample is
/// first.
fn samples(endpoint: &Endpoint, period: &Period, requests: f64) -> Vec<Sample> {
    let mut samples = Vec::new();
    let mut sketch = Sketch::default();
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

/// Returns the baseline before a confirmed change, and the additional time of the requests after
/// it.
fn change(samples: &[Sample], min_shift: f64) -> Option<(Period, f64)> {
    let levels: Vec<f64> = samples.iter().map(|sample| sample.sketch.p95()).collect();
    let split = best_split(&levels, min_shift)?;
    let (before, after) = levels.split_at(split);
    let limit = |level: f64| (level * MIN_FACTOR).max(level + min_shift);
    let high = limit(median(before));
    if after.len() < MIN_POINTS
        || quantile(after, 0.2) < high
        || median(&after[after.len() - 3..]) < high
        || fastest_period(&samples[split..], high).p95() < high
    {
        return None;
    }
    // Earlier spikes are not a part of the baseline.
    let usual = quantile(before, 0.8);
    let sketches = samples[..split].iter().map(|sample| &sample.sketch);
    let old = Sketch::sum(sketches.filter(|sketch| sketch.p95() <= limit(usual)));
    let new = Sketch::sum(samples[split..].iter().map(|sample| &sample.sketch));
    let slow =
        |sketch: &Sketch| Share::new(sketch.slower_than(limit(old.p95())), sketch.admitted());
    let is_confirmed =
        new.p95() >= limit(old.p95()) && slow(&new).exceeds(slow(&old)) >= MIN_LIKELIHOOD;
    let baseline = samples[0].start..samples[split].start;
    is_confirmed.then(|| (baseline, slow(&new).events * new.p95()))
}

/// Merges the two fifths of the samples with the fewest slow requests.
///
/// One outlier can raise the p95 of a sample. Such samples before or after a short spike would make
/// it look like a lasting shift.
fn fastest_period(samples: &[Sample], slow: f64) -> Sketch {
    let share = |sketch: &Sketch| sketch.slower_than(slow) / sketch.admitted();
    let mut sketches: Vec<_> = samples.iter().map(|sample| &sample.sketch).collect();
    sketches.sort_by(|one, other| share(one).total_cmp(&share(other)));
    Sketch::sum(sketches.into_iter().take(samples.len() * 2 / 5))
}

/// Returns the number of levels before the most significant increase. Changes far below `min_shift`
/// have little influence.
fn best_split(levels: &[f64], min_shift: f64) -> Option<usize> {
    let logarithms: Vec<_> = levels
        .iter()
        .map(|level| (level + min_shift / 10.0).ln())
        .collect();
    let splits = levels.len().saturating_sub(MAX_AFTER + 1)..levels.len();
    let (best, _) = change_point(&logarithms, splits)?;
    (best >= MIN_POINTS && levels.len() - best <= MAX_AFTER).then_some(best)
}

/// Returns the p95 of requests, plus the time that their errors of all kinds are worth.
pub(crate) fn cost(requests: &Sketch) -> f64 {
    let shares = Symptom::ERRORS.map(|(_, outcome, _)| requests.share(outcome).value());
    requests.p95() + FAILURE_COST * shares.iter().sum::<f64>()
}

/// Returns the time before `latest` at which an endpoint has most likely become slower or begun to
/// fail. It need not be significant.
pub(crate) fn likely_onset(endpoint: &Endpoint, period: &Period, latest: Micros) -> Option<Micros> {
    let slots = within(&endpoint.slots, period).filter(|(_, sketch)| sketch.admitted() > 0.0);
    let (starts, levels): (Vec<Micros>, Vec<_>) =
        slots.map(|(at, sketch)| (*at, cost(sketch).ln())).unzip();
    let splits = MIN_POINTS..starts.partition_point(|start| *start <= latest);
    Some(starts[change_point(&levels, splits)?.0])
}
