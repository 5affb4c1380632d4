//! Charges the added time and the failures to services. Waiting belongs to the service that is waited for.

mod groups;

use super::resources::Resources;
use super::traces::{CHANGED, Change, Part, Paths, Role, Usage};
use super::{AMBIGUOUS, Context, Measure, Observation, Source, load, traceql};
use crate::CauseKind::{self, *};
use crate::statistics::{millis, number, percent, quantile, ratio};
use crate::{Evidence, Name, Operation, RunbookStep, SpanKind};

/// Smallest share in the added time, and smallest score, of a further cause.
const INDEPENDENT_SHARE: f64 = 0.15;
const INDEPENDENT_SCORE: f64 = 5.0;
/// Certainty of a kind whose usual alternatives the metrics exclude.
const LIKELY: f64 = 0.85;
/// Certainty of a kind that nothing measures, and whose alternatives the metrics exclude only in part.
const BY_EXCLUSION: f64 = 0.7;

/// An observation with the affected requests of the incident.
struct Symptom<'a> {
    seen: Observation,
    change: &'a Change<'a>,
    affected: Vec<usize>,
}

struct Symptoms<'a> {
    context: &'a Context<'a>,
    paths: &'a Paths<'a>,
    resources: &'a Resources,
}

pub(super) fn observe(
    context: &Context<'_>,
    paths: &Paths<'_>,
    resources: &Resources,
) -> Vec<Observation> {
    let symptoms = Symptoms {
        context,
        paths,
        resources,
    };
    let (mut found, changes) = (symptoms.latencies(), &paths.changes);
    found.extend(changes.iter().filter_map(|it| symptoms.failures(it)));
    found.extend(changes.iter().filter_map(|it| symptoms.repetitions(it)));
    let explanations = groups::observe(context, paths, &mut found);
    let seen = found.into_iter().map(|symptom| symptom.seen);
    seen.chain(explanations).collect()
}

