//! The time budget: splits the requests before and after the onset into the parts of their critical
//! paths, and finds the parts with a lasting symptom.

use foldhash::{HashMap, HashSet};

use super::critical_path::{Segment, Tree};
use super::lasting::{MIN_SEARCHED_LIKELIHOOD, Rise, Sample, mean, rise};
use crate::detect::{FAILURE_COST, MIN_CLIENT_ERRORS, MIN_ERRORS, MIN_RISE};
use crate::statistics::{Share, median, ratio, weighted_quantile};
use crate::window::Trace;
use crate::{Name, Operation, Outcome, Period, Question, Span, SpanKind, Tag, Window};

/// Smallest increase that makes one call slow, in microseconds.
pub(super) const MIN_SLOWDOWN: f64 = 2_000.0;
/// Smallest increase of the calls per request.
const MIN_CALLS: f64 = 0.25;
/// Smallest number of calls per request that must be on the critical path.
const MIN_CRITICAL: f64 = 0.05;
/// Added time that a user notices in the fastest and in the slowest requests, in microseconds.
/// Between them, it is half the duration.
pub(super) const NOTICEABLE: [f64; 2] = [20_000.0, 100_000.0];
/// Largest number of parts that are compared, because each comparison visits all requests.
const MAX_PARTS: usize = 200;

/// Whether a span counts as a request. The second argument says whether it is a root of its trace.
pub(super) type IsRequest<'a> = &'a dyn Fn(&Span, bool) -> bool;

/// Service that a call to an address usually reaches; `None` if there are several.
type Callees<'a> = HashMap<(&'a Operation, Option<&'a Name>), Option<&'a Name>>;

/// Use of the time in a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Role {
    /// The span itself, without its children.
    Own,
    /// Gap between a client span and the server span of its callee.
    Gap,
    /// Pause between a failed call and its retry.
    Pause,
    /// A failure that starts in this span, with the time that it took.
    Failed,
    /// A response with a 4xx status.
    Refused,
    /// A failed call without spans of the callee.
    Unreached,
    /// A call that has failed although the callee succeeded, as after a timeout.
    Abandoned,
}

impl Role {
    pub(super) fn is_failure(self) -> bool {
        self >= Self::Failed
    }

    /// Returns the role of a span in which a failure starts.
    fn of_failure(segment: &Segment<'_>) -> Self {
        let span = segment.span;
        match segment.callee {
            _ if span.outcome == Outcome::ClientError => Self::Refused,
            _ if span.kind != SpanKind::Dependency => Self::Failed,
            Some(_) => Self::Abandoned,
            None => Self::Unreached,
        }
    }
}

/// A part of the critical path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Part<'a> {
    pub(super) operation: &'a Operation,
    pub(super) kind: SpanKind,
    pub(super) role: Role,
    /// Service that this span calls, also if its spans are missing.
    pub(super) callee: Option<&'a Name>,
}

impl Part<'_> {
    /// Whether this is a successful call that lacks the usual spans of its callee.
    pub(super) fn is_untraced(&self) -> bool {
        self.role == Role::Own && self.callee.is_some()
    }
}

/// Use of a part by one request.
#[derive(Clone, Copy, Default)]
struct Usage {
    /// Index in [`Phase::requests`].
    request: usize,
    /// Time on the critical path, and the time whether or not the request waited for it.
    time: f64,
    own: f64,
    /// Largest number of parallel calls below the part.
    width: f64,
    /// Duration of the calls, including their children.
    duration: f64,
    calls: f64,
    /// Number of calls without an error. Retries are no additional work of the caller.
    successes: f64,
}

impl Usage {
    fn per_call(&self) -> f64 {
        self.own / self.calls
    }
}

