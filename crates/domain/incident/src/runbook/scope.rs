//! Affected requests, and changes of the traffic.

use std::collections::{BTreeMap, BTreeSet};

use super::{Context, Observation, Source, traceql};
use crate::statistics::{millis, number, percent, ratio};
use crate::verify::Measure;
use crate::window::{Trace, seconds};
use crate::{CauseKind, Evidence, Name, Outcome, Period, RunbookStep, Span, SpanKind, Tag, Window};

/// Smallest growth of a group, relative to the growth of the other requests.
const MIN_GROWTH: f64 = 3.0;
/// Smallest share of a group in the number or in the time of all requests.
const MIN_SHARE: f64 = 0.4;
/// Score of a deployment. It is small, because most deployments before an incident are unrelated.
const DEPLOYMENT_PRIOR: f64 = 0.5;

/// Number and total duration of requests.
#[derive(Clone, Copy, Default)]
struct Load {
    requests: f64,
    time: f64,
}

/// Load of admitted requests, in total and by tag.
#[derive(Default)]
struct Loads<'a> {
    total: Load,
    /// Number of traces, which retries and repeated calls do not increase.
    traces: f64,
    groups: BTreeMap<&'a (Tag, Name), Load>,
}

impl<'a> Loads<'a> {
    fn new(traces: &[&'a Trace], is_included: impl Fn(&Span) -> bool) -> Self {
        let mut loads = Self::default();
        for trace in traces {
            let requests = trace.spans.iter().filter(|span| {
                span.kind == SpanKind::Request && span.outcome != Outcome::Rejection
            });
            for (place, span) in requests.filter(|span| is_included(span)).enumerate() {
                let weight = trace.weight * f64::from(span.weight);
                loads.traces += if place == 0 { weight } else { 0.0 };
                let add = |load: &mut Load| {
                    load.requests += weight;
                    load.time += weight * span.duration as f64;
                };
                add(&mut loads.total);
                span.tags
                    .iter()
                    .for_each(|tag| add(loads.groups.entry(tag).or_default()));
            }
        }
        loads
    }

    fn of_service(window: &'a Window, service: &Name, period: &Period) -> Self {
        Self::new(&window.traces.within(period), |span| {
            span.operation.service == *service
        })
    }

    fn requests(&self, group: &(Tag, Name)) -> f64 {
        self.groups.get(group).map_or(0.0, |load| load.requests)
    }
}

/// Returns the admitted requests per second of a service, or of one group of its requests.
pub(crate) fn request_rate(
    window: &Window,
    service: &Name,
    group: Option<&(Tag, Name)>,
    period: &Period,
) -> f64 {
    let requests = match group {
        Some(group) => Loads::of_service(window, service, period).requests(group),
        None => window.requests(service, period).admitted(),
    };
    ratio(requests, seconds(period))
}

/// Returns the mean number of requests in progress in a service, by Little's law.
pub(super) fn concurrency(window: &Window, service: &Name, period: &Period) -> f64 {
    ratio(
        Loads::of_service(window, service, period).total.time / 1e6,
        seconds(period),
    )
}

pub(super) fn observe(context: &Context<'_>) -> Vec<Observation> {
    let spans = context
        .traces
        .iter()
        .flatten()
        .flat_map(|trace| &trace.spans);
    let services: BTreeSet<&Name> = spans.map(|span| &span.operation.service).collect();
    let services = services
        .into_iter()
        .filter(|service| context.window.routes(service).next().is_some());
    services
        .flat_map(|service| traffic(context, service))
        .collect()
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
    let surge = if outside >= 2.0 && !context.is_queue() {
        1.0 + 3.0 * outside.ln()
    } else {
        0.0
    };
    let mut found = vec![observation(
        service,
        None,
        CauseKind::TrafficSurge,
        total,
        surge,
    )];
    for (group, load) in &after.groups {
        let rates = [
            ratio(before.requests(group), seconds(periods[0])),
            ratio(load.requests, seconds(periods[1])),
        ];
        let relative = growth(rates) / growth([total[0] - rates[0], total[1] - rates[1]]).max(1.0);
        let share =
            ratio(load.requests, after.total.requests).max(ratio(load.time, after.total.time));
        // A proxy, or the only client, carries every surge without being its cause.
        let was_dominant = ratio(rates[0], total[0]) > 0.8;
        let is_surge =
            relative >= MIN_GROWTH && share >= MIN_SHARE && !was_dominant && amplification < 1.5;
        // A client that only has a new identity, as when its key cannot be checked, adds no requests.
        let is_additional = total[1] - total[0] >= (rates[1] - rates[0]) / 4.0;
        let score = 3.0 + relative.ln();
        let (kind, score) = match group.0 {
            Tag::Client if is_surge && is_additional => (CauseKind::GreedyClient, score),
            Tag::Other if is_surge && outside >= 1.5 => (CauseKind::GreedyClient, score),
            Tag::Sku if is_surge => (CauseKind::HotSku, score),
            Tag::Feature if is_surge => (CauseKind::ExpensiveFeature, score),
            Tag::Version if rates[0] == 0.0 => (CauseKind::Deployment, DEPLOYMENT_PRIOR),
            _ => continue,
        };
        found.push(observation(service, Some(group), kind, rates, score));
    }
    found
}

fn observation(
    service: &Name,
    group: Option<&(Tag, Name)>,
    kind: CauseKind,
    rates: [f64; 2],
    score: f64,
) -> Observation {
    let [old, new] = rates.map(number);
    let (with, filter) = group.map_or_else(Default::default, |(tag, value)| {
        let (key, value) = tag.pair(value);
        (
            format!(" with {key} {value}"),
            format!(" && .{key} = {}", Name::from(value).quoted()),
        )
    });
    Observation {
        step: RunbookStep::Scope,
        source: Source::Traces,
        service: service.clone(),
        kind,
        subject: group.map(|(_, value)| value.clone()).unwrap_or_default(),
        evidence: Evidence {
            text: format!("Requests to {service}{with}: {old} per second before, {new} after."),
            query: format!(
                "{{ resource.service.name = {} && kind = server{filter} }} | rate()",
                service.quoted()
            ),
            score,
        },
        measure: Some(Measure::Requests(service.clone(), group.cloned())),
        certainty: 1.0,
        is_independent: false,
    }
}

/// Returns the value of a tag that at least 80 % of the slow requests have, and at most 20 % of the other requests to the endpoint.
pub(crate) fn slow_group(context: &Context<'_>, tag: Tag) -> Option<Name> {
    let (question, traces) = (context.question, &context.traces[1]);
    let endpoint = question.endpoint.as_ref()?;
    let [old, new] = [&question.baseline, &question.incident]
        .map(|period| context.window.latency(endpoint, period).p95());
    let is_slow = |span: &Span| span.duration as f64 > (old * new).sqrt();
    let [slow, fast] = [true, false].map(|wanted| {
        Loads::new(traces, |span| {
            span.operation == *endpoint && is_slow(span) == wanted
        })
    });
    let is_typical = |group: &&&(Tag, Name)| {
        group.0 == tag
            && slow.requests(group) >= 0.8 * slow.total.requests
            && fast.requests(group) < 0.2 * fast.total.requests
    };
    slow.groups
        .keys()
        .find(is_typical)
        .map(|(_, value)| value.clone())
}

/// Describes the affected requests, and the change of the latency distribution.
pub(super) fn describe(context: &Context<'_>) -> Option<(String, Evidence)> {
    let (window, question) = (context.window, context.question);
    let endpoint = question.endpoint.as_ref()?;
    let [old, new] =
        [&question.baseline, &question.incident].map(|period| window.latency(endpoint, period));
    let slow = percent(ratio(new.slower_than(2.0 * old.p95()), new.admitted()));
    let mut affected = format!(
        "{slow} of {} take more than twice the usual p95.",
        endpoint.name
    );
    for tag in Tag::ALL {
        affected.extend(
            slow_group(context, tag)
                .map(|value| format!(" The slow requests have {} {value}.", tag.attribute())),
        );
    }
    let change = |quantile| {
        format!(
            "{} to {}",
            millis(old.quantile(quantile)),
            millis(new.quantile(quantile))
        )
    };
    let p95 =
        |buckets: String| format!("histogram_quantile(0.95, sum by (le) (rate({buckets}[1m])))");
    let query = match endpoint.name.split_once(' ') {
        _ if !context.is_stanchion(&endpoint.service) => format!(
            "{} | quantile_over_time(duration, .95)",
            traceql(endpoint, "")
        ),
        Some((method, route)) => p95(format!(
            "stanchion_http_request_duration_seconds_bucket{{method={method:?},route={route:?}}}"
        )),
        None => p95(format!(
            "stanchion_jobs_wait_seconds_bucket{{queue={:?}}}",
            &*endpoint.name
        )),
    };
    let text = format!(
        "Median {}, p95 {}, p99 {}.",
        change(0.5),
        change(0.95),
        change(0.99)
    );
    Some((
        affected,
        Evidence {
            text,
            query,
            score: 0.0,
        },
    ))
}
