//! Converts the public data sets to OTLP JSON lines, which `stanchion investigate` reads.

pub(super) mod nezha;
pub(super) mod petshop;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use anyhow::Context as _;
use csv::StringRecord;
use serde_json::{Value, json};

use super::{Micros, SECOND};

/// Telemetry of a case, or of a baseline.
#[derive(Debug, Default)]
pub(crate) struct Telemetry {
    /// OTLP spans by service.
    spans: BTreeMap<String, Vec<Value>>,
    /// OTLP log records by service.
    logs: BTreeMap<String, Vec<Value>>,
    pub(super) gauges: BTreeMap<Series, Vec<(Micros, f64)>>,
    /// OTLP points of the metric `traces_service_graph_request_total`.
    calls: Vec<Value>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Series {
    pub(super) service: String,
    /// Empty if the data set has no instances.
    instance: String,
    metric: String,
}

impl Telemetry {
    /// Returns the telemetry as OTLP JSON lines.
    pub(super) fn to_otlp(&self) -> String {
        let mut text = String::new();
        let mut add = |(signal, field): (&str, &str),
                       service: &str,
                       instance: &str,
                       items: &[Value]| {
            let resource =
                attributes([("service.name", service), ("service.instance.id", instance)]);
            let group = json!({"resource": {"attributes": resource}, format!("scope{signal}"): [{field: items}]});
            text += &format!("{{\"resource{signal}\":[{group}]}}\n");
        };
        for (service, spans) in &self.spans {
            add(("Spans", "spans"), service, "", spans);
        }
        for (service, records) in &self.logs {
            add(("Logs", "logRecords"), service, "", records);
        }
        for (series, points) in &self.gauges {
            let point = |(at, value): &(Micros, f64)| json!({"timeUnixNano": nanos(*at), "asDouble": value});
            let gauge = json!({"name": series.metric, "gauge": {"dataPoints": points.iter().map(point).collect::<Vec<_>>()}});
            add(
                ("Metrics", "metrics"),
                &series.service,
                &series.instance,
                &[gauge],
            );
        }
        if !self.calls.is_empty() {
            let sum =
                json!({"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": self.calls});
            let counter = json!({"name": "traces_service_graph_request_total", "sum": sum});
            add(("Metrics", "metrics"), "service-graph", "", &[counter]);
        }
        text
    }
}

/// Creates OTLP attributes, without the empty ones.
fn attributes(pairs: [(&str, &str); 2]) -> Value {
    let pairs = pairs.into_iter().filter(|(_, value)| !value.is_empty());
    pairs
        .map(|(key, value)| json!({"key": key, "value": {"stringValue": value}}))
        .collect()
}

fn nanos(at: Micros) -> String {
    (at * 1_000).to_string()
}

/// Rows of a CSV file after its header.
type Rows = csv::StringRecordsIntoIter<File>;

/// Opens a CSV file, and returns its first row and the others.
fn open(path: &Path) -> anyhow::Result<(StringRecord, Rows)> {
    let mut rows = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .from_path(path)
        .with_context(|| format!("cannot read {}", path.display()))?
        .into_records();
    let mut header = rows.next().transpose()?.unwrap_or_default();
    header.trim();
    Ok((header, rows))
}

/// Returns a cell; an empty string if the row is too short.
fn cell(row: &StringRecord, column: usize) -> &str {
    row.get(column).unwrap_or_default().trim()
}

/// Returns a cell as a finite number.
fn number(row: &StringRecord, column: usize) -> Option<f64> {
    let value: f64 = cell(row, column).parse().ok()?;
    value.is_finite().then_some(value)
}

/// Converts Unix seconds.
fn time(seconds: f64) -> Micros {
    (seconds * SECOND as f64) as Micros
}
