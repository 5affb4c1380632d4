//! Splits the latency of requests before and after the onset into the parts of their critical paths.

use foldhash::{HashMap, HashSet};

use super::Context;
use super::critical_path::{Segment, Tree};
use crate::statistics::{Share, dampen, percent, ratio};
use crate::window::Trace;
use crate::{
    Exemplar, ExemplarSpan, Name, Operation, Outcome, Period, Span, SpanKind, Tag, Window,
};

/// Smallest increase that makes a part of a request slow, in microseconds.
const MIN_INCREASE: f64 = 2_000.0;
/// Added time that matters for the fastest and for the slowest requests, in microseconds. Between them, the latency must double.
const NOTICEABLE: [f64; 2] = [20_000.0, 100_000.0];
/// Largest number of parts that are compared, because each comparison visits all requests.
const MAX_PARTS: usize = 200;
/// Score from which a part counts as changed.
pub(super) const CHANGED: f64 = 3.0;

/// Use of the time in a part.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Role<'a> {
    /// The span itself, without its children.
    Own,
    /// Gap between a client span and the server span of this callee.
    Gap(&'a Name),
    /// Pause between a failed call and its retry.
    Pause,
    /// Failed call without spans of the callee, and without its response.
    Unreached,
    /// Failed call with a response of the callee, but without its spans.
    Responded,
}

/// A part of the critical path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Part<'a> {
    pub(super) operation: &'a Operation,
    pub(super) kind: SpanKind,
    pub(super) role: Role<'a>,
}

/// Use of a part by one request.
#[derive(Clone, Copy, Default)]
pub(super) struct Usage {
    /// Place in [`Phase::requests`].
    pub(super) request: usize,
    weight: f64,
    pub(super) time: f64,
    /// Duration of the calls, including their children.
    pub(super) duration: f64,
    pub(super) calls: f64,
    /// Number of calls without failure.
    pub(super) successes: f64,
    pub(super) has_failed: bool,
}

impl Usage {
    pub(super) fn per_call(&self) -> f64 {
        self.time / self.calls
    }
}

pub(super) struct Request<'a> {
    pub(super) span: &'a Span,
    pub(super) trace: &'a Trace,
    root: usize,
    weight: f64,
}

/// Requests of the baseline or of the incident.
#[derive(Default)]
pub(super) struct Phase<'a> {
    parts: HashMap<Part<'a>, Vec<Usage>>,
    pub(super) requests: Vec<Request<'a>>,
    pub(super) weight: f64,
    pub(super) damaged: Share,
}

