//! The status of sources and webhooks, for operators.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::Format;
use crate::cloud_event::EventType;

/// A source, as one server sees it.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Source)]
pub struct SourceStatus {
    /// Name in the configuration.
    pub name: String,
    /// URL without its password.
    pub url: String,
    /// Format of the messages.
    pub format: Format,
    /// Job queue.
    pub queue: String,
    /// Whether the switch `source.NAME` or `sources` is disabled.
    pub paused: bool,
    /// Whether the source takes no messages, because its queue has `max_backlog` due jobs or
    /// `max_delayed` delayed ones.
    pub queue_full: bool,
    /// Connection to the broker.
    pub connection: ConnectionState,
    /// Approximate number of messages in the broker; `null` without a connection.
    pub backlog: Option<u64>,
    /// Estimated age of the oldest message that is not yet a job. Without timestamps in the
    /// messages or without a connection, it is the time since the backlog was last empty.
    pub lag_seconds: f64,
    /// Last error from the broker or the database, even if it has since been resolved.
    pub last_error: Option<LastError>,
}

/// A destination of events. A webhook in the configuration can send to a broker instead of an HTTP
/// endpoint.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Webhook)]
pub struct WebhookStatus {
    /// Name in the configuration, or in the path of the request that created it.
    pub name: String,
    /// URL without its password. For an HTTP endpoint, only the origin is shown.
    pub url: String,
    /// Names of its custom headers, in lowercase.
    pub header_names: Vec<String>,
    /// Event types that it gets.
    #[schema(value_type = Vec<EventType>)]
    pub types: Vec<String>,
    /// Maximum number of concurrent requests; `null` for a broker.
    pub window: Option<u16>,
    /// Credentials that created it; `null` for a webhook from the configuration, which the API
    /// cannot change.
    pub created_by: Option<String>,
    /// Credentials that last changed it or rotated its secret; `null` for a webhook from the
    /// configuration.
    pub updated_by: Option<String>,
    /// Credentials that chose its current URL; `null` for a webhook from the configuration.
    pub url_set_by: Option<String>,
    /// Credentials that generated its current signing secret, and so have seen it; `null` for a
    /// webhook from the configuration.
    pub secret_set_by: Option<String>,
    /// Whether the switch `webhook.NAME` or `webhooks` is disabled.
    pub paused: bool,
    /// Whether the receiver has responded with `410 Gone`. Events then wait until the webhook is
    /// resumed or gets another URL.
    pub gone: bool,
    /// End of the pause that the receiver has asked for with `Retry-After`.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub retry_at: Option<Timestamp>,
    /// Result of the last attempt to send.
    pub connection: ConnectionState,
    /// Number of events after the saved cursor. Only the next 10,000 changes are counted.
    pub backlog: u64,
    /// Age of the oldest of these events; `null` if they have left the change feed.
    pub lag_seconds: Option<f64>,
    /// Number of undelivered events that were set aside because they kept failing, counted up to
    /// 10,000. They are not in `backlog`.
    pub failed_events: u64,
    /// Last failure, even if it has since been resolved.
    pub last_error: Option<LastError>,
}

/// An event that was set aside because it kept failing while others were delivered.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FailedEvent {
    /// Id of the event.
    pub event_id: String,
    /// Type of the event.
    pub event_type: String,
    /// Subject of the event.
    pub subject: String,
    /// Result of the last attempt.
    pub error: String,
    /// Time at which it was set aside.
    #[schema(value_type = String, format = DateTime)]
    pub failed_at: Timestamp,
    /// Time of the next attempt; `null` if the automatic retries have ended. Resume the webhook to
    /// send it again.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub retry_at: Option<Timestamp>,
}

/// A request to a webhook.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = DeliveryAttempt)]
pub struct Attempt {
    /// Start of the request.
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    /// Id of the event.
    pub event_id: String,
    /// Type of the event.
    pub event_type: String,
    /// Subject of the event.
    pub subject: String,
    /// HTTP status; `null` if there was no response.
    pub status: Option<u16>,
    /// Time until the end of the response, or until the error.
    pub duration_ms: u64,
    /// Reason why there was no response.
    pub error: Option<String>,
    /// The first 500 characters of the response. Always `null` for a webhook from the
    /// configuration, or with custom headers.
    pub response: Option<String>,
}

/// State of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ConnectionState {
    /// Nothing has been tried yet.
    #[default]
    Unknown,
    /// The last call has succeeded.
    Connected,
    /// The last call has failed, and is retried.
    Failing,
}

/// An error with its time.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct LastError {
    /// Time of the error.
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    /// Description of the failure, with the next step if there is one.
    pub message: String,
}

impl LastError {
    /// Whether the error is worth a log line. One that repeats is logged once in each minute.
    pub(crate) fn is_news(&self, last: Option<&Self>) -> bool {
        let minute = |error: &Self| error.time.as_micros() / 60_000_000;
        last.is_none_or(|last| last.message != self.message || minute(last) != minute(self))
    }
}

/// Shortens a message that can quote outside input.
pub(crate) fn clip(message: impl std::fmt::Display) -> String {
    message.to_string().chars().take(500).collect()
}
