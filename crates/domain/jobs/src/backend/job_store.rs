use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Timestamp;
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_store::{Listener, StoreError, Transaction};

use super::queue::{
    Batch, Claim, CompletionReport, Heartbeat, Holder, LeaseStatus, QueueDepth, Verdict,
};
use crate::error::JobsError;
use crate::model::{
    Args, Claimed, ConcurrencyKey, Enqueued, Fence, InputHash, JobId, JobRow, Kind, NewJob, Policy,
    Priority, QueueName, Rate, Reason, Settlement, Worker,
};
use crate::rescue::RescueRules;
use crate::states::State;

/// Topic of jobs in the change feed. Only dead letters are announced; the version is the number of
/// the last attempt.
pub const TOPIC: &str = "job";
/// Topic of the completed jobs that have [`NewJob::notify`]. The version is the number of the last
/// attempt. The state has the queue, a space and the producer, which decide who may see the entry.
pub const COMPLETED_TOPIC: &str = "job_completed";
/// Like [`COMPLETED_TOPIC`], for cancelled jobs and discarded dead letters.
pub const CANCELLED_TOPIC: &str = "job_cancelled";

/// Turns the results of an enqueue into the responses that are stored with it.
pub type KeyedResponses =
    Box<dyn FnOnce(&[Enqueued]) -> Vec<(IdempotencyKey, StoredResponse)> + Send>;

/// Maximum number of schedules that have a producer.
pub const MAX_SCHEDULES: u32 = 500;
/// Maximum number of schedules of one producer.
pub const MAX_SCHEDULES_PER_PRODUCER: u32 = 100;

/// Maximum number of queues that have a rate.
pub const MAX_RATES: u32 = 1000;

/// Lead of a stored time that [`JobStore::rewind`] tolerates.
pub(super) const MAX_LEAD: Duration = Duration::from_secs(10);

/// Stores jobs and their leases in a database.
///
/// Each call runs in its own transaction, unless it takes the caller's as an argument. A call's
/// arguments limit how much work it does.
///
/// The conformance suite has a case for each of these promises:
/// * An enqueued job is never lost.
/// * One lease at a time holds a job. Each claim creates a new [`Fence`] with a higher attempt
///   number. Calls with an older fence change nothing and return [`Verdict::Lost`].
/// * The clock of the database decides when a lease expires.
/// * A completed or cancelled job never runs again. Only a dead letter can be requeued.
/// * Within a queue and priority, jobs are claimed in the order of `run_at`. A job whose
///   transaction commits late can be overtaken.
/// * No more jobs of a concurrency key can be claimed than its limit allows. If a slot is free, a
///   blocked job gets it by the next [`JobStore::sweep`] at the latest.
/// * A job is not claimed before all jobs of its [`NewJob::after`] have completed.
/// * All claims together take jobs from a queue no faster than its [`Rate`].
///
/// # Errors
/// After [`StoreError::CommitUnknown`] the call may have taken effect. After every other error it
/// has not. It is safe to repeat a call after an unknown commit: [`JobStore::job`] finds an
/// enqueued job, a repeated settlement returns [`Verdict::Lost`], and jobs that were claimed
/// without the caller learning of it return to the queue when their lease expires.
#[async_trait]
pub trait JobStore: Send + Sync + fmt::Debug {
    /// Subscribes to hints, which are notifications that these queues may have new jobs. Hints can
    /// be lost, so poll as well. Subscribe before the first claim, so that no hint is missed in
    /// between.
    fn listen(&self, queues: &[QueueName]) -> Listener;