impl<'a> Phase<'a> {
    fn new(traces: &[&'a Trace], endpoint: Option<&Operation>) -> Self {
        let mut phase = Self::default();
        let matches = |span: &Span| {
            span.outcome != Outcome::Rejection
                && endpoint.is_none_or(|endpoint| span.operation == *endpoint)
        };
        for trace in traces.iter().filter(|it| it.spans.iter().any(matches)) {
            let tree = Tree::new(trace);
            phase.damaged.count(tree.is_damaged, 1.0);
            for root in tree.outermost(matches) {
                let span = &trace.spans[root];
                let weight = trace.weight * f64::from(span.weight);
                phase.requests.push(Request {
                    span,
                    trace,
                    root,
                    weight,
                });
                phase.weight += weight;
                tree.segments(root)
                    .iter()
                    .for_each(|segment| phase.add(segment, weight));
            }
        }
        phase
    }

    fn add(&mut self, segment: &Segment<'a>, weight: f64) {
        let (span, request) = (segment.span, self.requests.len() - 1);
        let mut add = |role, time, has_failed: bool| {
            let part = Part {
                operation: &span.operation,
                kind: span.kind,
                role,
            };
            let usages = self.parts.entry(part).or_default();
            let mut usage = usages
                .pop_if(|it| it.request == request)
                .unwrap_or_default();
            (usage.request, usage.weight) = (request, weight);
            usage.time += time;
            usage.duration += span.duration as f64;
            usage.calls += 1.0;
            usage.successes += f64::from(!span.has_failed());
            usage.has_failed |= has_failed;
            usages.push(usage);
        };
        let role = match segment.callee {
            Some(callee) => Role::Gap(&callee.operation.service),
            None if span.kind == SpanKind::Dependency && segment.is_first_failure => {
                // A proxy sends these statuses in place of a callee that is down.
                let is_response = |(tag, status): &(Tag, Name)| {
                    *tag == Tag::Status && !["502", "503", "504"].contains(&&**status)
                };
                match span.tags.iter().any(is_response) {
                    true => Role::Responded,
                    false => Role::Unreached,
                }
            }
            None => Role::Own,
        };
        add(role, segment.time, segment.is_first_failure);
        if segment.pause > 0.0 {
            add(Role::Pause, segment.pause, false);
        }
    }

    pub(super) fn usages(&self, part: &Part<'a>) -> &[Usage] {
        self.parts.get(part).map_or(&[], Vec::as_slice)
    }

    /// Lists the requests that have a part.
    pub(super) fn users(&self, part: &Part<'a>) -> Vec<usize> {
        self.usages(part).iter().map(|it| it.request).collect()
    }

    /// Lists the time of one call for each request that has a part.
    pub(super) fn times(&self, part: &Part<'a>) -> Vec<f64> {
        self.usages(part).iter().map(Usage::per_call).collect()
    }

    /// Returns the mean of a quantity for all requests.
    fn mean(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> f64 {
        let values = self.usages(part).iter().map(|it| it.weight * quantity(it));
        ratio(values.sum(), self.weight)
    }

    /// Returns a quantile of the duration of some requests.
    fn duration(&self, places: impl Iterator<Item = usize>, quantile: f64) -> f64 {
        let requests = places.map(|place| &self.requests[place]);
        weighted_quantile(
            requests.map(|it| (it.span.duration as f64, it.weight)),
            quantile,
        )
    }

    fn error_ratio(&self) -> f64 {
        let failed = self.requests.iter().filter(|it| it.span.has_failed());
        ratio(failed.map(|request| request.weight).sum(), self.weight)
    }
}

/// Returns a quantile of weighted values.
fn weighted_quantile(values: impl Iterator<Item = (f64, f64)>, quantile: f64) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(|one, other| one.0.total_cmp(&other.0));
    let mut rank = quantile * values.iter().map(|(_, weight)| weight).sum::<f64>();
    let reaches_rank = |(_, weight): &&(f64, f64)| {
        rank -= weight;
        rank <= 0.0
    };
    values.iter().find(reaches_rank).map_or(0.0, |it| it.0)
}

/// Returns the mean time of an operation on the critical path of an endpoint, in milliseconds.
pub(super) fn time_per_request(
    window: &Window,
    endpoint: Option<&Operation>,
    operation: &Operation,
    period: &Period,
) -> f64 {
    let phase = Phase::new(&window.traces.within_for(endpoint, period), endpoint);
    let parts = phase.parts.keys().filter(|it| it.operation == operation);
    let times = parts.map(|part| phase.mean(part, |usage| usage.time));
    times.sum::<f64>() / 1e3
}

/// Change of the time in a part.
pub(super) struct Change<'a> {
    pub(super) part: Part<'a>,
    /// Requests of each phase that could have the part. They are compared, because the mix of requests varies.
    pub(super) peers: [Vec<usize>; 2],
    /// Whether the baseline rarely has the part.
    pub(super) is_new: bool,
    /// Time from which one call is slow.
    pub(super) limit: f64,
    /// Added time for each request of the incident, and for each of the peers.
    pub(super) growth: f64,
    pub(super) delay: f64,
    /// Score for more slow calls, reduced if the delay is too small to matter.
    pub(super) score: f64,
}

/// Added time of a request in one service, in microseconds.
#[derive(Clone, Copy, Default)]
pub(super) struct Split {
    /// Self time, waits, and gaps before and after the server spans.
    pub(super) inside: f64,
    /// Statements and calls.
    pub(super) outside: f64,
}

pub(super) struct Paths<'a> {
    pub(super) endpoint: Option<&'a Operation>,
    pub(super) phases: [Phase<'a>; 2],
    /// Parts of the incident in a fixed order.
    pub(super) changes: Vec<Change<'a>>,
    /// Service that responds to a client span; `None` if there are several.
    callees: HashMap<&'a Operation, Option<&'a Name>>,
}

