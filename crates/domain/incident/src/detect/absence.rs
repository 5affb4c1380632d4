//! Requests and messages that have stopped. Lost telemetry looks the same, so each test needs a
//! second sign.

use std::collections::BTreeSet;

use super::{MIN_DURATION, MIN_LIKELIHOOD, MIN_POINTS, MIN_REQUESTS};
use crate::statistics::Share;
use crate::window::{Endpoint, SLOT, Trace, within};
use crate::{Micros, Name, Operation, Period, Question, SECOND, Span, SpanKind, Window};

/// Length of the periods before and after the last request in which calls are compared.
const COMPARED: Micros = 60 * SECOND;
/// Longest wait for the spans of the callers.
const MAX_WAIT: Micros = 600 * SECOND;

/// Largest share of its usual rate that an endpoint has after a drop.
pub(super) const DROP: f64 = 0.2;

/// Returns a question about a queue whose consumer has stalled, or about a route that has lost its
/// traffic.
pub(super) fn of(
    window: &Window,
    operation: &Operation,
    endpoint: &Endpoint,
    period: &Period,
) -> Option<Question> {
    let onset = match &endpoint.publisher {
        Some(publisher) => stall(window, endpoint, publisher, period)?,
        // The traffic of Stanchion itself comes from the shop, whose own routes show a drop.
        None if endpoint.is_entry && !endpoint.is_own => drop(window, operation, period)?,
        None => return None,
    };
    Some(question(operation, period, onset))
}

fn question(endpoint: &Operation, period: &Period, onset: Micros) -> Question {
    Question {
        endpoint: Some(endpoint.clone()),
        baseline: period.start.max(onset - COMPARED)..onset,
        incident: onset..period.end,
        is_searched: false,
    }
}

/// Returns the time since which a steady queue has delivered nothing, although its publisher goes
/// on.
fn stall(
    window: &Window,
    queue: &Endpoint,
    publisher: &Operation,
    period: &Period,
) -> Option<Micros> {
    let onset = within(&queue.slots, period).next_back()?.0 + SLOT;
    // A consumer that runs once a minute is often quiet for longer.
    let is_steady = within(&queue.slots, &(onset - COMPARED..onset)).count() >= MIN_POINTS;
    if !is_steady || !(MIN_DURATION..MAX_WAIT).contains(&(period.end - onset)) {
        return None;
    }
    let traces = window.traces.within(&(onset..period.end));
    let is_published =
        |span: &Span| span.operation == *publisher && span.start >= onset && !span.has_failed();
    let published = traces
        .iter()
        .filter(|trace| trace.spans.iter().any(is_published));
    (published.map(|trace| trace.weight).sum::<f64>() >= MIN_REQUESTS).then_some(onset)
}

/// Returns the time at which a route has lost most of its requests, if it had them since the start
/// of its service's telemetry. A batch job that calls a route for a while therefore does not count.
fn drop(window: &Window, route: &Operation, period: &Period) -> Option<Micros> {
    const STEP: Micros = MIN_DURATION / 2;
    let count = |start: Micros| window.latency(route, &(start..start + STEP)).total();
    let onset = period.end - MIN_DURATION;
    let usual = count(onset - 2 * STEP).midpoint(count(onset - 3 * STEP));
    if usual < MIN_REQUESTS || count(onset).max(count(onset + STEP)) > DROP * usual {
        return None;
    }
    let routes = window.routes(&route.service);
    let first = *routes
        .filter_map(|(_, endpoint)| within(&endpoint.slots, period).next())
        .min_by_key(|&(start, _)| start)?
        .0;
    let mut earlier = (first + STEP..onset - 2 * STEP).step_by(STEP as usize);
    let is_steady =
        onset - first >= COMPARED - STEP && earlier.all(|start| count(start) > DROP * usual);
    let last = onset + STEP..period.end;
    let mut series = window
        .series
        .iter()
        .filter(|(key, _)| key.service == route.service);
    let is_reporting = window.requests(&route.service, &last).total() > 0.0
        || series.any(|(_, series)| !series.within(&last).is_empty());
    (is_steady && is_reporting).then_some(onset)
}

/// Returns a question about the busiest route of a service, if the service has fallen silent and
/// its callers fail.
///
/// Silence alone can also mean that the traffic has ended, or that the telemetry is late.
pub(crate) fn silence(window: &Window, service: &Name, period: &Period) -> Option<Question> {
    let onset = window.last_request(service, period)?;
    let baseline = period.start.max(onset - COMPARED)..onset;
    if !(MIN_DURATION..MAX_WAIT).contains(&(period.end - onset))
        || window.requests(service, &baseline).total() < MIN_REQUESTS
    {
        return None;
    }
    let before = window.traces.within(&baseline);
    let usual: BTreeSet<_> = before
        .iter()
        .flat_map(|trace| calls_to(trace, service))
        .collect();
    // Calls must still fail in the second half, because a restart is not an outage.
    let later = onset + MIN_DURATION / 2..period.end.min(onset + COMPARED);
    let [old, new] = [before, window.traces.within(&later)].map(|all| failures(&all, &usual));
    let routes = window.routes(service);
    let (route, _) = routes.max_by(|(_, one), (_, other)| one.usage.total_cmp(&other.usage))?;
    (new.exceeds(old) >= MIN_LIKELIHOOD).then(|| question(route, period, onset))
}

/// Endpoint of a caller, and its client span. The name of the latter is often the same for all
/// callees.
type Call<'a> = (Option<&'a Operation>, &'a Operation);

fn call<'a>(trace: &'a Trace, client: &'a Span) -> Call<'a> {
    let requests = trace.spans.iter().filter(|span| {
        span.kind == SpanKind::Request && span.operation.service == client.operation.service
    });
    let endpoint = requests.map(|span| &span.operation).min();
    (endpoint, &client.operation)
}

/// Lists the calls of other services that have reached a service.
fn calls_to<'a>(trace: &'a Trace, service: &'a Name) -> impl Iterator<Item = Call<'a>> {
    let spans = trace.spans.iter();
    spans
        .filter(move |span| span.kind == SpanKind::Request && span.operation.service == *service)
        .filter_map(|request| trace.spans.iter().find(|span| span.id == request.parent))
        .filter(move |client| client.operation.service != *service)
        .map(|client| call(trace, client))
}

fn failures<'a>(traces: &[&'a Trace], calls: &BTreeSet<Call<'a>>) -> Share {
    let mut share = Share::default();
    for trace in traces {
        let is_call = |span: &&'a Span| {
            calls.iter().any(|(_, name)| **name == span.operation)
                && calls.contains(&call(trace, span))
        };
        for span in trace.spans.iter().filter(is_call) {
            share.count(span.has_failed(), trace.weight);
        }
    }
    share
}
