//! Shifts of metrics, for the steps saturation, database, cache, queues and dependencies.

use std::collections::{BTreeMap, BTreeSet};

use super::budget::Budget;
use super::measure::title;
use super::{Context, Measure, Observation};
use crate::CauseKind::{self, *};
use crate::conventions::Quantity::{self, Latency, Outcomes, Requests};
use crate::conventions::{SERVICE_GRAPH, is_local};
use crate::detect::{MIN_FACTOR, MIN_RISE};
use crate::signals::{JOB_WAIT, POOL_WAIT, SWITCH, Signal, has_word};
use crate::statistics::{change_point, median, quantile, ratio};
use crate::window::Series;
use crate::{Micros, Name, Period, Question, SECOND, SeriesKey, Window};

/// Length of the part of the baseline that sets the usual level.
const RECENT: Micros = 1_800 * SECOND;
/// Weights of the surprise of a resource, which belongs to one service, and of a metric without a
/// known meaning.
pub(super) const LOCAL: f64 = 2.0;
pub(super) const UNKNOWN: f64 = 0.3;
/// Surprise of a service that has stopped sending metrics.
const SILENCE: f64 = 4.0;
/// Smallest number of points on each side of an onset.
const MIN_POINTS: usize = 2;

/// Change of a series. It does not depend on the unit.
pub(super) struct Shift {
    pub(super) before: f64,
    pub(super) after: f64,
    /// Size of the change as a multiple of the changes in the baseline.
    pub(super) surprise: f64,
}

impl Shift {
    pub(super) fn new(key: &SeriesKey, series: &Series, question: &Question) -> Option<Self> {
        let baseline = &question.baseline;
        let incident = &question.incident;
        let all = series.values(baseline);
        let values = series.values(incident);
        if all.len() < MIN_POINTS || values.is_empty() {
            return None;
        }
        let recent = series.values(&(baseline.start.max(baseline.end - RECENT)..baseline.end));
        let recent = if recent.is_empty() { &all } else { &recent };
        let usual = median(&all);
        let level = median(recent);
        let after = extreme(&values, level);
        // A level that was normal in the past is not a change.
        let is_return = (after - usual).abs() < (after - level).abs();
        let before = if is_return { usual } else { level };
        let size = (after - before).abs();
        let (early, late) = recent.split_at(recent.len() / 2);
        let drift = if early.len() >= 4 {
            (median(early) - median(late)).abs()
        } else {
            0.0
        };
        // Rare events have no usual level from which a resolution follows, so that their surprise
        // is limited.
        let resolution = if usual == 0.0 || is_success_share(&key.metric) {
            size / 20.0
        } else {
            (0.02 * before.abs()).max(size / 10_000.0)
        };
        let spread = quantile(&all, 0.75) - quantile(&all, 0.25);
        let scale = spread.max(drift).max(resolution);
        let earlier = all.chunks(values.len().min(all.len().div_ceil(8)));
        let null: Vec<f64> = earlier
            .map(|values| (extreme(values, usual) - usual).abs())
            .collect();
        Some(Self {
            before,
            after,
            surprise: ratio(size, 2.0 * scale.max(quantile(&null, 0.7))),
        })
    }

    fn is_worse(&self, key: &SeriesKey) -> bool {
        self.surprise > 1.0 && (self.after > self.before) != is_success_share(&key.metric)
    }
}

fn is_success_share(metric: &str) -> bool {
    has_word(metric, &["availability", "success"])
}

/// Returns the quartile or the initial level that is furthest from `level`, because a fault can end
/// early. Few values give the median.
fn extreme(values: &[f64], level: f64) -> f64 {
    if values.len() < 8 {
        return median(values);
    }
    let initial = median(&values[..(values.len() / 4).max(8)]);
    let distance = |value: &f64| (value - level).abs();
    let mut levels = [initial, quantile(values, 0.25), quantile(values, 0.75)];
    levels.sort_by(|one, other| distance(other).total_cmp(&distance(one)));
    levels[0]
}

/// Whether a metric measures what users experience.
fn is_symptom(metric: &str) -> bool {
    matches!(Quantity::of(metric), Some(Latency | Outcomes)) || metric == JOB_WAIT
}

/// Lists the times before `latest` at which metrics of latency or errors have become worse, the
/// clearest first.
pub(crate) fn likely_onsets(window: &Window, period: &Period, latest: Micros) -> Vec<Micros> {
    let symptoms = window
        .series
        .iter()
        .filter(|(key, _)| is_symptom(&key.metric));
    let steps = symptoms.filter_map(|(key, series)| step(key, series, period, latest));
    let mut steps: Vec<_> = steps.collect();
    let mut known = BTreeSet::new();
    steps.sort_by(|one, other| other.0.total_cmp(&one.0));
    let onsets = steps.into_iter().map(|(_, onset)| onset);
    onsets.filter(|onset| known.insert(*onset)).collect()
}

