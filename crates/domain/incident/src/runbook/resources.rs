//! CPU, garbage collection, memory and connection pools of other services. A resource must be large enough to produce the added time.

use std::collections::{BTreeMap, BTreeSet};

use super::load::request_rate;
use super::metrics::{LOCATION_ONLY, Shift, observation};
use super::traces::Paths;
use super::{AMBIGUOUS, Context, Observation};
use crate::conventions::Quantity::{self, *};
use crate::signals::has_word;
use crate::statistics::{median, quantile, ramp, ratio};
use crate::window::Series;
use crate::{CauseKind, Name, SECOND, SeriesKey};

/// Score of a resource that can produce all of the added time.
const SUFFICIENT: f64 = 7.0;
/// Score from which a process stands still for a part of the time.
const SEVERE: f64 = 4.0;
/// Factor for a metric of the host, which says little about one process.
const HOST: f64 = 0.3;
/// Growth in a third of an incident that caches and buffers of a healthy process do not reach.
const LEAK_BYTES: f64 = (8 << 20) as f64;

/// Series of one metric in one process.
type Parts<'a> = Vec<(&'a SeriesKey, &'a Series)>;

/// State of the processes.
#[derive(Default)]
pub(super) struct Resources {
    pub(super) observations: Vec<Observation>,
    /// Services whose metrics show that they have enough CPU.
    pub(super) idle: BTreeSet<Name>,
    /// Services whose processes stand still for a part of the time.
    pub(super) stalled: BTreeSet<Name>,
}

impl Resources {
    /// Weakens the findings unless latency or errors have risen. `has_symptom` is `None` if no telemetry could show that.
    pub(super) fn qualify(&mut self, has_symptom: Option<bool>) {
        for seen in &mut self.observations {
            match has_symptom {
                Some(true) => {}
                // This keeps the order, and stays below the score of "none of these".
                Some(false) => seen.evidence.score *= 2.0 / (2.0 + seen.evidence.score),
                None => seen.certainty = seen.certainty.min(LOCATION_ONLY),
            }
        }
    }
}

pub(super) fn observe(context: &Context<'_>, paths: &Paths<'_>) -> Resources {
    let mut metrics: BTreeMap<_, (Quantity, Parts<'_>)> = BTreeMap::new();
    for (key, series) in &context.window.series {
        let quantity =
            Quantity::of(&key.metric).filter(|it| *it != HostCpu || key.labels.contains("idle"));
        if let Some(quantity) = quantity {
            let id = (&key.service, &key.instance, &key.metric);
            let (_, parts) = metrics.entry(id).or_insert((quantity, Vec::new()));
            parts.push((key, series));
        }
    }
    let (mut found, mut doubtful) = (Resources::default(), BTreeSet::new());
    for ((service, instance, _), (quantity, parts)) in &metrics {
        let limits = metrics
            .iter()
            .filter(|(key, _)| (key.0, key.1) == (service, instance));
        let resource = Resource {
            context,
            paths,
            parts,
            limits: limits.map(|(_, metric)| metric).collect(),
            total: total(*quantity, parts),
        };
        let Some((shift, kind, size)) = resource.measure(*quantity) else {
            continue;
        };
        let mut seen = observation(context, resource.largest(), &shift, kind);
        let strength = match quantity {
            HostCpu => HOST * SUFFICIENT,
            _ => SUFFICIENT.max(2.0 * shift.surprise.ln()),
        };
        seen.evidence.score = size * ramp(shift.surprise, 1.0, 2.0) * strength;
        if *quantity == CpuCores && resource.cores().is_none() {
            seen.certainty = AMBIGUOUS;
        }
        let is_busy = resource.utilization(*quantity, shift.after) >= 0.5;
        if kind == CauseKind::CpuLoad && *quantity != HostCpu {
            found.idle.insert(seen.service.clone());
        }
        if is_busy || seen.score() >= 1.5 || (kind == CauseKind::MemoryPressure && size >= 0.15) {
            doubtful.insert(seen.service.clone());
        }
        if seen.score() >= SEVERE && kind != CauseKind::PoolExhaustion {
            found.stalled.insert(seen.service.clone());
        }
        found.observations.push(seen);
    }
    compare(&mut found.observations);
    found.idle.retain(|service| !doubtful.contains(service));
    found
}

/// Adjusts the findings that several processes share.
fn compare(all: &mut [Observation]) {
    let mut severe = all.to_vec();
    severe.retain(|seen| seen.score() >= SEVERE);
    let starved = severe.iter().filter(|seen| seen.kind == CauseKind::CpuLoad);
    let starved: BTreeSet<_> = starved.map(|seen| &seen.service).collect();
    for seen in all {
        // Several services that lack CPU at the same time probably share a busy host.
        if seen.kind == CauseKind::CpuLoad {
            seen.certainty /= (starved.len().max(1) as f64).sqrt();
        }
        // The subject names an instance only if the others are healthy.
        let metric =
            |it: &Observation| Name::from(it.subject.split(' ').next().unwrap_or_default());
        let mut others = severe.iter().filter(|other| other.service == seen.service);
        if others.any(|other| other.subject != seen.subject && metric(other) == metric(seen)) {
            seen.subject = metric(seen);
        }
    }
}

/// Adds the series of a metric, such as those of each heap space.
fn total(quantity: Quantity, parts: &Parts<'_>) -> Series {
    let all = parts.iter().map(|(_, series)| series);
    let longest = all.clone().max_by_key(|series| series.points.len());
    let mut total = Series::default();
    for (at, _) in longest.iter().flat_map(|series| &series.points) {
        let recent = at - 60 * SECOND..at + SECOND / 2;
        let values = all
            .clone()
            .filter_map(|it| Some(it.within(&recent).last()?.1));
        let value = match quantity {
            HostCpu => 1.0 - values.sum::<f64>() / parts.len() as f64,
            LoopDelay | PoolWait => values.fold(0.0, f64::max),
            _ => values.sum(),
        };
        total.points.push((*at, value));
    }
    total
}

/// One metric of one process.
struct Resource<'a> {
    context: &'a Context<'a>,
    paths: &'a Paths<'a>,
    parts: &'a Parts<'a>,
    /// All known metrics of the process.
    limits: Vec<&'a (Quantity, Parts<'a>)>,
    total: Series,
}

