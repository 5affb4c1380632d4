use std::collections::BTreeSet;
use std::time::Duration;

use sha2::{Digest as _, Sha256};
use stanchion_kernel::Timestamp;

use super::{
    Args, Attempt, Concurrency, InputHash, JobId, JobResult, Kind, Policy, Priority, QueueName,
    Reason, Traceparent, message,
};
use crate::error::Invalid;
use crate::states::State;

/// Maximum number of jobs that one job can wait for.
pub const MAX_AFTER: usize = 1000;

/// A job to enqueue. The types of its fields guarantee valid values, except for `policy`, `run_at`
/// and `after`, which [`NewJob::check`] validates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewJob {
    /// Id of the job, for example from [`Jobs::next_id`](crate::Jobs::next_id). If you do not know
    /// whether the enqueue has committed, look the job up by this id.
    pub id: JobId,
    /// Kind, which selects the handler.
    pub kind: Kind,
    /// Queue of the job.
    pub queue: QueueName,
    /// Priority of the job.
    pub priority: Priority,
    /// Arguments for the handler.
    pub args: Args,
    /// Hash of the input.
    pub input: InputHash,
    /// Earliest start.
    pub run_at: RunAt,
    /// Limits and backoff.
    pub policy: Policy,
    /// Unique key; `None` allows duplicates.
    pub unique: Option<Unique>,
    /// Whether a duplicate gives its earlier start and its more urgent priority to the job that has
    /// its unique key. That job must have the same producer, and must never have started.
    pub expedite: bool,
    /// Stored jobs that must complete before this one starts. A dead letter keeps it blocked. It is
    /// cancelled if one of them is cancelled, discarded, or no longer stored, so leave out those
    /// that have completed and may be deleted at any moment.
    pub after: Vec<JobId>,
    /// Whether the change feed announces the job's [completion](crate::COMPLETED_TOPIC) or
    /// [cancellation](crate::CANCELLED_TOPIC).
    pub notify: bool,
    /// Limits how many jobs with the same key run at once; `None` for no limit.
    pub concurrency: Option<Concurrency>,
    /// Trace context of the producer.
    pub traceparent: Option<Traceparent>,
    /// Time at which the message of the job was published to a broker, for
    /// `stanchion_jobs_publish_to_completion_seconds`.
    pub published_at: Option<Timestamp>,
    /// Who enqueued the job, for applications that let each producer read its own jobs.
    pub producer: Option<String>,
}

impl NewJob {
    /// Creates a job of normal priority with the default policy that may start immediately.
    #[must_use]
    pub fn new(id: JobId, kind: Kind, queue: QueueName, args: Args) -> Self {
        Self {
            id,
            input: InputHash::of_job(id),
            kind,
            queue,
            priority: Priority::NORMAL,
            args,
            run_at: RunAt::Now,
            policy: Policy::default(),
            unique: None,
            expedite: false,
            after: Vec::new(),
            notify: false,
            concurrency: None,
            traceparent: None,
            published_at: None,
            producer: None,
        }
    }

    /// Copies the job with another id. If the job has the default input hash, which is derived from
    /// its id, the copy gets its own. Any other input hash is kept.
    #[must_use]
    pub fn with_id(&self, id: JobId) -> Self {
        let mut copy = Self { id, ..self.clone() };
        if self.input == InputHash::of_job(self.id) {
            copy.input = InputHash::of_job(id);
        }
        copy
    }

    /// Checks the bounds of `policy`, `run_at` and `after`.
    ///
    /// # Errors
    /// [`Invalid::Policy`], [`Invalid::RunAt`], [`Invalid::After`].
    pub fn check(&self) -> Result<(), Invalid> {
        let is_valid = match self.run_at {
            RunAt::Now => true,
            RunAt::After(delay) => delay <= MAX_DELAY,
            RunAt::At(at) => (0..RUN_AT_LIMIT.as_micros()).contains(&at.as_micros()),
        };
        if !is_valid {
            return Err(Invalid::RunAt);
        }
        let is_dependent_and_unique = !self.after.is_empty() && self.unique.is_some();
        if self.after.len() > MAX_AFTER || is_dependent_and_unique || self.after.contains(&self.id)
        {
            return Err(Invalid::After);
        }
        self.policy.check()
    }

