//! Compares the critical paths of requests before and after the onset.

use foldhash::{HashMap, HashSet};

use super::critical_path::{Segment, Tree};
use super::{Context, Observation, Source, traceql};
use crate::statistics::{Share, millis, number, percent, ratio, temper};
use crate::verify::Measure;
use crate::window::Trace;
use crate::{
    CauseKind, Evidence, Exemplar, ExemplarSpan, Name, Operation, Outcome, Period, RunbookStep,
    Span, SpanKind, Window,
};

/// Smallest increase that makes a part of a request slow, in microseconds.
const MIN_INCREASE: f64 = 2_000.0;

/// A part of the critical path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Part<'a> {
    operation: &'a Operation,
    kind: SpanKind,
    /// Callee, if the part is the gap between client and server.
    callee: Option<&'a Name>,
}

/// Use of a part by one request.
#[derive(Clone, Copy, Default)]
struct Usage {
    request: usize,
    weight: f64,
    time: f64,
    /// Duration of the calls, including their children.
    duration: f64,
    calls: f64,
    has_failed: bool,
}

/// Requests of the baseline or of the incident.
#[derive(Default)]
struct Phase<'a> {
    parts: HashMap<Part<'a>, Vec<Usage>>,
    /// Duration, weight, trace and place of each request.
    requests: Vec<(i64, f64, &'a Trace, usize)>,
    weight: f64,
    damaged: Share,
}

impl<'a> Phase<'a> {
    fn new(traces: &[&'a Trace], endpoint: Option<&Operation>) -> Self {
        let mut phase = Self::default();
        let matches = |span: &Span| {
            span.outcome != Outcome::Rejection
                && endpoint.is_none_or(|endpoint| span.operation == *endpoint)
        };
        for trace in traces
            .iter()
            .filter(|trace| trace.spans.iter().any(matches))
        {
            let tree = Tree::new(trace);
            phase.damaged.trials += 1.0;
            phase.damaged.events += f64::from(tree.is_damaged);
            for root in tree.outermost(matches) {
                let weight = trace.weight * f64::from(trace.spans[root].weight);
                phase
                    .requests
                    .push((trace.spans[root].duration, weight, trace, root));
                phase.weight += weight;
                tree.segments(root)
                    .iter()
                    .for_each(|segment| phase.add(segment, weight));
            }
        }
        phase
    }

    fn add(&mut self, segment: &Segment<'a>, weight: f64) {
        let (span, request) = (segment.span, self.requests.len());
        let callee = segment.callee.map(|callee| &callee.operation.service);
        let usages = self
            .parts
            .entry(Part {
                operation: &span.operation,
                kind: span.kind,
                callee,
            })
            .or_default();
        let mut usage = usages
            .pop_if(|last| last.request == request)
            .unwrap_or(Usage {
                request,
                weight,
                ..Usage::default()
            });
        usage.time += segment.time;
        usage.duration += span.duration as f64;
        usage.calls += 1.0;
        usage.has_failed |= span.outcome == Outcome::Failure && !segment.has_failed_child;
        usages.push(usage);
    }

    fn usages(&self, part: &Part<'a>) -> &[Usage] {
        self.parts.get(part).map_or(&[], Vec::as_slice)
    }

    /// Returns the mean of a quantity for all requests.
    fn mean(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> f64 {
        ratio(
            self.usages(part)
                .iter()
                .map(|usage| usage.weight * quantity(usage))
                .sum(),
            self.weight,
        )
    }
}

/// Returns a quantile of weighted values.
fn weighted_quantile(mut values: Vec<(f64, f64)>, quantile: f64) -> f64 {
    values.sort_by(|one, other| one.0.total_cmp(&other.0));
    let mut rank = quantile * values.iter().map(|(_, weight)| weight).sum::<f64>();
    let reaches_rank = |(_, weight): &&(f64, f64)| {
        rank -= weight;
        rank <= 0.0
    };
    values
        .iter()
        .find(reaches_rank)
        .map_or(0.0, |(value, _)| *value)
}

/// Returns the mean time of an operation on the critical path of an endpoint, in milliseconds.
pub(crate) fn time_per_request(
    window: &Window,
    endpoint: Option<&Operation>,
    operation: &Operation,
    period: &Period,
) -> f64 {
    let phase = Phase::new(&window.traces.within_for(endpoint, period), endpoint);
    let parts = phase
        .parts
        .keys()
        .filter(|part| part.operation == operation);
    parts
        .map(|part| phase.mean(part, |usage| usage.time))
        .sum::<f64>()
        / 1e3
}

pub(super) struct Paths<'a> {
    endpoint: Option<&'a Operation>,
    phases: [Phase<'a>; 2],
}

impl<'a> Paths<'a> {
    pub(super) fn new(context: &Context<'a>) -> Self {
        let endpoint = context.question.endpoint.as_ref();
        Self {
            endpoint,
            phases: context
                .traces
                .each_ref()
                .map(|traces| Phase::new(traces, endpoint)),
        }
    }

    pub(super) fn damaged_share(&self) -> f64 {
        self.phases[1].damaged.value()
    }

    /// Returns the share of the added time in calls without spans of the callee, if other such calls have these spans.
    pub(super) fn lost_callee_share(&self) -> f64 {
        let parts = self.phases.iter().flat_map(|phase| phase.parts.keys());
        let traced: HashSet<&Operation> = parts
            .filter(|part| part.callee.is_some())
            .map(|part| part.operation)
            .collect();
        let is_lost = |part: &&Part<'a>| {
            part.kind == SpanKind::Dependency
                && part.callee.is_none()
                && traced.contains(part.operation)
        };
        let parts = self.parts().into_iter();
        ratio(
            parts
                .clone()
                .filter(is_lost)
                .map(|part| self.growth(part))
                .sum(),
            parts.map(|part| self.growth(part)).sum(),
        )
    }

    /// Lists the parts of the incident in a fixed order.
    fn parts(&self) -> Vec<&Part<'a>> {
        let mut parts: Vec<_> = self.phases[1].parts.keys().collect();
        parts.sort_unstable();
        parts
    }

