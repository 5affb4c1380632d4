//! Range queries for the metrics that the runbook knows, and their results. The caller sends the requests.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::conventions::{Quantity, scale};
use crate::signals::{Formula, SIGNALS, Signal};
use crate::{Micros, Name, Point, SeriesKey, Value};

/// Labels that name the service of a process and of a container, and their instances. The first one that exists counts.
const SERVICE: [&str; 3] = ["service_name", "exported_job", "job"];
const CONTAINER: [&str; 3] = ["container", "k8s_container_name", "name"];
const INSTANCE: [&str; 5] = [
    "service_instance_id",
    "exported_instance",
    "pod",
    "k8s_pod_name",
    "instance",
];
/// Labels with the HTTP status of a request.
const STATUS: [&str; 5] = [
    "http_response_status_code",
    "http_status_code",
    "status_code",
    "status",
    "code",
];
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
/// Selects the routes of Stanchion whose duration is latency.
const ROUTES: &str =
    r#"{route!~"/v1/changes|.*/(claim|import|export|images)|/(healthz|readyz|metrics)"}"#;

/// A range query.
#[derive(Clone, Debug)]
pub struct Query {
    /// Name of the series in the window.
    pub metric: Name,
    /// Expression in PromQL.
    pub promql: String,
    /// Label that separates the series of a process; may be empty.
    by: &'static str,
    /// Factor that converts the values to seconds, bytes or shares.
    factor: f64,
}

/// One series in the result of a range query.
#[derive(Debug, Deserialize)]
pub struct RangeSeries {
    metric: BTreeMap<String, String>,
    #[serde(default)]
    values: Vec<(f64, String)>,
}