    /// Returns each job of `after` once.
    pub(crate) fn awaited(&self) -> BTreeSet<JobId> {
        self.after.iter().copied().collect()
    }
}

const MAX_DELAY: Duration = Duration::from_hours(10 * 366 * 24);
/// Start of the year 3000. A job must be due before it, also in the SQL function `enqueue`.
const RUN_AT_LIMIT: Timestamp = Timestamp::from_micros(32_503_680_000_000_000);

/// Earliest start of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunAt {
    /// Immediately.
    Now,
    /// After a delay of at most ten years, by the database clock.
    After(Duration),
    /// At a time between 1970 and 2999.
    At(Timestamp),
}

/// Unique key of a job. A second job with the same queue, kind and key is not enqueued while the
/// first one is in a state that its [`UniqueScope`] covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unique {
    /// Hash of queue, kind and key, from [`Unique::key`].
    pub key: [u8; 32],
    /// States in which the first job blocks duplicates.
    pub scope: UniqueScope,
}

impl Unique {
    /// Hashes a key with its queue and kind, so that a producer cannot block or detect the jobs of
    /// another queue.
    ///
    /// The SQL function `stanchion_jobs.enqueue` computes the same hash, and PostgreSQL has SHA-256
    /// built in.
    #[must_use]
    pub fn key(queue: &QueueName, kind: &Kind, key: &[u8]) -> [u8; 32] {
        let mut hasher = Sha256::new();
        // Names contain no space, so it marks their ends.
        for part in [queue.as_str(), " ", kind.as_str(), " "] {
            hasher.update(part);
        }
        hasher.chain_update(key).finalize().into()
    }
}

/// States in which a unique job blocks duplicates. Each scope includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UniqueScope {
    /// Until its first attempt starts. From then on, another job with the same key can be enqueued.
    ///
    /// Only this scope guarantees that a job with the key starts after the enqueuing transaction
    /// has committed.
    Unstarted,
    /// Until the job has ended.
    Unfinished,
    /// Until the job is completed or cancelled. Unlike with `Unfinished`, a dead letter still
    /// blocks duplicates.
    UnfinishedOrDead,
    /// Until its history is deleted.
    Remembered,
}

impl UniqueScope {
    /// All scopes, the smallest first.
    pub const ALL: [Self; 4] = [
        Self::Unstarted,
        Self::Unfinished,
        Self::UnfinishedOrDead,
        Self::Remembered,
    ];

    /// Whether a job in state `end` keeps its unique key.
    #[must_use]
    pub fn outlasts(self, end: State) -> bool {
        match end {
            State::Dead => self >= Self::UnfinishedOrDead,
            State::Completed | State::Cancelled => self == Self::Remembered,
            State::Waiting | State::Running | State::Parked => true,
        }
    }

    pub(crate) fn number(self) -> i16 {
        match self {
            Self::Unstarted => 0,
            Self::Unfinished => 1,
            Self::UnfinishedOrDead => 2,
            Self::Remembered => 3,
        }
    }
}

/// Result of an enqueue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Enqueued {
    /// The job was stored.
    New(JobId),
    /// Nothing was stored, because another job has the unique key.
    Duplicate {
        /// Id of the other job.
        of: JobId,
    },
}

impl Enqueued {
    /// Returns the id of the new job, or of the job that has its unique key.
    #[must_use]
    pub fn id(self) -> JobId {
        match self {
            Self::New(id) | Self::Duplicate { of: id } => id,
        }
    }
}

