//! A real job store behind a connection that fails on demand.

use std::future::pending;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_jobs::backend::{
    Batch, Cancelled, Changed, Claim, Filter, Heartbeat, Holder, JobStore, KeyedResponses,
    LeaseStatus, Page, QueueDepth, Requeue, RescueRules, RescueScope, Rescued, Retention,
    RunningAttempt, Sample, Scan, ScheduleRow, Standing, Summary, Throughput, Verdict,
};
use stanchion_jobs::{
    Claimed, Enqueued, Fence, JobId, JobRow, JobsError, Kind, NewJob, Priority, QueueName, Rate,
    Settlement, Worker,
};
use stanchion_kernel::Timestamp;
use stanchion_store::{Listener, StoreError, Transaction};

/// Faults of a database that is temporarily unavailable, or rejects the result of a job.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// Number of claims that will fail.
    pub(crate) claims: AtomicU32,
    /// Number of calls to store results that will fail.
    pub(crate) settles: AtomicU32,
    /// Job whose results are rejected.
    pub(crate) rejected: Mutex<Option<JobId>>,
    /// Number of calls that will fail after the first rejection.
    pub(crate) after_rejection: AtomicU32,
    /// Number of claims that the database has answered.
    pub(crate) claim_calls: AtomicUsize,
    /// Number of calls that stored results.
    pub(crate) settle_calls: AtomicUsize,
    /// Number of calls that renewed leases.
    pub(crate) renew_calls: AtomicUsize,
}

fn fail(left: &AtomicU32) -> Result<(), StoreError> {
    let decrease = |left: u32| left.checked_sub(1);
    match left.fetch_update(Ordering::SeqCst, Ordering::SeqCst, decrease) {
        Ok(_) => Err(StoreError::Unavailable("the connection is cut".to_owned())),
        Err(_) => Ok(()),
    }
}

impl Faults {
    /// Rejects the results of a job from now on.
    pub(crate) fn reject(&self, job: JobId) {
        *self.rejected.lock().unwrap() = Some(job);
    }

    fn settle(&self, settlements: &[Settlement]) -> Result<(), StoreError> {
        self.settle_calls.fetch_add(1, Ordering::SeqCst);
        fail(&self.settles)?;
        let rejected = *self.rejected.lock().unwrap();
        if settlements
            .iter()
            .any(|one| Some(one.fence.job) == rejected)
        {
            let more = self.after_rejection.swap(0, Ordering::SeqCst);
            self.settles.fetch_add(more, Ordering::SeqCst);
            return Err(StoreError::Database("rejected".to_owned()));
        }
        Ok(())
    }
}

#[derive(Debug)]
pub(crate) struct Faulty {
    inner: Arc<dyn JobStore>,
    /// Whether the worker never gets the connection on which it renews its leases, as if its
    /// process were paused.
    is_paused: bool,
    pub(crate) faults: Arc<Faults>,
}

impl Faulty {
    pub(crate) fn new(inner: &Arc<dyn JobStore>) -> Arc<Self> {
        Self::create(inner, false)
    }

    pub(crate) fn paused(inner: &Arc<dyn JobStore>) -> Arc<Self> {
        Self::create(inner, true)
    }

    fn create(inner: &Arc<dyn JobStore>, is_paused: bool) -> Arc<Self> {
        Arc::new(Self {
            inner: Arc::clone(inner),
            is_paused,
            faults: Arc::default(),
        })
    }
}

