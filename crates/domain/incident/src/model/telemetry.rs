use std::fmt;
use std::ops::{Deref, Range};
use std::sync::Arc;

use stanchion_kernel::calls;

/// A duration, or a time since the Unix epoch, in microseconds.
pub type Micros = i64;
/// A period of time.
pub type Period = Range<Micros>;
/// One second.
pub const SECOND: Micros = 1_000_000;

/// One line of at most 200 bytes without control characters. Longer strings are truncated. Cheap to
/// clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name(Arc<str>);

impl Name {
    /// Returns a string literal for PromQL, TraceQL and LogQL. They accept the escapes of JSON, but
    /// not those of Rust.
    pub(crate) fn quoted(&self) -> String {
        serde_json::Value::from(&**self).to_string()
    }
}

impl From<&str> for Name {
    fn from(text: &str) -> Self {
        let text = text[..text.floor_char_boundary(200)].trim();
        Self(if text.contains(char::is_control) {
            text.replace(char::is_control, " ").into()
        } else {
            text.into()
        })
    }
}

impl From<String> for Name {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl Deref for Name {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }
}

/// Telemetry in any order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Batch {
    /// Finished spans.
    pub spans: Vec<Span>,
    /// Points of metrics. Those of one series must be in the order of their times.
    pub points: Vec<Point>,
    /// Log lines.
    pub logs: Vec<LogLine>,
}

impl Batch {
    /// Returns the number of spans, points and log lines.
    pub fn count(&self) -> usize {
        self.spans.len() + self.points.len() + self.logs.len()
    }

    /// Removes the telemetry of a service, and returns it.
    pub fn take_service(&mut self, service: &Name) -> Self {
        let spans = self
            .spans
            .extract_if(.., |span| span.operation.service == *service);
        let points = self
            .points
            .extract_if(.., |point| point.key.service == *service);
        let logs = self.logs.extract_if(.., |line| line.service == *service);
        Self {
            spans: spans.collect(),
            points: points.collect(),
            logs: logs.collect(),
        }
    }
}

impl FromIterator<Span> for Batch {
    fn from_iter<T: IntoIterator<Item = Span>>(spans: T) -> Self {
        let mut batch = Self::default();
        batch.spans.extend(spans);
        batch
    }
}

impl FromIterator<Point> for Batch {
    fn from_iter<T: IntoIterator<Item = Point>>(points: T) -> Self {
        let mut batch = Self::default();
        batch.points.extend(points);
        batch
    }
}

/// An operation of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Operation {
    /// `service.name`
    pub service: Name,
    /// Name of its spans, such as `GET /v1/products`.
    pub name: Name,
}

impl Operation {
    /// Creates an operation. Both strings are shortened as for any [`Name`].
    pub fn new(service: &str, name: &str) -> Self {
        Self {
            service: service.into(),
            name: name.into(),
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.name, self.service)
    }
}

/// One execution of an operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Span {
    /// Id of the trace, not 0.
    pub trace: u128,
    /// Id within the trace, not 0.
    pub id: u64,
    /// Id of the parent; 0 for a root.
    pub parent: u64,
    /// Service and name.
    pub operation: Operation,
    /// Role in the trace.
    pub kind: SpanKind,
    /// Start by the clock of the service.
    pub start: Micros,
    /// Duration.
    pub duration: Micros,
    /// Result.
    pub outcome: Outcome,
    /// Number of requests that this sample represents; 1 without sampling.
    pub weight: f32,
    /// Properties of a request.
    pub tags: Vec<(Tag, Name)>,
    /// Origin of the message, if the span processes one from a queue.
    pub publisher: Option<Box<Publisher>>,
}

/// The span that has published a message. It is the first link of the consumer's span, or else its
/// parent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publisher {
    /// Id of its trace.
    pub trace: u128,
    /// Its id; 0 if it is unknown.
    pub span: u64,
    /// Name of the queue or topic.
    pub queue: Name,
}

impl Span {
    /// Creates a successful request without a parent.
    pub fn request(trace: u128, operation: Operation, start: Micros, duration: Micros) -> Self {
        Self {
            trace,
            id: 1,
            parent: 0,
            operation,
            kind: SpanKind::Request,
            start,
            duration,
            outcome: Outcome::Success,
            weight: 1.0,
            tags: Vec::new(),
            publisher: None,
        }
    }

