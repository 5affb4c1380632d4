//! The internal job `message.invalid`.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};
use stanchion_brokers::Message;
use stanchion_jobs::{Context, Failure, Handlers, Invalid, Job, NewJob};
use stanchion_jobs_api::OwnKind;

use crate::source::Source;
use crate::status::clip;
use crate::{Events, Services};

/// Queue of the jobs of this module.
pub(crate) const EVENTS_QUEUE: &str = "stanchion.events";

/// Returns the kinds of jobs of this module.
pub fn job_kinds() -> Vec<OwnKind> {
    vec![OwnKind::internal::<InvalidMessage>()]
}

/// Part of an invalid message that its dead letter keeps.
const KEPT_BYTES: usize = 32 * 1024;

struct InvalidMessage;

#[derive(Deserialize, Serialize)]
struct InvalidArgs {
    source: String,
    reason: String,
    message_id: Option<String>,
    /// Size of the whole message.
    bytes: usize,
    #[serde(flatten)]
    body: KeptBody,
}

#[derive(Deserialize, Serialize)]
enum KeptBody {
    #[serde(rename = "body")]
    Text(String),
    #[serde(rename = "body_base64")]
    Binary(String),
}

impl Job for InvalidMessage {
    const KIND: &'static str = "message.invalid";
    type Args = InvalidArgs;

    fn queue() -> &'static str {
        EVENTS_QUEUE
    }
}

/// Creates the job that becomes the dead letter of an invalid message.
pub(crate) fn dead_letter(
    source: &Source,
    services: &Services,
    message: &Message,
    reason: String,
) -> NewJob {
    let kept = &message.body[..message.body.len().min(KEPT_BYTES)];
    // A cut can split a character. In JSON, quotes and control characters need more room than
    // Base64.
    let text = kept.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let is_whole = text.len() == kept.len()
        || (kept.len() < message.body.len() && kept.len() - text.len() < 4);
    let fits = serde_json::to_string(text).is_ok_and(|json| json.len() <= KEPT_BYTES * 3 / 2);
    let args = InvalidArgs {
        source: source.name.to_string(),
        reason,
        message_id: message.id.as_ref().map(clip),
        bytes: message.body.len(),
        body: if is_whole && fits {
            KeptBody::Text(text.to_owned())
        } else {
            KeptBody::Binary(BASE64_STANDARD.encode(kept))
        },
    };
    let job = services
        .jobs
        .job::<InvalidMessage>(&args)
        .expect("all fields are bounded");
    NewJob {
        unique: Some(source.decoder.unique_by_delivery(&job, message, 0)),
        ..job
    }
}

impl Events {
    /// Returns the handlers for the queue `stanchion.events`.
    pub(crate) fn handlers(&self) -> Result<Handlers, Invalid> {
        let decode = self.clone();
        Handlers::new()
            .with::<InvalidMessage>(move |args, context| decode.clone().decode_again(args, context))
    }

    /// Fails with the reason, unless the settings have changed. So a retry of the dead letter
    /// repairs a wrong `kinds`, for example.
    async fn decode_again(self, args: InvalidArgs, context: Context) -> Result<(), Failure> {
        let body = match args.body {
            KeptBody::Text(text) => text.into_bytes(),
            KeptBody::Binary(encoded) => BASE64_STANDARD.decode(encoded).unwrap_or_default(),
        };
        let Some(source) = self
            .source(&args.source)
            .filter(|_| body.len() == args.bytes)
        else {
            return Err(Failure::permanent(args.reason));
        };
        let id = args
            .message_id
            .unwrap_or_else(|| context.job_id().to_string());
        let message = Message {
            id: Some(id),
            body: body.into(),
            ..Message::default()
        };
        let services = &self.services;
        let jobs = source.decoder.decode(
            &message,
            &services.host.ids,
            services.host.store.clock().now(),
        );
        services
            .jobs
            .enqueue_all(None, jobs.map_err(Failure::permanent)?)
            .await?;
        Ok(())
    }
}
