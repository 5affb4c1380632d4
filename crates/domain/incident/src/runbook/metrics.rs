//! Shifts of metrics, for the steps saturation, database, cache, queues and dependencies.

use std::collections::BTreeMap;

use super::cause::NONE;
use super::{Context, Measure, Observation, Source};
use crate::CauseKind::{self, *};
use crate::conventions::Quantity::{self, Latency, Outcomes};
use crate::conventions::locality;
use crate::signals::{SWITCH, Signal, has_word};
use crate::statistics::{median, quantile, ratio};
use crate::window::Series;
use crate::{Evidence, Micros, Name, Period, Question, RunbookStep, SECOND, SeriesKey};

/// Length of the part of the baseline that sets the usual level.
const RECENT: Micros = 1_800 * SECOND;
/// Largest additional score for a shift above the static threshold of a metric.
const ABOVE_THRESHOLD: f64 = 3.0;
/// Score of a changed switch, and of an import or export. It is small, because most changes before an incident are unrelated.
const PRIOR: f64 = 1.0;
/// Largest score of a related change if spans show where the time went.
const RELATED: f64 = 1.0;
/// Certainty of a finding that locates a service without naming a cause.
pub(super) const LOCATION_ONLY: f64 = 0.4;
/// Score of a service that has stopped sending metrics.
const SILENCE: f64 = 4.0;

/// Change of a series. It does not depend on the unit.
pub(super) struct Shift {
    pub(super) before: f64,
    pub(super) after: f64,
    /// Size of the change as a multiple of the changes in the baseline.
    pub(super) surprise: f64,
}

