//! Converts OTLP messages by the semantic conventions of OpenTelemetry.

use super::attributes::{call, comparable, scalar, statement, text, value};
use super::messages::{self, *};
use super::{REJECTED, WAIT, WEIGHT};
use crate::conventions::{Quantity, scale};
use crate::statistics::ratio;
use crate::{
    Batch, LogLine, Micros, Name, Operation, Outcome, Point, SeriesKey, Span, SpanKind, Tag, Value,
};

/// Names of the spans in which common database clients wait for a connection.
const POOL_SPANS: [&str; 5] = [
    "pg-pool.connect",
    "generic-pool.acquire",
    "pool.acquire",
    "connect",
    "HikariDataSource.getConnection",
];

pub(super) fn add(request: &JsonRequest, batch: &mut Batch) {
    for group in &request.resource_spans {
        let process = Process::new(group.resource.as_ref());
        for span in group.scope_spans.iter().flat_map(|scope| &scope.spans) {
            batch.spans.push(process.span(span));
        }
    }
    for group in &request.resource_metrics {
        let process = Process::new(group.resource.as_ref());
        for metric in group.scope_metrics.iter().flat_map(|scope| &scope.metrics) {
            batch.points.extend(process.points(metric));
        }
    }
    for group in &request.resource_logs {
        let process = Process::new(group.resource.as_ref());
        for record in group.scope_logs.iter().flat_map(|scope| &scope.log_records) {
            batch.logs.push(process.line(record));
        }
    }
}

/// Sender of telemetry.
struct Process {
    service: Name,
    instance: Name,
    tags: [Option<Name>; Tag::ALL.len()],
    others: Vec<(Tag, Name)>,
}

impl Process {
    fn new(resource: Option<&Resource>) -> Self {
        let attributes = resource.map_or(&[][..], |resource| &resource.attributes);
        let instance = [Tag::Instance.attribute(), "k8s.pod.name", "host.name"]
            .into_iter()
            .find_map(|key| text(attributes, key));
        Self {
            service: text(attributes, "service.name")
                .unwrap_or("unknown_service")
                .into(),
            instance: instance.unwrap_or_default().into(),
            tags: Tag::ALL.map(|tag| match tag {
                Tag::Instance => instance.map(Name::from),
                _ => text(attributes, tag.attribute()).map(Name::from),
            }),
            others: comparable(attributes, Tag::Resource).collect(),
        }
    }

    fn span(&self, span: &messages::Span) -> Span {
        let attributes = &span.attributes;
        let has = |key| text(attributes, key).is_some();
        let is_database = has("db.system") || has("db.system.name");
        let parent = u64::from_be_bytes(id(&span.parent_span_id));
        let kind = match (span.kind, text(attributes, WAIT)) {
            (_, Some("pool")) => SpanKind::PoolWait,
            (_, Some("queue")) => SpanKind::QueueWait,
            (_, Some("job")) => SpanKind::JobWait,
            (KIND_CONSUMER, _) if is_receive(span) => SpanKind::Internal,
            (KIND_SERVER | KIND_CONSUMER, _) => SpanKind::Request,
            _ if POOL_SPANS.contains(&&*span.name) && (is_database || span.name != "connect") => {
                SpanKind::PoolWait
            }
            _ if is_database => SpanKind::Statement,
            (KIND_CLIENT | KIND_PRODUCER, _) => SpanKind::Dependency,
            (0, _) if parent == 0 => SpanKind::Request,
            _ => SpanKind::Internal,
        };
        let name = match kind {
            SpanKind::Dependency => call(&span.name, attributes),
            SpanKind::Statement => statement(&span.name, attributes),
            SpanKind::Request => endpoint_name(span),
            _ => span.name.as_str().into(),
        };
        Span {
            trace: u128::from_be_bytes(id(&span.trace_id)),
            id: u64::from_be_bytes(id(&span.span_id)),
            parent,
            operation: Operation {
                service: self.service.clone(),
                name,
            },
            kind,
            start: micros(span.start_time_unix_nano),
            duration: micros(span.end_time_unix_nano) - micros(span.start_time_unix_nano),
            outcome: match &span.status {
                _ if has(REJECTED) => Outcome::Rejection,
                Some(SpanStatus { code: STATUS_ERROR }) => Outcome::Failure,
                _ => Outcome::Success,
            },
            weight: weight(attributes),
            tags: self.tags(kind, attributes),
        }
    }

    /// Returns the comparable attributes of a span. Those of the process are stored once for each request.
    fn tags(&self, kind: SpanKind, attributes: &[KeyValue]) -> Vec<(Tag, Name)> {
        let mut tags = Vec::new();
        if kind == SpanKind::Request {
            for (tag, shared) in Tag::ALL.into_iter().zip(&self.tags) {
                let value = text(attributes, tag.attribute()).map(Name::from);
                tags.extend(value.or(shared.clone()).map(|value| (tag, value)));
            }
            tags.extend_from_slice(&self.others);
        }
        if kind == SpanKind::Dependency {
            let keys = [Tag::Status.attribute(), "http.status_code"];
            let status = keys.iter().find_map(|key| scalar(value(attributes, key)?));
            let status = status.filter(|status| status.starts_with(['4', '5']));
            tags.extend(status.map(|status| (Tag::Status, status.into())));
        }
        tags.extend(comparable(attributes, Tag::Other));
        tags.shrink_to_fit();
        tags
    }