impl<'a> Paths<'a> {
    pub(super) fn new(context: &Context<'a>) -> Self {
        let (window, question) = (context.window, context.question);
        let endpoint = question.endpoint.as_ref();
        let phases = [0, 1].map(|phase| Phase::new(&context.traces[phase], endpoint));
        let mut callees = HashMap::default();
        for part in phases.iter().flat_map(|phase| phase.parts.keys()) {
            if let Role::Gap(callee) = part.role {
                let known = callees.entry(part.operation).or_insert(Some(callee));
                known.take_if(|known| *known != callee);
            }
        }
        let mut parts: Vec<_> = phases[1].parts.keys().copied().collect();
        // A failure counts as one second, because it can be immediate.
        let cost = |usage: &Usage| usage.time + 1e6 * f64::from(usage.has_failed);
        parts.sort_by_cached_key(|part| (-phases[1].mean(part, cost) as i64, *part));
        parts.truncate(MAX_PARTS);
        parts.sort_unstable();
        // The slow requests of an endpoint can be few, and its operator can care about a few milliseconds.
        let is_slow = endpoint.is_some_and(|endpoint| {
            let [old, new] = window.latencies(endpoint, question);
            new.p95() >= 1.8 * old.p95()
                && phases[1].error_ratio() <= phases[0].error_ratio() + 0.05
        });
        let mut paths = Self {
            endpoint,
            phases,
            changes: Vec::new(),
            callees,
        };
        for part in parts {
            paths.changes.push(paths.change(window, part, is_slow));
        }
        paths
    }

