//! The fields of OTLP that the window uses. Decoders skip all others.

use serde::{Deserialize, Deserializer};

use super::scalars::{hex, nullable, number, optional, text};

/// Declares messages for protobuf and JSON.
macro_rules! messages {
    ($($name:ident { $($(#[$meta:meta])* $field:ident: $type:ident $(<$inner:ident>)?,)* })*) => {$(
        #[derive(Clone, PartialEq, prost::Message, Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        pub(super) struct $name { $($(#[$meta])* pub(super) $field: $type $(<$inner>)?,)* }
    )*};
}

/// Request for any signal.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct JsonRequest {
    #[serde(deserialize_with = "nullable")]
    pub(super) resource_spans: Vec<ResourceSpans>,
    #[serde(deserialize_with = "nullable")]
    pub(super) resource_metrics: Vec<ResourceMetrics>,
    #[serde(deserialize_with = "nullable")]
    pub(super) resource_logs: Vec<ResourceLogs>,
}

pub(super) const KIND_INTERNAL: i32 = 1;
pub(super) const KIND_SERVER: i32 = 2;
pub(super) const KIND_CLIENT: i32 = 3;
pub(super) const KIND_PRODUCER: i32 = 4;
pub(super) const KIND_CONSUMER: i32 = 5;
pub(super) const STATUS_ERROR: i32 = 2;
pub(super) const DELTA: i32 = 1;
pub(super) const CUMULATIVE: i32 = 2;
pub(super) const SEVERITY_INFO: i32 = 9;
pub(super) const SEVERITY_WARN: i32 = 13;

messages! {
    AnyValue {
        #[prost(string, optional, tag = 1)] string_value: Option<String>,
        #[prost(bool, optional, tag = 2)] bool_value: Option<bool>,
        #[prost(int64, optional, tag = 3)] #[serde(deserialize_with = "optional")] int_value: Option<i64>,
        #[prost(double, optional, tag = 4)] #[serde(deserialize_with = "optional")] double_value: Option<f64>,
    }
    KeyValue {
        #[prost(string, tag = 1)] #[serde(deserialize_with = "nullable")] key: String,
        #[prost(message, optional, tag = 2)] value: Option<AnyValue>,
    }
    Resource { #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>, }

    TracesRequest { #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] resources: Vec<ResourceSpans>, }
    ResourceSpans {
        #[prost(message, optional, tag = 1)] resource: Option<Resource>,
        #[prost(message, repeated, tag = 2)] #[serde(alias = "instrumentationLibrarySpans", deserialize_with = "nullable")]
        scope_spans: Vec<ScopeSpans>,
    }
    ScopeSpans { #[prost(message, repeated, tag = 2)] #[serde(deserialize_with = "nullable")] spans: Vec<Span>, }
    Span {
        #[prost(bytes = "vec", tag = 1)] #[serde(deserialize_with = "hex")] trace_id: Vec<u8>,
        #[prost(bytes = "vec", tag = 2)] #[serde(deserialize_with = "hex")] span_id: Vec<u8>,
        #[prost(bytes = "vec", tag = 4)] #[serde(deserialize_with = "hex")] parent_span_id: Vec<u8>,
        #[prost(string, tag = 5)] #[serde(deserialize_with = "nullable")] name: String,
        #[prost(int32, tag = 6)] #[serde(deserialize_with = "enumeration")] kind: i32,
        #[prost(fixed64, tag = 7)] #[serde(deserialize_with = "number")] start_time_unix_nano: u64,
        #[prost(fixed64, tag = 8)] #[serde(deserialize_with = "number")] end_time_unix_nano: u64,
        #[prost(message, repeated, tag = 9)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
        #[prost(message, repeated, tag = 11)] #[serde(deserialize_with = "nullable")] events: Vec<Event>,
        #[prost(message, repeated, tag = 13)] #[serde(deserialize_with = "nullable")] links: Vec<Link>,
        #[prost(message, optional, tag = 15)] status: Option<SpanStatus>,
    }
    Event {
        #[prost(string, tag = 2)] #[serde(deserialize_with = "nullable")] name: String,
        #[prost(message, repeated, tag = 3)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
    }
    Link {
        #[prost(bytes = "vec", tag = 1)] #[serde(deserialize_with = "hex")] trace_id: Vec<u8>,
        #[prost(bytes = "vec", tag = 2)] #[serde(deserialize_with = "hex")] span_id: Vec<u8>,
    }
    SpanStatus {
        #[prost(string, tag = 2)] #[serde(deserialize_with = "nullable")] message: String,
        #[prost(int32, tag = 3)] #[serde(deserialize_with = "enumeration")] code: i32,
    }

    MetricsRequest { #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] resources: Vec<ResourceMetrics>, }
    ResourceMetrics {
        #[prost(message, optional, tag = 1)] resource: Option<Resource>,
        #[prost(message, repeated, tag = 2)] #[serde(deserialize_with = "nullable")] scope_metrics: Vec<ScopeMetrics>,
    }
    ScopeMetrics { #[prost(message, repeated, tag = 2)] #[serde(deserialize_with = "nullable")] metrics: Vec<Metric>, }
    Metric {
        #[prost(string, tag = 1)] #[serde(deserialize_with = "nullable")] name: String,
        #[prost(string, tag = 3)] #[serde(deserialize_with = "nullable")] unit: String,
        #[prost(message, optional, tag = 5)] gauge: Option<Numbers>,
        #[prost(message, optional, tag = 7)] sum: Option<Numbers>,
        #[prost(message, optional, tag = 9)] histogram: Option<Histogram>,
        #[prost(message, optional, tag = 10)] exponential_histogram: Option<ExponentialHistogram>,
    }
    Numbers {
        #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] data_points: Vec<NumberPoint>,
        #[prost(int32, tag = 2)] #[serde(deserialize_with = "enumeration")] aggregation_temporality: i32,
        #[prost(bool, tag = 3)] #[serde(deserialize_with = "nullable")] is_monotonic: bool,
    }
    NumberPoint {
        #[prost(fixed64, tag = 2)] #[serde(deserialize_with = "number")] start_time_unix_nano: u64,
        #[prost(fixed64, tag = 3)] #[serde(deserialize_with = "number")] time_unix_nano: u64,
        #[prost(double, optional, tag = 4)] #[serde(deserialize_with = "optional")] as_double: Option<f64>,
        #[prost(sfixed64, optional, tag = 6)] #[serde(deserialize_with = "optional")] as_int: Option<i64>,
        #[prost(message, repeated, tag = 7)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
    }
    Histogram {
        #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] data_points: Vec<HistogramPoint>,
        #[prost(int32, tag = 2)] #[serde(deserialize_with = "enumeration")] aggregation_temporality: i32,
    }
    HistogramPoint {
        #[prost(fixed64, tag = 2)] #[serde(deserialize_with = "number")] start_time_unix_nano: u64,
        #[prost(fixed64, tag = 3)] #[serde(deserialize_with = "number")] time_unix_nano: u64,
        #[prost(fixed64, tag = 4)] #[serde(deserialize_with = "number")] count: u64,
        #[prost(double, tag = 5)] #[serde(deserialize_with = "number")] sum: f64,
        #[prost(message, repeated, tag = 9)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
    }
    ExponentialHistogram {
        #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] data_points: Vec<ExponentialPoint>,
        #[prost(int32, tag = 2)] #[serde(deserialize_with = "enumeration")] aggregation_temporality: i32,
    }
    ExponentialPoint {
        #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
        #[prost(fixed64, tag = 2)] #[serde(deserialize_with = "number")] start_time_unix_nano: u64,
        #[prost(fixed64, tag = 3)] #[serde(deserialize_with = "number")] time_unix_nano: u64,
        #[prost(fixed64, tag = 4)] #[serde(deserialize_with = "number")] count: u64,
        #[prost(double, tag = 5)] #[serde(deserialize_with = "number")] sum: f64,
    }

    LogsRequest { #[prost(message, repeated, tag = 1)] #[serde(deserialize_with = "nullable")] resources: Vec<ResourceLogs>, }
    ResourceLogs {
        #[prost(message, optional, tag = 1)] resource: Option<Resource>,
        #[prost(message, repeated, tag = 2)] #[serde(deserialize_with = "nullable")] scope_logs: Vec<ScopeLogs>,
    }
    ScopeLogs { #[prost(message, repeated, tag = 2)] #[serde(deserialize_with = "nullable")] log_records: Vec<LogRecord>, }
    LogRecord {
        #[prost(fixed64, tag = 1)] #[serde(deserialize_with = "number")] time_unix_nano: u64,
        #[prost(int32, tag = 2)] #[serde(deserialize_with = "enumeration")] severity_number: i32,
        #[prost(message, optional, tag = 5)] body: Option<AnyValue>,
        #[prost(message, repeated, tag = 6)] #[serde(deserialize_with = "nullable")] attributes: Vec<KeyValue>,
        #[prost(bytes = "vec", tag = 9)] #[serde(deserialize_with = "hex")] trace_id: Vec<u8>,
        #[prost(bytes = "vec", tag = 10)] #[serde(deserialize_with = "hex")] span_id: Vec<u8>,
        #[prost(fixed64, tag = 11)] #[serde(deserialize_with = "number")] observed_time_unix_nano: u64,
    }

    Response { #[prost(message, optional, tag = 1)] partial_success: Option<PartialSuccess>, }
    PartialSuccess {
        #[prost(uint64, tag = 1)] rejected: u64,
        #[prost(string, tag = 2)] error_message: String,
    }
    Status { #[prost(string, tag = 2)] message: String, }
}

/// Reads the value of an enumeration. The specification requires numbers, but some exporters write
/// names.
fn enumeration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i32, D::Error> {
    Ok(match text(deserializer)?.as_str() {
        "SPAN_KIND_INTERNAL" => KIND_INTERNAL,
        "SPAN_KIND_SERVER" => KIND_SERVER,
        "SPAN_KIND_CLIENT" => KIND_CLIENT,
        "SPAN_KIND_PRODUCER" => KIND_PRODUCER,
        "SPAN_KIND_CONSUMER" => KIND_CONSUMER,
        "STATUS_CODE_ERROR" => STATUS_ERROR,
        "AGGREGATION_TEMPORALITY_DELTA" => DELTA,
        "SEVERITY_NUMBER_WARN" | "SEVERITY_NUMBER_ERROR" | "SEVERITY_NUMBER_FATAL" => SEVERITY_WARN,
        other => other.parse().unwrap_or_default(),
    })
}