/// Implements the job store. The listed methods never fail.
macro_rules! job_store {
    ($($method:ident($($name:ident: $type:ty),*) -> $result:ty;)*) => {
        #[async_trait]
        impl JobStore for Faulty {
            async fn claim_batch(&self, claim: Claim) -> Result<Batch, StoreError> {
                fail(&self.faults.claims)?;
                let batch = self.inner.claim_batch(claim).await;
                self.faults.claim_calls.fetch_add(1, Ordering::SeqCst);
                batch
            }

            async fn renew(&self, heartbeats: Vec<Heartbeat>, lease: Duration) -> Result<Vec<LeaseStatus>, StoreError> {
                self.faults.renew_calls.fetch_add(1, Ordering::SeqCst);
                self.inner.renew(heartbeats, lease).await
            }

            async fn settle(&self, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError> {
                self.faults.settle(&settlements)?;
                self.inner.settle(settlements).await
            }

            async fn reopen(&self, call_timeout: Duration) -> Result<Arc<dyn JobStore>, StoreError> {
                if self.is_paused {
                    return pending().await;
                }
                Ok(Arc::new(Self {
                    inner: self.inner.reopen(call_timeout).await?,
                    is_paused: false,
                    faults: Arc::clone(&self.faults),
                }))
            }

            fn listen(&self, queues: &[QueueName]) -> Listener {
                self.inner.listen(queues)
            }

            async fn enqueue_in(&self, tx: &mut dyn Transaction, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError> {
                self.inner.enqueue_in(tx, jobs).await
            }

            async fn settle_in(&self, tx: &mut dyn Transaction, settlements: Vec<Settlement>) -> Result<Vec<Verdict>, StoreError> {
                self.inner.settle_in(tx, settlements).await
            }

            async fn hold(&self, tx: &mut dyn Transaction, fence: Fence) -> Result<Verdict, StoreError> {
                self.inner.hold(tx, fence).await
            }

            async fn fire(&self, schedule: &str, tick: Timestamp, job: NewJob) -> Result<Option<Enqueued>, StoreError> {
                self.inner.fire(schedule, tick, job).await
            }

            $(async fn $method(&self, $($name: $type),*) -> $result {
                self.inner.$method($($name),*).await
            })*
        }
    };
}

job_store! {
    enqueue(jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, StoreError>;
    enqueue_with_keys(jobs: Vec<NewJob>, responses: KeyedResponses, keep: Duration) -> Result<Vec<Enqueued>, StoreError>;
    resolve_dependencies(limit: u32) -> Result<u64, StoreError>;
    standings(ids: Vec<JobId>) -> Result<Vec<Standing>, StoreError>;
    depth(count_to: u32) -> Result<Vec<QueueDepth>, StoreError>;
    start(fences: Vec<Fence>) -> Result<Vec<Verdict>, StoreError>;
    running(fences: Vec<Fence>) -> Result<Vec<RunningAttempt>, StoreError>;
    has_suspected(queues: Vec<QueueName>, aging: Duration) -> Result<bool, StoreError>;
    claim_suspected(queues: Vec<QueueName>, holder: Holder) -> Result<Option<Claimed>, StoreError>;
    rescue_within(scope: RescueScope, rules: RescueRules, limit: u32) -> Result<Vec<Rescued>, JobsError>;
    rewind(queues: Vec<(QueueName, Priority)>, limit: u32) -> Result<u64, StoreError>;
    sweep(limit: u32) -> Result<u64, StoreError>;
    put_rate(queue: QueueName, rate: Rate) -> Result<bool, StoreError>;
    delete_rate(queue: QueueName) -> Result<bool, StoreError>;
    rates() -> Result<Vec<(QueueName, Rate)>, StoreError>;
    run_now(id: JobId) -> Result<bool, StoreError>;
    parked_kinds(queue: QueueName, limit: u32) -> Result<Vec<Kind>, StoreError>;
    prolong(lease: Duration, limit: u32) -> Result<u64, StoreError>;
    requeue_skipped(limit: u32) -> Result<u64, StoreError>;
    unpark(queues: Vec<QueueName>, kinds: Vec<Kind>, limit: u32) -> Result<u64, StoreError>;
    cancel(id: JobId) -> Result<Cancelled, StoreError>;
    cancel_all(ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError>;
    discard(ids: Vec<JobId>) -> Result<Vec<JobId>, StoreError>;
    summaries(scan: Scan) -> Result<Vec<Summary>, StoreError>;
    job(id: JobId) -> Result<Option<JobRow>, StoreError>;
    jobs(filter: Filter, before: Option<JobId>, limit: u32) -> Result<Page, StoreError>;
    recent(limit: u32) -> Result<Vec<Sample>, StoreError>;
    throughput(since: Timestamp, until: Timestamp, count_to: u32) -> Result<Vec<Throughput>, StoreError>;
    holders() -> Result<Vec<(Worker, u64)>, StoreError>;
    requeue(requeue: Requeue) -> Result<Changed, StoreError>;
    prune(keep: Retention, limit: u32) -> Result<u64, StoreError>;
    put_schedule(row: ScheduleRow, replaces: Option<String>) -> Result<Option<Timestamp>, StoreError>;
    schedules() -> Result<Vec<ScheduleRow>, StoreError>;
    delete_schedule(name: String, of: Option<String>) -> Result<bool, StoreError>;
    now() -> Result<Timestamp, StoreError>;
}