impl Shift {
    pub(super) fn new(key: &SeriesKey, series: &Series, question: &Question) -> Option<Self> {
        let (baseline, incident) = (&question.baseline, &question.incident);
        let (all, values) = (series.values(baseline), series.values(incident));
        if all.len() < 2 || values.is_empty() {
            return None;
        }
        let recent = series.values(&(baseline.start.max(baseline.end - RECENT)..baseline.end));
        let recent = if recent.is_empty() { &all } else { &recent };
        let (usual, level) = (median(&all), median(recent));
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
        // Rare events have no usual level from which a resolution follows, so that their surprise is limited.
        let resolution = match usual == 0.0 || is_success_share(&key.metric) {
            true => size / 20.0,
            false => (0.02 * before.abs()).max(size / 10_000.0),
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
        (self.after > self.before) != is_success_share(&key.metric)
    }
}

fn is_success_share(metric: &str) -> bool {
    has_word(metric, &["availability", "success"])
}

/// Returns the quartile or the initial level that is furthest from `level`, because a fault can end early. Few values give the median.
fn extreme(values: &[f64], level: f64) -> f64 {
    if values.len() < 8 {
        return median(values);
    }
    let initial = median(&values[..(values.len() / 4).max(8)]);
    let distance = |value: f64| (value - level).abs();
    let further = |one, other| {
        if distance(other) > distance(one) {
            other
        } else {
            one
        }
    };
    further(
        further(initial, quantile(values, 0.25)),
        quantile(values, 0.75),
    )
}

/// Also returns whether a metric of latency or errors has become worse; `None` without such metrics. `symptoms` are those of the traces.
pub(super) fn observe(
    context: &Context<'_>,
    symptoms: &[Observation],
) -> (Vec<Observation>, Option<bool>) {
    let (mut shifts, mut found) = (Vec::new(), Vec::new());
    for (key, series) in &context.window.series {
        // The other known quantities are resources.
        if matches!(Quantity::of(&key.metric), None | Some(Latency | Outcomes))
            && let Some(shift) = Shift::new(key, series, context.question)
        {
            found.push(scored(context, key, &shift));
            shifts.push((key, shift));
        }
    }
    if !context.window.calls.is_empty() {
        for kind in [SlowCode, Errors] {
            subtract_callees(context, kind, &shifts, &mut found);
        }
    }
    // Without any effect on latency or errors, a changed resource is probably harmless.
    let worse = |wanted: Quantity| {
        let shifts = shifts.iter();
        let shifts = shifts.filter(|(key, _)| Quantity::of(&key.metric) == Some(wanted));
        shifts
            .map(|(key, it)| it.surprise > 1.0 && it.is_worse(key))
            .max()
    };
    let has_errors = worse(Outcomes);
    let has_symptom = has_errors.max(worse(Latency));
    if context.traces[1].is_empty() && has_symptom == Some(false) {
        found.iter_mut().for_each(|seen| seen.evidence.score /= 2.0);
    }
    let is_slow = has_symptom == Some(true) && !context.has_requests();
    let silent = silent_services(context, symptoms, has_errors == Some(true), is_slow);
    ([found, silent].concat(), has_symptom)
}

/// Finds services whose regular metrics have all stopped. If nothing else fails, a job has finished or the metrics are late.
fn silent_services(
    context: &Context<'_>,
    symptoms: &[Observation],
    has_errors: bool,
    is_slow: bool,
) -> Vec<Observation> {
    let is_missed = |service: &Name| {
        let strong = symptoms.iter().filter(|seen| seen.score() >= NONE);
        let failures = strong.filter_map(|seen| match seen.kind {
            ServiceDown => Some(seen.service == *service),
            Errors => Some(seen.service != *service),
            _ => None,
        });
        failures.max().unwrap_or(has_errors)
    };
    let Period { start, end } = context.question.incident;
    let mut points: BTreeMap<&Name, [usize; 2]> = BTreeMap::new();
    for (key, series) in &context.window.series {
        let max_points = points.entry(&key.service).or_default();
        max_points[0] = max_points[0].max(series.within(&(2 * start - end..start)).len());
        max_points[1] = max_points[1].max(series.within(&(start..end)).len());
    }
    points.retain(|_, [before, after]| *before >= 10 && *after == 0);
    let observation = |service: &Name| {
        let (score, certainty) = match is_missed(service) {
            true => (SILENCE, 1.0),
            false if is_slow => (SILENCE, LOCATION_ONLY),
            false => (RELATED, LOCATION_ONLY),
        };
        let text = format!("{service} has sent no metrics since the onset.");
        let query = crate::ingest::prometheus::query_of_service(service);
        Observation {
            step: RunbookStep::Dependencies,
            source: Source::Metrics,
            service: service.clone(),
            kind: ServiceDown,
            subject: Name::default(),
            evidence: Evidence { text, query, score },
            measure: None,
            certainty,
            is_independent: false,
        }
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

/// Scores a signal of Stanchion, a symptom, or an unknown metric.
fn scored(context: &Context<'_>, key: &SeriesKey, shift: &Shift) -> Observation {
    let is_worse = shift.is_worse(key) || shift.surprise <= 1.0;
    let surprise = shift.surprise.max(1.0).ln();
    let signal = Signal::named(&key.metric);
    let (kind, score) = match (signal, Quantity::of(&key.metric)) {
        (Some(signal), _) => (signal.kind, known_score(signal, shift)),
        (_, Some(Latency)) if is_worse => (SlowCode, surprise),
        (_, Some(Outcomes)) if is_worse => (Errors, surprise),
        _ if is_worse => (MetricShift, locality(&key.metric) * surprise),
        _ => (MetricShift, 0.3 * surprise),
    };
    let mut found = observation(context, key, shift, kind);
    found.evidence.score = score;
    if signal.is_none() {
        found.certainty = if kind == Errors { 1.0 } else { LOCATION_ONLY };
        // The logarithm keeps the order of the changes.
        if context.has_requests() {
            found.evidence.score = (score.ln_1p() / 2.0).min(RELATED);
        }
    }
    found
}

/// Describes the change of a series, with a score of 0.
pub(super) fn observation(
    context: &Context<'_>,
    key: &SeriesKey,
    shift: &Shift,
    kind: CauseKind,
) -> Observation {
    let instance = match has_twin(context, key) {
        true => format!(" on {}", key.instance),
        false => String::new(),
    };
    let signal = Signal::named(&key.metric);
    let related = if kind == MetricShift && shift.surprise > 1.0 {
        " This is a related change, not a cause."
    } else {
        ""
    };
    let measure = Measure::Series(key.clone());
    let [before, after] = [shift.before, shift.after].map(|value| measure.format(value));
    Observation {
        step: kind.step(),
        source: Source::Metrics,
        service: key.service.clone(),
        kind,
        subject: if signal.is_some() {
            key.labels.clone()
        } else {
            format!("{}{instance}", key.metric).into()
        },
        evidence: Evidence {
            text: format!("{measure}{instance}: {before} before, {after} after.{related}"),
            query: context.window.query_of(key),
            score: 0.0,
        },
        measure: (&*key.metric != SWITCH).then_some(measure),
        certainty: 1.0,
        is_independent: false,
    }
}

fn known_score(signal: &Signal, shift: &Shift) -> f64 {
    if shift.after < signal.threshold || shift.after <= shift.before || shift.surprise <= 1.0 {
        return 0.0;
    }
    let score = shift.surprise.ln();
    match signal.kind {
        ExpensiveFeature | MetricShift => PRIOR,
        // The duration of a statement includes waits for connections. Only traces separate them.
        SlowStatement => score.min(1.0),
        _ => score + score.min(ABOVE_THRESHOLD),
    }
}

/// Weights the latency or the errors of each service by the part that its callees do not explain.
///
/// The excess of a service is its shift times its number of requests, which is the additional time or the additional failures.
fn subtract_callees(
    context: &Context<'_>,
    kind: CauseKind,
    shifts: &[(&SeriesKey, Shift)],
    found: &mut [Observation],
) {
    let is_count = |(key, _): &&(&SeriesKey, _)| has_word(&key.metric, &["requests"]);
    let counts = shifts.iter().filter(is_count);
    let counts = BTreeMap::from_iter(counts.map(|(key, shift)| (&key.service, shift.after)));
    let mut excess: BTreeMap<&Name, f64> = BTreeMap::new();
    for ((key, shift), seen) in shifts.iter().zip(&*found) {
        if seen.kind == kind && seen.score() > 0.0 {
            let requests = counts.get(&key.service).unwrap_or(&1.0);
            excess.insert(&key.service, (shift.after - shift.before).abs() * requests);
        }
    }
    let own = |service: &Name| {
        let calls = context.window.calls.iter();
        let calls = calls.filter(|(caller, callee)| caller == service && callee != service);
        let explained: f64 = calls.filter_map(|(_, callee)| excess.get(callee)).sum();
        let total = excess.get(service).unwrap_or(&0.0);
        (total - explained).max(0.1 * total)
    };
    let largest = excess.keys().copied().map(own).fold(0.0, f64::max);
    for seen in found.iter_mut().filter(|seen| seen.kind == kind) {
        seen.evidence.score *= 2.0 * ratio(own(&seen.service), largest).sqrt();
    }
}
