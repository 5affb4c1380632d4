//! Jobs that come from outside, over HTTP or from a broker, and the kinds and queues that belong to the server itself.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::{
    Args, Backoff, Invalid, Jitter, Job, JobId, Kind, NewJob, Policy, QueueName, RunAt,
};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::images::{IMPORT_QUEUE, ImportArgs, ImportImage, QUEUE, RenderImage};

/// Queue of [`DELIVER_EVENT`] and [`INVALID_MESSAGE`].
pub const EVENTS_QUEUE: &str = "stanchion.events";
/// Kind of the job that retries an event.
pub const DELIVER_EVENT: &str = "event.deliver";
/// Kind of the dead letter for a message that cannot become a job.
pub const INVALID_MESSAGE: &str = "message.invalid";

/// Whether only the server creates jobs of this kind. A caller could otherwise have any event signed, for example.
#[must_use]
pub fn is_internal(kind: &Kind) -> bool {
    [RenderImage::KIND, DELIVER_EVENT, INVALID_MESSAGE].contains(&kind.as_str())
}

/// Whether only the workers of this binary claim from this queue.
#[must_use]
pub fn is_own_queue(queue: &QueueName) -> bool {
    [QUEUE, IMPORT_QUEUE, EVENTS_QUEUE].contains(&queue.as_str())
}

/// Reason why a job from outside is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// See [`is_internal`].
    #[error("`{0}` is an internal kind, which only the server enqueues")]
    Internal(Kind),
    /// No worker would run the job in this queue.
    #[error(
        "`image.import` needs the queue `images`, and other kinds need a queue other than `images`, `renditions` and `stanchion.events`"
    )]
    Queue,
    /// The job has two start times.
    #[error("`delay_seconds` must not be combined with `run_at`")]
    TwoStarts,
    /// A field is out of bounds.
    #[error(transparent)]
    Invalid(#[from] Invalid),
}

/// Checks that callers and sources may enqueue this kind into this queue.
///
/// # Errors
/// [`Refusal::Internal`], [`Refusal::Queue`].
pub fn check_kind(kind: &Kind, queue: &QueueName) -> Result<(), Refusal> {
    if is_internal(kind) {
        return Err(Refusal::Internal(kind.clone()));
    }
    let has_worker = match kind.as_str() {
        ImportImage::KIND => queue.as_str() == IMPORT_QUEUE,
        _ => !is_own_queue(queue),
    };
    has_worker.then_some(()).ok_or(Refusal::Queue)
}

/// The fields that `POST /v1/jobs` and a message have in common.
#[derive(Debug)]
pub struct JobRequest<'a> {
    /// Kind of the job.
    pub kind: Kind,
    /// Queue of the job.
    pub queue: QueueName,
    /// Arguments for the worker.
    pub args: &'a RawValue,
    /// Earliest start.
    pub run_at: Option<Timestamp>,
    /// Delay of the start.
    pub delay_seconds: Option<u64>,
    /// Limits and retries.
    pub policy: PolicyInput,
}

impl<'a> JobRequest<'a> {
    /// Creates a request for a job that starts now, with the default policy of its kind.
    #[must_use]
    pub fn new(kind: Kind, queue: QueueName, args: &'a RawValue) -> Self {
        Self {
            kind,
            queue,
            args,
            run_at: None,
            delay_seconds: None,
            policy: PolicyInput::default(),
        }
    }

    /// Checks the request and creates its job.
    ///
    /// # Errors
    /// Any [`Refusal`].
    pub fn into_job(self, id: JobId) -> Result<NewJob, Refusal> {
        check_kind(&self.kind, &self.queue)?;
        let mut job = NewJob::new(id, self.kind, self.queue, Args::compact(self.args)?);
        if job.kind.as_str() == ImportImage::KIND {
            let args = job.args.read::<ImportArgs>();
            args.map_err(|error| Invalid::Args(error.to_string()))?;
            job.policy = ImportImage::policy();
        }
        job.policy = self.policy.policy(&job.policy);
        job.run_at = match (self.run_at, self.delay_seconds) {
            (None, None) => RunAt::Now,
            (Some(at), None) => RunAt::At(at),
            (None, Some(seconds)) => RunAt::After(Duration::from_secs(seconds)),
            (Some(_), Some(_)) => return Err(Refusal::TwoStarts),
        };
        job.check()?;
        Ok(job)
    }
}

/// Limits and retries of a job. Missing fields have the default of the kind.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyInput {
    /// Maximum number of failed attempts. The last one makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_attempts: Option<u16>,
    /// Maximum number of leases in a row that expire while the worker holds no other. One more makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_lost_leases: Option<u16>,
    /// Timeout of an attempt.
    #[schema(minimum = 1, maximum = 86_400)]
    timeout_seconds: Option<u64>,
    /// Maximum delay after the first failure. It doubles with each failure.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_base_ms: Option<u64>,
    /// Maximum delay after any failure, at least `backoff_base_ms`.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_cap_ms: Option<u64>,
    /// Random part of the delays.
    jitter: Option<JitterName>,
}

/// Random part of a delay.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum JitterName {
    /// From 0 to the maximum delay.
    Full,
    /// From half of the maximum delay to the maximum.
    Equal,
    /// No random part.
    None,
}

impl PolicyInput {
    fn policy(&self, default: &Policy) -> Policy {
        let ms = |given: Option<u64>, default| given.map_or(default, Duration::from_millis);
        let jitter = match self.jitter {
            None => default.backoff.jitter,
            Some(JitterName::Full) => Jitter::Full,
            Some(JitterName::Equal) => Jitter::Equal,
            Some(JitterName::None) => Jitter::None,
        };
        let cap = ms(self.backoff_cap_ms, default.backoff.cap);
        Policy {
            max_attempts: self.max_attempts.unwrap_or(default.max_attempts),
            max_lost_leases: self.max_lost_leases.unwrap_or(default.max_lost_leases),
            timeout: self
                .timeout_seconds
                .map_or(default.timeout, Duration::from_secs),
            backoff: Backoff {
                base: ms(self.backoff_base_ms, default.backoff.base.min(cap)),
                cap,
                jitter,
            },
        }
    }
}
