//! Range queries for the metrics that the runbook knows, and their results. The caller sends the
//! requests.

mod expression;
mod shown;

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::conventions::{Quantity, SERVICE_GRAPH, scale};
use crate::signals::Formula::{Gauge, Mean, Rate};
use crate::signals::{SIGNALS, Signal};
use crate::{Micros, Name, Point, SeriesKey, Value};
use expression::{Expression, Scope};
pub(crate) use shown::query_of_service;

/// Labels that name the service of a process and of a container, and their instances. The first one
/// that exists counts.
const SERVICE: [&str; 3] = ["service_name", "exported_job", "job"];
const CONTAINER: [&str; 3] = ["container", "k8s_container_name", "name"];
const INSTANCE: [&str; 5] = [
    "service_instance_id",
    "exported_instance",
    "pod",
    "k8s_pod_name",
    "instance",
];
/// Labels with the method and the route of a request.
const METHOD: [&str; 3] = ["http_request_method", "http_method", "method"];
const ROUTE: [&str; 5] = ["http_route", "route", "uri", "handler", "rpc_method"];
/// Suffixes of the units that need a conversion.
const UNITS: [(&str, &str); 4] = [
    ("_milliseconds", "ms"),
    ("_microseconds", "us"),
    ("_nanoseconds", "ns"),
    ("_percent", "%"),
];
/// Histograms of requests in common client libraries and in Micrometer.
const REQUESTS: [&str; 2] = [
    "http_request_duration_seconds",
    "http_server_requests_seconds",
];
/// Histogram of the requests that Stanchion admits, and its routes whose duration is latency for
/// users.
const OWN_REQUESTS: &str = "stanchion_http_request_duration_seconds";
const OWN_ROUTES: &str = concat!(
    r#"route!~".*/(claim|import|export|images)|/(healthz|readyz|metrics)"#,
    r#"|/v1/(changes|alerts|drill|incidents|keys|mitigation|overview|switches).*""#
);
/// Metrics of the service graph, as the OpenTelemetry Collector and Tempo derive them from traces.
const GRAPH_FAILURES: &str = "traces_service_graph_request_failed_total";
const GRAPH_DURATION: &str = "traces_service_graph_request_server_seconds";
/// Names of the series that describe the requests of a service.
const LATENCY: &str = "latency_seconds";
const TRAFFIC: &str = "requests_per_second";
const ERRORS: &str = "error_ratio";

/// A range query.
#[derive(Clone, Debug)]
pub struct Query {
    /// Name of the series in the window.
    pub metric: Name,
    expression: Expression,
    /// Label matcher for all metrics of the expression; may be empty.
    matcher: &'static str,
    split: Split,
    /// Factor that converts the values to seconds, bytes or shares.
    factor: f64,
}

/// Meaning of one series in the result of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Split {
    Process,
    /// A value of a label in a process.
    Label(&'static str),
    /// A route of a process.
    Route,
    /// An edge of the service graph.
    Call,
    /// A callee in the service graph.
    Callee,
}

/// One series in the result of a range query.
#[derive(Debug, Deserialize)]
pub struct RangeSeries {
    metric: BTreeMap<String, String>,
    #[serde(default)]
    values: Vec<(f64, String)>,
}

/// The results of all queries.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Points of all series.
    pub points: Vec<Point>,
    /// Query of each series, for [`Window::queries`](crate::Window::queries).
    pub queries: BTreeMap<SeriesKey, String>,
}

