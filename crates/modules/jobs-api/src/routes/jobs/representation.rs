//! JSON representation of a job.

use serde::Serialize;
use serde_json::value::RawValue;
use stanchion_jobs::{Attempt, JobId, JobRow, Priority, Reason};
use stanchion_kernel::Timestamp;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::policy::PolicyView;

/// Name of a state.
pub(crate) struct JobState;

impl PartialSchema for JobState {
    fn schema() -> RefOr<Schema> {
        let names = stanchion_jobs::State::ALL.map(stanchion_jobs::State::as_str);
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(names))
            .into()
    }
}

impl ToSchema for JobState {}

/// Name of a reason.
pub(crate) struct JobReason;

impl PartialSchema for JobReason {
    fn schema() -> RefOr<Schema> {
        let names = Reason::all().iter().map(|reason| reason.as_str());
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(names))
            .into()
    }
}

impl ToSchema for JobReason {}

/// Job in any state.
#[derive(Serialize, ToSchema)]
#[schema(as = Job)]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a response")]
pub(crate) struct JobView {
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Kind of the job, which selects the handler.
    kind: String,
    /// Name of the queue.
    queue: String,
    /// Priority from 0 (highest) to 9.
    #[schema(value_type = u8, minimum = 0, maximum = 9)]
    priority: Priority,
    #[schema(value_type = JobState)]
    state: stanchion_jobs::State,
    /// Arguments of the job.
    #[schema(value_type = serde_json::Value)]
    args: Box<RawValue>,
    /// Result that the worker returned with the completion; otherwise `null`.
    #[schema(value_type = serde_json::Value)]
    result: Option<Box<RawValue>>,
    /// Whether the job has completed, but its result could not be stored. `message` says why.
    result_dropped: bool,
    /// Credentials that enqueued the job or created its schedule, such as `key:ID`, or `role:NAME`
    /// for the SQL function; `null` for other jobs.
    producer: Option<String>,
    /// Hash of the job's input, which is the unit of quarantine. Only jobs that process the same
    /// content, such as an image, share it.
    #[schema(pattern = "^[0-9a-f]{64}$")]
    input: String,
    policy: PolicyView,
    concurrency: Option<ConcurrencyView>,
    /// Whether the job is due, but waits for other jobs or for a slot of its concurrency key. Its
    /// `state` is `waiting`.
    blocked: bool,
    /// Time since which it has been blocked.
    #[schema(value_type = Option<String>, format = DateTime)]
    blocked_since: Option<Timestamp>,
    /// Those jobs of `after` that have not completed, dead letters first.
    #[schema(value_type = Vec<stanchion_kernel::Uuid>)]
    waiting_for: Vec<JobId>,
    /// Whether its end sends the event `job.completed` or `job.cancelled`.
    notify: bool,
    /// The first job that it is waiting for, or else the oldest job that has such a slot; `null`
    /// unless this job is blocked, and for a moment before it is unblocked.
    #[schema(value_type = Option<stanchion_kernel::Uuid>)]
    blocked_by: Option<JobId>,
    /// Number of the last attempt; 0 before the first.
    attempt: u32,
    /// Number of failed attempts.
    failures: u32,
    /// Number of expired leases.
    lost_leases: u32,
    /// Whether the job runs alone or in a smaller group, because a process died on its input.
    alone: bool,
    /// Whether the job is to be cancelled.
    cancel_requested: bool,
    progress: Option<ProgressView>,
    /// W3C trace context of the request that enqueued the job.
    traceparent: Option<String>,
    /// Name of the current or last worker.
    worker: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    created_at: Timestamp,
    /// Earliest start.
    #[schema(value_type = String, format = DateTime)]
    run_at: Timestamp,
    /// Start of the last attempt.
    #[schema(value_type = Option<String>, format = DateTime)]
    started_at: Option<Timestamp>,
    /// Expiry of the lease.
    #[schema(value_type = Option<String>, format = DateTime)]
    leased_until: Option<Timestamp>,
    #[schema(value_type = Option<String>, format = DateTime)]
    finished_at: Option<Timestamp>,
    /// Reason why the job became a dead letter or was cancelled. A discarded dead letter keeps its
    /// reason.
    #[schema(value_type = Option<JobReason>)]
    reason: Option<Reason>,
    /// `reason`, or otherwise the reason of the last unsuccessful attempt.
    #[schema(value_type = Option<JobReason>)]
    last_reason: Option<Reason>,
    /// Error message of a dead letter or a cancelled job, or the reason for `result_dropped`.
    message: Option<String>,
    /// Unsuccessful attempts, the oldest first. Only the last 50 are kept.
    attempts: Vec<AttemptView>,
}

