//! The test for a symptom that lasts.
//!
//! A pause of four seconds can delay a thousand requests, but it is one event. A test that counted
//! those requests would be certain of a fault that is already over. This one counts time slots
//! instead.

use std::collections::BTreeMap;

use crate::Micros;
use crate::detect::{MIN_BAD_SLOTS, MIN_DURATION, MIN_RISE};
use crate::statistics::{Share, median, quantile, ratio, weighted_quantile};
use crate::window::{SLOT, floor};

/// Quantile of the baseline's slots that still counts as usual. The rest can be earlier spikes.
const USUAL: f64 = 0.8;
/// Smallest log-likelihood ratio for a larger share of bad slots. Chance reaches it about once in a
/// thousand tests.
const MIN_LIKELIHOOD: f64 = 5.0;
/// The same for an onset that is the best of about ten, by the correction of Bonferroni.
pub(super) const MIN_SEARCHED_LIKELIHOOD: f64 = 7.5;
/// Share of its slots in which a rarely used part must be bad, if it cannot reach
/// [`MIN_BAD_SLOTS`].
const MOST: f64 = 2.0 / 3.0;
/// Number of short episodes from which a symptom keeps returning.
const MIN_EPISODES: usize = 6;

/// A value of one request.
pub(super) struct Sample {
    pub(super) at: Micros,
    pub(super) value: f64,
    pub(super) weight: f64,
}

/// A lasting rise of a value.
pub(super) struct Rise {
    /// Means of all samples in the baseline and in the incident.
    pub(super) means: [f64; 2],
    /// Typical mean of a slot in the baseline.
    pub(super) usual: f64,
    /// Typical increase of the mean in the bad slots.
    pub(super) excess: f64,
    /// Weight of the requests in the bad slots.
    pub(super) weight: f64,
    /// Log-likelihood ratio.
    pub(super) likelihood: f64,
}

struct Slot {
    start: Micros,
    weight: f64,
    mean: f64,
    p95: f64,
}

pub(super) fn mean(samples: &[Sample]) -> f64 {
    let sum = samples.iter().map(|sample| sample.value * sample.weight);
    ratio(sum.sum(), samples.iter().map(|sample| sample.weight).sum())
}

fn slots(samples: &[Sample]) -> Vec<Slot> {
    let mut groups: BTreeMap<Micros, Vec<(f64, f64)>> = BTreeMap::new();
    for sample in samples {
        let group = groups.entry(floor(sample.at, SLOT)).or_default();
        group.push((sample.value, sample.weight));
    }
    let slot = |(start, values): (Micros, Vec<(f64, f64)>)| {
        let weight = values.iter().map(|(_, weight)| weight).sum();
        let sum = values.iter().map(|(value, weight)| value * weight).sum();
        Slot {
            start,
            weight,
            mean: ratio(sum, weight),
            p95: weighted_quantile(values, 0.95),
        }
    };
    groups.into_iter().map(slot).collect()
}

/// Compares the incident with the baseline. A slot is bad if its mean or its p95 is above the usual
/// one by half, and by `margin`.
pub(super) fn rise(samples: &[Vec<Sample>; 2], margin: f64) -> Option<Rise> {
    let [old, new] = samples.each_ref().map(|samples| slots(samples));
    let usual = median(&old.iter().map(|slot| slot.mean).collect::<Vec<_>>());
    let test = |level: fn(&Slot) -> f64| {
        let high = quantile(&old.iter().map(level).collect::<Vec<_>>(), USUAL);
        let is_bad = |slot: &&Slot| level(slot) > (MIN_RISE * high).max(high + margin);
        let bad: Vec<_> = new.iter().filter(is_bad).collect();
        let before = Share::new(old.iter().filter(is_bad).count() as f64, old.len() as f64);
        let after = Share::new(bad.len() as f64, new.len() as f64);
        let rise = Rise {
            means: samples.each_ref().map(|samples| mean(samples)),
            usual,
            excess: median(&bad.iter().map(|slot| slot.mean - usual).collect::<Vec<_>>()),
            weight: bad.iter().map(|slot| slot.weight).sum(),
            likelihood: after.exceeds(before),
        };
        let length = bad.last()?.start + SLOT - bad[0].start;
        let episodes = new.chunk_by(|one, other| is_bad(&one) == is_bad(&other));
        let episodes = episodes.filter(|episode| is_bad(&&episode[0]));
        // A few short spikes are a few events, however many slots they touch.
        let is_more_than_spikes = 2.0 * after.events >= after.trials
            || episodes.clone().count() >= MIN_EPISODES
            || episodes
                .clone()
                .any(|episode| episode.len() >= MIN_BAD_SLOTS);
        let lasts = (after.value() >= MOST || (bad.len() >= MIN_BAD_SLOTS && is_more_than_spikes))
            && length as f64 >= MOST * MIN_DURATION as f64;
        (lasts && rise.likelihood >= MIN_LIKELIHOOD && rise.excess > 0.0).then_some(rise)
    };
    test(|slot| slot.mean).or_else(|| test(|slot| slot.p95))
}
