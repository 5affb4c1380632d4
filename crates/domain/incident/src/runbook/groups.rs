//! Finds what the affected requests have in common: an attribute, a wait for the same pool, or the same delay of each statement.

use std::collections::{BTreeMap, BTreeSet};

use super::symptoms::Symptom;
use super::traces::{CHANGED, Change, Paths, Request, Role, Usage};
use super::{Context, Observation};
use crate::statistics::{Share, millis, percent, quantile, temper};
use crate::{CauseKind, Evidence, Micros, Name, RunbookStep, SpanKind, Tag};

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
    symptoms.sort_by(|one, other| {
        other
            .seen
            .evidence
            .score
            .total_cmp(&one.seen.evidence.score)
    });
    let (mut found, mut services) = (Vec::new(), BTreeSet::new());
    for symptom in symptoms {
        if symptom.seen.evidence.score >= EXPLANATION
            && services.insert(symptom.seen.service.clone())
        {
            found.extend(attributes(paths, symptom));
            // Stanchion measures its pool and its round trips.
            if !context.is_stanchion(&symptom.seen.service) {
                found.extend(pool(paths, symptom).or_else(|| round_trips(paths, symptom)));
            }
        }
    }
    found
}

fn explanation(
    symptom: &Symptom<'_>,
    kind: CauseKind,
    subject: String,
    text: String,
    certainty: f64,
) -> Observation {
    let seen = symptom.seen.clone();
    let evidence = Evidence {
        text,
        score: EXPLANATION,
        ..seen.evidence
    };
    let step = if kind.step() == RunbookStep::Scope {
        RunbookStep::Scope
    } else {
        seen.step
    };
    Observation {
        step,
        kind,
        subject: subject.into(),
        evidence,
        certainty,
        ..seen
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
fn separate<'a>(paths: &Paths<'a>, symptom: &Symptom<'_>) -> Option<Group<'a>> {
    let (service, change, [old, new]) = (&symptom.seen.service, symptom.change, &paths.phases);
    let users = new.usages(&change.part).iter().map(|usage| usage.request);
    let peers: Vec<usize> = match change.is_new {
        true => change.peers[1].clone(),
        false => users.collect(),
    };
    let (mut all, mut groups) = (Share::default(), BTreeMap::<_, Share>::new());
    for place in peers {
        let (request, spans) = (&new.requests[place], &new.requests[place].trace.spans);
        let is_affected = f64::from(symptom.affected.binary_search(&place).is_ok());
        let count = |it: &mut Share| *it = Share::new(it.events + is_affected, it.trials + 1.0);
        if spans.iter().any(|span| span.operation.service == *service) {
            count(&mut all);
            for tag in tags(request, service) {
                count(groups.entry(tag).or_default());
            }
        }
    }
    let earlier = old.requests.iter().flat_map(|it| tags(it, service));
    let versions: Vec<_> = earlier.filter(|(tag, _)| *tag == Tag::Version).collect();
    groups.retain(|_, with| with.events >= (MIN_COVERAGE * all.events).max(1.0));
    let separating = groups.into_iter().filter_map(|(tag, with)| {
        let rest = Share::new(all.events - with.events, all.trials - with.trials);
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
    let is_failure = matches!(
        symptom.seen.kind,
        CauseKind::Errors | CauseKind::RetryStorm | CauseKind::ServiceDown
    );
    let (kind, name) = match tag.0 {
        Tag::Version => (CauseKind::Deployment, format!("version {value}")),
        Tag::Instance if !is_failure => (CauseKind::SlowInstance, value.to_owned()),
        _ => {
            symptom.seen.subject = format!("{key}={value}, {subject}").into();
            symptom.seen.evidence.text += &format!(" {text}");
            return None;
        }
    };
    let subject = format!("{name}, {title}: {subject}");
    Some(explanation(symptom, kind, subject, text, certainty))
}

/// Recognizes a pool without spans: a request waits before its first statement, and continues just when another request finishes.
fn pool(paths: &Paths<'_>, symptom: &Symptom<'_>) -> Option<Observation> {
    if symptom.seen.kind != CauseKind::SlowCode {
        return None;
    }
    let (mut releases, mut waits) = (Vec::new(), Vec::new());
    for (place, request) in paths.phases[1].requests.iter().enumerate() {
        let spans = request
            .trace
            .spans
            .iter()
            .filter(|span| span.operation.service == symptom.seen.service);
        let statements = spans
            .clone()
            .filter(|span| span.kind == SpanKind::Statement);
        let (Some(server), Some(first)) = (
            spans.max_by_key(|span| span.duration),
            statements.clone().map(|span| span.start).min(),
        ) else {
            continue;
        };
        let last = statements.map(crate::Span::end).max().unwrap_or(first);
        releases.extend([(last, place), (server.end(), place)]);
        if (first - server.start) as f64 > symptom.change.limit
            && symptom.affected.binary_search(&place).is_ok()
        {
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
        Share::new(
            waits.iter().filter(follows).count() as f64,
            waits.len() as f64,
        )
    });
    let text = format!(
        "{} of the delayed requests ran their first statement just when another request finished.",
        percent(real.value())
    );
    let is_pool = 2 * waits.len() > symptom.affected.len()
        && real.value() >= 0.5
        && temper(real.exceeds(chance)) >= EXPLANATION;
    let subject = symptom.seen.subject.to_string();
    is_pool.then(|| explanation(symptom, CauseKind::PoolExhaustion, subject, text, 0.85))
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
        let [old, new] = paths.phases.each_ref().map(|phase| {
            phase
                .usages(&change.part)
                .iter()
                .map(Usage::per_call)
                .collect::<Vec<_>>()
        });
        [0.25, 0.75].map(|share| quantile(&new, share) - quantile(&old, share))
    };
    let delays: Vec<f64> = statements.flat_map(added).collect();
    // The first statement of a transaction can need two round trips.
    let (least, most) = (quantile(&delays, 0.0), quantile(&delays, 1.0));
    let text = format!(
        "{} statements each take {} to {} longer.",
        delays.len() / 2,
        millis(least),
        millis(most)
    );
    (symptom.seen.kind == CauseKind::SlowStatement && delays.len() >= 4 && most <= 2.5 * least)
        .then(|| {
            explanation(
                symptom,
                CauseKind::NetworkDelay,
                "round trips to the database".to_owned(),
                text,
                0.7,
            )
        })
}
