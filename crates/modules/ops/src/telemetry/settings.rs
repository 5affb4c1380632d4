use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::section;
use stanchion_kernel::settings::ServerUrl;

section! {
    /// `[telemetry]`: logs and traces.
    [telemetry] TelemetrySection {
        /// Format of log lines.
        log: LogFormat = LogFormat::Text, Choice(&["text", "json"]);
        /// Log level, or directives such as `info,stanchion_web=debug`.
        level: String = "info".to_owned(), Text;
        /// OTLP/HTTP endpoint for spans, such as `http://collector:4318`. If unset, spans are not
        /// exported. It needs a build with the feature `otlp`.
        otlp_export: Option<ServerUrl> = None, Url(&["https://", "http://"]);
        /// Percentage of traces that are exported. The sampling decision of a caller takes
        /// precedence.
        otlp_sample_percent: u8 = 100, Integer(0..=100);
        /// Address that receives OTLP over gRPC for incident investigations, usually on port 4317;
        /// disabled if unset.
        otlp_listen_grpc: Option<SocketAddr> = None, Address;
        /// Address that receives OTLP over HTTP, usually on port 4318; disabled if unset.
        otlp_listen_http: Option<SocketAddr> = None, Address;
        /// Maximum rate of incoming OTLP data from all senders, after decompression.
        otlp_bytes_per_second: u64 = 32 << 20, Integer(1_024..=1 << 30);
        /// `service.name` of this server in exported spans and in incidents.
        service_name: String = "stanchion".to_owned(), Text;
    }
}

/// Format of log lines.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Readable text.
    Text,
    /// One JSON object for each line.
    Json,
}