    /// Enqueues all jobs or none. Returns one result for each job, in the same order. The caller
    /// has validated the jobs with [`NewJob::check`].
    async fn enqueue(&self, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;

    /// Enqueues jobs as [`JobStore::enqueue`] does, and in the same commit stores responses under
    /// new idempotency keys, for the duration `keep`. It waits only briefly for a locked key.
    ///
    /// # Errors
    /// [`StoreError::Duplicate`] if an idempotency key is not new, and [`StoreError::Busy`] if
    /// another transaction has taken one of them or a unique key.
    async fn enqueue_with_keys(
        &self,
        jobs: Vec<NewJob>,
        responses: KeyedResponses,
        keep: Duration,
    ) -> Result<Vec<Enqueued>, StoreError>;

    /// Claims due jobs, at most [`Quota::jobs`](super::Quota::jobs) of each quota and
    /// [`Claim::max_jobs`] in all.
    ///
    /// Jobs with a suspected input are set aside for [`JobStore::claim_suspected`]. A worker that
    /// holds such a job gets no more jobs in total than that job's
    /// [group limit](crate::rescue::Rescue::group_limit), and a queue with a rate hands out only as
    /// many jobs as it has tokens. The result can therefore be shorter than the quota although more
    /// jobs are due.
    async fn claim_batch(&self, claim: Claim) -> Result<Batch, StoreError>;

    /// Claims as [`JobStore::claim_batch`] does, and returns only the jobs.
    async fn claim(&self, claim: Claim) -> Result<Vec<Claimed>, StoreError> {
        Ok(self.claim_batch(claim).await?.jobs)
    }

    /// Claims as [`JobStore::claim_batch`] does, unless the queues have a due suspect or a parked
    /// job of one of these kinds. Both are rare, so this usually saves the round trips of calling
    /// [`JobStore::has_suspected`] and [`JobStore::unpark`] first.
    ///
    /// If it returns `None`, nothing has changed, and the caller must make those calls separately.
    /// The default implementation always returns `None`.
    async fn try_claim(&self, claim: Claim, kinds: &[Kind]) -> Result<Option<Batch>, StoreError> {
        let _ = (claim, kinds);
        Ok(None)
    }

    /// Renews leases so that they expire `lease` from now, and stores progress. Returns one status
    /// for each heartbeat, in the same order.
    ///
    /// If the worker has locked the job in a transaction of its own, the lease is not renewed until
    /// a later call, but the status is still [`LeaseStatus::Held`].
    async fn renew(
        &self,
        heartbeats: Vec<Heartbeat>,
        lease: Duration,
    ) -> Result<Vec<LeaseStatus>, StoreError>;

    /// Ends attempts: completes jobs, retries them after a delay, or makes them dead letters.
    /// Returns one verdict for each settlement, in the same order.
    ///
    /// * A job with a requested cancellation is cancelled instead of retried.
    /// * A crash makes the input suspected. If a suspect's attempt ends without a crash, the input
    ///   is no longer suspected. That does not apply if the handler may never have processed the
    ///   input, as when the job is given back or parked.
    /// * [`Reason::Poison`](crate::Reason::Poison) counts as one more crash if the attempt had
    ///   started.
    async fn settle(&self, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError>;

    /// Ends attempts as [`JobStore::settle`] does, but skips jobs that another transaction has
    /// locked, so that they delay no others. Their verdict is `None`; try them again later. The
    /// default is for databases without row locks.
    async fn try_settle(
        &self,
        settlements: Vec<Settlement>,
    ) -> Result<Vec<Option<Verdict>>, StoreError> {
        let verdicts = self.settle(settlements).await?;
        Ok(verdicts.into_iter().map(Some).collect())
    }

    /// Completes jobs and returns their attempts, in any order. This saves the round trip of
    /// [`JobStore::running`]. Of several reports with one fence, only the first counts.
    ///
    /// It skips stale fences, locked jobs and jobs outside of [`CompletionReport::within`]. For
    /// those, the caller falls back to [`JobStore::running`] and [`JobStore::try_settle`]. The
    /// default implementation skips all jobs.
    ///
    /// If it has skipped none, it runs [`JobStore::try_claim`] for `next` in the same commit. So
    /// repeated reports claim nothing.
    async fn try_complete(
        &self,
        reports: Vec<CompletionReport>,
        next: Option<(Claim, &[Kind])>,
    ) -> Result<(Vec<RunningAttempt>, Option<Batch>), StoreError> {
        let _ = (reports, next);
        Ok((Vec::new(), None))
    }

    /// Number of jobs by queue and priority. Queues without unfinished jobs or dead letters are
    /// omitted. All but running jobs are counted up to `count_to`.
    async fn depth(&self, count_to: u32) -> Result<Vec<QueueDepth>, StoreError>;

    /// Opens the same queue on other connections, which belong to the runtime of the caller. A call
    /// on them takes at most `call_timeout`. Workers renew their leases there, so that a busy
    /// handler or a full connection pool cannot delay them.
    async fn reopen(&self, call_timeout: Duration) -> Result<Arc<dyn JobStore>, StoreError>;

    /// Enqueues jobs as [`JobStore::enqueue`] does, in the caller's transaction. The jobs exist
    /// once it commits.
    ///
    /// On PostgreSQL, the insert of jobs without a unique key may be deferred until the
    /// transaction's next statement or its commit, which then returns any error of the insert. Jobs
    /// with a concurrency key get their slot only from the first [`JobStore::sweep`] after the
    /// commit, so that a long transaction does not keep their key locked.
    async fn enqueue_in(
        &self,
        tx: &mut dyn Transaction,
        jobs: Vec<NewJob>,
    ) -> Result<Vec<Enqueued>, StoreError>;

    /// Ends attempts as [`JobStore::settle`] does, in the caller's transaction, so that effects and
    /// completion are atomic.
    async fn settle_in(
        &self,
        tx: &mut dyn Transaction,
        settlements: Vec<Settlement>,
    ) -> Result<Vec<Verdict>, StoreError>;

    /// Checks a fence and locks its job until the caller's transaction ends. No other call can
    /// rescue, cancel or settle the job in the meantime. Call it before the first effect, and roll
    /// back on [`Verdict::Lost`].
    async fn hold(&self, tx: &mut dyn Transaction, fence: Fence) -> Result<Verdict, StoreError>;

    /// Marks claimed jobs as started. If a worker process dies, only the inputs of its started jobs
    /// become suspected. Returns one verdict for each fence, in the same order.
    async fn start(&self, fences: Vec<Fence>) -> Result<Vec<Verdict>, StoreError>;

    /// Returns the running attempts with these fences, in any order. Expired fences are omitted.
    async fn running(&self, fences: Vec<Fence>) -> Result<Vec<RunningAttempt>, StoreError>;

    /// Returns whether a suspect should be claimed next. A suspect is a job whose input may have
    /// crashed a worker. It is next if it is due and no more urgent job in its queue is, or if it
    /// has already reserved a worker. For each `aging` period that it has waited, it counts as one
    /// level more urgent.
    async fn has_suspected(
        &self,
        queues: Vec<QueueName>,
        aging: Duration,
    ) -> Result<bool, StoreError>;

    /// Claims the most urgent due job with a suspected input. Call [`JobStore::start`] when it
    /// starts.
    ///
    /// Returns `None` if the worker would then hold more jobs than the
    /// [group limit](crate::rescue::Rescue::group_limit) of this suspect, or of one that it already
    /// holds. The suspect then reserves this worker, unless it has reserved another. For a while,
    /// the worker's ordinary claims return no jobs, so that it makes room.
    ///
    /// [`Claimed::crashes`] is the number of processes that died on the input. If it has reached
    /// [`RescueRules::crashes_to_quarantine`], the caller settles the job with [`Reason::Poison`].
    async fn claim_suspected(
        &self,
        queues: Vec<QueueName>,
        holder: Holder,
    ) -> Result<Option<Claimed>, StoreError>;

    /// Ends up to `limit` expired leases. [`crate::rescue::after_lost_lease`] decides the next
    /// state of each job. Locked jobs are left for a later call.
    ///
    /// # Errors
    /// [`JobsError::SlowRescue`] if the search took longer than [`RescueRules::search_timeout`].
    /// Nothing was changed then.
    async fn rescue_within(
        &self,
        scope: RescueScope,
        rules: RescueRules,
        limit: u32,
    ) -> Result<Vec<Rescued>, JobsError>;

    /// Ends expired leases of all queues and durations, as [`JobStore::rescue_within`] does.
    async fn rescue(&self, rules: RescueRules, limit: u32) -> Result<Vec<Rescued>, JobsError> {
        self.rescue_within(RescueScope::default(), rules, limit)
            .await
    }

    /// Repairs jobs after the database's clock was set back, and returns their number. Without
    /// this, times that were written while the clock was more than ten seconds ahead would delay
    /// those jobs.
    ///
    /// It restarts up to `limit` such leases from now. It also checks the next `limit` waiting jobs
    /// of each queue and priority, and makes those due that are retries or were enqueued without a
    /// delay.
    async fn rewind(
        &self,
        queues: Vec<(QueueName, Priority)>,
        limit: u32,
    ) -> Result<u64, StoreError>;

    /// Gives free slots of concurrency keys to blocked jobs. Most jobs get their slot when they are
    /// enqueued or when another job ends. For the others, such as delayed jobs, a request to check
    /// their key later is stored. This call handles up to `limit` of those requests, and returns
    /// their number. A [`Runner`](crate::Runner) calls it once in each poll interval.
    async fn sweep(&self, limit: u32) -> Result<u64, StoreError>;

    /// Unblocks or cancels the jobs whose [awaited jobs](NewJob::after) have ended. It checks about
    /// `limit` dependencies, and returns their number. A [`Runner`](crate::Runner) calls it after a
    /// hint, and once in each poll interval.
    async fn resolve_dependencies(&self, limit: u32) -> Result<u64, StoreError>;

    /// Gives a queue a rate. A new rate starts with a full token bucket. If the queue already has a
    /// rate, the tokens that it has used stay used. Returns `false` and changes nothing if
    /// [`MAX_RATES`] other queues have one.
    async fn put_rate(&self, queue: QueueName, rate: Rate) -> Result<bool, StoreError>;

    /// Removes the rate of a queue. Returns whether it had one.
    async fn delete_rate(&self, queue: QueueName) -> Result<bool, StoreError>;

    /// Lists the queues that have a rate, by name.
    async fn rates(&self) -> Result<Vec<(QueueName, Rate)>, StoreError>;

    /// Makes a waiting job due, but does not let it skip the wait list of its concurrency key.
    /// Returns `false` if the job is missing or in another state.
    async fn run_now(&self, id: JobId) -> Result<bool, StoreError>;

    /// Lists up to `limit` kinds of the parked jobs of a queue.
    async fn parked_kinds(&self, queue: QueueName, limit: u32) -> Result<Vec<Kind>, StoreError>;

    /// Extends up to `limit` expired leases so that they expire `lease` from now, and returns their
    /// number. Use it after an outage, in which no worker could renew its leases.
    async fn prolong(&self, lease: Duration, limit: u32) -> Result<u64, StoreError>;

    /// Finds up to `limit` waiting jobs and expired leases that were missed because their
    /// transactions committed late, and returns their number. The next claim or rescue then sees
    /// them.
    ///
    /// On PostgreSQL, claims and rescues resume near where the previous call stopped, so they can
    /// miss such rows. The default implementation does nothing.
    async fn requeue_skipped(&self, limit: u32) -> Result<u64, StoreError> {
        let _ = limit;
        Ok(0)
    }

    /// Requeues up to `limit` parked jobs of these queues and kinds, and returns their number.
    async fn unpark(
        &self,
        queues: Vec<QueueName>,
        kinds: Vec<Kind>,
        limit: u32,
    ) -> Result<u64, StoreError>;

    /// Cancels a job. If a worker holds it, the worker is notified with its next heartbeat.
    async fn cancel(&self, id: JobId) -> Result<Cancelled, StoreError>;

    /// Cancels jobs as [`JobStore::cancel`] does, and returns those that are cancelled now or whose
    /// workers will be notified. Jobs that have ended, or that another transaction has locked, are
    /// skipped.
    async fn cancel_all(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError>;

    /// Turns dead letters into cancelled jobs that end now, and returns them. They keep their
    /// reason and message, and their unique key if its scope is
    /// [`Remembered`](crate::UniqueScope::Remembered). Other jobs, and locked ones, are skipped.
    async fn discard(&self, ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError>;

    /// Lists dead letters or unfinished jobs without their contents, the oldest first.
    async fn summaries(&self, scan: Scan) -> Result<Vec<Summary>, StoreError>;

    /// Finds the states and owners of jobs, in any order. Unknown ids are omitted.
    async fn standings(&self, ids: Vec<JobId>) -> Result<Vec<Standing>, StoreError>;

    /// Finds a job, whether it has ended or not.
    async fn job(&self, id: JobId) -> Result<Option<JobRow>, StoreError>;

    /// Lists up to `limit` jobs, the newest first, that are older than `before`. A page can be
    /// shorter than `limit` although more jobs follow; continue with [`Page::next`].
    async fn jobs(
        &self,
        filter: Filter,
        before: Option<JobId>,
        limit: u32,
    ) -> Result<Page, StoreError>;

    /// Times of the last `limit` completed jobs, the newest first.
    async fn recent(&self, limit: u32) -> Result<Vec<Sample>, StoreError>;

    /// Number of jobs by queue that ended after `since` and not after `until`. Completed jobs, dead
    /// letters and cancelled jobs are each counted up to `count_to`. Transactions that commit late
    /// can be missing.
    async fn throughput(
        &self,
        since: Timestamp,
        until: Timestamp,
        count_to: u32,
    ) -> Result<Vec<Throughput>, StoreError>;

    /// Number of jobs that each worker holds.
    async fn holders(&self) -> Result<Vec<(Worker, u64)>, StoreError>;

    /// Requeues dead letters, the oldest first. Their counts of failures and lost leases are reset,
    /// but they keep their ids, attempt history and trace context. A job that was quarantined as
    /// poison runs as a suspect again. A dead letter is skipped if another job has its unique key.
    async fn requeue(&self, requeue: Requeue) -> Result<Changed, StoreError>;

    /// Deletes up to `limit` ended jobs that are older than their retention, and returns their
    /// number. Also forgets suspected inputs whose last crash is older than
    /// [`Retention::suspected`].
    async fn prune(&self, keep: Retention, limit: u32) -> Result<u64, StoreError>;

    /// Enqueues a schedule's job for `tick`, which is one of its scheduled times. Returns `None` if
    /// any server has fired that tick or a later one, or if the schedule does not exist.
    async fn fire(
        &self,
        schedule: &str,
        tick: Timestamp,
        job: NewJob,
    ) -> Result<Option<Enqueued>, StoreError>;

    /// Creates or replaces a schedule, and returns the last tick that it has fired.
    ///
    /// For a new schedule, all ticks up to [`ScheduleRow::fired`] count as fired, so only later
    /// ones enqueue a job. The same applies if the definition changes, or if the stored tick is
    /// more than a minute in the future because the clock was set back.
    ///
    /// For a schedule with a producer, this changes nothing and returns `None` if:
    ///
    /// * another producer has a schedule with this name,
    /// * it would exceed [`MAX_SCHEDULES`] or [`MAX_SCHEDULES_PER_PRODUCER`], or
    /// * `replaces` is not the definition that [`JobStore::schedules`] now lists under this name.
    ///   Pass the definition that you have read, or `None` for a new name, so that you cannot
    ///   overwrite a concurrent change.
    async fn put_schedule(
        &self,
        row: ScheduleRow,
        replaces: Option<String>,
    ) -> Result<Option<Timestamp>, StoreError>;

    /// Lists the schedules that have a producer, by name.
    async fn schedules(&self) -> Result<Vec<ScheduleRow>, StoreError>;

    /// Deletes a schedule if it belongs to the producer `of`. With `None`, it may belong to any
    /// producer. Returns whether it existed.
    async fn delete_schedule(&self, name: String, of: Option<String>) -> Result<bool, StoreError>;

    /// The time by the database's clock.
    async fn now(&self) -> Result<Timestamp, StoreError>;
}

/// A schedule in the database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleRow {
    /// Name of the schedule.
    pub name: String,
    /// Text that describes when the schedule fires and what it enqueues. The application chooses
    /// the format.
    pub definition: String,
    /// Owner of a schedule that exists only in the database; `None` for one from code or a
    /// configuration.
    pub producer: Option<String>,
    /// Scheduled times up to and including this one count as fired, and enqueue no further job.
    pub fired: Timestamp,
}

/// A running attempt, with the job's fields that are needed to decide what happens when it ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningAttempt {
    /// Fence of the attempt.
    pub fence: Fence,
    /// Name of the queue.
    pub queue: QueueName,
    /// Priority of the job.
    pub priority: Priority,
    /// Limits and backoff.
    pub policy: Policy,
    /// Number of failed attempts.
    pub failures: u32,
    /// See [`NewJob::published_at`](crate::NewJob::published_at).
    pub published_at: Option<Timestamp>,
    /// Time of the enqueue.
    pub created_at: Timestamp,
    /// Start of the attempt; `None` if it has not started.
    pub started_at: Option<Timestamp>,
    /// Duration of the lease.
    pub lease: Duration,
    /// Whether the job holds a slot of a concurrency key.
    pub has_concurrency_key: bool,
}

/// Expired leases that a rescue may end. The default is all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RescueScope {
    /// Queues of the jobs; `None` for all.
    pub queues: Option<Vec<QueueName>>,
    /// Time since the caller started or recovered from an outage. Leases with a longer duration are
    /// not ended, because their workers may not have had a chance to renew them yet.
    pub uptime: Duration,
}

impl Default for RescueScope {
    fn default() -> Self {
        Self {
            queues: None,
            uptime: Duration::MAX,
        }
    }
}

/// A job whose lease had expired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rescued {
    /// Fence of the lost attempt.
    pub fence: Fence,
    /// Name of the queue.
    pub queue: QueueName,
    /// Kind of the job.
    pub kind: Kind,
    /// New state: waiting, dead or cancelled.
    pub state: State,
    /// Reason of the end; `None` if the job waits again.
    pub reason: Option<Reason>,
}

