use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_store::{Listener, StoreError};

use crate::model::{
    Claimed, Enqueued, Fence, LeaseId, NewJob, Priority, Progress, QueueName, Settlement, Worker,
};

/// A queue of jobs with leases. A message broker can implement it.
///
/// The conformance suite has a case for each of these promises:
/// * An enqueued job is never lost.
/// * One lease at a time holds a job. Each claim creates a new [`Fence`] with a higher attempt number.
///   Calls with an older fence change nothing and return [`Verdict::Lost`].
/// * The clock of the database or broker decides when a lease expires.
/// * A completed or cancelled job never runs again. Only a dead letter can be requeued.
/// * Within a queue and priority, jobs are claimed in the order of `run_at`. A job whose transaction commits late can be
///   overtaken.
///
/// # Errors
/// After [`StoreError::CommitUnknown`] the call may have taken effect. After every other error it has not.
/// It is safe to repeat a call after an unknown commit: [`Ledger::job`](super::Ledger::job) finds an enqueued job, a
/// repeated settlement returns [`Verdict::Lost`], and the jobs of an unknown claim are rescued when the lease expires.
#[async_trait]
pub trait Queue: Send + Sync + fmt::Debug {
    /// Subscribes to hints about new jobs. Hints can be lost, so poll as well. Subscribe before the first claim, so that
    /// no hint is missed in between.
    fn listen(&self) -> Listener;

    /// Enqueues all jobs or none. Returns one result for each job, in the same order. The caller has validated the jobs
    /// with [`NewJob::check`].
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;

    /// Claims due jobs, at most [`Quota::jobs`] of each quota and [`Claim::most`] in all.
    ///
    /// Jobs with a suspected input are set aside for [`Ledger::claim_suspected`](super::Ledger::claim_suspected).
    /// A worker that holds suspects gets no more jobs than their group limits allow.
    /// The result can therefore be shorter than the quota although more jobs are due.
    async fn claim(&self, claim: Claim) -> Result<Vec<Claimed>, StoreError>;

    /// Renews leases until `lease` from now, and stores progress. Returns one status for each heartbeat, in the same order.
    ///
    /// If a transaction of the holder has locked the job, the status is [`LeaseStatus::Held`] and a later call renews the
    /// lease.
    async fn renew(
        &self,
        heartbeats: Vec<Heartbeat>,
        lease: Duration,
    ) -> Result<Vec<LeaseStatus>, StoreError>;

    /// Ends attempts: completes jobs, retries them after a delay, or makes them dead letters. Returns one verdict for each
    /// settlement, in the same order.
    ///
    /// * A job with a requested cancellation is cancelled instead of retried.
    /// * A crash makes the input suspected. If a suspected job ends without a crash, its input is cleared,
    ///   unless the job was only given back.
    /// * [`Reason::Poison`](crate::Reason::Poison) counts as one more crash if the attempt had started.
    async fn settle(&self, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError>;

    /// Number of jobs by queue and priority. Queues without unfinished jobs or dead letters are omitted. All but running
    /// jobs are counted up to `count_to`.
    async fn depth(&self, count_to: u32) -> Result<Vec<QueueDepth>, StoreError>;
}

/// Owner and duration of a new lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Name of the worker. Leases with the same name count as those of one process.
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
    pub most: u32,
    /// Whether all claimed jobs start at once. Otherwise [`Ledger::start`](super::Ledger::start) marks them as started.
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

/// Result of a call with a fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The fence was valid and the call took effect.
    Held,
    /// Another worker holds the job, or it has ended. Nothing was changed.
    Lost,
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
    /// Longest wait in the backlog, without the time of earlier attempts.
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
}

impl QueueDepth {
    /// Returns the number of jobs that have not ended.
    #[must_use]
    pub fn unfinished(&self) -> u64 {
        self.backlog + self.scheduled + self.retrying + self.in_flight + self.parked
    }
}
