//! Conditions of a recovery.

use std::collections::BTreeMap;

use crate::detect::{MIN_ERRORS, MIN_RISE, Symptom};
use crate::runbook::{Context, Measure};
use crate::signals::BACKLOG;
use crate::sketch::Sketch;
use crate::statistics::{median, millis, number, percent};
use crate::{Micros, Name, Operation, Period, Question, RecoveryCheck, SECOND, SeriesKey, Window};

/// Number and length of the consecutive intervals in which the p95 must be normal.
pub(crate) const INTERVALS: Micros = 3;
pub(crate) const INTERVAL: Micros = 8 * SECOND;
/// Length of a verification.
pub(crate) const VERIFICATION: Micros = INTERVALS * INTERVAL;
/// Smallest goodput relative to the baseline.
const MIN_GOODPUT: f64 = 0.95;
/// Number of waiting jobs above the baseline that counts as drained.
const SPARE_JOBS: f64 = 20.0;

/// Highest normal values of an endpoint.
#[derive(Debug)]
pub(crate) struct Limits {
    p95: f64,
    errors: f64,
    /// Symptom of the incident. It decides which errors count, and whether a period without
    /// requests is normal.
    symptom: Symptom,
}

impl Limits {
    /// An alert can open an incident for a change within the usual tolerance. The symptom must then
    /// also shrink by half.
    pub(crate) fn new(window: &Window, shift: &Question, endpoint: &Operation, p95: f64) -> Self {
        let [old, new] = window.latencies(endpoint, shift);
        let symptom = Symptom::of(window, shift);
        let [usual, during] = [&old, &new].map(|requests| error_ratio(symptom, requests));
        let mut p95 = p95;
        let mut errors = (1.5 * usual).max(usual + MIN_ERRORS / 2.0);
        if symptom.outcome().is_some() {
            errors = errors.min(usual.midpoint(during));
        } else if symptom == Symptom::Latency && new.p95() >= MIN_RISE * old.p95() {
            p95 = p95.min(old.p95().midpoint(new.p95()));
        }
        Self {
            p95,
            errors,
            symptom,
        }
    }

    /// Returns the symptom of an endpoint in a period; `None` if it is normal.
    pub(crate) fn symptom(
        &self,
        window: &Window,
        endpoint: &Operation,
        period: &Period,
    ) -> Option<Symptom> {
        let requests = window.latency(endpoint, period);
        if requests.p95() > self.p95 {
            Some(Symptom::Latency)
        } else if error_ratio(self.symptom, &requests) > self.errors {
            Some(
                self.symptom
                    .outcome()
                    .map_or(Symptom::Errors, |_| self.symptom),
            )
        } else {
            (self.symptom.is_absence() && requests.total() == 0.0).then_some(self.symptom)
        }
    }
}

/// Returns the share of failures, together with the other errors if those are the symptom.
fn error_ratio(symptom: Symptom, requests: &Sketch) -> f64 {
    let others = symptom.outcome().filter(|_| symptom != Symptom::Errors);
    requests.errors().value() + others.map_or(0.0, |outcome| requests.share(outcome).value())
}

/// Normal values of an incident. They are stored, because an incident can outlast the window.
#[derive(Debug)]
pub(crate) struct Baseline {
    endpoint: Operation,
    limits: Limits,
    pub(crate) goodput: f64,
    backlogs: BTreeMap<SeriesKey, f64>,
    /// Measure of the cause, with its values before and during the incident.
    cause: Option<(Measure, f64, f64)>,
}

/// Result of a verification.
pub(crate) struct Health {
    pub(crate) checks: Vec<RecoveryCheck>,
    /// Latest symptom, if all intervals have one.
    pub(crate) symptom: Option<Symptom>,
    pub(crate) p95: f64,
    pub(crate) backlog: f64,
}

impl Baseline {
    pub(crate) fn new(
        context: &Context<'_>,
        endpoint: &Operation,
        cause: Option<&Measure>,
        min_shift: f64,
    ) -> Self {
        let window = context.window;
        let question = context.question;
        let usual = context.rate_baseline();
        // The median ignores earlier spikes.
        let mut levels = levels(window, endpoint, &question.baseline);
        levels.retain(|level| *level > 0.0);
        let p95 = median(&levels);
        let values = |measure: &Measure| {
            let [before, during] =
                [&usual, &question.incident].map(|period| measure.value(window, period));
            Some((measure.clone(), before?, during?))
        };
        Self {
            endpoint: endpoint.clone(),
            limits: Limits::new(window, question, endpoint, (1.5 * p95).max(p95 + min_shift)),
            goodput: usual_goodput(window, &endpoint.service, &usual),
            backlogs: backlogs(window, &endpoint.service, &usual),
            cause: cause.and_then(values),
        }
    }