/// Result of a cancellation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancelled {
    /// The job is cancelled.
    Now,
    /// A worker holds the job and will be notified.
    Requested,
    /// The job had already ended.
    Ended(State),
    /// The job does not exist.
    NoJob,
}

/// Filter for jobs; `None` matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// State of the job.
    pub state: Option<State>,
    /// Name of the queue.
    pub queue: Option<QueueName>,
    /// Kind of the job.
    pub kind: Option<Kind>,
    /// Reason of the end.
    pub reason: Option<Reason>,
    /// Hash of the input.
    pub input: Option<InputHash>,
    /// Concurrency key of the job.
    pub concurrency_key: Option<ConcurrencyKey>,
    /// Whether the job is [blocked](JobRow::blocked). Only lists support this filter. If it is set,
    /// a [cleanup action](crate::cleanup::Action) selects no jobs.
    pub blocked: Option<bool>,
    /// Queues that the caller may see.
    pub within: Option<Vec<QueueName>>,
}

/// Request for [`JobStore::summaries`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scan {
    /// Whether to read dead letters instead of unfinished jobs.
    pub dead: bool,
    /// The jobs to read.
    pub range: Range,
}

/// Part of the jobs that a [`Scan`] reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Range {
    /// The jobs with these ids.
    Ids(Vec<JobId>),
    /// Up to this number of jobs after an id, or from the start.
    After(Option<JobId>, u32),
}