/// Returns the queries for the known metrics among all names of a Prometheus server. Add their
/// results in this order.
pub fn queries(names: &BTreeSet<String>) -> Vec<Query> {
    let exists = |name: &str| names.contains(name) || names.contains(&format!("{name}_sum"));
    let signals = SIGNALS.iter().filter(|signal| exists(signal.parts().0));
    let mut queries: Vec<_> = signals.map(of_signal).collect();
    if exists(OWN_REQUESTS) {
        let mut own = of_requests(OWN_REQUESTS, 1.0);
        own[2].expression = Expression::OwnErrors(
            "stanchion_http_requests_total",
            format!("{OWN_REQUESTS}_count"),
        );
        queries.extend(own.map(|query| Query {
            matcher: OWN_ROUTES,
            ..query
        }));
    }
    // Other characters would need quotes in PromQL.
    let is_plain = |name: &&String| name.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_');
    for name in names.iter().filter(is_plain) {
        // The sum represents a histogram or a summary.
        let whole = ["_count", "_bucket", "_created"]
            .iter()
            .find_map(|end| name.strip_suffix(end));
        if !names.contains(&format!("{}_sum", whole.unwrap_or(name))) {
            queries.extend(of_convention(name));
        }
    }
    if exists(SERVICE_GRAPH) {
        let requests = Expression::Of(Rate, SERVICE_GRAPH.to_owned());
        queries.extend([
            Query::new(SERVICE_GRAPH, requests.clone(), Split::Call),
            Query::new(
                LATENCY,
                Expression::Of(Mean, GRAPH_DURATION.to_owned()),
                Split::Callee,
            ),
            Query::new(TRAFFIC, requests, Split::Callee),
            Query::new(
                ERRORS,
                Expression::RatePer(GRAPH_FAILURES, SERVICE_GRAPH),
                Split::Callee,
            ),
        ]);
    }
    queries
}

fn of_signal(signal: &Signal) -> Query {
    let (metric, matcher) = signal.parts();
    let expression = Expression::Of(signal.formula, metric.to_owned());
    let split = match signal.by {
        "" => Split::Process,
        label => Split::Label(label),
    };
    Query {
        matcher,
        ..Query::new(signal.name, expression, split)
    }
}

/// Returns the latency, the traffic and the errors of a histogram of requests. One slow route would
/// vanish in the mean of all.
fn of_requests(histogram: &str, factor: f64) -> [Query; 3] {
    let mean = Expression::Of(Mean, histogram.to_owned());
    let count = format!("{histogram}_count");
    [
        Query {
            factor,
            ..Query::new(LATENCY, mean, Split::Route)
        },
        Query::new(TRAFFIC, Expression::Of(Rate, count.clone()), Split::Route),
        Query::new(ERRORS, Expression::ServerErrors(count), Split::Process),
    ]
}

fn of_convention(name: &str) -> Vec<Query> {
    let histogram = name.strip_suffix("_sum");
    let counter = name.strip_suffix("_total");
    let stem = histogram.or(counter).unwrap_or(name);
    let unit = UNITS
        .iter()
        .find_map(|(end, unit)| Some((stem.strip_suffix(end)?, *unit)));
    let (stem, unit) = unit.unwrap_or((stem, ""));
    let factor = scale(stem, unit);
    let is_of_server = stem.starts_with("http_") || stem.starts_with("rpc_");
    let expression = match (Quantity::of(stem), histogram) {
        (None, Some(base)) if REQUESTS.contains(&base) => return of_requests(base, 1.0).into(),
        (Some(Quantity::Latency), Some(base)) if is_of_server => {
            return of_requests(base, factor).into();
        }
        // The metrics of a host belong to no service, and only the statuses of requests are known
        // to be errors.
        (None | Some(Quantity::HostCpu | Quantity::Outcomes), _) => return Vec::new(),
        (Some(quantity), Some(base)) if quantity != Quantity::Pauses => {
            Expression::Of(Mean, base.to_owned())
        }
        _ if histogram.or(counter).is_some() => Expression::Of(Rate, name.to_owned()),
        _ => Expression::Of(Gauge, name.to_owned()),
    };
    vec![Query {
        factor,
        ..Query::new(stem, expression, Split::Process)
    }]
}

/// Removes the namespace from a `job` that was translated from OpenTelemetry.
pub fn service_of_job(job: &str) -> Name {
    job.rsplit('/').next().unwrap_or(job).into()
}

impl Query {
    fn new(metric: &str, expression: Expression, split: Split) -> Self {
        Self {
            metric: metric.into(),
            expression,
            matcher: "",
            split,
            factor: 1.0,
        }
    }