/// Concurrency key of a job.
#[derive(Serialize, ToSchema)]
#[schema(as = Concurrency)]
pub(crate) struct ConcurrencyView {
    key: String,
    /// Number of jobs with this key that may run at once in the queue.
    max: u16,
}

/// Progress of a job.
#[derive(Serialize, ToSchema)]
#[schema(as = Progress)]
pub(crate) struct ProgressView {
    /// Percentage from 0 to 100.
    #[schema(minimum = 0, maximum = 100)]
    percent: u8,
    message: String,
}

/// Unsuccessful attempt.
#[derive(Serialize, ToSchema)]
#[schema(as = JobAttempt)]
pub(crate) struct AttemptView {
    /// Number of the attempt, starting with 1.
    number: u32,
    /// Name of the worker.
    worker: String,
    /// Start; `null` if the job was claimed but not started.
    #[schema(value_type = Option<String>, format = DateTime)]
    started_at: Option<Timestamp>,
    #[schema(value_type = String, format = DateTime)]
    ended_at: Timestamp,
    #[schema(value_type = JobReason)]
    reason: Reason,
    /// Error message.
    message: String,
}

impl From<Attempt> for AttemptView {
    fn from(attempt: Attempt) -> Self {
        Self {
            number: attempt.number,
            worker: attempt.worker,
            started_at: attempt.started_at,
            ended_at: attempt.ended_at,
            reason: attempt.reason,
            message: attempt.message,
        }
    }
}

impl From<JobRow> for JobView {
    fn from(row: JobRow) -> Self {
        let last_reason = row.last_reason();
        let blocked_since = row.blocked_since();
        let result_dropped = row.is_result_dropped();
        let progress = row.progress.map(|progress| ProgressView {
            percent: progress.percent,
            message: progress.message,
        });
        Self {
            id: row.id,
            kind: row.kind.to_string(),
            queue: row.queue.to_string(),
            priority: row.priority,
            state: row.state,
            args: raw(row.args.as_str()),
            result: row.result.map(|result| raw(result.as_str())),
            result_dropped,
            producer: row.producer,
            input: row.input.to_string(),
            policy: PolicyView::from(&row.policy),
            concurrency: row.concurrency.map(|concurrency| ConcurrencyView {
                key: concurrency.key().to_owned(),
                max: concurrency.max(),
            }),
            blocked: row.blocked,
            blocked_since,
            waiting_for: row.waiting_for,
            notify: row.notify,
            blocked_by: row.blocked_by,
            attempt: row.attempt,
            failures: row.failures,
            lost_leases: row.lost_leases,
            alone: row.alone,
            cancel_requested: row.cancel_requested,
            progress,
            traceparent: row.traceparent.map(|parent| parent.as_str().to_owned()),
            worker: row.worker,
            created_at: row.created_at,
            run_at: row.run_at,
            started_at: row.started_at,
            leased_until: row.leased_until,
            finished_at: row.finished_at,
            reason: row.reason,
            last_reason,
            message: row.message,
            attempts: row.attempts.into_iter().map(AttemptView::from).collect(),
        }
    }
}

/// Returns stored JSON without parsing its values.
pub(crate) fn raw(json: &str) -> Box<RawValue> {
    RawValue::from_string(json.to_owned()).unwrap_or_else(|_| RawValue::NULL.to_owned())
}