impl<'a> Symptoms<'a> {
    fn latencies(&self) -> Vec<Symptom<'a>> {
        let changes = &self.paths.changes;
        let owners: Vec<_> = changes.iter().map(|change| self.owner(change)).collect();
        let total = self.paths.growth();
        let symptom = |(change, owner): (&'a Change<'a>, &(&Name, CauseKind))| {
            // The calls to the instances of a service count together, and the largest part names the subject.
            let joins = |other: &Change<'_>| other.part.role != Role::Own && other.score >= CHANGED;
            let all = changes.iter().zip(&owners);
            let together = all.filter(|(it, its)| joins(change) && joins(it) && *its == owner);
            let growth = change.growth.max(together.map(|(it, _)| it.growth).sum());
            let share = ratio(growth, total);
            let score = change.score
                * (2.0 * share).min(share.sqrt())
                * (0.95 + 0.05 * ratio(change.growth, growth));
            // Ordinary outliers also exceed the limit, but by much less than the affected requests.
            let mut slow = self.paths.phases[1].times(&change.part);
            slow.retain(|time| *time > change.limit);
            let limit = change.limit.max(quantile(&slow, 0.75) / 5.0);
            let [old, new] = self.paths.means(&change.part, |it| it.time).map(millis);
            let text = format!(
                "{}: {old} per request before, {new} after. This is {} of the added time.",
                description(&change.part),
                percent(ratio(change.growth, total))
            );
            let condition = format!(" && duration > {:.0}ms", change.limit / 1e3);
            let query = selector(&change.part, &condition);
            let evidence = Evidence { text, query, score };
            let mut symptom = self.symptom(change, *owner, evidence, |it| it.per_call() > limit);
            let is_wait = matches!(owner.1, Queueing | PoolExhaustion);
            symptom.seen.is_independent =
                !is_wait && share >= INDEPENDENT_SHARE && score >= INDEPENDENT_SCORE;
            self.qualify(change, &mut symptom.seen);
            symptom
        };
        changes.iter().zip(&owners).map(symptom).collect()
    }

    /// Returns the service and the kind for the time in a part.
    fn owner(&self, change: &Change<'a>) -> (&'a Name, CauseKind) {
        let (part, caller) = (&change.part, &change.part.operation.service);
        let [_, calls] = self.paths.means(part, |usage| usage.calls);
        let is_loop = change.is_new
            && part.role == Role::Own
            && calls >= 3.0 * self.paths.means(part, |_| 1.0)[1];
        let kind = match (part.role, self.paths.callee(part), part.kind) {
            (Role::Gap(callee), ..) => return self.gap_owner(change, callee),
            (Role::Pause, callee, _) => return (callee.unwrap_or(caller), RetryStorm),
            (Role::Unreached | Role::Responded, Some(callee), _) => {
                return (callee, self.failure_kind(change));
            }
            (.., SpanKind::Statement | SpanKind::Dependency) if is_loop => RepeatedCalls,
            (.., SpanKind::Request | SpanKind::Internal) => SlowCode,
            (.., SpanKind::Statement) => SlowStatement,
            (.., SpanKind::Dependency) => SlowDependency,
            (.., SpanKind::PoolWait) => PoolExhaustion,
            (.., SpanKind::QueueWait) => Queueing,
            (.., SpanKind::JobWait) => QueueBacklog,
        };
        (caller, kind)
    }

    fn failure_kind(&self, change: &Change<'a>) -> CauseKind {
        let is_unreached =
            change.part.role == Role::Unreached && self.paths.callee(&change.part).is_some();
        match is_unreached && !self.is_late(change) {
            true => ServiceDown,
            false => Errors,
        }
    }

    /// Whether the spans of the callee can still arrive for nine in ten of the calls that seem not to have reached it.
    fn is_late(&self, Change { part, .. }: &Change<'a>) -> bool {
        let (Role::Unreached, Some(callee)) = (part.role, self.paths.callee(part)) else {
            return false;
        };
        let (end, phase) = (self.context.question.incident.end, &self.paths.phases[1]);
        let watermark = self.context.window.watermark(callee, end);
        let is_due = |usage: &&Usage| phase.requests[usage.request].span.end() < watermark;
        10 * phase.usages(part).iter().filter(is_due).count() < phase.usages(part).len()
    }

    /// Decides between the network, a callee that accepts requests late, and a caller that reads responses late.
    fn gap_owner(&self, change: &Change<'a>, callee: &'a Name) -> (&'a Name, CauseKind) {
        let (caller, stalled) = (&change.part.operation.service, &self.resources.stalled);
        // A delay at the network interface of a service also affects its own calls.
        let is_delayed = |other: &Change<'_>| {
            other.part.role == Role::Gap(caller)
                && other.score >= 1.0
                && other.delay >= change.delay / 4.0
        };
        // The workers of the callee can only be occupied if it usually has a request in progress.
        let is_occupied = || {
            let periods = self.context.question.periods();
            let [old, new] = periods.map(|it| load::concurrency(self.context.window, callee, it));
            new >= (2.0 * old).max(0.7)
        };
        match [callee, caller]
            .into_iter()
            .find(|service| stalled.contains(*service))
        {
            Some(service) => (service, Queueing),
            None if self.paths.changes.iter().any(is_delayed) => (caller, NetworkDelay),
            None if change.score >= CHANGED && is_occupied() => (callee, Queueing),
            None => (callee, NetworkDelay),
        }
    }

    /// Lowers the certainty of the kinds that only say where the time went.
    fn qualify(&self, change: &Change<'a>, seen: &mut Observation) {
        let is_own = self.context.is_stanchion(&seen.service);
        let is_idle = is_own || self.resources.idle.contains(&seen.service);
        match (seen.kind, change.part.role) {
            (NetworkDelay, _) if !is_idle => {
                let (Operation { service, name }, callee) = (change.part.operation, &seen.service);
                let other = format!("{callee} is too busy to accept requests");
                seen.subject = format!("{name} from {service}, or {other}").into();
                seen.certainty = AMBIGUOUS;
            }
            // Code does not become slower by itself, so that something accumulates.
            (SlowCode, _) if change.score >= CHANGED && self.keeps_growing(change) => {
                seen.certainty = AMBIGUOUS;
            }
            // A callee can be late without using its CPU, for example behind an interpreter lock or with all workers waiting.
            (NetworkDelay, _) if !is_own => seen.certainty = BY_EXCLUSION,
            (SlowCode | NetworkDelay, _) => {
                seen.certainty = if is_idle { LIKELY } else { AMBIGUOUS }
            }
            (Queueing, Role::Gap(_)) => seen.certainty = LIKELY,
            // A statement that was rare can have its usual duration, as after a loss of the cache.
            (SlowStatement, _) if change.is_new && !is_own => seen.certainty = AMBIGUOUS,
            _ => {}
        }
    }

    fn keeps_growing(&self, change: &Change<'a>) -> bool {
        let phase = &self.paths.phases[1];
        let mut usages = phase.usages(&change.part).to_vec();
        usages.sort_by_key(|usage| phase.requests[usage.request].span.start);
        let times: Vec<f64> = usages.iter().map(Usage::per_call).collect();
        let (early, late) = times.split_at(times.len() / 2);
        quantile(late, 0.75) > 1.5 * quantile(early, 0.75)
    }

    /// Finds errors that start in a part.
    fn failures(&self, change: &'a Change<'a>) -> Option<Symptom<'a>> {
        let (part, has_failed) = (&change.part, |usage: &Usage| usage.has_failed);
        let [old, new] = self.paths.means(part, |usage| usage.has_failed.into());
        let (name, [before, after]) = (&part.operation.name, [old, new].map(percent));
        let evidence = (new > old).then(|| Evidence {
            text: format!(
                "{name} failed in {before} of the requests before, and in {after} after."
            ),
            query: selector(part, " && status = error"),
            score: self.paths.score(change, has_failed) * (0.5 + new - old).min(1.0),
        })?;
        let service = self.paths.callee(part).unwrap_or(&part.operation.service);
        let owner = (service, self.failure_kind(change));
        let mut symptom = self.symptom(change, owner, evidence, has_failed);
        // A call that fails although its callee succeeds is a timeout, whose cause can be further down.
        symptom.seen.is_independent =
            symptom.seen.score() >= INDEPENDENT_SCORE && !matches!(part.role, Role::Gap(_));
        symptom.seen.measure = None;
        Some(symptom)
    }

    /// Finds a larger fan-out. Retries do not count, because they belong to the failing callee.
    fn repetitions(&self, change: &'a Change<'a>) -> Option<Symptom<'a>> {
        let (paths, part) = (self.paths, &change.part);
        let is_call = matches!(part.role, Role::Gap(_))
            || matches!(part.kind, SpanKind::Statement | SpanKind::Dependency);
        let [old, new] = paths.means(part, |usage| usage.successes);
        if !is_call || new <= 1.2 * old {
            return None;
        }
        let limit = 2.0 * paths.usual(change, |usage| usage.successes).max(1.0);
        let is_repeated = |usage: &Usage| usage.successes >= limit;
        // The additional calls are valued at their usual duration.
        let added = (new - old) * ratio(paths.means(part, |usage| usage.duration)[0], old);
        let (name, [old, new]) = (&part.operation.name, [old, new].map(number));
        let evidence = Evidence {
            text: format!("Calls of {name} per request: {old} before, {new} after."),
            query: format!("{} | count() >= {limit}", selector(part, "")),
            score: paths.score(change, is_repeated) * ratio(added, paths.growth()).min(1.0),
        };
        let owner = (&part.operation.service, RepeatedCalls);
        Some(self.symptom(change, owner, evidence, is_repeated))
    }

    fn symptom(
        &self,
        change: &'a Change<'a>,
        (service, kind): (&Name, CauseKind),
        evidence: Evidence,
        is_affected: impl Fn(&Usage) -> bool,
    ) -> Symptom<'a> {
        let (operation, endpoint) = (change.part.operation, self.paths.endpoint.cloned());
        let usages = self.paths.phases[1].usages(&change.part).iter();
        let affected = usages.filter(|usage| is_affected(usage));
        let seen = Observation {
            step: RunbookStep::Traces,
            source: Source::Traces,
            service: service.clone(),
            kind,
            subject: match *service == operation.service {
                true => operation.name.clone(),
                false => format!("{} from {}", operation.name, operation.service).into(),
            },
            evidence,
            measure: Some(Measure::Time(endpoint, operation.clone())),
            certainty: if self.is_late(change) { AMBIGUOUS } else { 1.0 },
            is_independent: false,
        };
        Symptom {
            seen,
            change,
            affected: affected.map(|usage| usage.request).collect(),
        }
    }
}

