//! Labels from the traces themselves. The affected requests can share an attribute, wait for the same pool, or have the same delay in
//! each statement.

use std::collections::{BTreeMap, BTreeSet};

use super::budget::{Budget, Change, Request, Role, Usage, Way};
use super::place::Place;
use super::wording::observation;
use super::{Context, Observation};
use crate::CauseKind::{self, *};
use crate::detect::MIN_LIKELIHOOD;
use crate::statistics::{Share, millis, percent, quantile};
use crate::{Micros, Name, RunbookStep, Span, SpanKind, Tag};

/// Smallest share of the affected requests that have an attribute or a pattern.
const MIN_COVERAGE: f64 = 0.8;
/// Largest time between the release of a connection and the first statement of the next holder.
const HANDOVER: Micros = 3_000;
/// Largest ratio of the delays of two statements on a slow path. The first one of a transaction can need two round trips.
const ROUND_TRIPS: f64 = 2.5;

pub(super) fn observe(
    context: &Context<'_>,
    budget: &Budget<'_>,
    place: &Place<'_>,
) -> Vec<Observation> {
    let mut found: Vec<_> = attribute(budget, place).into_iter().collect();
    found.extend(retries(budget, place));
    // Stanchion measures its pool and its round trips.
    if !context.is_stanchion(place.service) {
        found.extend(pool(budget, place).or_else(|| round_trips(budget, place)));
    }
    found
}

fn label(budget: &Budget<'_>, place: &Place<'_>, kind: CauseKind, text: String) -> Observation {
    let query = observation(budget, place.change).evidence.query;
    Observation {
        step: RunbookStep::Traces,
        subject: place.subject(),
        ..Observation::new(place.service, kind, text, query).label(0.0)
    }
}

/// Lists the attributes on all spans of a request. The instances and versions of other services say nothing about this one.
fn tags<'a>(request: &Request<'a>, service: &Name) -> BTreeSet<&'a (Tag, Name)> {
    let tags = request.trace.spans.iter().flat_map(|span| {
        let is_own = span.operation.service == *service;
        span.tags.iter().filter(move |(tag, _)| {
            matches!(tag, Tag::Resource | Tag::Other)
                || (is_own && matches!(tag, Tag::Instance | Tag::Version))
        })
    });
    tags.collect()
}

/// An attribute with the shares of affected requests with and without it.
struct Group<'a> {
    tag: &'a (Tag, Name),
    with: Share,
    /// `None` after a complete rollout, which leaves only the baseline for the comparison.
    without: Option<Share>,
}

/// Finds the attribute that best separates the affected requests from the others.
fn separate<'a>(budget: &Budget<'a>, place: &Place<'_>) -> Option<Group<'a>> {
    let service = place.service;
    let change = place.change;
    let [old, new] = &budget.phases;
    let mut all = Share::default();
    let mut groups = BTreeMap::<_, Share>::new();
    for index in &change.peers {
        let request = &new.requests[*index];
        let is_affected = change.affected.binary_search(index).is_ok();
        if request
            .trace
            .spans
            .iter()
            .any(|span| span.is_endpoint() && span.operation.service == *service)
        {
            all.count(is_affected, 1.0);
            for tag in tags(request, service) {
                groups.entry(tag).or_default().count(is_affected, 1.0);
            }
        }
    }
    let earlier = old
        .requests
        .iter()
        .flat_map(|request| tags(request, service));
    let versions: Vec<_> = earlier.filter(|(tag, _)| *tag == Tag::Version).collect();
    groups.retain(|_, with| with.events >= (MIN_COVERAGE * all.events).max(1.0));
    let separating = groups.into_iter().filter_map(|(tag, with)| {
        let rest = all.without(with);
        let separates = with.exceeds(rest) >= MIN_LIKELIHOOD
            && rest.value() <= (1.0 - MIN_COVERAGE) * with.value();
        let known = versions.iter().filter(|version| **version == tag).count() as f64;
        let is_new = known < (1.0 - MIN_COVERAGE) * versions.len() as f64;
        let counts = match tag.0 {
            Tag::Version if separates => known < versions.len() as f64,
            Tag::Version => is_new && with.trials >= MIN_COVERAGE * all.trials,
            _ => separates,
        };
        let without = separates.then_some(rest);
        counts.then_some(Group { tag, with, without })
    });
    // A version determines its instances, and an instance its host.
    separating.max_by_key(|Group { tag, with, without }| {
        let likelihood = with.exceeds(without.unwrap_or_default()) as u64;
        (tag.0 == Tag::Version, tag.0 == Tag::Instance, likelihood)
    })
}