    /// Checks that the measure of the cause has come at least halfway back to its baseline.
    ///
    /// There is no check if its series has ended, as that of a replaced instance does. Nor is there
    /// one if its mean was no worse during the incident, for example after a spike in the baseline.
    /// A wait would otherwise have to rise again before the incident could end.
    fn check_cause(&self, window: &Window, period: &Period) -> Option<RecoveryCheck> {
        let (measure, before, during) = self.cause.as_ref()?;
        let value = measure.value(window, period)?;
        let halfway = before.midpoint(*during);
        let (bound, passed) = if during > before {
            ("limit", value <= halfway)
        } else if during < before && measure.can_be_too_low() {
            ("minimum", value >= halfway)
        } else {
            return None;
        };
        let [value, halfway] = [value, halfway].map(|number| measure.format(number));
        let text = format!("{measure}: {value} ({bound} {halfway})");
        Some(RecoveryCheck { text, passed })
    }

    /// Checks the period of a verification before `end`.
    pub(crate) fn verify(&self, window: &Window, end: Micros) -> Health {
        let period = end - VERIFICATION..end;
        let service = &self.endpoint.service;
        let levels = levels(window, &self.endpoint, &period);
        let p95 = levels.iter().copied().fold(0.0, f64::max);
        let goodput = window.goodput(service, &period);
        let queues = backlogs(window, service, &(end - INTERVAL..end)).into_iter();
        let backlog = queues
            .map(|(queue, jobs)| jobs - 1.5 * self.backlogs.get(&queue).unwrap_or(&0.0))
            .fold(0.0, f64::max)
            .round();
        let errors = error_ratio(
            self.limits.symptom,
            &window.latency(&self.endpoint, &period),
        );
        let mut checks = Vec::new();
        let mut check = |passed, text| checks.push(RecoveryCheck { text, passed });
        let [value, limit] = [p95, self.limits.p95].map(millis);
        let text = if p95 > 0.0 {
            format!("Highest p95 of {INTERVALS} intervals: {value} (limit {limit})")
        } else {
            "The p95 is unknown, because the endpoint has no requests".to_owned()
        };
        check(p95 > 0.0 && p95 <= self.limits.p95, text);
        if self.goodput > 0.0 {
            let share = (goodput / self.goodput * 100.0).floor() / 100.0;
            let [value, limit] = [share, MIN_GOODPUT].map(percent);
            let text = format!("Goodput: {value} of the baseline (minimum {limit})");
            check(share >= MIN_GOODPUT, text);
        }
        let text = format!("Backlog: {backlog:.0} additional jobs (limit {SPARE_JOBS})");
        check(backlog <= SPARE_JOBS, text);
        if p95 > 0.0 {
            let [value, limit] = [errors, self.limits.errors].map(|share| number(100.0 * share));
            let text = format!("Error ratio: {value} % (limit {limit} %)");
            check(errors <= self.limits.errors, text);
        }
        checks.extend(self.check_cause(window, &period));
        let symptoms = intervals(&period)
            .map(|interval| self.limits.symptom(window, &self.endpoint, &interval));
        Health {
            checks,
            symptom: symptoms.reduce(Option::and).flatten(),
            p95: median(&levels),
            backlog,
        }
    }
}

fn intervals(period: &Period) -> impl Iterator<Item = Period> {
    let starts = period.clone().step_by(INTERVAL as usize);
    starts.map(|start| start..(start + INTERVAL).min(period.end))
}

/// Returns the goodput that a recovery must reach. A surge can begin well before it slows anything
/// down, for example while it fills a queue. The end of the baseline then has requests that never
/// return, so a lower rate at its start counts instead.
fn usual_goodput(window: &Window, service: &Name, baseline: &Period) -> f64 {
    let start = baseline.start..baseline.end.min(baseline.start + 2 * INTERVAL);
    let [early, whole] = [&start, baseline].map(|period| window.goodput(service, period));
    if early > 0.0 { early.min(whole) } else { whole }
}

/// Returns the p95 of each interval of a period.
fn levels(window: &Window, endpoint: &Operation, period: &Period) -> Vec<f64> {
    let levels = intervals(period).map(|interval| window.latency(endpoint, &interval).p95());
    levels.collect()
}

/// Returns the length of each job queue.
fn backlogs(window: &Window, service: &Name, period: &Period) -> BTreeMap<SeriesKey, f64> {
    window
        .series_of(service, BACKLOG)
        .map(|(key, series)| (key.clone(), median(&series.values(period))))
        .collect()
}
