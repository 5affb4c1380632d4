//! Changes of the traffic.

use std::collections::BTreeSet;

use super::load::{Loads, request_rate};
use super::{Context, Measure, Observation, traceql};
use crate::CauseKind::{self, *};
use crate::detect::{MIN_FACTOR, MIN_RISE};
use crate::signals::{MIN_WRITE_LOCK_WAIT, WRITE_LOCK_WAIT};
use crate::statistics::{number, ratio};
use crate::window::per_second;
use crate::{Name, Span, Tag};

/// Smallest growth of a group, relative to the growth of the other requests.
const MIN_GROWTH: f64 = 3.0;
/// Smallest share of a group in the number or in the time of all requests.
const MIN_SHARE: f64 = 0.4;

pub(super) fn observe(context: &Context<'_>) -> Vec<Observation> {
    let traces = context.traces.iter().flatten();
    let spans = traces.flat_map(|trace| &trace.spans);
    let mut services: BTreeSet<&Name> = spans.map(|span| &span.operation.service).collect();
    services.retain(|service| context.window.routes(service).next().is_some());
    let changes = services.iter().map(|service| traffic(context, service));
    changes.flatten().collect()
}

fn traffic(context: &Context<'_>, service: &Name) -> Vec<Observation> {
    let periods = [&context.rate_baseline(), &context.question.incident];
    let [before, after] = periods.map(|period| Loads::of_service(context.window, service, period));
    let total = periods.map(|period| request_rate(context.window, service, None, period));
    // One request per second is added, so that small rates cannot have a large growth.
    let growth = |[old, new]: [f64; 2]| (new.max(0.0) + 1.0) / (old.max(0.0) + 1.0);
    let calls_per_trace =
        [&before, &after].map(|loads| ratio(loads.total.requests, loads.traces).max(1.0));
    let amplification = (calls_per_trace[1] / calls_per_trace[0]).max(1.0);
    let outside = growth(total) / amplification;
    // Most requests create no jobs.
    let is_queue = |endpoint| context.window.is_queue(endpoint);
    let is_surge =
        outside >= MIN_FACTOR && !context.question.endpoint.as_ref().is_some_and(is_queue);
    let mut routes = context.window.routes(service);
    let is_own = context.is_stanchion(service) || routes.any(|(_, route)| route.is_own);
    let mut all = observation(service, None, TrafficSurge, total);
    // The capacity of another service is unknown, and so is the meaning of its attributes.
    all.is_doubtful = !is_own;
    let mut found = vec![if is_surge { all.label(0.0) } else { all }];
    for (group, load) in after.groups.iter().filter(|_| is_own) {
        let rates = [
            per_second(before.requests(group), periods[0]),
            per_second(load.requests, periods[1]),
        ];
        let relative = growth(rates) / growth([total[0] - rates[0], total[1] - rates[1]]).max(1.0);
        let share_of_requests = ratio(load.requests, after.total.requests);
        let share = share_of_requests.max(ratio(load.time, after.total.time));
        // A proxy, or the only client, carries every surge without being its cause.
        let was_dominant = ratio(rates[0], total[0]) > 0.8;
        let is_surge = relative >= MIN_GROWTH
            && share >= MIN_SHARE
            && !was_dominant
            && amplification < MIN_RISE;
        // A client that only has a new identity, as when its key cannot be checked, adds no
        // requests.
        let is_additional = total[1] - total[0] >= (rates[1] - rates[0]) / 4.0;
        let kind = match group.0 {
            Tag::Client if is_surge && is_additional => GreedyClient,
            Tag::Sku if is_surge => HotSku,
            Tag::Feature if is_surge => ExpensiveFeature,
            _ => continue,
        };
        let mut seen = observation(service, Some(group), kind, rates);
        // A client that only waits for somebody else's lock has most of the time too.
        seen.is_doubtful = share_of_requests < MIN_SHARE
            && context.level(service, WRITE_LOCK_WAIT) >= MIN_WRITE_LOCK_WAIT;
        found.push(seen.label(0.0));
    }
    found
}

fn observation(
    service: &Name,
    group: Option<&(Tag, Name)>,
    kind: CauseKind,
    rates: [f64; 2],
) -> Observation {
    let [old, new] = rates.map(number);
    let (with, filter) = group.map_or_else(Default::default, |(tag, value)| {
        let (key, value) = tag.pair(value);
        let filter = format!(" && .{key} = {}", Name::from(value).quoted());
        (format!(" with {key} {value}"), filter)
    });
    let text = format!("Requests to {service}{with}: {old} per second before, {new} after.");
    let query = traceql(service, &format!("kind = server{filter}")) + " | rate()";
    Observation {
        subject: group.map(|(_, value)| value.clone()).unwrap_or_default(),
        measure: Some(Measure::Requests(service.clone(), group.cloned())),
        ..Observation::new(service, kind, text, query)
    }
}

/// Returns the feature that at least 80 % of the slow requests have, and at most 20 % of the other
/// requests to the endpoint.
pub(crate) fn slow_feature(context: &Context<'_>) -> Option<Name> {
    let question = context.question;
    let traces = &context.traces[1];
    let endpoint = question.endpoint.as_ref()?;
    let [old, new] = context
        .window
        .latencies(endpoint, question)
        .map(|sketch| sketch.p95());
    let is_slow = |span: &Span| span.duration as f64 > (old * new).sqrt();
    let [slow, fast] = [true, false].map(|wanted| {
        Loads::new(traces, |span| {
            span.operation == *endpoint && is_slow(span) == wanted
        })
    });
    let is_typical = |group: &&&(Tag, Name)| {
        group.0 == Tag::Feature
            && slow.requests(group) >= 0.8 * slow.total.requests
            && fast.requests(group) < 0.2 * fast.total.requests
    };
    Some(slow.groups.keys().find(is_typical)?.1.clone())
}