pub(super) struct Request<'a> {
    pub(super) span: &'a Span,
    pub(super) trace: &'a Trace,
    pub(super) weight: f64,
    /// Spans in which a failure starts.
    pub(super) failures: Vec<&'a Span>,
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
    /// Collects the requests that end in a period. Their own clocks decide, because those of their
    /// callees can differ.
    fn new(
        traces: &[&'a Trace],
        period: &Period,
        matches: IsRequest<'_>,
        callees: &mut Callees<'a>,
    ) -> Self {
        let mut phase = Self::default();
        let is_request =
            |span: &Span, is_root| period.contains(&span.end()) && matches(span, is_root);
        for trace in traces
            .iter()
            .filter(|trace| trace.spans.iter().any(|span| is_request(span, true)))
        {
            let tree = Tree::new(trace);
            let spans = trace.spans.iter().enumerate();
            for (root, span) in spans
                .filter(|(index, span)| is_request(span, tree.roots.binary_search(index).is_ok()))
            {
                let weight = trace.weight * f64::from(span.weight);
                phase.damaged.count(tree.is_damaged, 1.0);
                phase.weight += weight;
                phase.requests.push(Request {
                    span,
                    trace,
                    weight,
                    failures: Vec::new(),
                });
                tree.segments(root)
                    .iter()
                    .for_each(|segment| phase.add(segment, callees));
            }
        }
        phase
    }

    fn add(&mut self, segment: &Segment<'a>, callees: &mut Callees<'a>) {
        let span = segment.span;
        let request = self.requests.len() - 1;
        let target = (&span.operation, span.tag(Tag::Peer));
        let mut callee = segment.callee.map(|callee| &callee.operation.service);
        if callee.is_some() {
            let usual = callees.entry(target).or_insert(callee);
            usual.take_if(|usual| Some(*usual) != callee);
        } else if span.kind == SpanKind::Dependency {
            callee = callees.get(&target).copied().flatten();
        }
        let mut add = |role, time, duration| {
            let part = Part {
                operation: &span.operation,
                kind: span.kind,
                role,
                callee,
            };
            let usages = self.parts.entry(part).or_default();
            let earlier = usages.pop_if(|usage| usage.request == request);
            let mut usage = earlier.unwrap_or_default();
            usage.request = request;
            usage.time += time;
            usage.own += match role {
                Role::Pause => time,
                _ => segment.own,
            };
            usage.width = usage.width.max(segment.width);
            usage.duration += duration;
            usage.calls += 1.0;
            usage.successes += f64::from(role == Role::Pause || !span.has_error());
            usages.push(usage);
        };
        let duration = span.duration as f64;
        if segment.callee.is_some() {
            add(Role::Gap, segment.time, duration);
        } else if !segment.is_first_failure && span.kind != SpanKind::Idle {
            add(Role::Own, segment.time, duration);
        }
        if segment.is_first_failure {
            let time = segment.callee.map_or(segment.time, |_| 0.0);
            add(Role::of_failure(segment), time, duration);
            self.requests[request].failures.push(span);
        }
        if segment.pause > 0.0 {
            add(Role::Pause, segment.pause, segment.pause);
        }
    }

    fn usages(&self, part: &Part<'a>) -> &[Usage] {
        self.parts.get(part).map_or(&[], Vec::as_slice)
    }

    /// Returns the sum of a quantity in a part, divided by the number of all requests.
    fn mean(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> f64 {
        let weighted = |usage: &Usage| self.requests[usage.request].weight * quantity(usage);
        ratio(self.usages(part).iter().map(weighted).sum(), self.weight)
    }

    /// Returns the median of a quantity among the requests that use a part.
    fn median(&self, part: &Part<'a>, quantity: fn(&Usage) -> f64) -> f64 {
        median(&self.usages(part).iter().map(quantity).collect::<Vec<_>>())
    }

    fn sample(&self, request: usize, value: f64) -> Sample {
        let Request { span, weight, .. } = self.requests[request];
        let at = span.end();
        Sample { at, value, weight }
    }

    /// Samples the requests that use a part.
    fn of_users(&self, part: &Part<'a>, quantity: impl Fn(&Usage) -> f64) -> Vec<Sample> {
        let usages = self.usages(part).iter();
        usages
            .map(|usage| self.sample(usage.request, quantity(usage)))
            .collect()
    }

    /// Samples some requests. Those that do not use the part have the value 0.
    fn of_peers(
        &self,
        peers: &[usize],
        part: &Part<'a>,
        quantity: fn(&Usage) -> f64,
    ) -> Vec<Sample> {
        let mut usages = self.usages(part).iter().peekable();
        let sample = |request: &usize| {
            while usages.next_if(|usage| usage.request < *request).is_some() {}
            let usage = usages.next_if(|usage| usage.request == *request);
            self.sample(*request, usage.map_or(0.0, quantity))
        };
        peers.iter().map(sample).collect()
    }

    fn durations(&self, requests: &[usize]) -> Vec<Sample> {
        let sample =
            |request: &usize| self.sample(*request, self.requests[*request].span.duration as f64);
        requests.iter().map(sample).collect()
    }
}

/// Returns the mean time of an operation on the critical path of a request, in milliseconds.
pub(super) fn time_per_request(window: &Window, operation: &Operation, period: &Period) -> f64 {
    let mut traces = window.traces.within(period);
    traces.retain(|trace| trace.spans.iter().any(|span| span.operation == *operation));
    let is_request = |span: &Span, is_root| is_root && span.outcome != Outcome::Rejection;
    let phase = Phase::new(&traces, period, &is_request, &mut Callees::default());
    let parts = phase
        .parts
        .keys()
        .filter(|part| part.operation == operation);
    parts
        .map(|part| phase.mean(part, |usage| usage.time))
        .sum::<f64>()
        / 1e3
}

/// The way in which a part has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// Each call takes longer.
    Slower,
    /// Requests make more calls.
    More,
    /// Fewer calls run in parallel.
    Serial,
    /// More requests fail.
    Failing,
}