/// Progress of a job as reported by its handler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Percentage from 0 to 100.
    pub percent: u8,
    /// Description, at most [`super::MAX_MESSAGE_CHARS`] characters.
    pub message: String,
}

impl Progress {
    /// Creates a progress report. A percentage above 100 becomes 100, and a long message is cut.
    #[must_use]
    pub fn new(percent: u8, text: &str) -> Self {
        Self {
            percent: percent.min(100),
            message: message(text),
        }
    }
}

/// A stored job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobRow {
    /// Id of the job.
    pub id: JobId,
    /// Kind, which selects the handler.
    pub kind: Kind,
    /// Queue of the job.
    pub queue: QueueName,
    /// Priority of the job.
    pub priority: Priority,
    /// Current state.
    pub state: State,
    /// Arguments for the handler.
    pub args: Args,
    /// Hash of the input.
    pub input: InputHash,
    /// Limits and backoff.
    pub policy: Policy,
    /// Number of the last attempt; 0 before the first.
    pub attempt: u32,
    /// Number of failed attempts since the job was enqueued or requeued.
    pub failures: u32,
    /// Number of expired leases since the job was enqueued or requeued.
    pub lost_leases: u32,
    /// Whether the job runs alone or in a smaller group, because a process died on its input.
    pub alone: bool,
    /// Whether the job is to be cancelled.
    pub cancel_requested: bool,
    /// Last reported progress.
    pub progress: Option<Progress>,
    /// Trace context of the producer.
    pub traceparent: Option<Traceparent>,
    /// Name of the current or last worker.
    pub worker: Option<String>,
    /// Time of the enqueue.
    pub created_at: Timestamp,
    /// Earliest start of the next attempt. For a job with a concurrency key, this is reset to the
    /// time at which the job gets a slot.
    pub run_at: Timestamp,
    /// Start of the last attempt; `None` if it has not started.
    pub started_at: Option<Timestamp>,
    /// End of the lease of a running job.
    pub leased_until: Option<Timestamp>,
    /// Time at which the job completed, died or was cancelled.
    pub finished_at: Option<Timestamp>,
    /// Reason why the job is dead or cancelled.
    pub reason: Option<Reason>,
    /// Message that belongs to `reason`. A completed job has one if its result was dropped.
    pub message: Option<String>,
    /// Attempts that did not complete the job, the oldest first; at most
    /// [`super::MAX_ATTEMPTS_KEPT`].
    pub attempts: Vec<Attempt>,
    /// See [`NewJob::producer`].
    pub producer: Option<String>,
    /// Result of a completed job, if its worker returned one.
    pub result: Option<JobResult>,
    /// See [`NewJob::concurrency`].
    pub concurrency: Option<Concurrency>,
    /// Whether the job is due, but waits for other jobs or for a slot of its concurrency key.
    pub blocked: bool,
    /// For a blocked job, the first job that it is waiting for, or else the oldest job that holds a
    /// slot of its concurrency key. It can briefly be `None` before the job is unblocked.
    pub blocked_by: Option<JobId>,
    /// Those jobs of [`NewJob::after`] that have not completed, dead letters first. It is empty
    /// once this job has ended.
    pub waiting_for: Vec<JobId>,
    /// See [`NewJob::notify`].
    pub notify: bool,
}

impl JobRow {
    /// Returns the time since which the job has been blocked, if it is.
    #[must_use]
    pub fn blocked_since(&self) -> Option<Timestamp> {
        self.blocked.then_some(self.run_at)
    }

    /// Whether the job has completed, but its worker could not report the result.
    #[must_use]
    pub fn is_result_dropped(&self) -> bool {
        self.state == State::Completed && self.message.is_some()
    }

    /// Returns the reason of the job's end, or otherwise that of its last unsuccessful attempt.
    #[must_use]
    pub fn last_reason(&self) -> Option<Reason> {
        self.reason
            .or(self.attempts.last().map(|attempt| attempt.reason))
    }
}
