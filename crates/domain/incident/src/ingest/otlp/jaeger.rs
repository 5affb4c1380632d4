//! Traces in the JSON of the user interface and the HTTP API of Jaeger, as OTLP messages.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::messages::{self, *};
use super::scalars::nullable;

#[derive(Deserialize)]
pub(super) struct Trace {
    pub(super) spans: Vec<Span>,
    pub(super) processes: BTreeMap<String, Process>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Process {
    service_name: String,
    #[serde(default, deserialize_with = "nullable")]
    tags: Vec<Tag>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Span {
    #[serde(rename = "traceID")]
    trace: String,
    #[serde(rename = "spanID")]
    id: String,
    #[serde(rename = "processID")]
    process: String,
    operation_name: String,
    /// Both times are in microseconds.
    start_time: u64,
    duration: u64,
    #[serde(default, deserialize_with = "nullable")]
    references: Vec<Reference>,
    #[serde(default, deserialize_with = "nullable")]
    tags: Vec<Tag>,
    #[serde(default, deserialize_with = "nullable")]
    logs: Vec<Log>,
}

/// An event of a span.
#[derive(Deserialize)]
struct Log {
    #[serde(default, deserialize_with = "nullable")]
    fields: Vec<Tag>,
}

#[derive(Deserialize)]
struct Reference {
    #[serde(rename = "refType")]
    kind: String,
    #[serde(rename = "traceID")]
    trace: String,
    #[serde(rename = "spanID")]
    span: String,
}

#[derive(Deserialize)]
struct Tag {
    key: String,
    value: Value,
}

impl Trace {
    /// Groups the spans by process. A span of an unknown process has no resource.
    pub(super) fn resources(self) -> impl Iterator<Item = ResourceSpans> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let mut processes = self.processes;
        for span in self.spans {
            let group = groups.entry(span.process.clone()).or_default();
            group.push(span.message());
        }
        groups.into_iter().map(move |(id, spans)| ResourceSpans {
            resource: processes.remove(&id).map(Process::resource),
            scope_spans: vec![ScopeSpans { spans }],
        })
    }
}

impl Process {
    fn resource(mut self) -> Resource {
        let key = "service.name".to_owned();
        let value = self.service_name.into();
        self.tags.push(Tag { key, value });
        let attributes = attributes(self.tags);
        Resource { attributes }
    }
}

impl Span {
    fn message(self) -> messages::Span {
        let tag = |key: &str| Some(&self.tags.iter().find(|tag| tag.key == key)?.value);
        let kind = match tag("span.kind").and_then(Value::as_str) {
            Some("server") => KIND_SERVER,
            Some("client") => KIND_CLIENT,
            Some("producer") => KIND_PRODUCER,
            Some("consumer") => KIND_CONSUMER,
            Some("internal") => KIND_INTERNAL,
            _ => 0,
        };
        let has_failed = tag("error").is_some_and(|error| error == true || error == "true")
            || tag("otel.status_code").is_some_and(|code| code == "ERROR");
        let references = self
            .references
            .iter()
            .filter(|reference| reference.trace == self.trace);
        let parent = references.min_by_key(|reference| reference.kind != "CHILD_OF");
        let links = self
            .references
            .iter()
            .filter(|reference| reference.kind != "CHILD_OF");
        let links = links.map(|reference| Link {
            trace_id: id(&reference.trace, 16),
            span_id: id(&reference.span, 8),
        });
        let message = tag("otel.status_description").and_then(Value::as_str);
        let events = self.logs.into_iter().map(|log| Event {
            name: String::new(),
            attributes: attributes(log.fields),
        });
        let end = self.start_time.saturating_add(self.duration);
        messages::Span {
            trace_id: id(&self.trace, 16),
            span_id: id(&self.id, 8),
            parent_span_id: parent
                .map(|reference| id(&reference.span, 8))
                .unwrap_or_default(),
            name: self.operation_name,
            kind,
            start_time_unix_nano: self.start_time.saturating_mul(1_000),
            end_time_unix_nano: end.saturating_mul(1_000),
            status: has_failed.then(|| SpanStatus {
                code: STATUS_ERROR,
                message: message.unwrap_or_default().to_owned(),
            }),
            events: events.collect(),
            links: links.collect(),
            attributes: attributes(self.tags),
        }
    }
}

/// Converts tags, except those in which Jaeger stores other fields of a span.
fn attributes(tags: Vec<Tag>) -> Vec<KeyValue> {
    let is_field = |key: &str| {
        matches!(key, "span.kind" | "error" | "internal.span.format") || key.starts_with("otel.")
    };
    let attribute = |Tag { key, value }| KeyValue {
        key,
        value: Some(AnyValue {
            string_value: value.as_str().map(str::to_owned),
            bool_value: value.as_bool(),
            int_value: value.as_i64(),
            double_value: value.as_f64().filter(|_| !value.is_i64()),
        }),
    };
    tags.into_iter()
        .filter(|tag| !is_field(&tag.key))
        .map(attribute)
        .collect()
}

/// Returns the last bytes of a hexadecimal id, whose leading zeros can be missing. A malformed id
/// is 0, which the window rejects.
fn id(text: &str, bytes: usize) -> Vec<u8> {
    u128::from_str_radix(text, 16).unwrap_or(0).to_be_bytes()[16 - bytes..].to_vec()
}