/// A lasting symptom of a part.
pub(super) struct Change<'a> {
    pub(super) part: Part<'a>,
    pub(super) way: Way,
    /// Duration of a call, calls per request, parallel calls or share of failed requests, in the
    /// baseline and in the incident.
    pub(super) means: [f64; 2],
    /// Added time of a request that uses the part, in microseconds. A failure counts as
    /// [`FAILURE_COST`].
    pub(super) delay: f64,
    /// The same as a mean of all requests.
    pub(super) harm: f64,
    pub(super) likelihood: f64,
    /// Whether the delay is large enough for a user to notice.
    pub(super) is_noticeable: bool,
    /// Requests of the incident that have the symptom, in ascending order.
    pub(super) affected: Vec<usize>,
}

/// Added time of a request in one service, in microseconds.
#[derive(Clone, Copy, Default)]
pub(super) struct Split {
    /// Self time, waits, and gaps before and after the server spans.
    pub(super) inside: f64,
    /// The part of `inside` that requests spend in queues and pools.
    pub(super) queued: f64,
    /// Statements and calls.
    pub(super) outside: f64,
}

pub(super) struct Budget<'a> {
    pub(super) phases: [Phase<'a>; 2],
    /// Lasting symptoms, the most harmful first.
    pub(super) changes: Vec<Change<'a>>,
}