fn description(part: &Part<'_>) -> String {
    let Operation { service, name } = part.operation;
    match (part.role, part.kind) {
        (Role::Gap(callee), _) => format!("Gap between {service} and {callee}"),
        (Role::Pause, _) => format!("Pauses of {service} between retries of {name}"),
        (_, SpanKind::Request | SpanKind::Internal) => {
            format!("Self time of {name} in {service}")
        }
        (_, SpanKind::Statement) => format!("Statement {name}"),
        (_, SpanKind::Dependency) => format!("Call of {name} without spans of the callee"),
        (_, SpanKind::PoolWait) => format!("Wait for a connection of {name}"),
        (_, SpanKind::QueueWait) => format!("Wait for {name}"),
        (_, SpanKind::JobWait) => format!("Wait in the queue {name}"),
    }
}

/// Returns a TraceQL selector for a part. A trace store does not know the names that contain a SQL text or a peer.
fn selector(part: &Part<'_>, condition: &str) -> String {
    let Operation { service, name } = part.operation;
    let is_call = matches!(part.kind, SpanKind::Statement | SpanKind::Dependency);
    match is_call && name.contains(' ') {
        true => traceql(service, &format!("kind = client{condition}")),
        false => traceql(service, &format!("name = {}{condition}", name.quoted())),
    }
}
