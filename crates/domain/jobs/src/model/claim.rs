use stanchion_kernel::Timestamp;

use super::{Args, InputHash, JobId, Kind, LeaseId, Policy, Priority, QueueName, Traceparent};

/// Fencing token of a claimed job. Every claim creates a new one; a call with an older one changes
/// nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fence {
    /// Id of the job.
    pub job: JobId,
    /// Number of the attempt, from 1. It never decreases, not even after a requeue.
    pub attempt: u32,
    /// Id of the lease.
    pub lease: LeaseId,
}

/// A job that a worker holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claimed {
    /// Fence for all further calls about the job.
    pub fence: Fence,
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
    /// Limits and backoff.
    pub policy: Policy,
    /// Number of failed attempts.
    pub failures: u32,
    /// Number of expired leases.
    pub lost_leases: u32,
    /// Number of processes that died on this input; 0 unless the job was claimed as a suspect.
    pub crashes: u32,
    /// Trace context of the producer.
    pub traceparent: Option<Traceparent>,
    /// See [`NewJob::published_at`](crate::NewJob::published_at).
    pub published_at: Option<Timestamp>,
    /// Time of the enqueue.
    pub created_at: Timestamp,
    /// Time from which the job could be claimed.
    pub run_at: Timestamp,
    /// Start of the wait for this attempt: `run_at`, or the end of the previous attempt if that is
    /// later.
    pub waiting_since: Timestamp,
    /// Time of the claim by the database clock.
    pub claimed_at: Timestamp,
    /// Whether the job holds a slot of a [concurrency key](crate::Concurrency).
    pub has_concurrency_key: bool,
}

#[cfg(test)]
impl Claimed {
    /// A job for unit tests.
    pub(crate) fn example() -> Self {
        use stanchion_kernel::Uuid;
        let kind = Kind::new("kind").unwrap();
        let args = Args::parse("1").unwrap();
        Self {
            fence: Fence {
                job: JobId(Uuid::nil()),
                attempt: 1,
                lease: LeaseId(Uuid::nil()),
            },
            input: InputHash::of(&kind, &args),
            kind,
            queue: QueueName::new("queue").unwrap(),
            priority: Priority::NORMAL,
            args,
            policy: Policy::default(),
            failures: 0,
            lost_leases: 0,
            crashes: 0,
            traceparent: None,
            published_at: None,
            created_at: Timestamp::default(),
            run_at: Timestamp::default(),
            waiting_since: Timestamp::default(),
            claimed_at: Timestamp::default(),
            has_concurrency_key: false,
        }
    }
}
