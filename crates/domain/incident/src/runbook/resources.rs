//! CPU, garbage collection, memory and connection pools of other services. A resource must be large
//! enough to produce the added time.

use std::collections::BTreeMap;

use super::budget::Budget;
use super::finding::MIN_SHARE;
use super::load::request_rate;
use super::metrics::{LOCAL, Shift, UNKNOWN, observation};
use super::{Context, Observation};
use crate::conventions::Quantity::{self, *};
use crate::detect::{MIN_FACTOR, MIN_RISE};
use crate::signals::has_word;
use crate::statistics::{median, ratio};
use crate::window::Series;
use crate::{CauseKind, RunbookStep, SECOND, SeriesKey};

/// Levels from which a resource can be a cause.
const CPU_SHARE: f64 = 0.7;
const MEMORY_SHARE: f64 = 0.75;
const PAUSE_SHARE: f64 = 0.05;
const LOOP_DELAY_SECONDS: f64 = 0.1;
const POOL_WAIT_SECONDS: f64 = 0.005;

/// Series of one metric in one process.
type Parts<'a> = Vec<(&'a SeriesKey, &'a Series)>;

pub(super) fn observe(context: &Context<'_>, budget: &Budget<'_>) -> Vec<Observation> {
    let mut metrics: BTreeMap<_, (Quantity, Parts<'_>)> = BTreeMap::new();
    for (key, series) in &context.window.series {
        let quantity = Quantity::of(&key.metric)
            .filter(|quantity| *quantity != HostCpu || key.labels.contains("idle"));
        if let Some(quantity) = quantity {
            let id = (&key.service, &key.instance, &key.metric);
            let (_, parts) = metrics.entry(id).or_insert((quantity, Vec::new()));
            parts.push((key, series));
        }
    }
    let mut found = Vec::new();
    for ((service, instance, _), (quantity, parts)) in &metrics {
        let limits = metrics
            .iter()
            .filter(|(key, _)| (key.0, key.1) == (service, instance));
        let resource = Resource {
            context,
            budget,
            parts,
            limits: limits.map(|(_, metric)| metric).collect(),
            total: total(*quantity, parts),
        };
        found.extend(resource.observe(*quantity));
    }
    found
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
            .filter_map(|series| Some(series.within(&recent).last()?.1));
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
    budget: &'a Budget<'a>,
    parts: &'a Parts<'a>,
    /// All known metrics of the process.
    limits: Vec<&'a (Quantity, Parts<'a>)>,
    total: Series,
}

impl Resource<'_> {
    fn observe(&self, quantity: Quantity) -> Option<Observation> {
        let key = self.parts[0].0;
        let shift = Shift::new(key, &self.total, self.context.question)?;
        let (kind, size) = self.size(quantity, &shift)?;
        let mut seen = observation(self.context, self.largest(), &shift, kind);
        // The values are those of all series of the metric together.
        seen.evidence.text =
            seen.evidence
                .text
                .replacen(&format!(" ({})", self.largest().labels), "", 1);
        if kind == CauseKind::RelatedChange {
            seen.step = RunbookStep::Saturation;
        }
        seen.is_doubtful = quantity == Requests || (quantity == CpuCores && self.cores().is_none());
        let surprise = shift.surprise.max(1.0).ln()
            * match quantity {
                HostCpu | Requests => UNKNOWN,
                _ if shift.after > shift.before => LOCAL * size.clamp(0.0, 1.0),
                _ => 0.0,
            };
        Some(match size {
            _ if shift.after <= shift.before || shift.surprise <= 1.0 => {
                Observation { surprise, ..seen }
            }
            // The host says little about one process.
            _ if quantity != HostCpu && size >= 1.0 => seen.label(surprise),
            _ if size >= 0.5 || (quantity == Memory && shift.after >= MIN_RISE * shift.before) => {
                seen.changed(surprise)
            }
            _ => Observation { surprise, ..seen },
        })
    }

    /// Returns the kind of the resource, and its level as a multiple of the one from which it can
    /// be a cause.
    fn size(&self, quantity: Quantity, shift: &Shift) -> Option<(CauseKind, f64)> {
        use CauseKind::*;
        let service = &self.parts[0].0.service;
        let incident = &self.context.question.incident;
        let after = shift.after;
        let rise = shift.after - shift.before;
        // A delay of each request must also be comparable to the added time. Without traces, that
        // time is unknown.
        let added = self.budget.split(service).map(|split| split.inside / 1e6);
        let covers = |delay: f64| added.map_or(1.0, |added| ratio(delay, MIN_SHARE * added));
        Some(match quantity {
            CpuShare | HostCpu => (CpuLoad, after / CPU_SHARE),
            CpuCores => (CpuLoad, after / self.cores().unwrap_or(1.0) / CPU_SHARE),
            // A synchronous call blocks an event loop without using the CPU.
            LoopShare => (RelatedChange, after / CPU_SHARE),
            LoopDelay => (RelatedChange, (rise / LOOP_DELAY_SECONDS).min(covers(rise))),
            Pauses => {
                // A pause delays all requests in progress, and at least one.
                let rate = request_rate(self.context.window, service, None, incident);
                let exposure = ratio(1.0, rate).max(added.unwrap_or_default());
                (
                    GarbageCollection,
                    (rise / PAUSE_SHARE).min(covers(rise * exposure)),
                )
            }
            Memory => {
                let fullness = ratio(after, self.limit(MemoryLimit)) / MEMORY_SHARE;
                (MemoryPressure, fullness)
            }
            MemoryShare => (MemoryPressure, after / MEMORY_SHARE),
            PoolWaiters => (PoolExhaustion, rise),
            PoolWait => (PoolExhaustion, (rise / POOL_WAIT_SECONDS).min(covers(rise))),
            Requests => (TrafficSurge, after / (MIN_FACTOR * (shift.before + 1.0))),
            CpuLimit | MemoryLimit | Latency | Outcomes => return None,
        })
    }

    /// Returns the number of cores that the process can use. Node.js and CPython run their code on
    /// one.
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
        let limit = self.limits.iter().find(|(key, _)| *key == wanted);
        let parts = limit.into_iter().flat_map(|(_, parts)| parts);
        let parts = parts.filter(|(key, _)| applies(key));
        parts
            .filter_map(|(_, series)| Some(series.points.last()?.1))
            .sum()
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
