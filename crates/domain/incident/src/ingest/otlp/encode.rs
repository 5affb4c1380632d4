use prost::Message as _;

use super::messages::{self, *};
use super::{REJECTED, Signal, WAIT, WEIGHT};
use crate::{Batch, LogLine, Micros, Outcome, Point, Span, SpanKind, Tag, Value};

/// Encodes one signal of a batch as a protobuf export request. It is empty if the batch does not
/// contain the signal.
pub fn encode(signal: Signal, batch: &Batch) -> Vec<u8> {
    match signal {
        Signal::Traces => {
            let groups = batch
                .spans
                .chunk_by(|one, other| one.operation.service == other.operation.service);
            let resources = groups.map(|spans| ResourceSpans {
                resource: Some(resource(&spans[0].operation.service, "")),
                scope_spans: vec![ScopeSpans {
                    spans: spans.iter().map(span).collect(),
                }],
            });
            TracesRequest {
                resources: resources.collect(),
            }
            .encode_to_vec()
        }
        Signal::Metrics => {
            let groups = batch.points.chunk_by(|one, other| {
                one.key.service == other.key.service && one.key.instance == other.key.instance
            });
            let resources = groups.map(|points| ResourceMetrics {
                resource: Some(resource(&points[0].key.service, &points[0].key.instance)),
                scope_metrics: vec![ScopeMetrics {
                    metrics: points.iter().map(metric).collect(),
                }],
            });
            MetricsRequest {
                resources: resources.collect(),
            }
            .encode_to_vec()
        }
        Signal::Logs => {
            let resources = batch
                .logs
                .chunk_by(|one, other| one.service == other.service)
                .map(|lines| ResourceLogs {
                    resource: Some(resource(&lines[0].service, "")),
                    scope_logs: vec![ScopeLogs {
                        log_records: lines.iter().map(record).collect(),
                    }],
                });
            LogsRequest {
                resources: resources.collect(),
            }
            .encode_to_vec()
        }
    }
}

fn resource(service: &str, instance: &str) -> Resource {
    Resource {
        attributes: attributes(
            [
                ("service.name", service),
                (Tag::Instance.attribute(), instance),
            ],
            1.0,
        ),
    }
}

fn span(span: &Span) -> messages::Span {
    let (kind, role) = match span.kind {
        SpanKind::Request => (KIND_SERVER, None),
        SpanKind::Internal => (KIND_INTERNAL, None),
        SpanKind::Statement => (KIND_CLIENT, Some(("db.system.name", "other_sql"))),
        SpanKind::Dependency => (KIND_CLIENT, None),
        SpanKind::PoolWait => (KIND_INTERNAL, Some((WAIT, "pool"))),
        SpanKind::QueueWait => (KIND_INTERNAL, Some((WAIT, "queue"))),
        SpanKind::JobWait => (KIND_INTERNAL, Some((WAIT, "job"))),
        SpanKind::Idle => (KIND_INTERNAL, Some((WAIT, "idle"))),
    };
    let tags = span.tags.iter().map(|(tag, value)| tag.pair(value));
    let rejected = (span.outcome == Outcome::Rejection).then_some((REJECTED, "true"));
    messages::Span {
        trace_id: id(&span.trace.to_be_bytes()),
        span_id: id(&span.id.to_be_bytes()),
        parent_span_id: id(&span.parent.to_be_bytes()),
        name: span.operation.name.to_string(),
        kind,
        start_time_unix_nano: nanos(span.start),
        end_time_unix_nano: nanos(span.end()),
        attributes: attributes(tags.chain(role).chain(rejected), span.weight),
        status: (span.outcome != Outcome::Success).then(|| SpanStatus {
            code: STATUS_ERROR,
            message: String::new(),
        }),
        ..messages::Span::default()
    }
}

fn metric(point: &Point) -> Metric {
    let attributes = attributes([("subject", &*point.key.labels)], 1.0);
    let time_unix_nano = nanos(point.at);
    let numbers = |value| {
        vec![NumberPoint {
            time_unix_nano,
            as_double: Some(value),
            attributes: attributes.clone(),
            ..NumberPoint::default()
        }]
    };
    let mut metric = Metric {
        name: point.key.metric.to_string(),
        ..Metric::default()
    };
    match point.value {
        Value::Gauge(value) => {
            metric.gauge = Some(Numbers {
                data_points: numbers(value),
                ..Numbers::default()
            });
        }
        Value::Counter(value) => {
            metric.sum = Some(Numbers {
                data_points: numbers(value),
                aggregation_temporality: CUMULATIVE,
                is_monotonic: true,
            });
        }
        Value::Mean(sum, count) => {
            let point = HistogramPoint {
                start_time_unix_nano: 0,
                time_unix_nano,
                count: count as u64,
                sum,
                attributes,
            };
            metric.histogram = Some(Histogram {
                data_points: vec![point],
                aggregation_temporality: CUMULATIVE,
            });
        }
    }
    metric
}

fn record(line: &LogLine) -> LogRecord {
    LogRecord {
        time_unix_nano: nanos(line.at),
        observed_time_unix_nano: nanos(line.at),
        severity_number: if line.is_error {
            SEVERITY_WARN
        } else {
            SEVERITY_INFO
        },
        body: Some(text(&line.text)),
        attributes: attributes([], line.weight),
        trace_id: id(&line.trace.to_be_bytes()),
        span_id: id(&line.span.to_be_bytes()),
    }
}

/// Creates attributes, without empty strings and without a weight of 1.
fn attributes<'a>(
    texts: impl IntoIterator<Item = (&'a str, &'a str)>,
    weight: f32,
) -> Vec<KeyValue> {
    let texts = texts
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| (key, text(value)));
    let weight = (weight != 1.0).then(|| {
        (
            WEIGHT,
            AnyValue {
                double_value: Some(weight.into()),
                ..AnyValue::default()
            },
        )
    });
    texts
        .chain(weight)
        .map(|(key, value)| KeyValue {
            key: key.to_owned(),
            value: Some(value),
        })
        .collect()
}

fn text(text: &str) -> AnyValue {
    AnyValue {
        string_value: Some(text.to_owned()),
        ..AnyValue::default()
    }
}

/// Returns the bytes of an id; none for zeros.
fn id(bytes: &[u8]) -> Vec<u8> {
    if bytes.iter().all(|byte| *byte == 0) {
        Vec::new()
    } else {
        bytes.to_vec()
    }
}

fn nanos(at: Micros) -> u64 {
    u64::try_from(at).unwrap_or_default().saturating_mul(1_000)
}
