use std::fmt;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use crate::{CauseKind, IncidentEvent};

/// A latency shift, a rise of errors or an outage, with its causes, evidence and history.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct Incident {
    /// Id; nil for recorded telemetry.
    pub id: Uuid,
    /// State.
    pub status: IncidentStatus,
    /// Summary in one line.
    pub title: String,
    /// Start of the shift.
    #[schema(value_type = String, format = DateTime)]
    pub onset: Timestamp,
    /// Time of the last check.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
    /// Most likely cause; `null` if the telemetry shows none.
    pub cause: Option<IncidentCause>,
    /// Up to three independent causes, `cause` first.
    pub causes: Vec<IncidentCause>,
    /// Up to ten services with a change, the most likely first.
    pub services: Vec<String>,
    /// Up to five groups of failures since the onset. The most common new one is first.
    pub failures: Vec<FailureGroup>,
    /// Up to 15 properties that set the affected requests apart; empty if the traces show no
    /// symptom.
    pub differences: Vec<Difference>,
    /// Up to 15 waits, operations, attributes and log lines that changed at the onset. They can be
    /// causes, effects or unrelated.
    pub coincidences: Vec<String>,
    /// Missing signals and other problems with the telemetry.
    pub limitations: Vec<String>,
    /// Results of the runbook.
    pub steps: Vec<RunbookResult>,
    /// Mitigation for the cause; `null` if the server has none.
    pub suggestion: Option<Suggestion>,
    /// Conditions that must hold for the incident to count as recovered.
    pub checks: Vec<RecoveryCheck>,
    /// Requests to the service since the onset.
    pub impact: IncidentImpact,
    /// Up to 100 events, oldest first.
    pub timeline: Vec<IncidentEvent>,
    /// Latency, goodput and metrics of the cause.
    pub charts: Vec<IncidentChart>,
    /// A typical request with the symptom.
    pub exemplar: Option<Exemplar>,
}

/// State of an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentStatus {
    /// The recovery is not verified.
    Open,
    /// All checks passed while a mitigation was in effect.
    Mitigated,
    /// All checks passed without a mitigation. Only a relapse within ten minutes opens the incident
    /// again.
    Recovered,
    /// The observation ended without a verified recovery. This state is final.
    Unverified,
}

impl IncidentStatus {
    /// Returns the name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Mitigated => "mitigated",
            Self::Recovered => "recovered",
            Self::Unverified => "unverified",
        }
    }

    /// Whether the observation has ended.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Recovered | Self::Unverified)
    }
}

/// A possible cause.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct IncidentCause {
    /// Kind.
    pub kind: CauseKind,
    /// Human-readable name, such as `Slow statement`.
    pub title: String,
    /// Service.
    pub service: String,
    /// Statement, queue, client or other object; may be empty.
    pub subject: String,
    /// How direct the evidence is.
    pub confidence_level: ConfidenceLevel,
    /// Observations that support the cause, the most specific first.
    pub evidence: Vec<Evidence>,
    /// What to do next.
    pub advice: String,
}

impl fmt::Display for IncidentCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            CauseKind::FailedCalls => write!(f, "{} to {}", self.title, self.service)?,
            _ => write!(f, "{} in {}", self.title, self.service)?,
        }
        if !self.subject.is_empty() {
            write!(f, ": {}", self.subject)?;
        }
        f.write_str(match self.confidence_level {
            ConfidenceLevel::High => " (high confidence)",
            ConfidenceLevel::Medium => " (medium confidence)",
            ConfidenceLevel::Low => " (low confidence)",
        })
    }
}

/// How direct the evidence for a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConfidenceLevel {
    /// The traces show the place, and the cause was measured. Only such a cause can start an
    /// automatic mitigation.
    High,
    /// The traces show the place, but nothing proves a cause.
    Medium,
    /// The traces are incomplete or ambiguous, or only metrics and logs point to the service.
    Low,
}

/// A property in three groups of requests to the same endpoints.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct Difference {
    /// An attribute without secrets, a number of spans or a time, with its service.
    pub property: String,
    /// Requests since the onset that have the symptom.
    pub affected: RequestCount,
    /// The other requests since the onset.
    pub others: RequestCount,
    /// Requests before the onset.
    pub before: RequestCount,
}

/// The requests of a group that have a property. The counts are estimates if traces were sampled.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct RequestCount {
    /// Number of requests with the property.
    pub matching: u64,
    /// Number of all requests in the group.
    pub total: u64,
    /// For a quantity, the median of each matching request's largest value, such as `55 ms`;
    /// otherwise `null`.
    pub median: Option<String>,
}