/// An attribute that is no cause, such as a tenant, keeps the kind of the place and becomes a part of its subject.
fn attribute(budget: &Budget<'_>, place: &Place<'_>) -> Option<Observation> {
    let Group { tag, with, without } = separate(budget, place)?;
    let (key, value) = tag.0.pair(&tag.1);
    let others = match without {
        Some(rest) => format!("{} of the others", percent(rest.value())),
        None => "it is new".to_owned(),
    };
    let share = percent(with.value());
    let text = format!("{share} of the requests with {key} {value} are affected, and {others}.");
    let symptom = place.kind.title().to_lowercase();
    let subject = place.subject();
    let is_slow = place.change.way != Way::Failing && place.kind != RetryStorm;
    let (kind, subject) = match tag.0 {
        Tag::Version => (Deployment, format!("version {value}, {symptom}: {subject}")),
        Tag::Instance if is_slow => (SlowInstance, format!("{value}, {symptom}: {subject}")),
        _ => (place.kind, format!("{key}={value}, {subject}")),
    };
    Some(Observation {
        step: RunbookStep::Scope,
        subject: subject.into(),
        ..label(budget, place, kind, text)
    })
}

/// Recognizes callers that wait between their attempts to reach a failing service.
fn retries(budget: &Budget<'_>, place: &Place<'_>) -> Option<Observation> {
    let mut pauses = budget
        .changes
        .iter()
        .filter(|change| change.part.role == Role::Pause);
    let pause = pauses.find(|change| {
        change.is_noticeable && budget.callee(&change.part) == Some(place.service)
    })?;
    let text = observation(budget, pause).evidence.text;
    (place.kind == Errors).then(|| label(budget, place, RetryStorm, text))
}

/// Recognizes a pool without spans: a request waits before its first statement, and continues just when another request finishes.
fn pool(budget: &Budget<'_>, place: &Place<'_>) -> Option<Observation> {
    let change = Some(place.change).filter(|_| place.kind == SlowCode)?;
    let mut releases = Vec::new();
    let mut waits = Vec::new();
    for (index, request) in budget.phases[1].requests.iter().enumerate() {
        let spans = request.trace.spans.iter();
        let spans = spans.filter(|span| span.operation.service == *place.service);
        let statements = spans
            .clone()
            .filter(|span| span.kind == SpanKind::Statement);
        let first = statements.clone().map(|span| span.start).min();
        let Some((server, first)) = spans.max_by_key(|span| span.duration).zip(first) else {
            continue;
        };
        let last = statements.map(Span::end).max().unwrap_or(first);
        releases.extend([(last, index), (server.end(), index)]);
        let is_late = (first - server.start) as f64 > change.delay / 2.0;
        if is_late && change.affected.binary_search(&index).is_ok() {
            waits.push((first, index));
        }
    }
    releases.sort_unstable();
    // The same test at an earlier time shows how often the times coincide by chance.
    let [chance, real] = [10 * HANDOVER, 0].map(|lead| {
        let follows = |(at, index): &&(Micros, usize)| {
            let near =
                releases[releases.partition_point(|(end, _)| *end < at - lead - HANDOVER)..].iter();
            near.take_while(|(end, _)| *end <= at - lead + HANDOVER)
                .any(|(_, other)| other != index)
        };
        let following = waits.iter().filter(follows).count();
        Share::new(following as f64, waits.len() as f64)
    });
    let text = format!(
        "{} of the delayed requests ran their first statement just when another request finished.",
        percent(real.value())
    );
    let is_pool = 2 * waits.len() > change.affected.len()
        && 2.0 * real.events >= real.trials
        && real.exceeds(chance) >= MIN_LIKELIHOOD;
    is_pool.then(|| label(budget, place, PoolExhaustion, text))
}

/// Recognizes a slow path to the database: it adds the same time to each call of each statement, whatever its cost.
fn round_trips(budget: &Budget<'_>, place: &Place<'_>) -> Option<Observation> {
    let statements = budget.changes.iter().filter(|Change { part, way, .. }| {
        (part.kind, part.role, *way) == (SpanKind::Statement, Role::Own, Way::Slower)
            && part.operation.service == *place.service
    });
    let added = |change: &Change<'_>| {
        let times = |usages: &[Usage]| usages.iter().map(Usage::per_call).collect::<Vec<_>>();
        let [old, new] = [0, 1].map(|phase| times(budget.phases[phase].usages(&change.part)));
        [0.25, 0.75].map(|share| quantile(&new, share) - quantile(&old, share))
    };
    let delays: Vec<f64> = statements.flat_map(added).collect();
    let count = delays.len() / 2;
    let least = quantile(&delays, 0.0);
    let most = quantile(&delays, 1.0);
    let is_uniform = count > 1 && most <= ROUND_TRIPS * least;
    let text = format!(
        "{count} statements each take {} to {} longer.",
        millis(least),
        millis(most)
    );
    (place.kind == SlowStatement && is_uniform).then(|| Observation {
        subject: "round trips to the database".into(),
        ..label(budget, place, NetworkDelay, text)
    })
}
