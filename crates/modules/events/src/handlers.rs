//! The internal jobs `event.deliver` and `message.invalid`.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_brokers::{BrokerError, Event, Message};
use stanchion_jobs::{
    Context, Failure, Handlers, Invalid, Job, JobId, JobsError, NewJob, UniqueScope,
};
use stanchion_jobs_api::OwnKind;

use crate::cloud_event::JOB_DEAD;
use crate::source::Source;
use crate::status::clip;
use crate::subscription::Subscription;
use crate::{Events, Services};

/// Queue of the jobs of this module.
pub(crate) const EVENTS_QUEUE: &str = "stanchion.events";

/// Returns the kinds of jobs of this module.
pub fn job_kinds() -> Vec<OwnKind> {
    vec![
        OwnKind::internal::<DeliverEvent>(),
        OwnKind::internal::<InvalidMessage>(),
    ]
}

/// Part of an invalid message that its dead letter keeps.
const KEPT_BYTES: usize = 32 * 1024;
/// Delay of an event whose subscription is paused, or busy with other retries.
const SNOOZE: Duration = Duration::from_secs(10);
/// Longest delay while the receiver has asked for a pause, which a caller can end early.
const MAX_SNOOZE: Duration = Duration::from_mins(1);

struct DeliverEvent;

#[derive(Deserialize, Serialize)]
struct DeliverArgs {
    subscription: String,
    /// Empty for a configured subscription.
    #[serde(default)]
    subscription_id: String,
    id: String,
    r#type: String,
    key: String,
    event: Box<RawValue>,
}

impl Job for DeliverEvent {
    const KIND: &'static str = "event.deliver";
    type Args = DeliverArgs;

    fn queue() -> &'static str {
        EVENTS_QUEUE
    }

    fn unique(args: &DeliverArgs) -> Option<(Vec<u8>, UniqueScope)> {
        Some((
            format!("{} {} {}", args.subscription, args.subscription_id, args.id).into(),
            // A replayed event can need a job again.
            UniqueScope::UnfinishedOrDead,
        ))
    }
}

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

/// Hands an event that keeps failing to the job queue.
pub(crate) async fn set_aside(
    subscription: &Subscription,
    services: &Services,
    event: &Event,
) -> Result<(), JobsError> {
    // Otherwise each undeliverable `job.dead` would die and cause the next one.
    if event.r#type == JOB_DEAD
        && let Ok(id) = event.key.parse()
        && let Some(job) = services.jobs.job_store().job(JobId(id)).await?
        && job
            .args
            .read()
            .is_ok_and(|args: DeliverArgs| args.r#type == JOB_DEAD)
        && job.kind.as_str() == "event.deliver"
    {
        tracing::warn!(subscription = %subscription.spec.name, job = %id, "dropped the `job.dead` of an undeliverable `job.dead`");
        return Ok(());
    }
    let args = DeliverArgs {
        subscription: subscription.spec.name.to_string(),
        subscription_id: subscription.id().to_owned(),
        id: event.id.clone(),
        r#type: event.r#type.clone(),
        key: event.key.clone(),
        event: RawValue::from_string(event.body.clone()).unwrap_or_default(),
    };
    let job = services
        .jobs
        .enqueue::<DeliverEvent>(None, &args)
        .await?
        .id();
    tracing::warn!(subscription = args.subscription, event = args.id, %job, "an event keeps failing, so a job now retries it");
    subscription.count("set_aside", 1);
    Ok(())
}

/// Creates the job that becomes the dead letter of an invalid message.
pub(crate) fn dead_letter(
    source: &Source,
    services: &Services,
    message: &Message,
    reason: String,
) -> NewJob {
    let kept = &message.body[..message.body.len().min(KEPT_BYTES)];
    // A cut can split a character. In JSON, quotes and control characters need more room than Base64.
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
    /// Returns the handlers for the queue `stanchion.events`. Run them in a worker of their own, so that a hanging webhook takes no
    /// capacity from images.
    pub(crate) fn handlers(&self) -> Result<Handlers, Invalid> {
        let deliver = self.clone();
        let decode = self.clone();
        Handlers::new()
            .with::<DeliverEvent>(move |args, _: Context| deliver.clone().deliver(args))?
            .with::<InvalidMessage>(move |args, context| decode.clone().decode_again(args, context))
    }

    async fn deliver(self, args: DeliverArgs) -> Result<(), Failure> {
        let find = || {
            let found = self.registry.get(&args.subscription);
            found.filter(|subscription| subscription.id() == args.subscription_id)
        };
        // Another server may just have created or changed the subscription.
        if find().is_none_or(|subscription| !subscription.spec.types.contains(&args.r#type)) {
            self.registry.refresh().await?;
        }
        let subscription = match find() {
            Some(subscription) if subscription.spec.types.contains(&args.r#type) => subscription,
            None if args.subscription_id.is_empty() => {
                return Err(Failure::Error(
                    "this server does not have the subscription".into(),
                ));
            }
            // The subscription was deleted, or no longer wants the type.
            _ => return Ok(()),
        };
        if let Some(wait) = subscription.wait() {
            return Err(Failure::Snooze(wait.min(MAX_SNOOZE)));
        }
        let permit = subscription.retries.try_acquire();
        if permit.is_err() || subscription.is_paused(&self.services) {
            return Err(Failure::Snooze(SNOOZE));
        }
        let event = Event {
            id: args.id,
            r#type: args.r#type,
            key: args.key,
            body: args.event.get().to_owned(),
        };
        let sent = if subscription.spec.endpoint.is_webhook() {
            Some(subscription.send_to_webhook(&event).await)
        } else {
            subscription.send_to_broker(&mut None, &[event]).await.pop()
        };
        match (sent.and_then(|sent| sent.error), subscription.wait()) {
            (None, _) => Ok(()),
            // A request for a pause costs no attempt, unless the receiver also blames the event.
            (Some(BrokerError::Unavailable(_)), Some(wait)) => {
                Err(Failure::Snooze(wait.min(MAX_SNOOZE)))
            }
            (Some(error), _) => Err(error.into()),
        }
    }

    /// Fails with the reason, unless the settings have changed. So a retry of the dead letter repairs a wrong `kinds`, for example.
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