/// Returns the queries for the known metrics among all names of a Prometheus server.
pub fn queries(names: &BTreeSet<String>) -> Vec<Query> {
    let exists = |name: &str| names.contains(name) || names.contains(&format!("{name}_sum"));
    let signals = SIGNALS.iter().filter(|signal| exists(signal.parts().0));
    let mut queries: Vec<_> = signals.map(of_signal).collect();
    if exists("stanchion_http_request_duration_seconds") {
        let name = "stanchion_http_request_duration_seconds";
        queries.extend([
            Query::new("latency_seconds", mean(name, ROUTES, ""), 1.0),
            own_errors(name),
        ]);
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
    queries
}

fn of_signal(signal: &Signal) -> Query {
    let ((metric, _), source, by) = (signal.parts(), signal.source, signal.by);
    let promql = match signal.formula {
        Formula::Gauge => sum(source, by),
        Formula::Rate => sum(&rate(source), by),
        Formula::Mean => mean(metric, &source[metric.len()..], by),
        Formula::Share(part) => share(&rate(&format!("{metric}{{{part}}}")), metric, by),
        Formula::Per(whole) => format!("{} / {}", sum(source, by), sum(whole, by)),
        Formula::Rest(whole) => format!("1 - {} / {}", sum(source, by), sum(whole, by)),
    };
    Query {
        by,
        ..Query::new(signal.name, promql, 1.0)
    }
}

fn of_convention(name: &str) -> Vec<Query> {
    let (histogram, counter) = (name.strip_suffix("_sum"), name.strip_suffix("_total"));
    let stem = histogram.or(counter).unwrap_or(name);
    let unit = UNITS
        .iter()
        .find_map(|(end, unit)| Some((stem.strip_suffix(end)?, *unit)));
    let (stem, unit) = unit.unwrap_or((stem, ""));
    let query = |promql| Query::new(stem, promql, scale(stem, unit));
    match (Quantity::of(stem), histogram) {
        (None, Some(base)) if REQUESTS.contains(&base) => {
            vec![
                Query::new("latency_seconds", mean(base, "", ""), 1.0),
                errors(&format!("{base}_count")),
            ]
        }
        // The metrics of a host belong to no service, and only the statuses of requests are known to be errors.
        (None | Some(Quantity::HostCpu | Quantity::Outcomes), _) => Vec::new(),
        (Some(Quantity::Latency), Some(base)) => {
            vec![query(mean(base, "", "")), errors(&format!("{base}_count"))]
        }
        (Some(quantity), Some(base)) if quantity != Quantity::Pauses => {
            vec![query(mean(base, "", ""))]
        }
        _ if histogram.or(counter).is_some() => vec![query(sum(&rate(name), ""))],
        _ => vec![query(sum(name, ""))],
    }
}

fn errors(counter: &str) -> Query {
    let failed = STATUS.map(|label| rate(&format!("{counter}{{{label}=~\"5..\"}}")));
    Query::new("error_ratio", share(&failed.join(" or "), counter, ""), 1.0)
}

/// Returns the error ratio of Stanchion without its rejections, which are the requests that the histogram lacks.
fn own_errors(histogram: &str) -> Query {
    let requests = format!("stanchion_http_requests_total{ROUTES}");
    let failed = requests.replace('}', r#",status=~"5.."}"#);
    let [all, failed, admitted] =
        [requests, failed, format!("{histogram}_count{ROUTES}")].map(|it| sum(&rate(&it), ""));
    let errors = format!("clamp_min({failed} - clamp_min({all} - {admitted}, 0), 0)");
    let promql = format!("({errors} or 0 * {admitted}) / {admitted}");
    Query::new("error_ratio", promql, 1.0)
}

/// Returns the rate between the last two samples, so that an onset stays sharp at any scrape interval. It ends with its series.
fn rate(selector: &str) -> String {
    format!("(irate({selector}[5m]) and {selector})")
}

fn sum(expression: &str, by: &str) -> String {
    let labels = [&SERVICE[..], &CONTAINER, &INSTANCE, &[by]]
        .concat()
        .join(",");
    format!("sum by ({labels}) ({expression})")
}

fn mean(histogram: &str, selector: &str, by: &str) -> String {
    let parts =
        ["sum", "count"].map(|part| sum(&rate(&format!("{histogram}_{part}{selector}")), by));
    parts.join(" / ")
}

/// Returns a share of the increase of a counter; 0 while the part has no series.
fn share(part: &str, counter: &str, by: &str) -> String {
    let whole = sum(&rate(counter), by);
    format!("({} or 0 * {whole}) / {whole}", sum(part, by))
}

/// Removes the namespace from a `job` that was translated from OpenTelemetry.
pub fn service_of_job(job: &str) -> Name {
    job.rsplit('/').next().unwrap_or(job).into()
}

impl Query {
    fn new(metric: &str, promql: String, factor: f64) -> Self {
        Self {
            metric: metric.into(),
            promql,
            by: "",
            factor,
        }
    }

    /// Converts a series of the result. It has no points if it belongs to no service, as the total of a pod or a node does.
    pub fn points(&self, series: &RangeSeries) -> Vec<Point> {
        let label = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| series.metric.get(*name))
                .map(String::as_str)
        };
        let is_container = self.metric.starts_with("container_") || self.metric.starts_with("k8s_");
        let service = match is_container {
            true => label(&CONTAINER[..2])
                .or(label(&SERVICE[..1]))
                .or(label(&CONTAINER[2..]).filter(|_| label(&["pod"]).is_none())),
            false => label(&SERVICE),
        };
        let Some(service) = service.filter(|service| *service != "POD") else {
            return Vec::new();
        };
        let key = SeriesKey {
            service: service_of_job(service),
            metric: self.metric.clone(),
            labels: label(&[self.by]).unwrap_or_default().into(),
            instance: label(&INSTANCE).unwrap_or_default().into(),
        };
        let point = |(seconds, text): &(f64, String)| {
            // A mean of no events is not a number.
            let value = text.parse::<f64>().ok().filter(|value| value.is_finite())?;
            let at = (seconds.clamp(0.0, 3.2e10) * 1e6) as Micros;
            Some(Point {
                key: key.clone(),
                at,
                value: Value::Gauge(value * self.factor),
            })
        };
        series.values.iter().filter_map(point).collect()
    }
}
