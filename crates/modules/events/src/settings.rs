//! The sections `[sources.NAME]`, `[webhooks.NAME]` and `[events]`.

use std::fmt;

use ipnet::IpNet;
use serde::{Deserialize, Serialize, Serializer};
use stanchion_brokers::Endpoint;
use stanchion_kernel::section;
use stanchion_kernel::settings::{Secret, ServerUrl};
use utoipa::ToSchema;

section! {
    /// `[sources.NAME]`: a queue or topic whose messages become jobs.
    [sources.NAME] SourceSection {
        /// Queue or topic in the broker, with its credentials. Required. Kafka needs the parameter
        /// `start=earliest` or `start=latest`.
        url: Option<ServerUrl> = None, Url(&["amqp://", "amqps://", "kafka://", "sqs://"]);
        /// Format of the messages: a job as for `POST /v1/jobs`, any JSON as the arguments of
        /// `kind`, or an S3 notification.
        format: Format = Format::Job, Choice(&["job", "json", "s3"]);
        /// Job queue. The default is the queue for `image.import`; other kinds need a different
        /// queue.
        queue: String = stanchion_jobs_api::image_import::IMPORT_QUEUE.to_owned(), Text;
        /// Priority of the jobs; 0 is the highest.
        priority: u8 = 4, Integer(0..=9);
        /// Job kinds that are allowed in messages with the format `job`.
        kinds: Vec<String> = Vec::new(), Strings;
        /// Job kind for all messages with the format `json`.
        kind: Option<String> = None, Text;
        /// Field that identifies a message of the format `json`, such as `id` or `detail.event_id`.
        /// Messages with the same value become one job.
        id_field: Option<String> = None, Text;
        /// Number of due jobs in this queue and priority at which the source leaves further
        /// messages in the broker.
        max_backlog: u32 = 100_000, Integer(1..=10_000_000);
        /// The same limit for jobs that no worker can start yet: scheduled, retrying and parked
        /// ones.
        max_delayed: u32 = 100_000, Integer(1..=10_000_000);
    }
}

pub(crate) const DEFAULT_WINDOW: u16 = 8;
pub(crate) const MAX_WINDOW: u16 = 128;

section! {
    /// `[webhooks.NAME]`: a destination for events.
    [webhooks.NAME] WebhookSection {
        /// HTTP endpoint, or a broker's exchange, queue or topic. Required.
        url: Option<Destination> = None, Url(&["https://", "http://", "amqp://", "amqps://", "kafka://", "sqs://"]);
        /// Event types, such as `stock.out` or `product.*`. `*` omits `order.*` and
        /// `quantity.changed`, and `feed.gap` is always sent. `job.completed` and `job.cancelled`
        /// must be listed by name.
        types: Vec<String> = vec!["*".to_owned()], Strings;
        /// Format of the events: CloudEvents, or messages for a Slack-compatible webhook.
        format: EventFormat = EventFormat::CloudEvents, Choice(&["cloudevents", "slack"]);
        /// Secrets (`whsec_…`) that sign the requests; CloudEvents over HTTP need at least one.
        /// With two, each request has both signatures, so that you can rotate them.
        secrets: Vec<Secret> = Vec::new(), Secrets;
        /// Maximum number of concurrent HTTP requests. Events with the same subject are still sent
        /// one after another.
        window: u16 = DEFAULT_WINDOW, Integer(1..=MAX_WINDOW as u64);
        /// Whether an event is dropped and counted if the RabbitMQ exchange has no binding for it.
        /// Otherwise it counts as rejected.
        drop_unroutable: bool = false, Boolean;
    }
}

section! {
    /// `[events]`: rules for the webhooks that are created through the API.
    [events] EventsSection {
        /// Private networks that webhooks created through the API may call, for example
        /// `10.1.2.0/24`. Public addresses are always allowed.
        allowed_networks: Vec<IpNet> = Vec::new(), Networks;
    }
}

/// Format of the messages of a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = MessageFormat)]
pub enum Format {
    /// A job as for `POST /v1/jobs`.
    Job,
    /// The arguments of a job.
    Json,
    /// A notification of S3.
    S3,
}

/// Format of the events of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EventFormat {
    /// CloudEvents 1.0 as JSON.
    CloudEvents,
    /// Messages for an incoming webhook of Slack.
    Slack,
}

/// URL of a webhook. It is printed without its password, and an HTTP URL also without its path.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct Destination(pub ServerUrl);

impl fmt::Debug for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Endpoint::parse(self.0.reveal()) {
            Ok(endpoint) => write!(f, "{endpoint}"),
            Err(_) => f.write_str(Secret::HIDDEN),
        }
    }
}

impl Serialize for Destination {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{self:?}"))
    }
}

/// A setting of a source or webhook that cannot work.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{key}`: {reason}")]
pub struct SettingsError {
    key: String,
    reason: String,
}

impl SettingsError {
    pub(crate) fn new(key: &str, reason: impl fmt::Display) -> Self {
        Self {
            key: key.to_owned(),
            reason: reason.to_string(),
        }
    }

    /// Adds the section to the key.
    pub(crate) fn within(self, section: &str, name: &str) -> Self {
        Self {
            key: format!("{section}.{name}.{}", self.key),
            ..self
        }
    }
}

pub(crate) fn endpoint(url: Option<&ServerUrl>) -> Result<Endpoint, SettingsError> {
    let url = url.ok_or_else(|| SettingsError::new("url", "this setting is required"))?;
    Endpoint::parse(url.reveal()).map_err(|error| SettingsError::new("url", error))
}
