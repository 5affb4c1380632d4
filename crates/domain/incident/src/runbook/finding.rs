//! Turns symptoms into causes: first a symptom that lasts, then its place, then a label with evidence of its own.
//!
//! Suppose that transactions pile up behind a lock. The time budget shows that one statement in `orders` has become slow, which is
//! the place. The metrics of `orders` show transactions that wait for locks, and lock waits can make a statement slow, so they become
//! the label. Garbage collection in the same process can have tripled as well, but it cannot delay only a statement, so it does not.
//! Without any label, the finding is the place alone.
//!
//! No evidence is added up, so many weak signals cannot outvote the traces. Only if the traces show no symptom do metrics and logs
//! rank the services; see [`ranking`](super::ranking).

use super::budget::{Budget, Role, Way};
use super::place::{COMPARABLE, Place, shared_slowdown};
use super::wording::observation;
use super::{Context, Measure, Observation, traceql};
use crate::CauseKind::{self, *};
use crate::detect::{MIN_RISE, Symptom};
use crate::statistics::ratio;
use crate::{ConfidenceLevel, Evidence, IncidentCause, Name, Operation, SpanKind, Strength};

pub(super) const MAX_CAUSES: usize = 3;
/// Smallest share of a service's added time that must be inside its process for a resource of that process to explain it.
pub(super) const MIN_SHARE: f64 = 0.15;
/// Share of damaged traces from which the place is uncertain.
const MAX_DAMAGED: f64 = 0.15;

/// A cause with its evidence.
pub(super) struct Finding {
    pub(super) kind: CauseKind,
    pub(super) service: Name,
    pub(super) subject: Name,
    /// Title and advice, if those of the kind would mislead.
    pub(super) texts: Option<(&'static str, &'static str)>,
    pub(super) evidence: Vec<Evidence>,
    /// Quantities that show the end of the cause, the most specific first.
    pub(super) measures: Vec<Measure>,
    /// Strength of the evidence for the service, and for the kind.
    pub(super) strengths: [Strength; 2],
}

impl Finding {
    pub(super) fn new(seen: &Observation, strengths: [Strength; 2]) -> Self {
        Self {
            kind: seen.kind,
            service: seen.service.clone(),
            subject: seen.subject.clone(),
            texts: None,
            evidence: vec![seen.evidence.clone()],
            measures: seen.measure.clone().into_iter().collect(),
            strengths,
        }
    }

    /// Puts a label before the evidence so far.
    pub(super) fn label(&mut self, label: &Observation) {
        self.texts = self.texts.filter(|_| label.kind == self.kind);
        self.kind = label.kind;
        self.subject = label.subject.clone();
        self.evidence.insert(0, label.evidence.clone());
        self.measures.splice(..0, label.measure.clone());
    }

    pub(super) fn cause(&self) -> IncidentCause {
        let (title, advice) = self
            .texts
            .unwrap_or((self.kind.title(), self.kind.advice()));
        let [service_strength, strength] = self.strengths;
        let service_confidence = service_strength.service_confidence();
        let confidence = strength.cause_confidence().min(service_confidence);
        IncidentCause {
            kind: self.kind,
            title: title.to_owned(),
            service: self.service.to_string(),
            subject: self.subject.to_string(),
            confidence,
            confidence_level: ConfidenceLevel::of(confidence),
            strength,
            service_confidence,
            service_confidence_level: ConfidenceLevel::of(service_confidence),
            service_strength,
            evidence: self.evidence.clone(),
            advice: advice.to_owned(),
        }
    }
}

