//! Converts OTLP messages by the semantic conventions of OpenTelemetry.

use super::attributes::{call, comparable, first, of_events, peer, scalar, statement, text, value};
use super::messages::{self, *};
use super::{REJECTED, WAIT, WEIGHT};
use crate::conventions::{Quantity, SERVICE_GRAPH, scale};
use crate::secrets::without_secrets;
use crate::statistics::ratio;
use crate::{
    Batch, LogLine, Micros, Name, Operation, Outcome, Point, Publisher, SeriesKey, Span, SpanKind,
    Tag, Value,
};

/// Names of the spans in which common database clients wait for a connection.
const POOL_SPANS: [&str; 5] = [
    "pg-pool.connect",
    "generic-pool.acquire",
    "pool.acquire",
    "connect",
    "HikariDataSource.getConnection",
];

/// Commands of Redis and SQS that wait for a message.
#[rustfmt::skip]
const BLOCKING_READS: [&str; 11] = [
    "BRPOP", "BLPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP", "XREAD", "XREADGROUP", "ReceiveMessage",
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
        let keys = [Tag::Instance.attribute(), "k8s.pod.name", "host.name"];
        let instance = first(attributes, &keys);
        Self {
            service: text(attributes, "service.name")
                .unwrap_or("unknown_service")
                .into(),
            instance: instance.unwrap_or_default().into(),
            tags: Tag::ALL.map(|tag| match tag {
                Tag::Instance => instance.map(Name::from),
                _ => text(attributes, tag.attribute()).map(Name::from),
            }),
            others: comparable(attributes).collect(),
        }
    }

    fn span(&self, span: &messages::Span) -> Span {
        let attributes = &span.attributes;
        let is_database = first(attributes, &["db.system", "db.system.name"]).is_some();
        let parent = u64::from_be_bytes(id(&span.parent_span_id));
        let kind = match (span.kind, text(attributes, WAIT)) {
            (_, Some("pool")) => SpanKind::PoolWait,
            (_, Some("queue")) => SpanKind::QueueWait,
            (_, Some("job")) => SpanKind::JobWait,
            (_, Some("idle")) => SpanKind::Idle,
            _ if is_blocking_read(span) => SpanKind::Idle,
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
        let status = error_status(attributes);
        let outcome = outcome(span, kind, status.as_deref());
        let mut tags = self.tags(kind, attributes);
        tags.extend(of_events(&span.events));
        if outcome != Outcome::Success {
            tags.extend(status.map(|status| (Tag::Status, status.into())));
            tags.extend(error_message(span).map(|message| (Tag::Message, message)));
        }
        tags.shrink_to_fit();
        let is_consumer = (span.kind == KIND_CONSUMER && kind == SpanKind::Request)
            || (kind == SpanKind::Idle && !span.links.is_empty());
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
            outcome,
            weight: weight(attributes),
            tags,
            publisher: is_consumer.then(|| Box::new(publisher(span))),
        }
    }

    /// Returns the comparable attributes of a span. Those of the process are stored once for each
    /// request.
    fn tags(&self, kind: SpanKind, attributes: &[KeyValue]) -> Vec<(Tag, Name)> {
        let mut tags = Vec::new();
        if kind == SpanKind::Request {
            for (tag, shared) in Tag::ALL.into_iter().zip(&self.tags) {
                let value = text(attributes, tag.attribute()).map(Name::from);
                tags.extend(value.or(shared.clone()).map(|value| (tag, value)));
            }
            tags.extend_from_slice(&self.others);
        }
        if matches!(kind, SpanKind::Dependency | SpanKind::Statement) {
            tags.extend(peer(attributes).map(|peer| (Tag::Peer, peer)));
        }
        tags.extend(comparable(attributes));
        tags
    }

    fn series(&self, metric: &Name, attributes: &[KeyValue]) -> SeriesKey {
        if let Some(key) = graph_series(metric, attributes) {
            return key;
        }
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
            let key = self.series(&name, attributes);
            let at = micros(end);
            points.push(Point { key, at, value });
        };
        for numbers in metric.gauge.iter().chain(&metric.sum) {
            let temporality = numbers.aggregation_temporality;
            for point in &numbers.data_points {
                let number = point.as_double.or(point.as_int.map(|number| number as f64));
                let value = if numbers.is_monotonic {
                    Value::Counter(number.unwrap_or(f64::NAN))
                } else {
                    Value::Gauge(number.unwrap_or(f64::NAN))
                };
                let times = (point.start_time_unix_nano, point.time_unix_nano);
                add(&point.attributes, times, temporality, value);
            }
        }
        // The two kinds of histograms have different types with the same fields.
        macro_rules! add_means {
            ($histogram:expr) => {
                if let Some(histogram) = &$histogram {
                    for point in &histogram.data_points {
                        let times = (point.start_time_unix_nano, point.time_unix_nano);
                        let value = Value::Mean(point.sum, point.count as f64);
                        add(
                            &point.attributes,
                            times,
                            histogram.aggregation_temporality,
                            value,
                        );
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
            text: log_text(record),
            weight: weight(&record.attributes),
        }
    }
}

/// Files a metric of the service graph under the service that it describes, instead of the
/// collector that has sent it.
fn graph_series(metric: &str, attributes: &[KeyValue]) -> Option<SeriesKey> {
    let ending = metric.strip_prefix(SERVICE_GRAPH.strip_suffix("_total")?)?;
    let client = text(attributes, "client")?;
    let server = text(attributes, "server")?;
    let (service, metric, other) = match ending {
        "" | "_total" => (client, SERVICE_GRAPH, server),
        "_failed" | "_failed_total" => (server, "failures_per_second", client),
        "_server" | "_server_seconds" => (server, "latency_seconds", client),
        _ => return None,
    };
    Some(SeriesKey {
        service: service.into(),
        metric: metric.into(),
        labels: other.into(),
        // An edge can have several series, such as one for its failed calls.
        instance: labels(attributes),
    })
}

/// Whether a span is the wait for a message, which is long while the queue is idle.
fn is_blocking_read(span: &messages::Span) -> bool {
    let get = |keys: &[&str]| first(&span.attributes, keys);
    if let Some(operation) = get(&["messaging.operation.type", "messaging.operation"]) {
        return operation == "receive";
    }
    let command = get(&[
        "db.operation.name",
        "db.operation",
        "db.statement",
        "db.query.text",
    ]);
    let verb = command.and_then(|command| command.split(' ').next());
    let is_read = |word: &str| match span.kind {
        KIND_SERVER => false,
        KIND_CONSUMER if word == "receive" => true,
        _ => BLOCKING_READS
            .iter()
            .any(|command| command.eq_ignore_ascii_case(word)),
    };
    span.name.split([' ', '.', '-']).chain(verb).any(is_read)
}

fn publisher(consumer: &messages::Span) -> Publisher {
    let (trace, span) = match consumer.links.first() {
        Some(link) => (&link.trace_id, &link.span_id),
        None => (&consumer.trace_id, &consumer.parent_span_id),
    };
    let keys = ["messaging.destination.name", "messaging.destination"];
    let words = consumer.name.split(' ').filter(|word| *word != "process");
    let queue = match first(&consumer.attributes, &keys) {
        Some(queue) => queue.to_owned(),
        None => words.collect::<Vec<_>>().join(" "),
    };
    Publisher {
        trace: u128::from_be_bytes(id(trace)),
        span: u64::from_be_bytes(id(span)),
        queue: queue.into(),
    }
}

/// Returns the HTTP status of a span if it is 4xx or 5xx.
fn error_status(attributes: &[KeyValue]) -> Option<String> {
    let keys = [Tag::Status.attribute(), "http.status_code"];
    let status = keys.iter().find_map(|key| scalar(value(attributes, key)?));
    status.filter(|status| status.starts_with(['4', '5']))
}

/// The status is a name in the current conventions, and a number in the earliest ones.
fn has_rpc_error(attributes: &[KeyValue]) -> bool {
    let keys = [
        "rpc.status_code",
        "rpc.response.status_code",
        "rpc.grpc.status_code",
    ];
    let status = keys.iter().find_map(|key| scalar(value(attributes, key)?));
    status.is_some_and(|status| status != "OK" && status != "0")
}

fn outcome(span: &messages::Span, kind: SpanKind, status: Option<&str>) -> Outcome {
    let is_error = span
        .status
        .as_ref()
        .is_some_and(|status| status.code == STATUS_ERROR);
    let has_exception = span
        .events
        .iter()
        .any(|event| exception(&event.attributes).is_some());
    match status {
        _ if text(&span.attributes, REJECTED).is_some() => Outcome::Rejection,
        _ if is_error => Outcome::Failure,
        Some(status) if status.starts_with('5') => Outcome::Failure,
        _ if kind != SpanKind::Request && has_exception => Outcome::Failure,
        _ if kind != SpanKind::Request => Outcome::Success,
        // By the conventions, a server does not mark the errors of its clients.
        Some(_) => Outcome::ClientError,
        None if has_rpc_error(&span.attributes) => Outcome::ClientError,
        None if has_exception => Outcome::HiddenError,
        None => Outcome::Success,
    }
}

/// Returns the type and the message of an exception. Its stack trace is not kept.
fn exception(attributes: &[KeyValue]) -> Option<String> {
    let get = |key| text(attributes, key).filter(|value| !value.is_empty());
    let kind = get("exception.type").filter(|kind| kind.parse::<i64>().is_err());
    match (kind, get(Tag::Message.attribute())) {
        (Some(kind), Some(message)) if !message.starts_with(kind) => {
            Some(format!("{kind}: {message}"))
        }
        (kind, message) => message.or(kind).map(str::to_owned),
    }
}

fn error_message(span: &messages::Span) -> Option<Name> {
    let status = span.status.as_ref().map_or("", |status| &status.message);
    let events = span.events.iter().rev().map(|event| &event.attributes);
    let exception = events
        .chain([&span.attributes])
        .find_map(|attributes| exception(attributes));
    let kind = text(&span.attributes, "error.type").filter(|kind| kind.parse::<u16>().is_err());
    let message = with_exception(status, exception).or(kind.map(str::to_owned));
    Some(without_secrets(&message?))
}

fn log_text(record: &LogRecord) -> Name {
    let body = record
        .body
        .as_ref()
        .and_then(|body| body.string_value.as_deref());
    let text = with_exception(body.unwrap_or_default(), exception(&record.attributes));
    text.unwrap_or_default().into()
}

/// Joins a message and an exception, unless one contains the other.
fn with_exception(message: &str, exception: Option<String>) -> Option<String> {
    match exception {
        Some(exception) if exception.contains(message) => Some(exception),
        Some(exception) if !message.contains(&exception) => {
            Some(format!("{message} ({exception})"))
        }
        _ => (!message.is_empty()).then(|| message.to_owned()),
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
        .filter_map(|attribute| scalar(attribute.value.as_ref()?));
    values.collect::<Vec<_>>().join(",").into()
}

/// Returns the bytes of an id; zeros if it has a wrong length.
fn id<const N: usize>(bytes: &[u8]) -> [u8; N] {
    bytes.try_into().unwrap_or([0; N])
}

fn micros(nanos: u64) -> Micros {
    (nanos / 1_000) as Micros
}