    fn change(&self, window: &Window, part: Part<'a>, is_slow: bool) -> Change<'a> {
        let users = self.phases.each_ref().map(|phase| phase.users(&part));
        let root =
            |phase: usize, place: &usize| &self.phases[phase].requests[*place].span.operation;
        let roots: HashSet<_> = users[1].iter().map(|place| root(1, place)).collect();
        let similar = [0, 1].map(|phase| {
            let places = 0..self.phases[phase].requests.len();
            Vec::from_iter(places.filter(|place| roots.contains(root(phase, place))))
        });
        // A late onset leaves a few uses in the baseline.
        let [old, new] =
            [0, 1].map(|phase| ratio(users[phase].len() as f64, similar[phase].len() as f64));
        let is_new = match self.endpoint {
            Some(_) => self.phases[0].mean(&part, |_| 1.0) < 0.05_f64.max(new / 8.0),
            // Spans without kinds do not tell which requests are similar.
            None => old < new / 8.0 && roots.iter().any(|root| window.endpoints.contains_key(root)),
        };
        let are_similar = is_new || self.endpoint.is_some();
        let [old, new] = self.means(&part, |usage| usage.time);
        let mut change = Change {
            part,
            peers: if are_similar { similar } else { users },
            is_new,
            limit: 0.0,
            growth: (new - old).max(0.0),
            delay: 0.0,
            score: 0.0,
        };
        change.limit = 2.0 * self.usual(&change, Usage::per_call) + MIN_INCREASE;
        let [old, new] = self.peer_means(&change, |usage| usage.time);
        change.delay = (new - old).max(0.0);
        let usual = self.phases[0].duration(change.peers[0].iter().copied(), 0.5);
        let relative = change.delay / usual.clamp(NOTICEABLE[0], NOTICEABLE[1]);
        let size = if is_slow { 1.0 } else { relative.min(1.0) };
        change.score = size * size * self.score(&change, |usage| usage.per_call() > change.limit);
        change
    }

    pub(super) fn callee(&self, part: &Part<'a>) -> Option<&'a Name> {
        match part.role {
            Role::Gap(callee) => Some(callee),
            Role::Own => None,
            Role::Pause | Role::Unreached | Role::Responded => *self.callees.get(part.operation)?,
        }
    }

    /// Returns the added time for each request of the incident.
    pub(super) fn growth(&self) -> f64 {
        self.changes.iter().map(|change| change.growth).sum()
    }

    /// Returns the share of some parts in the added time.
    fn share(&self, is_included: impl Fn(&Part<'a>) -> bool) -> f64 {
        let included = self.changes.iter().filter(|it| is_included(&it.part));
        ratio(included.map(|change| change.growth).sum(), self.growth())
    }

    /// Returns the share of the added time in calls without spans of the callee, if other such calls have these spans.
    pub(super) fn lost_callee_share(&self) -> f64 {
        self.share(|part| {
            part.kind == SpanKind::Dependency
                && part.role == Role::Own
                && self.callees.contains_key(part.operation)
        })
    }

    /// Returns the added time in a service; `None` if it has none.
    pub(super) fn split(&self, service: &Name) -> Option<Split> {
        let mut split = Split::default();
        for Change { part, delay, .. } in
            self.changes.iter().filter(|change| change.score >= CHANGED)
        {
            let is_own = part.operation.service == *service;
            match (part.role, part.kind) {
                (Role::Gap(callee), _) if is_own || callee == service => split.inside += delay,
                (Role::Own, SpanKind::Statement | SpanKind::Dependency) if is_own => {
                    split.outside += delay;
                }
                (Role::Own, _) if is_own => split.inside += delay,
                _ => {}
            }
        }
        (split.inside + split.outside > 0.0).then_some(split)
    }

    /// Says where the added time went.
    pub(super) fn describe(&self) -> String {
        let class = |part: &Part<'_>| match (part.role, part.kind) {
            (Role::Own, SpanKind::Statement) => 0,
            (Role::Own | Role::Unreached | Role::Responded, SpanKind::Dependency) => 1,
            (Role::Own, SpanKind::Request | SpanKind::Internal) => 3,
            _ => 2,
        };
        let [database, calls, waiting, own] =
            [0, 1, 2, 3].map(|wanted| percent(self.share(|part| class(part) == wanted)));
        match self.changes.iter().any(|change| change.score >= CHANGED) {
            true => format!(
                "Added time: {database} database, {calls} other calls, {waiting} waiting, {own} self time. "
            ),
            false => String::new(),
        }
    }

    /// Returns the means of a quantity for all requests of the baseline and of the incident.
    pub(super) fn means(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> [f64; 2] {
        [0, 1].map(|phase| self.phases[phase].mean(part, &quantity))
    }

    /// Like [`Paths::means`], but only for the peers of a change.
    fn peer_means(&self, change: &Change<'a>, quantity: impl Fn(&Usage) -> f64) -> [f64; 2] {
        [0, 1].map(|phase| {
            let (peers, phase) = (change.peers[phase].iter(), &self.phases[phase]);
            let weight = peers.map(|place| phase.requests[*place].weight).sum();
            ratio(phase.mean(&change.part, &quantity) * phase.weight, weight)
        })
    }

    /// Returns the score for a larger share of requests with a property.
    pub(super) fn score(&self, change: &Change<'a>, has_property: impl Fn(&Usage) -> bool) -> f64 {
        let shares = self.peer_means(change, |usage| has_property(usage).into());
        let [old, new] = [0, 1].map(|phase| {
            let trials = change.peers[phase].len() as f64;
            Share::new(shares[phase].min(1.0) * trials, trials)
        });
        dampen(new.exceeds(old))
    }

    /// Returns the 90th percentile of a quantity in the baseline; 0 for a new part.
    pub(super) fn usual(&self, change: &Change<'a>, quantity: impl Fn(&Usage) -> f64) -> f64 {
        let usages = self.phases[0].usages(&change.part).iter();
        let usages = usages.filter(|_| !change.is_new);
        weighted_quantile(usages.map(|usage| (quantity(usage), usage.weight)), 0.9)
    }

    /// Returns the request at the 97th percentile of the incident.
    pub(super) fn exemplar(&self, window: &Window) -> Option<Exemplar> {
        let requests = &self.phases[1].requests;
        let typical = self.phases[1].duration(0..requests.len(), 0.97) as i64;
        let Request { trace, root, .. } = requests.iter().find(|it| it.span.duration == typical)?;
        let bar = |it: &Segment<'_>| ExemplarSpan {
            name: format!("{}: {}", it.span.operation.service, it.span.operation.name),
            depth: it.depth,
            start_ms: it.offset as f64 / 1e3,
            duration_ms: it.span.duration as f64 / 1e3,
        };
        let mut segments = Tree::new(trace).segments(*root);
        if segments.len() > 40 {
            segments.retain(|segment| segment.span.duration >= typical / 20);
        }
        let template = |(.., id): &(_, _, u32)| window.templates.by_id.get(id);
        let templates = trace.logs.iter().filter_map(template).take(10);
        Some(Exemplar {
            trace_id: format!("{:032x}", trace.spans[*root].trace),
            spans: segments.iter().take(40).map(bar).collect(),
            logs: templates.map(|it| it.example.to_string()).collect(),
        })
    }
}