/// The fields of a job that a [`Filter`] is matched against, without its arguments or history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Id of the job.
    pub id: JobId,
    /// Name of the queue.
    pub queue: QueueName,
    /// Kind of the job.
    pub kind: Kind,
    /// Current state.
    pub state: State,
    /// Hash of the input.
    pub input: InputHash,
    /// Number of failed attempts.
    pub failures: u32,
    /// Concurrency key of the job, if it has one.
    pub concurrency_key: Option<String>,
    /// Reason of a dead letter.
    pub reason: Option<Reason>,
}

/// The state of a job, and the fields that decide who may read it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing {
    /// Id of the job.
    pub id: JobId,
    /// Name of the queue.
    pub queue: QueueName,
    /// Current state.
    pub state: State,
    /// See [`NewJob::producer`].
    pub producer: Option<String>,
}

/// A page of jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The jobs, the newest first.
    pub jobs: Vec<JobRow>,
    /// Start of the next page; `None` on the last one.
    pub next: Option<JobId>,
}

/// Number of jobs of a queue that ended within a period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Throughput {
    /// Name of the queue.
    pub queue: QueueName,
    /// Completed jobs and dead letters.
    pub served: u64,
    /// Total duration of their last attempts.
    pub ran: Duration,
    /// Jobs that were cancelled while they were due. This measures load, so it leaves out jobs that
    /// needed no worker: delayed jobs and discarded dead letters. It also leaves out jobs with a
    /// concurrency key, because they may have been blocked.
    pub cancelled: u64,
}