impl<'a> Budget<'a> {
    pub(super) fn new(
        traces: &[&'a Trace],
        question: &Question,
        is_request: IsRequest<'_>,
    ) -> Self {
        let callees = &mut Callees::default();
        let phases = question
            .periods()
            .map(|period| Phase::new(traces, period, is_request, callees));
        let mut parts: Vec<_> = phases[1].parts.keys().copied().collect();
        parts.sort_by_cached_key(|part| {
            let cost =
                |usage: &Usage| usage.time + FAILURE_COST * f64::from(part.role.is_failure());
            (-phases[1].mean(part, cost) as i64, *part)
        });
        let mut budget = Self {
            phases,
            changes: Vec::new(),
        };
        let parts = parts.into_iter().take(MAX_PARTS);
        let mut changes: Vec<_> = parts
            .flat_map(|part| budget.changes_of(part))
            .flatten()
            .collect();
        changes
            .retain(|change| !question.is_searched || change.likelihood >= MIN_SEARCHED_LIKELIHOOD);
        changes.sort_by(|one, other| other.harm.total_cmp(&one.harm));
        // Everything below an additional call also runs more often. The time of the call includes
        // it.
        let more = changes
            .iter()
            .filter(|change| change.way == Way::More && change.part.role == Role::Gap);
        let more = more.filter(|change| change.part.callee != Some(&change.part.operation.service));
        let callees: HashSet<_> = more.filter_map(|change| change.part.callee).collect();
        changes.retain(|change| {
            change.way != Way::More || !callees.contains(&change.part.operation.service)
        });
        budget.changes = changes;
        budget
    }

    fn changes_of(&self, part: Part<'a>) -> [Option<Change<'a>>; 3] {
        // The mix of requests varies, so a part is compared among the requests to the endpoints
        // that use it.
        let [old, new] = &self.phases;
        let endpoint = |usage: &Usage| &new.requests[usage.request].span.operation;
        let mut endpoints: HashSet<_> = new.usages(&part).iter().map(endpoint).collect();
        let peers = |phase: &Phase<'_>, endpoints: &HashSet<&Operation>| {
            let is_peer =
                |request: &usize| endpoints.contains(&phase.requests[*request].span.operation);
            (0..phase.requests.len())
                .filter(is_peer)
                .collect::<Vec<_>>()
        };
        let before = peers(old, &endpoints);
        endpoints = before
            .iter()
            .map(|request| &old.requests[*request].span.operation)
            .collect();
        let peers = [before, peers(new, &endpoints)];
        if part.role.is_failure() {
            [self.failing(part, &peers), None, None]
        } else {
            [Self::slower, Self::more, Self::serial].map(|test| test(self, part, &peers))
        }
    }

