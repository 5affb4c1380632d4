//! The OpenTelemetry protocol, version 1, as protobuf and as JSON.

mod attributes;
mod decode;
mod document;
mod encode;
mod jaeger;
mod messages;
mod scalars;

use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint};

use crate::{Batch, InvalidOtlp};
pub use document::read_json;
pub use encode::encode;
use messages::{
    JsonRequest, LogsRequest, MetricsRequest, PartialSuccess, Response, Status, TracesRequest,
};

/// Largest number of objects and strings in a request. An empty span needs two bytes in a request,
/// and about 170 in memory. An attribute counts as four, so 8,192 spans can have 28 each.
const MAX_ELEMENTS: usize = 1_000_000;
/// Depth of the deepest repeated message, which is an attribute of a metric point or of a span
/// event.
const DEPTH: u32 = 6;
/// Attributes of forwarded telemetry.
const WEIGHT: &str = "stanchion.weight";
const WAIT: &str = "stanchion.wait";
const REJECTED: &str = "stanchion.rejected";

/// Kind of telemetry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// Spans.
    Traces,
    /// Points of metrics.
    Metrics,
    /// Log lines.
    Logs,
}

impl Signal {
    /// All signals.
    pub const ALL: [Self; 3] = [Self::Traces, Self::Metrics, Self::Logs];

    /// Returns the path for OTLP/HTTP.
    pub fn http_path(self) -> &'static str {
        match self {
            Self::Traces => "/v1/traces",
            Self::Metrics => "/v1/metrics",
            Self::Logs => "/v1/logs",
        }
    }

    /// Returns the path for OTLP/gRPC.
    pub fn grpc_path(self) -> &'static str {
        match self {
            Self::Traces => "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
            Self::Metrics => "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
            Self::Logs => "/opentelemetry.proto.collector.logs.v1.LogsService/Export",
        }
    }
}

/// Encoding of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// Binary protobuf.
    Protobuf,
    /// JSON with hexadecimal ids.
    Json,
}

impl Encoding {
    /// Returns the media type for OTLP/HTTP.
    pub fn media_type(self) -> &'static str {
        match self {
            Self::Protobuf => "application/x-protobuf",
            Self::Json => "application/json",
        }
    }

    /// Decodes an export request.
    ///
    /// # Errors
    /// If the request is malformed, or has more than a million objects and strings.
    pub fn decode(self, signal: Signal, bytes: &[u8]) -> Result<Batch, InvalidOtlp> {
        let elements = match self {
            Self::Protobuf => count_fields(bytes, DEPTH),
            Self::Json => bytes
                .iter()
                .filter(|byte| matches!(byte, b'{' | b'['))
                .count(),
        };
        if elements > MAX_ELEMENTS {
            return Err(InvalidOtlp(format!(
                "more than {MAX_ELEMENTS} elements: send smaller batches"
            )));
        }
        let mut request = JsonRequest::default();
        let invalid = |error: prost::DecodeError| InvalidOtlp(error.to_string());
        match (self, signal) {
            (Self::Json, _) => {
                request = serde_json::from_slice(bytes)
                    .map_err(|error| InvalidOtlp(error.to_string()))?;
            }
            (_, Signal::Traces) => {
                request.resource_spans = TracesRequest::decode(bytes).map_err(invalid)?.resources;
            }
            (_, Signal::Metrics) => {
                request.resource_metrics =
                    MetricsRequest::decode(bytes).map_err(invalid)?.resources;
            }
            (_, Signal::Logs) => {
                request.resource_logs = LogsRequest::decode(bytes).map_err(invalid)?.resources;
            }
        }
        let mut batch = Batch::default();
        decode::add(&request, &mut batch);
        Ok(batch)
    }

    /// Encodes the response to an export request with the number of dropped items.
    pub fn response(self, signal: Signal, rejected: u64, reason: &str) -> Vec<u8> {
        let field = match signal {
            Signal::Traces => "rejectedSpans",
            Signal::Metrics => "rejectedDataPoints",
            Signal::Logs => "rejectedLogRecords",
        };
        let partial_success = (rejected > 0).then(|| PartialSuccess {
            rejected,
            error_message: reason.to_owned(),
        });
        match self {
            Self::Protobuf => Response { partial_success }.encode_to_vec(),
            Self::Json if rejected == 0 => b"{}".to_vec(),
            Self::Json => serde_json::json!({"partialSuccess": {field: rejected.to_string(), "errorMessage": reason}}).to_string().into(),
        }
    }

    /// Encodes the body of an error response.
    pub fn error(self, message: &str) -> Vec<u8> {
        match self {
            Self::Protobuf => Status {
                message: message.to_owned(),
            }
            .encode_to_vec(),
            Self::Json => serde_json::json!({"message": message}).to_string().into(),
        }
    }
}

/// Counts nested length-delimited fields without allocations. A string that resembles a message can
/// increase the count.
fn count_fields(mut bytes: &[u8], depth: u32) -> usize {
    let mut count = 0;
    while !bytes.is_empty()
        && let Ok((_, wire_type)) = decode_key(&mut bytes)
    {
        let length = match wire_type {
            WireType::Varint => decode_varint(&mut bytes).map(|_| 0),
            WireType::SixtyFourBit => Ok(8),
            WireType::ThirtyTwoBit => Ok(4),
            WireType::LengthDelimited => decode_varint(&mut bytes),
            WireType::StartGroup | WireType::EndGroup => Ok(0),
        };
        let Some(field) = length
            .ok()
            .and_then(|length| bytes.split_off(..length as usize))
        else {
            break;
        };
        if wire_type == WireType::LengthDelimited {
            count += 1 + if depth > 1 {
                count_fields(field, depth - 1)
            } else {
                0
            };
        }
    }
    count
}