/// Returns the time at which a series becomes worse, if it is still at its usual level between the
/// onset of `question` and that time.
pub(super) fn later_step(
    window: &Window,
    key: &SeriesKey,
    question: &Question,
    latest: Micros,
) -> Option<Micros> {
    let series = window.series.get(key)?;
    let period = question.baseline.start..question.incident.end;
    let (_, onset) = step(key, series, &period, latest)?;
    let between = Question {
        incident: question.incident.start..onset.max(question.incident.start),
        ..question.clone()
    };
    (!Shift::new(key, series, &between)?.is_worse(key)).then_some(onset)
}

/// Returns the surprise and the time of the clearest step before `latest` that makes a series
/// worse.
fn step(
    key: &SeriesKey,
    series: &Series,
    period: &Period,
    latest: Micros,
) -> Option<(f64, Micros)> {
    let points = series.within(period);
    let values = series.values(period);
    let best = quantile(&values, 1.0);
    let badness = |value: &f64| {
        if is_success_share(&key.metric) {
            best - value
        } else {
            *value
        }
    };
    let values: Vec<_> = values.iter().map(badness).collect();
    // The logarithm makes series of any unit comparable. The offset keeps it from magnifying the
    // values near zero.
    let offset = values.iter().sum::<f64>() / values.len() as f64;
    let levels: Vec<_> = values
        .iter()
        .map(|value| ratio(value.max(0.0), offset).ln_1p())
        .collect();
    let splits = MIN_POINTS..points.partition_point(|(at, _)| *at <= latest);
    let (mut split, _) = change_point(&levels, splits)?;
    // The best step of a gradual rise is in its middle.
    let usual = median(&values[..split]);
    while split > MIN_POINTS && values[split - 1] > MIN_FACTOR * usual {
        split -= 1;
    }
    // A rate or a mean describes the interval before its point.
    let onset = points[split - 1].0.midpoint(points[split].0);
    let question = Question {
        endpoint: None,
        baseline: series.points[0].0..onset,
        incident: onset..period.end,
        is_searched: true,
    };
    let shift = Shift::new(key, series, &question)?;
    shift.is_worse(key).then_some((shift.surprise, onset))
}

/// Compares the signals of Stanchion, the symptoms of other services, and unknown metrics. The
/// other known metrics are resources.
pub(super) fn observe(context: &Context<'_>, budget: &Budget<'_>) -> Vec<Observation> {
    let mut shifts = Vec::new();
    let mut found = Vec::new();
    for (key, series) in &context.window.series {
        if matches!(Quantity::of(&key.metric), None | Some(Latency | Outcomes))
            && *key.metric != *SERVICE_GRAPH
            && let Some(shift) = Shift::new(key, series, context.question)
        {
            found.push(judge(context, key, &shift));
            shifts.push((key, shift));
        }
    }
    // The duration of a statement includes its wait for a connection.
    let waits = shifts.iter().filter(|(key, _)| *key.metric == *POOL_WAIT);
    let wait = waits
        .map(|(_, shift)| shift.after - shift.before)
        .fold(0.0, f64::max);
    for ((_, shift), seen) in shifts.iter().zip(&mut found) {
        seen.is_label &= seen.kind != SlowStatement || shift.after - shift.before > MIN_RISE * wait;
    }
    let edges = context
        .window
        .series
        .keys()
        .filter(|key| *key.metric == *SERVICE_GRAPH);
    let calls: BTreeSet<_> = edges
        .map(|key| (&key.service, &key.labels))
        .chain(budget.calls())
        .collect();
    for kind in [Slowdown, Errors].into_iter().filter(|_| !calls.is_empty()) {
        subtract_callees(context, &calls, kind, &shifts, &mut found);
    }
    // Traces measure the same more exactly.
    for seen in found
        .iter_mut()
        .filter(|observation| observation.is_symptom && context.has_traces())
    {
        seen.surprise *= UNKNOWN;
    }
    found.extend(silent_services(context));
    found
}

/// Finds services whose regular metrics have all stopped. This is no symptom by itself, because a
/// finished job looks the same.
fn silent_services(context: &Context<'_>) -> Vec<Observation> {
    let Period { start, end } = context.question.incident;
    let mut points: BTreeMap<&Name, [usize; 2]> = BTreeMap::new();
    for (key, series) in &context.window.series {
        let max_points = points.entry(&key.service).or_default();
        max_points[0] = max_points[0].max(series.within(&(2 * start - end..start)).len());
        max_points[1] = max_points[1].max(series.within(&(start..end)).len());
    }
    let has_symptoms = context
        .window
        .series
        .keys()
        .any(|key| is_symptom(&key.metric));
    points.retain(|_, [before, after]| *before >= crate::detect::MIN_POINTS && *after == 0);
    let observation = |service: &Name| {
        let text = format!("{service} has sent no metrics since the onset.");
        let query = crate::ingest::prometheus::query_of_service(service);
        Observation::new(service, RelatedChange, text, query)
            .changed(SILENCE * f64::from(has_symptoms))
    };
    points.into_keys().map(observation).collect()
}