impl Resource<'_> {
    /// Returns the change, its kind, and the share of the added time that it can produce.
    fn measure(&self, quantity: Quantity) -> Option<(Shift, CauseKind, f64)> {
        use CauseKind::*;
        let (key, incident) = (self.parts[0].0, &self.context.question.incident);
        let shift = Shift::new(key, &self.total, self.context.question)?;
        let (after, rise) = (shift.after, shift.after - shift.before);
        let split = self.paths.split(&key.service);
        // Whether a delay of each request is comparable to the added time. Without traces, that time is unknown.
        let covers = |delay: f64| {
            split.map_or(1.0, |split| {
                ramp(delay * 1e6 / split.inside.max(1.0), 0.05, 0.25)
            })
        };
        // Without traces of requests, even a small load is the best hint at a service.
        let has_requests = self.context.has_requests();
        let low = if has_requests { 0.25 } else { 0.0 };
        let (kind, size) = match quantity {
            CpuShare | CpuCores => (CpuLoad, ramp(self.utilization(quantity, after), low, 0.7)),
            HostCpu => (CpuLoad, ramp(after, 0.8, 0.95)),
            LoopDelay => (CpuLoad, ramp(rise, 0.05, 0.15) * covers(rise / 4.0)),
            Pauses => {
                // A pause delays all requests in progress, and at least one.
                let rate = request_rate(self.context.window, &key.service, None, incident);
                let exposure = ratio(1.0, rate).max(split.map_or(0.0, |split| split.inside / 1e6));
                let size = ramp(rise, 0.02, 0.1) * covers(rise * exposure);
                (GarbageCollection, size)
            }
            Memory => {
                let fullness = ramp(ratio(after, self.limit(MemoryLimit)), 0.55, 0.8);
                (MemoryPressure, self.leak().max(fullness))
            }
            MemoryShare => (MemoryPressure, ramp(after, 0.8, 0.95)),
            PoolWaiters => (PoolExhaustion, ramp(rise, 0.0, 1.0)),
            PoolWait => (PoolExhaustion, ramp(rise, 0.002, 0.01) * covers(rise / 2.0)),
            CpuLimit | MemoryLimit | Latency | Outcomes => return None,
        };
        // A process that stands still also ends its calls late, but it cannot delay only them.
        let fit = match split {
            Some(split) => ramp(split.inside / (split.inside + split.outside), 0.1, 0.3),
            None if has_requests => 0.3,
            None => 1.0,
        };
        Some((shift, kind, if rise > 0.0 { size * fit } else { 0.0 }))
    }

    /// Returns the used share of the CPU, or of one core if the limit is unknown; 0 for other quantities.
    fn utilization(&self, quantity: Quantity, level: f64) -> f64 {
        match quantity {
            CpuShare => level,
            CpuCores => level / self.cores().unwrap_or(1.0),
            _ => 0.0,
        }
    }

    /// Returns the number of cores that the process can use. Node.js and CPython run their code on one.
    fn cores(&self) -> Option<f64> {
        let mut keys = self.context.window.series.keys();
        let is_serial = keys.any(|key| {
            key.service == self.parts[0].0.service
                && has_word(&key.metric, &["nodejs", "v8js", "cpython"])
        });
        let limits = [self.limit(CpuLimit), is_serial.into()].into_iter();
        limits.filter(|cores| *cores > 0.0).reduce(f64::min)
    }

    /// Returns the limit for the parts of this metric; 0 if it is unknown.
    fn limit(&self, wanted: Quantity) -> f64 {
        let applies = |key: &SeriesKey| {
            key.labels.is_empty() || self.parts.iter().any(|(part, _)| part.labels == key.labels)
        };
        let limit = self.limits.iter().find(|(it, _)| *it == wanted);
        let parts = limit.into_iter().flat_map(|(_, parts)| parts);
        let parts = parts.filter(|(key, _)| applies(key));
        parts.filter_map(|(_, it)| Some(it.points.last()?.1)).sum()
    }

    /// Rates the growth of the memory from 0 to 1. Its lowest and highest levels must keep rising, unlike those of garbage.
    fn leak(&self) -> f64 {
        let values = self.total.values(&self.context.question.incident);
        if values.len() < 3 {
            return 0.0;
        }
        let third =
            |number: usize| &values[values.len() * number / 3..values.len() * (number + 1) / 3];
        let rises = [(0, 0.0), (1, 0.0), (0, 1.0), (1, 1.0)].map(|(number, level)| {
            quantile(third(number + 1), level) - quantile(third(number), level)
        });
        let rise = quantile(&rises, 0.0);
        ramp(rise, 0.0, LEAK_BYTES) * ramp(ratio(rise, quantile(&values, 0.0)), 0.03, 0.15)
    }

    /// Returns the series with the largest increase, which later shows the recovery.
    fn largest(&self) -> &SeriesKey {
        let question = self.context.question;
        let rise = |series: &Series| {
            median(&series.values(&question.incident)) - median(&series.values(&question.baseline))
        };
        let parts = self.parts.iter();
        let largest = parts.max_by(|one, other| rise(one.1).total_cmp(&rise(other.1)));
        largest.unwrap_or(&self.parts[0]).0
    }
}