    fn series(&self, metric: &Name, attributes: &[KeyValue]) -> SeriesKey {
        SeriesKey {
            service: self.service.clone(),
            metric: metric.clone(),
            labels: labels(attributes),
            instance: self.instance.clone(),
        }
    }

    fn points(&self, metric: &Metric) -> Vec<Point> {
        let name = Name::from(metric.name.as_str());
        // The share of the time in pauses shows their effect. Their mean duration does not.
        let is_pause = Quantity::of(&name) == Some(Quantity::Pauses);
        let scale = scale(&name, &metric.unit);
        let mut points = Vec::new();
        let mut add = |attributes: &[KeyValue], (start, end): (u64, u64), temporality, value| {
            let mut value = match value {
                Value::Mean(sum, _) if is_pause => Value::Counter(sum * scale),
                Value::Mean(sum, count) => Value::Mean(sum * scale, count),
                Value::Counter(sum) => Value::Counter(sum * scale),
                Value::Gauge(number) => Value::Gauge(number * scale),
            };
            if temporality == DELTA {
                value = of_delta(value, end.saturating_sub(start));
            }
            let (key, at) = (self.series(&name, attributes), micros(end));
            points.push(Point { key, at, value });
        };
        for numbers in metric.gauge.iter().chain(&metric.sum) {
            let temporality = numbers.aggregation_temporality;
            for point in &numbers.data_points {
                let number = point.as_double.or(point.as_int.map(|number| number as f64));
                let value = match numbers.is_monotonic {
                    true => Value::Counter(number.unwrap_or(f64::NAN)),
                    false => Value::Gauge(number.unwrap_or(f64::NAN)),
                };
                let times = (point.start_time_unix_nano, point.time_unix_nano);
                add(&point.attributes, times, temporality, value);
            }
        }
        // The two kinds of histograms have different types with the same fields.
        macro_rules! add_means {
            ($histogram:expr) => {
                if let Some(it) = &$histogram {
                    for point in &it.data_points {
                        let times = (point.start_time_unix_nano, point.time_unix_nano);
                        let value = Value::Mean(point.sum, point.count as f64);
                        add(&point.attributes, times, it.aggregation_temporality, value);
                    }
                }
            };
        }
        add_means!(metric.histogram);
        add_means!(metric.exponential_histogram);
        points
    }

    fn line(&self, record: &LogRecord) -> LogLine {
        LogLine {
            service: self.service.clone(),
            at: micros(if record.time_unix_nano == 0 {
                record.observed_time_unix_nano
            } else {
                record.time_unix_nano
            }),
            trace: u128::from_be_bytes(id(&record.trace_id)),
            span: u64::from_be_bytes(id(&record.span_id)),
            is_error: record.severity_number >= SEVERITY_WARN,
            text: record
                .body
                .as_ref()
                .and_then(|body| body.string_value.as_deref())
                .unwrap_or_default()
                .into(),
            weight: weight(&record.attributes),
        }
    }
}

/// Whether a consumer span is the wait for a message, which is long while the queue is idle.
fn is_receive(span: &messages::Span) -> bool {
    let keys = ["messaging.operation.type", "messaging.operation"];
    match keys.iter().find_map(|key| text(&span.attributes, key)) {
        Some(operation) => operation == "receive",
        None => span.name.split(' ').any(|word| word == "receive"),
    }
}

/// Returns the method and the route of a request, or else the name of its span.
fn endpoint_name(span: &messages::Span) -> Name {
    let get = |key| text(&span.attributes, key).filter(|value| !value.is_empty());
    let method = get("http.request.method").or_else(|| get("http.method"));
    match get("http.route") {
        Some(route) => format!("{} {route}", method.unwrap_or_default()).into(),
        None => span.name.as_str().into(),
    }
}

/// Converts the increase in an interval to a rate or a mean.
fn of_delta(value: Value, nanos: u64) -> Value {
    match value {
        Value::Counter(increase) => Value::Gauge(ratio(increase, nanos as f64 / 1e9)),
        Value::Mean(sum, count) if count > 0.0 => Value::Gauge(sum / count),
        // An interval without events has no mean, and adds no point to its series.
        Value::Mean(..) | Value::Gauge(_) => value,
    }
}

fn weight(attributes: &[KeyValue]) -> f32 {
    value(attributes, WEIGHT)
        .and_then(|value| value.double_value)
        .unwrap_or(1.0) as f32
}

/// Joins the values of attributes in the order of their keys.
fn labels(attributes: &[KeyValue]) -> Name {
    let mut attributes: Vec<_> = attributes.iter().collect();
    attributes.sort_by_key(|attribute| &attribute.key);
    let values = attributes
        .iter()
        .filter_map(|it| scalar(it.value.as_ref()?));
    Vec::from_iter(values).join(",").into()
}

/// Returns the bytes of an id; zeros if it has a wrong length.
fn id<const N: usize>(bytes: &[u8]) -> [u8; N] {
    bytes.try_into().unwrap_or([0; N])
}

fn micros(nanos: u64) -> Micros {
    (nanos / 1_000) as Micros
}