/// Returns the causes that the traces show.
pub(super) fn of_traces(
    context: &Context<'_>,
    budget: &Budget<'_>,
    places: &[Place<'_>],
    observations: &[Observation],
) -> Vec<Finding> {
    let window = context.window;
    let question = context.question;
    // The operator of an endpoint can care about a few milliseconds.
    let is_slow = question.endpoint.as_ref().is_some_and(|endpoint| {
        let [old, new] = window.latencies(endpoint, question);
        new.p95() >= MIN_RISE * old.p95()
    });
    let is_cause = |(rank, place): &(usize, &Place<'_>)| match rank {
        0 => place.change.is_noticeable || is_slow,
        _ => place.change.is_noticeable && place.harm >= COMPARABLE * places[0].harm,
    };
    let causes: Vec<_> = places.iter().enumerate().take_while(is_cause).collect();
    let explained: f64 = causes
        .iter()
        .take(MAX_CAUSES)
        .map(|(_, place)| place.harm)
        .sum();
    let is_clear =
        2.0 * explained >= budget.harm() && budget.phases[1].damaged.value() < MAX_DAMAGED;
    let explain =
        |(_, place): &(usize, &Place<'_>)| explain(context, budget, place, observations, is_clear);
    let mut findings: Vec<_> = causes.iter().map(explain).collect();
    if let (Some(main), Some(evidence)) = (findings.first(), shared_slowdown(budget))
        && main.kind <= NetworkDelay
    {
        let mut seen =
            Observation::new(&main.service, SharedSlowdown, String::new(), String::new());
        seen.evidence = evidence;
        findings = vec![Finding::new(&seen, [Strength::Unclear; 2])];
    }
    findings.splice(..0, absence(context));
    findings.truncate(MAX_CAUSES);
    findings
}

/// Labels a place.
fn explain(
    context: &Context<'_>,
    budget: &Budget<'_>,
    place: &Place<'_>,
    observations: &[Observation],
    is_clear: bool,
) -> Finding {
    let seen = Observation {
        kind: place.kind,
        service: place.service.clone(),
        subject: place.subject(),
        measure: place.measure(),
        ..observation(budget, place.change)
    };
    let mut finding = Finding::new(&seen, [Strength::Located; 2]);
    finding.evidence.extend(place.wait.map(|wait| {
        let mut evidence = observation(budget, wait).evidence;
        evidence.text = format!("An effect of this: {}", evidence.text);
        evidence
    }));
    let own = observations
        .iter()
        .filter(|observation| observation.service == *place.service);
    let is_idle = own.clone().any(|observation| observation.kind == CpuLoad)
        && !own
            .clone()
            .any(|observation| observation.kind.is_in_process() && observation.evidence.is_change);
    let part = &place.change.part;
    finding.texts = texts(budget, place, is_idle);
    // A process that stands still also ends its calls late, but it cannot delay only them. The queue behind a slow call is no
    // evidence: a table scan can use up the CPU of a shared host, and still be the cause.
    let is_inside = budget.split(place.service).is_some_and(|split| {
        let inside = split.inside - place.wait.map_or(0.0, |_| split.queued);
        ratio(inside, inside + split.outside) >= MIN_SHARE
    });
    let fits = |observation: &&Observation| {
        observation.is_label
            && (observation.kind.explains(place.kind)
                || (observation.kind == place.kind && observation.measure.is_none()))
            && (is_inside || !observation.kind.is_in_process())
            // A statement already has its connection.
            && (observation.kind != PoolExhaustion || part.kind != SpanKind::Statement)
    };
    // Of several labels, the one that can explain the others is the deepest cause.
    let label = own
        .filter(fits)
        .min_by_key(|observation| std::cmp::Reverse(observation.kind));
    if let Some(label) = label {
        finding.label(label);
    }
    let is_located_only = match finding.kind {
        SlowCode | NetworkDelay => finding.kind == place.kind,
        // A statement that was rare can have its usual duration, as after a loss of the cache.
        SlowStatement => place.change.way == Way::More,
        _ => false,
    };
    if !is_clear || budget.untraced_callee(part).is_some() {
        finding.strengths = [Strength::Unclear; 2];
    } else if is_late(context, budget, place) {
        finding.kind = Errors;
        finding.strengths[1] = Strength::Unclear;
    } else if !is_located_only && label.is_none_or(|label| !label.is_doubtful) {
        finding.strengths[1] = Strength::Confirmed;
    } else if is_idle {
        finding.strengths[1] = Strength::Excluded;
    }
    finding
}

/// Returns a title and advice that fit a place better than those of its kind. `is_idle` says that its metrics rule out a busy process.
fn texts(
    budget: &Budget<'_>,
    place: &Place<'_>,
    is_idle: bool,
) -> Option<(&'static str, &'static str)> {
    let part = &place.change.part;
    match (place.kind, part.kind) {
        (Errors, SpanKind::Statement) => Some((
            "Failing database",
            "Read the error message, and check that the database runs and accepts the connections of this service.",
        )),
        (Errors, SpanKind::Dependency) if budget.callee(part).is_none() => Some((
            "Failing dependency",
            "Read the error message, and check the state of the dependency and the credentials for it.",
        )),
        (NetworkDelay, _) if !is_idle => Some((
            "Network delay or a busy callee",
            "Requests reach the service late. Check whether it is too busy to accept them, and then the network and the proxies before it.",
        )),
        _ => None,
    }
}

/// Whether the spans of a callee that seems to be down can still arrive for most of the failed calls.
fn is_late(context: &Context<'_>, budget: &Budget<'_>, place: &Place<'_>) -> bool {
    let end = context.question.incident.end;
    let watermark = context.window.watermark(place.service, end);
    let failed = &place.change.affected;
    let due = failed
        .iter()
        .filter(|request| budget.end_of(**request) < watermark);
    place.kind == ServiceDown
        && place.change.part.role == Role::Unreached
        && (due.count() as f64) < MIN_SHARE * failed.len() as f64
}

/// Returns the finding for requests or messages that have stopped. They leave no spans for the time budget.
fn absence(context: &Context<'_>) -> Option<Finding> {
    let window = context.window;
    let question = context.question;
    let Operation { service, name } = question.endpoint.as_ref()?;
    let (kind, spans) = match Symptom::of(window, question) {
        Symptom::Stall => (StalledConsumer, "kind = consumer"),
        Symptom::Drop => (TrafficDrop, "kind = server"),
        _ => return None,
    };
    let text = format!("{}.", Symptom::title(window, question));
    let seen = Observation {
        subject: name.clone(),
        ..Observation::new(service, kind, text, traceql(service, spans) + " | rate()").changed(0.0)
    };
    // Lost spans look the same.
    Some(Finding::new(&seen, [Strength::Absent; 2]))
}
