//! Limits on the number of series.

use std::collections::{BTreeMap, BTreeSet};

use super::Series;
use crate::{Micros, Name, SECOND, SeriesKey};

/// Largest number of series of one metric in one process. A Stanchion server runs about 80
/// different statements.
const MAX_LABEL_VALUES: usize = 128;
/// Time without a point after which any new series can displace a series.
const STALE_AFTER: Micros = 150 * SECOND;

/// Indexes with which a point above a limit is dropped without a scan.
#[derive(Clone, Debug, Default)]
pub(super) struct Quota {
    by_service: BTreeMap<Name, usize>,
    pub(super) stale: BTreeSet<SeriesKey>,
    /// Series of metrics that cannot name a cause.
    unknown: BTreeSet<SeriesKey>,
}

impl Quota {
    /// Whether a new series has room. Above a limit it displaces a stale series, or an unknown one
    /// if it is known itself.
    pub(super) fn admit(
        &mut self,
        all: &mut BTreeMap<SeriesKey, Series>,
        key: &SeriesKey,
        is_known: bool,
        max: usize,
    ) -> bool {
        let has_half = *self.by_service.get(&key.service).unwrap_or(&0) >= max / 2;
        let is_full = has_half || all.len() >= max;
        let mut first = key.clone();
        (first.metric, first.labels, first.instance) = Default::default();
        let pick = |keys: &BTreeSet<SeriesKey>| {
            let sibling = keys.range(&first..).next();
            let sibling = sibling.filter(|sibling| sibling.service == key.service);
            sibling.or(keys.first().filter(|_| !has_half)).cloned()
        };
        let evicted = pick(&self.stale).or_else(|| pick(&self.unknown).filter(|_| is_known));
        first.metric = key.metric.clone();
        let labels = all
            .range(first..)
            .map(|(other, _)| other)
            .take_while(|other| other.service == key.service && other.metric == key.metric)
            .filter(|other| other.instance == key.instance);
        if (is_full && evicted.is_none()) || labels.count() >= MAX_LABEL_VALUES {
            return false;
        }
        if let Some(old) = evicted.filter(|_| is_full) {
            all.remove(&old);
            self.stale.remove(&old);
            self.unknown.remove(&old);
            self.by_service
                .entry(old.service)
                .and_modify(|count| *count -= 1);
        }
        *self.by_service.entry(key.service.clone()).or_default() += 1;
        self.unknown.extend((!is_known).then(|| key.clone()));
        true
    }

    /// Forgets the removed series, and finds the stale ones.
    pub(super) fn update(&mut self, all: &BTreeMap<SeriesKey, Series>, now: Micros) {
        self.unknown.retain(|key| all.contains_key(key));
        (self.by_service, self.stale) = Default::default();
        for (key, series) in all {
            *self.by_service.entry(key.service.clone()).or_default() += 1;
            let is_stale = series.last.is_none_or(|(at, _)| now - at > STALE_AFTER);
            self.stale.extend(is_stale.then(|| key.clone()));
        }
    }
}
