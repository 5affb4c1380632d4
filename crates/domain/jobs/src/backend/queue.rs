//! Arguments and results of claims, renewals and counts.

use std::sync::Arc;
use std::time::Duration;

use crate::model::{Claimed, Fence, JobResult, LeaseId, Priority, Progress, QueueName, Worker};

/// Owner and duration of a new lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Name of the worker. All leases under one name are assumed to belong to the same process.
    pub worker: Worker,
    /// Id of the lease, new for each call.
    pub lease: LeaseId,
    /// Duration of the lease, by the database's clock.
    pub lease_for: Duration,
}

/// Request for jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Owner of the lease.
    pub holder: Holder,
    /// Limits by queue and priority, filled in this order.
    pub quotas: Vec<Quota>,
    /// Largest number of jobs in all.
    pub max_jobs: u32,
    /// Whether all claimed jobs start at once. Otherwise
    /// [`JobStore::start`](super::JobStore::start) marks them as started.
    pub starts: bool,
}

/// Limit for the jobs of a queue and priority in one claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quota {
    /// Name of the queue.
    pub queue: QueueName,
    /// Priority of the jobs.
    pub priority: Priority,
    /// Largest number of jobs.
    pub jobs: u32,
}

/// Result of a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The claimed jobs.
    pub jobs: Vec<Claimed>,
    /// The claim's queues whose rates allow no further job now.
    pub throttled: Vec<Throttled>,
    /// Whether the worker may not take any more jobs now, because it is running a suspect or must
    /// make room for one. Other workers may still find some.
    pub is_worker_full: bool,
}

/// A queue that has used up the tokens of its [`Rate`](crate::Rate).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Throttled {
    /// Name of the queue.
    pub queue: QueueName,
    /// Time until the next job can be claimed.
    pub next_token: Duration,
}

/// Result of a call with a fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The fence was valid and the call took effect.
    Held,
    /// Another worker holds the job, or it has ended. Nothing was changed.
    Lost,
}

/// A remote worker's report that a job is done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletionReport {
    /// Fence of the attempt.
    pub fence: Fence,
    /// Result of the job.
    pub result: Option<JobResult>,
    /// Queues on whose jobs the worker may report; `None` for all.
    pub within: Option<Arc<[QueueName]>>,
}

/// Request to renew the lease of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// Fence of the attempt.
    pub fence: Fence,
    /// New progress; `None` if it has not changed.
    pub progress: Option<Progress>,
}

/// Status of a lease after a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStatus {
    /// The worker holds the job.
    Held,
    /// The worker holds the job, and a cancellation is requested.
    CancelRequested,
    /// Another worker holds the job, or it has ended.
    Lost,
}

/// Number of jobs of a queue and priority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueDepth {
    /// Name of the queue.
    pub queue: QueueName,
    /// Priority of the jobs.
    pub priority: Priority,
    /// Jobs that are due, counted up to the limit of the call.
    pub backlog: u64,
    /// Longest time that a job in the backlog has waited. For a retry, only the wait for its next
    /// attempt counts.
    pub oldest_age: Duration,
    /// Jobs without a failure that become due later, counted up to the limit of the call.
    pub scheduled: u64,
    /// Jobs that workers hold.
    pub in_flight: u64,
    /// Parked jobs, counted up to the limit of the call.
    pub parked: u64,
    /// Jobs that have failed and become due later, counted up to the limit of the call.
    pub retrying: u64,
    /// Dead letters, counted up to the limit of the call.
    pub dead: u64,
    /// Jobs that are due but wait for other jobs or for a slot of their concurrency key, counted up
    /// to the limit of the call.
    pub blocked: u64,
    /// Those of the blocked jobs that wait for other jobs.
    pub dependent: u64,
    /// Longest wait among the blocked jobs, since they became due.
    pub oldest_blocked_age: Duration,
    /// Longest time for which one job has kept its slot while another waited for it. It stays short
    /// while a long wait list is moving.
    pub blocking_age: Duration,
    /// Number of concurrency slots that blocked jobs are waiting for, and whose current job is
    /// running or could run now. The blocked jobs can keep at most this many worker slots busy.
    /// Only the first 10,000 slots of a queue are examined.
    pub contended_slots: u64,
}

impl QueueDepth {
    /// Creates the counts of a queue and priority without jobs.
    #[must_use]
    pub fn empty(queue: QueueName, priority: Priority) -> Self {
        Self {
            queue,
            priority,
            backlog: 0,
            oldest_age: Duration::ZERO,
            scheduled: 0,
            in_flight: 0,
            parked: 0,
            retrying: 0,
            dead: 0,
            blocked: 0,
            dependent: 0,
            oldest_blocked_age: Duration::ZERO,
            blocking_age: Duration::ZERO,
            contended_slots: 0,
        }
    }

    /// Returns the number of jobs that have not ended.
    #[must_use]
    pub fn unfinished(&self) -> u64 {
        self.backlog + self.scheduled + self.retrying + self.in_flight + self.parked + self.blocked
    }
}
