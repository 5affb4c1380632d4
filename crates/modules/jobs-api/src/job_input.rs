//! A job as callers write it.

use serde::Deserialize;
use serde_json::value::RawValue;
use stanchion_jobs::{Concurrency, JobId, Kind, NewJob, Priority, QueueName, Unique, UniqueScope};
use stanchion_kernel::Timestamp;
use stanchion_web::Problem;
use stanchion_web::auth::ScopeSet;
use utoipa::ToSchema;

use crate::intake::{JobRequest, OwnKinds, PolicyInput};
use crate::problems::to_problem;

/// Maximum length of a unique key in bytes.
const MAX_UNIQUE_BYTES: usize = 1024;

/// Job to enqueue.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobInput {
    /// Kind of the job, which selects the handler.
    #[schema(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "mail.welcome")]
    kind: String,
    /// Name of the queue.
    #[schema(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "mail")]
    pub(crate) queue: String,
    /// Arguments for the worker: any JSON value of at most 64 KiB. Put larger data into an object
    /// store, and send its key.
    #[serde(default)]
    #[schema(value_type = serde_json::Value)]
    args: Box<RawValue>,
    /// Priority from 0 (highest) to 9; default 4.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 9)]
    priority: Option<u8>,
    /// Earliest start; default now.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    run_at: Option<Timestamp>,
    /// Delay before the job starts, at most ten years. Cannot be combined with `run_at`.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 316_224_000)]
    delay_seconds: Option<u64>,
    /// Prevents duplicates of the job.
    #[serde(default)]
    unique: Option<UniqueInput>,
    /// Jobs that must complete before this one starts. They must be stored, and you must be allowed
    /// to read them. A dead letter keeps this job blocked until it is retried. If one is cancelled,
    /// discarded or expires, this job is cancelled too. Cannot be combined with `unique`.
    #[serde(default)]
    #[schema(value_type = Option<Vec<stanchion_kernel::Uuid>>, max_items = 1000)]
    after: Option<Vec<JobId>>,
    /// Whether to send the event `job.completed` or `job.cancelled` when the job ends; default
    /// `false`.
    #[serde(default)]
    notify: Option<bool>,
    /// Limits how many jobs with the same key run at once.
    #[serde(default)]
    concurrency: Option<ConcurrencyInput>,
    /// Limits and retries.
    #[serde(default)]
    policy: PolicyInput,
}

/// Unique key. While a job is in scope, a second job with the same queue, kind and key is not
/// enqueued.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UniqueInput {
    /// Key that is unique among the jobs of this kind in this queue.
    #[schema(min_length = 1, max_length = 1024, example = "customer-4711")]
    key: String,
    /// States in which the job prevents duplicates; default `unfinished`.
    #[serde(default)]
    scope: ScopeName,
    /// If this is a duplicate of your own job that has never started, that job takes the earlier
    /// start and the more urgent priority of the two. By default, it stays as it is.
    #[serde(default)]
    expedite: bool,
}

/// Limit for the jobs with one key that run at the same time in a queue, across all workers.
///
/// Jobs get a slot in the order in which they become due, and keep it until they are completed,
/// dead or cancelled.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ConcurrencyInput {
    /// Key of at most 255 bytes, without control characters. It applies to all kinds of jobs in the
    /// queue.
    #[schema(min_length = 1, max_length = 255, example = "order-7")]
    key: String,
    /// Number of jobs with this key that may run at once; default 1. If the jobs of a key disagree,
    /// the oldest one counts.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 1000)]
    max: Option<u32>,
}

impl ConcurrencyInput {
    fn check(self) -> Result<Concurrency, Problem> {
        let max = u16::try_from(self.max.unwrap_or(1)).unwrap_or(u16::MAX);
        Concurrency::new(self.key, max).map_err(to_problem)
    }
}

/// States in which a job prevents duplicates.
#[derive(Clone, Copy, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = UniqueScope)]
pub(crate) enum ScopeName {
    /// Until its first attempt starts.
    Unstarted,
    /// Until the job has ended.
    #[default]
    Unfinished,
    /// Until the job has ended. A dead letter still prevents duplicates.
    UnfinishedOrDead,
    /// Until the history of the job is deleted.
    Remembered,
}

impl JobInput {
    /// Checks the job of a caller with these scopes.
    pub(crate) fn into_job(
        self,
        id: JobId,
        own_kinds: &OwnKinds,
        scopes: &ScopeSet,
    ) -> Result<NewJob, Problem> {
        let kind = Kind::new(&self.kind).map_err(to_problem)?;
        let queue = QueueName::new(&self.queue).map_err(to_problem)?;
        own_kinds.check_author(scopes, &kind)?;
        let priority = self
            .priority
            .map(Priority::new)
            .transpose()
            .map_err(to_problem)?;
        let expedite = self.unique.as_ref().is_some_and(|unique| unique.expedite);
        let unique = self.unique.map(|unique| unique_key(&queue, &kind, &unique));
        let request = JobRequest {
            run_at: self.run_at,
            delay_seconds: self.delay_seconds,
            policy: self.policy,
            ..JobRequest::new(kind, queue, &self.args)
        };
        let job = NewJob {
            priority: priority.unwrap_or_default(),
            unique: unique.transpose()?,
            expedite,
            after: self.after.unwrap_or_default(),
            notify: self.notify.unwrap_or_default(),
            concurrency: self.concurrency.map(ConcurrencyInput::check).transpose()?,
            ..request.into_job(id, own_kinds)?
        };
        job.check().map_err(to_problem)?;
        Ok(job)
    }
}

fn unique_key(queue: &QueueName, kind: &Kind, input: &UniqueInput) -> Result<Unique, Problem> {
    if !(1..=MAX_UNIQUE_BYTES).contains(&input.key.len()) {
        let message = format!("must have 1 to {MAX_UNIQUE_BYTES} bytes");
        return Err(Problem::invalid("/unique/key", message));
    }
    Ok(Unique {
        key: Unique::key(queue, kind, input.key.as_bytes()),
        scope: match input.scope {
            ScopeName::Unstarted => UniqueScope::Unstarted,
            ScopeName::Unfinished => UniqueScope::Unfinished,
            ScopeName::UnfinishedOrDead => UniqueScope::UnfinishedOrDead,
            ScopeName::Remembered => UniqueScope::Remembered,
        },
    })
}