    /// Returns the expression in PromQL.
    pub fn promql(&self) -> String {
        let process = |more: &[&'static str]| [&SERVICE[..], &CONTAINER, &INSTANCE, more].concat();
        let by = &match self.split {
            Split::Process => process(&[]),
            Split::Label(label) => process(&[label]),
            Split::Route => process(&[&METHOD[..], &ROUTE].concat()),
            Split::Call => vec!["client", "server"],
            Split::Callee => vec!["server"],
        };
        Scope {
            matchers: self.matcher,
            by,
        }
        .promql(&self.expression)
    }

    /// Returns the expression for one series of the result.
    fn promql_of(&self, series: &RangeSeries) -> String {
        let matcher = |(label, value): (&String, &String)| {
            format!("{label}={}", serde_json::Value::from(value.as_str()))
        };
        let mut matchers: Vec<_> = series.metric.iter().map(matcher).collect();
        if !self.matcher.is_empty() && self.split != Split::Route {
            matchers.push(self.matcher.to_owned());
        }
        Scope {
            matchers: &matchers.join(","),
            by: &[],
        }
        .promql(&self.expression)
    }

    /// Returns the key of a series; `None` if it belongs to no service, as the total of a pod or a
    /// node does.
    fn key(&self, series: &RangeSeries) -> Option<SeriesKey> {
        let label = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| series.metric.get(*name))
                .map(String::as_str)
        };
        let is_container = self.metric.starts_with("container_") || self.metric.starts_with("k8s_");
        let service = match self.split {
            Split::Call => label(&["client"]),
            Split::Callee => label(&["server"]),
            _ if is_container => label(&CONTAINER[..2])
                .or(label(&SERVICE[..1]))
                .or(label(&CONTAINER[2..]).filter(|_| label(&["pod"]).is_none())),
            _ => label(&SERVICE),
        };
        let labels = match self.split {
            Split::Label(name) => label(&[name]).unwrap_or_default().into(),
            Split::Route => format!(
                "{} {}",
                label(&METHOD).unwrap_or_default(),
                label(&ROUTE).unwrap_or_default()
            )
            .into(),
            Split::Call => service_of_job(label(&["server"])?),
            Split::Process | Split::Callee => Name::default(),
        };
        Some(SeriesKey {
            service: service_of_job(service.filter(|service| *service != "POD")?),
            metric: self.metric.clone(),
            labels,
            instance: label(&INSTANCE).unwrap_or_default().into(),
        })
    }
}

impl Metrics {
    /// Adds the result of a query, with at most `max_points` of each series.
    pub fn add(&mut self, query: &Query, result: &[RangeSeries], max_points: usize) {
        let same = self.queries.keys().filter(|key| key.metric == query.metric);
        let measured: BTreeSet<_> = same.map(|key| key.service.clone()).collect();
        for series in result {
            // The service graph counts only sampled requests, so a service's own metrics are
            // better.
            let is_new = |key: &SeriesKey| {
                !(self.queries.contains_key(key)
                    || (query.split == Split::Callee && measured.contains(&key.service)))
            };
            let Some(key) = query.key(series).filter(is_new) else {
                continue;
            };
            let point = |(seconds, text): &(f64, String)| {
                // A mean of no events is not a number.
                let value = text.parse::<f64>().ok().filter(|value| value.is_finite())?;
                Some(Point {
                    key: key.clone(),
                    at: (seconds.clamp(0.0, 3.2e10) * 1e6) as Micros,
                    value: Value::Gauge(value * query.factor),
                })
            };
            let points: Vec<_> = series
                .values
                .iter()
                .filter_map(point)
                .take(max_points)
                .collect();
            // Most routes of a server have no requests.
            let is_used =
                |point: &Point| query.split != Split::Route || point.value != Value::Gauge(0.0);
            if points.iter().any(is_used) {
                self.points.extend(points);
                self.queries.insert(key, query.promql_of(series));
            }
        }
    }
}