    pub(crate) fn end(&self) -> Micros {
        self.start.saturating_add(self.duration)
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.outcome == Outcome::Failure
    }

    /// Whether the span has failed in any way, also without a 5xx response.
    pub(crate) fn has_error(&self) -> bool {
        !matches!(self.outcome, Outcome::Success | Outcome::Rejection)
    }

    pub(crate) fn tag(&self, wanted: Tag) -> Option<&Name> {
        let mut tags = self.tags.iter();
        tags.find(|(tag, _)| *tag == wanted).map(|(_, value)| value)
    }

    /// Whether the latency of the operation is monitored.
    pub(crate) fn is_endpoint(&self) -> bool {
        matches!(self.kind, SpanKind::Request | SpanKind::JobWait)
    }
}

/// Role of a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SpanKind {
    /// A request that a service receives.
    Request,
    /// Work within a service.
    Internal,
    /// A statement of a database.
    Statement,
    /// A call of another service.
    Dependency,
    /// Wait for a connection.
    PoolWait,
    /// Wait in a queue within a service.
    QueueWait,
    /// Wait of a job or a message for its consumer. The span has the name of the queue.
    JobWait,
    /// Blocking read of a consumer, such as `BRPOP`. It is long while there is no work, so its
    /// duration is not latency.
    Idle,
}

/// Result of a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// Success.
    Success,
    /// Error of the service.
    Failure,
    /// Rejection by load shedding or a mitigation. Its duration does not count as latency.
    Rejection,
    /// Response with a 4xx status.
    ClientError,
    /// Successful response, although a call has failed or an exception was recorded.
    HiddenError,
}

/// Property of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Tag {
    /// Id of the API key, or address of the client.
    Client,
    /// SKU that the request changes.
    Sku,
    /// Feature switch that the request needs.
    Feature,
    /// Process.
    Instance,
    /// Version of the service.
    Version,
    /// HTTP error status that a call has received or a request has returned.
    Status,
    /// Status message or exception of a failed span, without secrets.
    Message,
    /// Host and port that a call goes to.
    Peer,
    /// Any other attribute of the span, of its events or of its process. The value has the form
    /// `key=value`.
    Other,
}

impl Tag {
    pub(crate) const ALL: [Self; 5] = [
        Self::Client,
        Self::Sku,
        Self::Feature,
        Self::Instance,
        Self::Version,
    ];

    /// Returns the name of the attribute in OTLP; empty if the value contains it.
    pub const fn attribute(self) -> &'static str {
        match self {
            Self::Client => calls::CLIENT_TAG,
            Self::Sku => calls::SKU_TAG,
            Self::Feature => calls::FEATURE_TAG,
            Self::Instance => "service.instance.id",
            Self::Version => "service.version",
            Self::Status => "http.response.status_code",
            Self::Message => "exception.message",
            Self::Peer => "server.address",
            Self::Other => "",
        }
    }

    /// Returns the key and the value of the attribute in OTLP.
    pub(crate) fn pair(self, value: &str) -> (&str, &str) {
        match self {
            Self::Other => value.split_once('=').unwrap_or(("", value)),
            _ => (self.attribute(), value),
        }
    }

    pub(crate) fn of_attribute(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|tag| tag.attribute() == name)
    }
}

/// Identity of a time series.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SeriesKey {
    /// `service.name`
    pub service: Name,
    /// Name of the metric.
    pub metric: Name,
    /// Values of the labels, separated by commas.
    pub labels: Name,
    /// Process; may be empty.
    pub instance: Name,
}

/// A point of a time series.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    /// Series.
    pub key: SeriesKey,
    /// Time.
    pub at: Micros,
    /// Value.
    pub value: Value,
}

/// Value of a point.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value {
    /// Current value.
    Gauge(f64),
    /// Cumulative counter. The series contains its increase per second.
    Counter(f64),
    /// Cumulative sum and count. The series contains the mean since the previous point.
    Mean(f64, f64),
}

/// A log line.
#[derive(Clone, Debug, PartialEq)]
pub struct LogLine {
    /// `service.name`
    pub service: Name,
    /// Time.
    pub at: Micros,
    /// Id of the trace; 0 if unknown.
    pub trace: u128,
    /// Id of the span; 0 if unknown.
    pub span: u64,
    /// Whether the level is warning or higher.
    pub is_error: bool,
    /// Message.
    pub text: Name,
    /// Number of lines that this sample represents; 1 without sampling.
    pub weight: f32,
}