/// Times of a completed job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    /// Name of the queue.
    pub queue: QueueName,
    /// Kind of the job.
    pub kind: Kind,
    /// Priority of the job.
    pub priority: Priority,
    /// Time of the enqueue.
    pub created_at: Timestamp,
    /// Time at which the last attempt was due, but not before the end of the previous one.
    pub run_at: Timestamp,
    /// Start of the last attempt.
    pub started_at: Option<Timestamp>,
    /// Time of completion.
    pub finished_at: Timestamp,
}

/// Request to requeue dead letters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requeue {
    /// The dead letters. Ids of other jobs are ignored.
    pub ids: Vec<JobId>,
    /// Change of their arguments, as an RFC 7396 merge patch.
    pub edit: Option<Args>,
    /// Whether to return the result without requeueing.
    pub dry_run: bool,
}

/// Result of a change to several jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changed {
    /// Changed jobs.
    pub jobs: Vec<JobId>,
    /// Skipped jobs.
    pub left: Vec<(JobId, SkipReason)>,
}

/// Reason why a job is skipped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SkipReason {
    /// Another job, which has this id, holds the same unique key.
    Duplicate(JobId),
    /// The new arguments would be too large.
    ArgsTooLarge,
    /// No job with this id matches the filter, or the action does not apply to its state.
    NoMatch,
    /// The job is locked, or has changed its state since it was selected.
    Busy,
}

/// Retention of ended jobs, by the database's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Retention of completed and cancelled jobs.
    pub done: Duration,
    /// Retention of dead letters.
    pub dead: Duration,
    /// How long an input stays suspected or quarantined after its last crash.
    pub suspected: Duration,
}

impl Retention {
    /// Returns the retention of each final state.
    pub(super) fn by_state(self) -> [(State, Duration); 3] {
        [
            (State::Completed, self.done),
            (State::Cancelled, self.done),
            (State::Dead, self.dead),
        ]
    }
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            done: Duration::from_hours(24),
            dead: Duration::from_hours(30 * 24),
            suspected: Duration::from_hours(24),
        }
    }
}
