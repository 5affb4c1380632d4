//! Finds what the affected requests have in common: an attribute, a wait for the same pool, or the same delay of each statement.

use std::collections::{BTreeMap, BTreeSet};

use super::Symptom;
use crate::CauseKind::{self, *};
use crate::runbook::traces::{CHANGED, Change, Paths, Request, Role};
use crate::runbook::{Context, Observation};
use crate::statistics::{Share, dampen, millis, percent, quantile};
use crate::{Micros, Name, RunbookStep, Span, SpanKind, Tag};

/// Score of an explanation, which is enough to rank before its symptom.
const EXPLANATION: f64 = 4.0;
/// Smallest share of the affected requests that have an attribute.
const MIN_COVERAGE: f64 = 0.8;
/// Smallest log-likelihood ratio for an attribute. It is high, because many attributes are tried.
const MIN_LIKELIHOOD: f64 = 10.0;
/// Largest time between the release of a connection and the first statement of the next holder.
const HANDOVER: Micros = 3_000;

/// Examines the strongest symptom of each service. A separating attribute that is no cause becomes a part of its subject.
pub(super) fn observe(
    context: &Context<'_>,
    paths: &Paths<'_>,
    symptoms: &mut [Symptom<'_>],
) -> Vec<Observation> {
    symptoms.sort_by(|one, other| other.seen.score().total_cmp(&one.seen.score()));
    let (mut found, mut services) = (Vec::new(), BTreeSet::new());
    for symptom in symptoms {
        if symptom.seen.score() >= EXPLANATION && services.insert(symptom.seen.service.clone()) {
            found.extend(attributes(paths, symptom));
            // Stanchion measures its pool and its round trips.
            if !context.is_stanchion(&symptom.seen.service) {
                found.extend(pool(paths, symptom).or_else(|| round_trips(paths, symptom)));
            }
        }
    }
    found
}

/// Returns a copy of a symptom with the kind that explains it.
fn explain(symptom: &Symptom<'_>, kind: CauseKind, text: String, certainty: f64) -> Observation {
    let mut seen = symptom.seen.clone();
    (seen.kind, seen.certainty) = (kind, certainty);
    (seen.evidence.text, seen.evidence.score) = (text, EXPLANATION);
    if kind.step() == RunbookStep::Scope {
        seen.step = RunbookStep::Scope;
    }
    seen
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
fn separate<'a>(paths: &Paths<'a>, symptom: &Symptom<'_>) -> Option<Group<'a>> {
    let (service, change, [old, new]) = (&symptom.seen.service, symptom.change, &paths.phases);
    let peers = match change.is_new {
        true => change.peers[1].clone(),
        false => new.users(&change.part),
    };
    let (mut all, mut groups) = (Share::default(), BTreeMap::<_, Share>::new());
    for place in peers {
        let (request, spans) = (&new.requests[place], &new.requests[place].trace.spans);
        let is_affected = symptom.affected.binary_search(&place).is_ok();
        if spans.iter().any(|span| span.operation.service == *service) {
            all.count(is_affected, 1.0);
            for tag in tags(request, service) {
                groups.entry(tag).or_default().count(is_affected, 1.0);
            }
        }
    }
    let earlier = old.requests.iter().flat_map(|it| tags(it, service));
    let versions: Vec<_> = earlier.filter(|(tag, _)| *tag == Tag::Version).collect();
    groups.retain(|_, with| with.events >= (MIN_COVERAGE * all.events).max(1.0));
    let separating = groups.into_iter().filter_map(|(tag, with)| {
        let rest = all.without(with);
        let separates = with.exceeds(rest) >= MIN_LIKELIHOOD && rest.value() <= with.value() / 4.0;
        let known = versions.iter().filter(|version| **version == tag).count();
        let is_rollout = 10 * known < versions.len() && rest.trials < 10.0;
        let counts = match tag.0 {
            Tag::Version => is_rollout || (separates && known < versions.len()),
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

fn attributes(paths: &Paths<'_>, symptom: &mut Symptom<'_>) -> Option<Observation> {
    let Group { tag, with, without } = separate(paths, symptom)?;
    let (key, value) = tag.0.pair(&tag.1);
    let (others, certainty) = match without {
        Some(rest) => (format!("{} of the others", percent(rest.value())), 1.0),
        None => ("it is new".to_owned(), 0.85),
    };
    let share = percent(with.value());
    let text = format!("{share} of the requests with {key} {value} are affected, and {others}.");
    let title = symptom.seen.kind.texts().0.to_lowercase();
    let subject = &symptom.seen.subject;
    let is_failure = matches!(symptom.seen.kind, Errors | RetryStorm | ServiceDown);
    let (kind, name) = match tag.0 {
        Tag::Version => (Deployment, format!("version {value}")),
        Tag::Instance if !is_failure => (SlowInstance, value.to_owned()),
        _ => {
            symptom.seen.subject = format!("{key}={value}, {subject}").into();
            symptom.seen.evidence.text += &format!(" {text}");
            return None;
        }
    };
    Some(Observation {
        subject: format!("{name}, {title}: {subject}").into(),
        ..explain(symptom, kind, text, certainty)
    })
}

/// Recognizes a pool without spans: a request waits before its first statement, and continues just when another request finishes.
fn pool(paths: &Paths<'_>, symptom: &Symptom<'_>) -> Option<Observation> {
    if symptom.seen.kind != SlowCode {
        return None;
    }
    let (mut releases, mut waits) = (Vec::new(), Vec::new());
    for (place, request) in paths.phases[1].requests.iter().enumerate() {
        let spans = request.trace.spans.iter();
        let spans = spans.filter(|span| span.operation.service == symptom.seen.service);
        let statements = spans.clone().filter(|it| it.kind == SpanKind::Statement);
        let first = statements.clone().map(|span| span.start).min();
        let Some((server, first)) = spans.max_by_key(|span| span.duration).zip(first) else {
            continue;
        };
        let last = statements.map(Span::end).max().unwrap_or(first);
        releases.extend([(last, place), (server.end(), place)]);
        let is_late = (first - server.start) as f64 > symptom.change.limit;
        if is_late && symptom.affected.binary_search(&place).is_ok() {
            waits.push((first, place));
        }
    }
    releases.sort_unstable();
    // The same test at an earlier time shows how often the times coincide by chance.
    let [chance, real] = [10 * HANDOVER, 0].map(|lead| {
        let follows = |(at, place): &&(Micros, usize)| {
            let near =
                releases[releases.partition_point(|(end, _)| *end < at - lead - HANDOVER)..].iter();
            near.take_while(|(end, _)| *end <= at - lead + HANDOVER)
                .any(|(_, other)| other != place)
        };
        let following = waits.iter().filter(follows).count();
        Share::new(following as f64, waits.len() as f64)
    });
    let text = format!(
        "{} of the delayed requests ran their first statement just when another request finished.",
        percent(real.value())
    );
    let is_pool = 2 * waits.len() > symptom.affected.len()
        && real.value() >= 0.5
        && dampen(real.exceeds(chance)) >= EXPLANATION;
    is_pool.then(|| explain(symptom, PoolExhaustion, text, 0.85))
}

/// Recognizes a slow path to the database: it adds the same time to each call of each statement, whatever its cost.
fn round_trips(paths: &Paths<'_>, symptom: &Symptom<'_>) -> Option<Observation> {
    let statements = paths.changes.iter().filter(|change| {
        let part = change.part;
        part.kind == SpanKind::Statement
            && part.role == Role::Own
            && part.operation.service == symptom.seen.service
            && change.score >= CHANGED
    });
    let added = |change: &Change<'_>| {
        let [old, new] = paths.phases.each_ref().map(|it| it.times(&change.part));
        [0.25, 0.75].map(|share| quantile(&new, share) - quantile(&old, share))
    };
    let delays: Vec<f64> = statements.flat_map(added).collect();
    // The first statement of a transaction can need two round trips.
    let (least, most) = (quantile(&delays, 0.0), quantile(&delays, 1.0));
    let is_uniform = delays.len() >= 4 && most <= 2.5 * least;
    let (count, [least, most]) = (delays.len() / 2, [least, most].map(millis));
    let text = format!("{count} statements each take {least} to {most} longer.");
    (symptom.seen.kind == SlowStatement && is_uniform).then(|| Observation {
        subject: "round trips to the database".into(),
        ..explain(symptom, NetworkDelay, text, 0.7)
    })
}