    /// Returns the added time of a part for each request.
    fn growth(&self, part: &Part<'a>) -> f64 {
        let [old, new] = self.means(part, |usage| usage.time);
        (new - old).max(0.0)
    }

    fn means(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> [f64; 2] {
        self.phases
            .each_ref()
            .map(|phase| phase.mean(part, &quantity))
    }

    /// Returns the score for a larger share of requests with a property.
    ///
    /// Without an endpoint, only requests with the part are compared, because the mix of requests varies.
    fn score(&self, part: &Part<'a>, has_property: impl Fn(&Usage) -> bool) -> f64 {
        let [old, new] = self.phases.each_ref().map(|phase| {
            let share = phase.mean(part, |usage| has_property(usage).into());
            let (share, trials) = match self.endpoint {
                Some(_) => (share, phase.requests.len()),
                None => (
                    ratio(share, phase.mean(part, |_| 1.0)),
                    phase.usages(part).len(),
                ),
            };
            Share::new(share * trials as f64, trials as f64)
        });
        temper(new.exceeds(old))
    }

    /// Returns the 90th percentile of a quantity in the baseline. A part that few requests of the endpoint had counts as new.
    fn usual(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> f64 {
        if self.endpoint.is_some() && self.phases[0].mean(part, |_| 1.0) < 0.05 {
            return 0.0;
        }
        let usages = self.phases[0].usages(part).iter();
        weighted_quantile(
            usages
                .map(|usage| (quantity(usage), usage.weight))
                .collect(),
            0.9,
        )
    }

    pub(super) fn observe(&self) -> Vec<Observation> {
        let parts = self.parts();
        let total: f64 = parts.iter().map(|part| self.growth(part)).sum();
        let mut found: Vec<_> = parts.iter().map(|part| self.latency(part, total)).collect();
        // A delay at the network interface of a service also affects its own calls.
        let is_delay = |observation: &Observation| {
            observation.kind == CauseKind::NetworkDelay && observation.evidence.score >= 1.0
        };
        let delayed: Vec<Name> = found
            .iter()
            .filter(|observation| is_delay(observation))
            .map(|delay| delay.service.clone())
            .collect();
        for (observation, part) in found.iter_mut().zip(&parts) {
            if is_delay(observation) && delayed.contains(&part.operation.service) {
                observation.service = part.operation.service.clone();
            }
        }
        found.extend(parts.iter().filter_map(|part| self.failures(part)));
        found.extend(
            parts
                .iter()
                .filter_map(|part| self.repetitions(part, total)),
        );
        found
    }

    fn latency(&self, part: &Part<'a>, total_growth: f64) -> Observation {
        let per_call = |usage: &Usage| usage.time / usage.calls;
        let limit = 2.0 * self.usual(part, per_call) + MIN_INCREASE;
        let [old, new] = self.means(part, |usage| usage.time);
        let share = ratio((new - old).max(0.0), total_growth);
        let Operation { service, name } = part.operation;
        let (kind, description) = match (part.callee, part.kind) {
            (Some(callee), _) => (
                CauseKind::NetworkDelay,
                format!("Gap between {service} and {callee}"),
            ),
            (_, SpanKind::Request | SpanKind::Internal) => (
                CauseKind::SlowCode,
                format!("Self time of {name} in {service}"),
            ),
            (_, SpanKind::Statement) => (CauseKind::SlowStatement, format!("Statement {name}")),
            (_, SpanKind::Dependency) => (
                CauseKind::SlowDependency,
                format!("Call of {name} without spans of the callee"),
            ),
            (_, SpanKind::PoolWait) => (
                CauseKind::PoolExhaustion,
                format!("Wait for a connection of {name}"),
            ),
            (_, SpanKind::QueueWait) => (CauseKind::Queueing, format!("Wait for {name}")),
            (_, SpanKind::JobWait) => {
                (CauseKind::QueueBacklog, format!("Wait in the queue {name}"))
            }
        };
        let evidence = Evidence {
            text: format!(
                "{description}: {} per request before, {} after. This is {} of the added time.",
                millis(old),
                millis(new),
                percent(share)
            ),
            query: traceql(
                part.operation,
                &format!(" && duration > {:.0}ms", limit / 1e3),
            ),
            score: self.score(part, |usage| per_call(usage) > limit)
                * (2.0 * share).min(share.sqrt()),
        };
        Observation {
            service: part.callee.unwrap_or(service).clone(),
            ..self.observation(part, kind, evidence)
        }
    }

    /// Finds errors that start in a part.
    fn failures(&self, part: &Part<'a>) -> Option<Observation> {
        let [old, new] = self.means(part, |usage| usage.has_failed.into());
        let evidence = (new > old).then(|| Evidence {
            text: format!(
                "{} failed in {} of the requests before, and in {} after.",
                part.operation.name,
                percent(old),
                percent(new)
            ),
            query: traceql(part.operation, " && status = error"),
            score: self.score(part, |usage| usage.has_failed) / 2.0,
        })?;
        Some(Observation {
            measure: None,
            ..self.observation(part, CauseKind::Errors, evidence)
        })
    }

    /// Finds retries and a larger fan-out.
    fn repetitions(&self, part: &Part<'a>, total_growth: f64) -> Option<Observation> {
        let is_call = part.callee.is_some()
            || matches!(part.kind, SpanKind::Statement | SpanKind::Dependency);
        let [old, new] = self.means(part, |usage| usage.calls);
        let evidence = (is_call && new > 1.2 * old).then(|| {
            let limit = 2.0 * self.usual(part, |usage| usage.calls).max(1.0);
            // The additional calls are valued at their usual duration.
            let added = (new - old) * ratio(self.means(part, |usage| usage.duration)[0], old);
            Evidence {
                text: format!(
                    "Calls of {} per request: {} before, {} after.",
                    part.operation.name,
                    number(old),
                    number(new)
                ),
                query: format!("{} | count() >= {limit}", traceql(part.operation, "")),
                score: self.score(part, |usage| usage.calls >= limit)
                    * ratio(added, total_growth).min(1.0),
            }
        })?;
        Some(self.observation(part, CauseKind::RepeatedCalls, evidence))
    }

    fn observation(&self, part: &Part<'a>, kind: CauseKind, evidence: Evidence) -> Observation {
        Observation {
            step: RunbookStep::Traces,
            source: Source::Traces,
            service: part.operation.service.clone(),
            kind,
            subject: part.operation.name.clone(),
            evidence,
            measure: Some(Measure::Time(
                self.endpoint.cloned(),
                part.operation.clone(),
            )),
        }
    }

    /// Returns the request at the 97th percentile of the incident.
    pub(super) fn exemplar(&self, window: &Window) -> Option<Exemplar> {
        let requests = &self.phases[1].requests;
        let durations = requests
            .iter()
            .map(|(duration, weight, ..)| (*duration as f64, *weight));
        let typical = weighted_quantile(durations.collect(), 0.97) as i64;
        let (_, _, trace, root) = requests
            .iter()
            .find(|(duration, ..)| *duration == typical)?;
        let bar = |segment: &Segment<'_>| ExemplarSpan {
            name: format!(
                "{}: {}",
                segment.span.operation.service, segment.span.operation.name
            ),
            depth: segment.depth,
            start_ms: segment.offset as f64 / 1e3,
            duration_ms: segment.span.duration as f64 / 1e3,
        };
        let mut segments = Tree::new(trace).segments(*root);
        if segments.len() > 40 {
            segments.retain(|segment| segment.span.duration >= typical / 20);
        }
        let templates = trace
            .logs
            .iter()
            .filter_map(|(.., id)| window.templates.by_id.get(id));
        Some(Exemplar {
            trace_id: format!("{:032x}", trace.spans[*root].trace),
            spans: segments.iter().take(40).map(bar).collect(),
            logs: templates
                .take(10)
                .map(|template| template.example.to_string())
                .collect(),
        })
    }
}
