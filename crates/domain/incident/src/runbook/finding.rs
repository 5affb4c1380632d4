//! Turns symptoms into causes: first a symptom that lasts, then its place, then a label with
//! evidence of its own.
//!
//! Suppose that transactions pile up behind a lock. The time budget shows that one statement in
//! `orders` has become slow, which is the place. The metrics of `orders` show transactions that
//! wait for locks, and lock waits can make a statement slow, so they become the label. Garbage
//! collection in the same process can have tripled as well, but it cannot delay only a statement,
//! so it does not. Without any label, the finding is the place alone.
//!
//! No evidence is added up, so many weak signals cannot outvote the traces. Only if the traces show
//! no symptom do metrics and logs rank the services; see [`ranking`](super::ranking).

use super::budget::{Budget, Role, Way};
use super::place::{COMPARABLE, Place};
use super::usage::{Access, is_slow_read};
use super::wording::{self, observation};
use super::{Context, Measure, Observation, traceql};
use crate::CauseKind::*;
use crate::detect::{MIN_RISE, Symptom};
use crate::statistics::ratio;
use crate::{ConfidenceLevel, IncidentCause, Operation, SpanKind};

const MAX_CAUSES: usize = 3;
/// Smallest share of a service's added time that must be inside its process for a resource of that
/// process to explain it.
pub(super) const MIN_SHARE: f64 = 0.15;
/// Share of damaged traces from which the place is uncertain.
const MAX_DAMAGED: f64 = 0.15;

/// A cause with its evidence.
pub(super) struct Finding {
    pub(super) cause: IncidentCause,
    /// Quantities that show the end of the cause, the most specific first.
    pub(super) measures: Vec<Measure>,
}

impl Finding {
    /// Creates a finding that is named after the first observation. `None` without any.
    pub(super) fn new(all: &[&Observation], confidence_level: ConfidenceLevel) -> Option<Self> {
        let first = all.first()?;
        let (title, advice) = first.kind.texts();
        let cause = IncidentCause {
            kind: first.kind,
            title: title.to_owned(),
            service: first.service.to_string(),
            subject: first.subject.to_string(),
            confidence_level,
            evidence: all.iter().map(|seen| seen.evidence.clone()).collect(),
            advice: advice.to_owned(),
        };
        let measures = all.iter().filter_map(|seen| seen.measure.clone()).collect();
        Some(Self { cause, measures })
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
    let ranked = places.iter().take(MAX_CAUSES).enumerate();
    let causes = ranked.take_while(is_cause).map(|(_, place)| place);
    let explained: f64 = causes.clone().map(|place| place.harm).sum();
    let is_clear =
        2.0 * explained >= budget.harm() && budget.phases[1].damaged.value() < MAX_DAMAGED;
    let found = causes.filter_map(|place| explain(context, budget, place, observations, is_clear));
    let findings = absence(context).into_iter().chain(found);
    findings.take(MAX_CAUSES).collect()
}

/// Labels a place.
fn explain(
    context: &Context<'_>,
    budget: &Budget<'_>,
    place: &Place<'_>,
    observations: &[Observation],
    is_clear: bool,
) -> Option<Finding> {
    let seen = Observation {
        kind: place.kind,
        service: place.service.clone(),
        subject: place.subject(),
        measure: place.measure(),
        ..observation(place.change)
    };
    let part = &place.change.part;
    // A process that stands still also ends its calls late, but it cannot delay only them. The
    // queue behind a slow call is no evidence: a table scan can use up the CPU of a shared host,
    // and still be the cause.
    let is_inside = budget.split(place.service).is_some_and(|split| {
        let inside = split.inside - place.wait.map_or(0.0, |_| split.queued);
        ratio(inside, inside + split.outside) >= MIN_SHARE
    });
    let access = Access::of(budget, place.change, place.service);
    let fits = |observation: &&Observation| {
        observation.is_label
            && observation.service == *place.service
            && observation.kind.explains(place.kind)
            && (is_inside || !observation.kind.is_in_process())
            && access.can_wait_for(observation)
            // A statement already has its connection, and a request in transit needs none.
            && (observation.kind != PoolExhaustion || (part.kind != SpanKind::Statement && part.role != Role::Gap))
    };
    // Of several labels, the one that can explain the others is the deepest cause.
    let labels = observations.iter().filter(fits);
    let label = labels.min_by_key(|label| std::cmp::Reverse(label.kind));
    let is_own = context.is_stanchion(place.service);
    // The same delay in another statement points to what they share, such as the network or the
    // host of the database.
    let is_shared = budget.changes.iter().any(|other| {
        let delay = place.change.delay;
        (other.part.kind, other.way) == (SpanKind::Statement, Way::Slower)
            && other.part.operation != part.operation
            && other.part.operation.service == *place.service
            && other.delay.max(delay) <= MIN_RISE * other.delay.min(delay)
    });
    let is_measured = match (label, place.kind) {
        // Most locks concern only writes, so a slow read points to another cause or to a second
        // one.
        (Some(label), _) if label.kind == LockPileUp => !budget
            .changes
            .iter()
            .any(|change| is_slow_read(budget, change)),
        (Some(label), _) => !label.is_doubtful,
        // A statement that was rare can have its usual duration, and a slow process also ends its
        // statements late.
        (_, SlowStatement) => {
            place.change.way == Way::Slower && (is_own || !(is_inside || is_shared))
        }
        (_, SlowDependency) => is_own,
        // A connection that is refused at once is no wait.
        (_, PoolExhaustion) => is_own || place.change.way == Way::Slower,
        (_, kind) => matches!(kind, Queueing | QueueBacklog),
    };
    let kind = label.map_or(place.kind, |label| label.kind);
    let is_obscured = kind.rests_on_waits() && context.lacks_cpu(place.service);
    let confidence = if !is_clear || part.is_untraced() {
        ConfidenceLevel::Low
    } else if is_measured && !is_obscured {
        ConfidenceLevel::High
    } else {
        ConfidenceLevel::Medium
    };
    let wait = place.wait.map(observation);
    let all: Vec<_> = label.into_iter().chain([&seen]).chain(&wait).collect();
    let mut finding = Finding::new(&all, confidence)?;
    let callee = part.callee.and_then(|name| wording::callee(context, name));
    finding.cause.evidence.extend(callee);
    Some(finding)
}

/// Returns the finding for requests or messages that have stopped. They leave no spans for the time
/// budget.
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
    Finding::new(&[&seen], ConfidenceLevel::Medium)
}