    fn slower(&self, part: Part<'a>, peers: &[Vec<usize>; 2]) -> Option<Change<'a>> {
        let [old, new] = &self.phases;
        let before = if part.is_untraced() {
            let role = Role::Gap;
            old.of_users(&Part { role, ..part }, |usage| usage.duration / usage.calls)
        } else {
            old.of_users(&part, Usage::per_call)
        };
        let after = new.of_users(&part, Usage::per_call);
        let rise = rise(&[before, after], MIN_SLOWDOWN)?;
        // Six parallel calls delay a request only once.
        let time = new.mean(&part, |usage| usage.time);
        let critical = ratio(time, new.mean(&part, |usage| usage.own));
        let calls = critical * mean(&new.of_users(&part, |usage| usage.calls));
        let is_slow = |usage: &Usage| usage.per_call() > rise.usual + rise.excess / 2.0;
        (calls >= MIN_CRITICAL)
            .then(|| self.change(part, Way::Slower, &rise, calls, peers, is_slow))
    }

    fn serial(&self, part: Part<'a>, peers: &[Vec<usize>; 2]) -> Option<Change<'a>> {
        let phases = self.phases.each_ref();
        let sample =
            |quantity: fn(&Usage) -> f64| phases.map(|phase| phase.of_users(&part, quantity));
        // A span that fails early also has fewer calls in progress.
        let mut narrower = rise(&sample(|usage| usage.successes.min(1.0) / usage.width), 0.0)?;
        let longer = rise(&sample(|usage| usage.duration - usage.own), MIN_SLOWDOWN)?;
        narrower.means = sample(|usage| usage.width).map(|samples| mean(&samples));
        // Half as many parallel calls can at most double the time.
        let cost = (longer.excess / narrower.excess).min(ratio(longer.usual, narrower.usual));
        let is_serial = |usage: &Usage| usage.width * MIN_RISE <= narrower.means[0];
        let change = self.change(part, Way::Serial, &narrower, cost, peers, is_serial);
        (!change.affected.is_empty()).then_some(change)
    }

    fn more(&self, part: Part<'a>, peers: &[Vec<usize>; 2]) -> Option<Change<'a>> {
        if (part.kind == SpanKind::Request && part.role == Role::Own) || part.is_untraced() {
            return None;
        }
        let calls = [0, 1].map(|phase| {
            self.phases[phase].of_peers(&peers[phase], &part, |usage| usage.successes)
        });
        let more = rise(&calls, MIN_CALLS)?;
        // A call that only replaces another one, as after a deployment, costs nothing.
        rise(
            &[0, 1].map(|phase| self.phases[phase].durations(&peers[phase])),
            MIN_SLOWDOWN,
        )?;
        let cost = self.phases[1].median(&part, |usage| usage.duration / usage.calls);
        let is_more = |usage: &Usage| usage.successes > MIN_RISE * more.usual;
        Some(self.change(part, Way::More, &more, cost, peers, is_more))
    }

    fn failing(&self, part: Part<'a>, peers: &[Vec<usize>; 2]) -> Option<Change<'a>> {
        let margin = match part.role {
            Role::Refused => MIN_CLIENT_ERRORS,
            _ => MIN_ERRORS / 2.0,
        };
        let failures =
            [0, 1].map(|phase| self.phases[phase].of_peers(&peers[phase], &part, |_| 1.0));
        let rise = rise(&failures, margin).filter(|rise| rise.excess >= margin)?;
        let cost = FAILURE_COST + self.phases[1].median(&part, |usage| usage.time);
        Some(self.change(part, Way::Failing, &rise, cost, peers, |_| true))
    }

    /// `cost` is the time that a request loses if the risen value grows by 1.
    fn change(
        &self,
        part: Part<'a>,
        way: Way,
        rise: &Rise,
        cost: f64,
        peers: &[Vec<usize>; 2],
        is_affected: impl Fn(&Usage) -> bool,
    ) -> Change<'a> {
        let [old, new] = &self.phases;
        let delay = rise.excess * cost;
        let durations = old.durations(&peers[0]).into_iter();
        let usual = weighted_quantile(
            durations
                .map(|sample| (sample.value, sample.weight))
                .collect(),
            0.5,
        );
        let affected = new.usages(&part).iter().filter(|usage| is_affected(usage));
        Change {
            part,
            way,
            means: rise.means,
            delay,
            harm: delay * ratio(rise.weight, new.weight),
            likelihood: rise.likelihood,
            is_noticeable: delay >= (usual / 2.0).clamp(NOTICEABLE[0], NOTICEABLE[1]),
            affected: affected.map(|usage| usage.request).collect(),
        }
    }

    /// Lists the pairs of caller and callee.
    pub(super) fn calls(&self) -> impl Iterator<Item = (&'a Name, &'a Name)> {
        let parts = self.phases.iter().flat_map(|phase| phase.parts.keys());
        parts.filter_map(|part| Some((&part.operation.service, part.callee?)))
    }

    /// Returns the harm of all lasting symptoms.
    pub(super) fn harm(&self) -> f64 {
        self.changes.iter().map(|change| change.harm).sum()
    }

    /// Returns the sum of that harm for all requests of the incident.
    pub(super) fn total_harm(&self) -> f64 {
        self.harm() * self.phases[1].weight
    }

    /// Returns the added time in a service; `None` if it has none.
    pub(super) fn split(&self, service: &Name) -> Option<Split> {
        let mut split = Split::default();
        for Change { part, delay, .. } in &self.changes {
            let is_own = part.operation.service == *service;
            let is_call = matches!(part.kind, SpanKind::Statement | SpanKind::Dependency);
            match part.role {
                _ if part.kind == SpanKind::JobWait => {}
                Role::Gap if is_own || part.callee == Some(service) => split.inside += delay,
                Role::Own if is_own && !is_call => {
                    split.inside += delay;
                    if matches!(part.kind, SpanKind::QueueWait | SpanKind::PoolWait) {
                        split.queued += delay;
                    }
                }
                Role::Own | Role::Failed if is_own => split.outside += delay,
                _ => {}
            }
        }
        (split.inside + split.outside > 0.0).then_some(split)
    }
}
