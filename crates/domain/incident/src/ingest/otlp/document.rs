//! JSON files of the OpenTelemetry Collector, of Tempo and of Jaeger.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::messages::{JsonRequest, ResourceLogs, ResourceMetrics, ResourceSpans};
use super::{decode, jaeger};
use crate::Batch;

/// The top-level fields of all formats.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    /// Version 1 of the API of Tempo, and Grafana, call it `batches`.
    #[serde(alias = "batches")]
    resource_spans: Option<Vec<ResourceSpans>>,
    resource_metrics: Option<Vec<ResourceMetrics>>,
    resource_logs: Option<Vec<ResourceLogs>>,
    /// Wrapper of version 2 of the API of Tempo, and of version 3 of that of Jaeger.
    #[serde(alias = "result")]
    trace: Option<Box<Document>>,
    /// Several traces of Jaeger.
    data: Option<Vec<jaeger::Trace>>,
    /// One trace of Jaeger.
    spans: Option<Vec<jaeger::Span>>,
    processes: Option<BTreeMap<String, jaeger::Process>>,
}

impl Document {
    /// Returns `None` for an unknown format.
    fn request(self) -> Option<JsonRequest> {
        if let Some(inner) = self.trace {
            return inner.request();
        }
        let single = self.spans.zip(self.processes);
        let single = single.map(|(spans, processes)| vec![jaeger::Trace { spans, processes }]);
        let convert = |all: Vec<_>| all.into_iter().flat_map(jaeger::Trace::resources).collect();
        let spans = self.resource_spans.or(self.data.or(single).map(convert));
        let metrics = self.resource_metrics;
        let logs = self.resource_logs;
        (spans.is_some() || metrics.is_some() || logs.is_some()).then(|| JsonRequest {
            resource_spans: spans.unwrap_or_default(),
            resource_metrics: metrics.unwrap_or_default(),
            resource_logs: logs.unwrap_or_default(),
        })
    }
}

/// Reads consecutive JSON documents: OTLP requests, and traces as Tempo and Jaeger export them.
/// Returns whether any has a known format.
///
/// # Errors
/// If the JSON is malformed, or a known field has another type.
pub fn read_json(reader: impl std::io::Read, batch: &mut Batch) -> Result<bool, serde_json::Error> {
    let mut is_known = false;
    let documents = serde_json::Deserializer::from_reader(reader).into_iter::<Document>();
    for (number, document) in documents.enumerate() {
        // A running collector has not finished its last request.
        if number > 0 && document.as_ref().is_err_and(serde_json::Error::is_eof) {
            break;
        }
        if let Some(request) = document?.request() {
            decode::add(&request, batch);
            is_known = true;
        }
    }
    Ok(is_known)
}