/// Whether another instance has the same series.
fn has_twin(context: &Context<'_>, key: &SeriesKey) -> bool {
    let first = SeriesKey {
        instance: Name::default(),
        ..key.clone()
    };
    let second = context.window.series.range(first..).nth(1);
    second.is_some_and(|(other, _)| {
        other.service == key.service && other.metric == key.metric && other.labels == key.labels
    })
}

fn judge(context: &Context<'_>, key: &SeriesKey, shift: &Shift) -> Observation {
    let signal = Signal::named(&key.metric);
    let surprise = shift.surprise.ln();
    let kind = match (signal, Quantity::of(&key.metric)) {
        (Some(signal), _) => signal.kind,
        (_, Some(Latency)) => Slowdown,
        (_, Some(Outcomes)) => Errors,
        _ => RelatedChange,
    };
    let seen = Observation {
        is_symptom: is_symptom(&key.metric),
        ..observation(context, key, shift, kind)
    };
    match signal {
        // A metric without a known meaning has no bad direction.
        None if kind == RelatedChange && !shift.is_worse(key) && surprise > 0.0 => {
            seen.changed(UNKNOWN * surprise)
        }
        _ if !shift.is_worse(key) => seen,
        // A value that was already near its threshold explains nothing new.
        Some(signal) if shift.after < signal.threshold.max(MIN_FACTOR * shift.before) => seen,
        // Most switches and exports before an incident are unrelated to it.
        Some(_) if matches!(kind, ExpensiveFeature | RelatedChange) => seen.changed(UNKNOWN),
        Some(_) => seen.label(LOCAL * surprise),
        None if kind == Slowdown && shift.after < MIN_RISE * shift.before => {
            Observation { surprise, ..seen }
        }
        None if seen.is_symptom => seen.changed(surprise),
        None if is_local(&key.metric) => seen.changed(LOCAL * surprise),
        None => seen.changed(UNKNOWN * surprise),
    }
}

/// Describes a series before and after the onset.
pub(super) fn observation(
    context: &Context<'_>,
    key: &SeriesKey,
    shift: &Shift,
    kind: CauseKind,
) -> Observation {
    let instance = if has_twin(context, key) {
        format!(" on {}", key.instance)
    } else {
        String::new()
    };
    let measure = Measure::Series(key.clone());
    let [before, after] = [shift.before, shift.after].map(|value| measure.format(value));
    let text = format!("{measure}{instance}: {before} before, {after} after.");
    Observation {
        subject: match Signal::named(&key.metric) {
            Some(_) => key.labels.clone(),
            None => title(&key.metric).0.into(),
        },
        measure: (&*key.metric != SWITCH).then_some(measure),
        ..Observation::new(&key.service, kind, text, context.window.query_of(key))
    }
}

/// Weights the latency or the errors of each service by the part that its callees do not explain.
///
/// The excess of a service is its shift times its number of requests, which is the additional time
/// or the additional failures.
fn subtract_callees(
    context: &Context<'_>,
    calls: &BTreeSet<(&Name, &Name)>,
    kind: CauseKind,
    shifts: &[(&SeriesKey, Shift)],
    found: &mut [Observation],
) {
    // A service without a count of its own has the calls that reach it in the graph.
    let mut counts: BTreeMap<&Name, [f64; 2]> = BTreeMap::new();
    for (key, series) in &context.window.series {
        let level = || median(&series.values(&context.question.incident));
        if Quantity::of(&key.metric) == Some(Requests) {
            counts.entry(&key.service).or_default()[0] += level();
        } else if *key.metric == *SERVICE_GRAPH {
            counts.entry(&key.labels).or_default()[1] += level();
        }
    }
    let mut excess: BTreeMap<&Name, f64> = BTreeMap::new();
    for ((key, shift), seen) in shifts.iter().zip(&*found) {
        if seen.kind == kind && seen.surprise > 0.0 {
            let mut counts = counts.get(&key.service).into_iter().flatten();
            let count = counts
                .find(|count| **count > 0.0)
                .filter(|_| !key.metric.ends_with("per_second"));
            let largest = excess.entry(&key.service).or_default();
            *largest = largest.max((shift.after - shift.before).abs() * count.unwrap_or(&1.0));
        }
    }
    let own = |service: &Name| {
        let calls = calls
            .iter()
            .filter(|(caller, callee)| *caller == service && *callee != service);
        let explained: f64 = calls.filter_map(|(_, callee)| excess.get(callee)).sum();
        let total = excess.get(service).unwrap_or(&0.0);
        (total - explained).max(0.1 * total)
    };
    let largest = excess.keys().copied().map(own).fold(0.0, f64::max);
    for seen in found.iter_mut().filter(|seen| seen.kind == kind) {
        seen.surprise *= LOCAL * ratio(own(&seen.service), largest).sqrt();
    }
}