/// Failures that start in the same service with the same message.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct FailureGroup {
    /// Service whose span has failed first.
    pub service: String,
    /// Name of one such span.
    pub operation: String,
    /// One of the messages, without secrets and at most 200 bytes long; empty if the telemetry has
    /// none.
    pub message: String,
    /// Number of requests with this failure in the baseline.
    pub before: u64,
    /// Number of requests with this failure since the onset.
    pub after: u64,
    /// Whether its share of the requests has more than doubled.
    pub is_new: bool,
}

/// Step of the runbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RunbookStep {
    /// Changes of traffic and switches.
    Scope,
    /// CPU, memory, garbage collection, disks and file descriptors.
    Saturation,
    /// Statements, connections and locks.
    Database,
    /// Misses of the cache.
    Cache,
    /// Waiting jobs and requests.
    Queues,
    /// Latency and errors of other services.
    Dependencies,
    /// Critical path of slow requests.
    Traces,
    /// New, frequent and missing log lines.
    Logs,
}

/// Result of a step.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct RunbookResult {
    /// Step.
    pub step: RunbookStep,
    /// Result in a few sentences.
    pub finding: String,
    /// Up to five changes, the strongest first. A step without changes has its normal values.
    pub evidence: Vec<Evidence>,
}

/// An observation.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct Evidence {
    /// Values before and after the onset.
    pub text: String,
    /// PromQL, TraceQL or LogQL query that shows the values.
    pub query: String,
    /// Whether the value has changed significantly. Otherwise it is shown to rule out a cause.
    pub is_change: bool,
}

/// Kind of a mitigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SuggestionKind {
    /// Limit the rate of a route or of a class of traffic.
    Shed,
    /// Limit the rate of an API key, or of a few addresses.
    Limit,
    /// Disable a feature.
    Disable,
    /// Pause a job queue.
    Pause,
    /// Enable the mode `stale-reads`.
    Degrade,
}

/// A mitigation for the cause.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct Suggestion {
    /// Kind.
    pub kind: SuggestionKind,
    /// Scope of a limit, or name of a switch.
    pub target: String,
    /// Requests per second of a limit on each server; 0 for a switch.
    pub per_second: u32,
    /// Estimated share of the requests that it affects, from 0 to 1, in the class of traffic that
    /// it affects most.
    pub affected_share: f64,
    /// Name under which the mitigation is started.
    pub name: String,
    /// Time to live.
    pub ttl_seconds: u32,
    /// Reason for the audit trail.
    pub reason: String,
    /// Shell command that starts the mitigation.
    pub command: String,
}

/// A condition of the recovery.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct RecoveryCheck {
    /// The condition, with its current value.
    pub text: String,
    /// Whether the condition holds.
    pub passed: bool,
}

/// Effect on the service level objective.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct IncidentImpact {
    /// Number of requests.
    pub requests: u64,
    /// Number of slow, failed and rejected requests.
    pub bad_requests: u64,
    /// Share of the 30-day error budget that was used, at the baseline request rate.
    pub budget_used: f64,
}

/// A time series for the report.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct IncidentChart {
    /// Name.
    pub title: String,
    /// Unit of the values, as in `ms`, `%` or `req/s`; empty if it is unknown.
    pub unit: String,
    /// Times in seconds after the onset.
    pub seconds: Vec<i64>,
    /// One value for each time.
    pub values: Vec<f64>,
}

/// A trace for the report.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct Exemplar {
    /// Symptom that the trace shows.
    pub kind: ExemplarKind,
    /// Id in hexadecimal digits.
    pub trace_id: String,
    /// Up to 40 spans, each before its children.
    pub spans: Vec<ExemplarSpan>,
    /// Up to ten log lines of this trace, without secrets.
    pub logs: Vec<String>,
}

/// Symptom that an example trace shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExemplarKind {
    /// A slow request.
    Slow,
    /// A request with a failure.
    Failed,
    /// A job or a message that has waited in a queue.
    Delayed,
}

/// A bar of the trace waterfall.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize, ToSchema)]
pub struct ExemplarSpan {
    /// Service and operation.
    pub name: String,
    /// Number of ancestors.
    pub depth: u32,
    /// Offset from the start of the request.
    pub start_ms: f64,
    /// Duration.
    pub duration_ms: f64,
    /// Message or status of a span with an error, without secrets; otherwise `null`.
    pub error: Option<String>,
}
