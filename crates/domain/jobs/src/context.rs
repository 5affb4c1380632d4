use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use serde::Serialize;
use stanchion_store::Transaction;

use crate::backend::{JobStore, Verdict};
use crate::error::{Invalid, JobsError};
use crate::leases::HeldLease;
use crate::model::{Claimed, Fence, JobId, JobResult, Outcome, Progress, Settlement, Traceparent};
use crate::worker::Slot;

/// The current attempt of a job, for its handler. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Context(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    claimed: Claimed,
    job_store: Arc<dyn JobStore>,
    lease: Arc<HeldLease>,
    /// Weak, because a handler can keep its context after the attempt.
    slot: Weak<Slot>,
    completed: AtomicBool,
    result: Mutex<Option<JobResult>>,
}

impl Context {
    pub(crate) fn new(
        claimed: Claimed,
        job_store: Arc<dyn JobStore>,
        lease: Arc<HeldLease>,
        slot: Weak<Slot>,
    ) -> Self {
        Self(Arc::new(Inner {
            claimed,
            job_store,
            lease,
            slot,
            completed: AtomicBool::new(false),
            result: Mutex::default(),
        }))
    }

    /// Returns the job as it was claimed.
    #[must_use]
    pub fn claimed(&self) -> &Claimed {
        &self.0.claimed
    }

    /// Returns the id of the job. It is the same in every attempt, so use it as idempotency key for
    /// effects outside of the database.
    #[must_use]
    pub fn job_id(&self) -> JobId {
        self.0.claimed.fence.job
    }

    /// Returns the fence of this attempt.
    #[must_use]
    pub fn fence(&self) -> Fence {
        self.0.claimed.fence
    }

    /// Returns the number of the attempt, from 1. Attempts that did not count as failures are
    /// included.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.0.claimed.fence.attempt
    }

    /// Whether a failure of this attempt makes the job a dead letter.
    #[must_use]
    pub fn is_last_attempt(&self) -> bool {
        let claimed = &self.0.claimed;
        claimed.failures.saturating_add(1) >= u32::from(claimed.policy.max_attempts)
    }

    /// Returns the trace context of the producer.
    #[must_use]
    pub fn traceparent(&self) -> Option<&Traceparent> {
        self.0.claimed.traceparent.as_ref()
    }

    /// Waits until the handler should stop: the job was cancelled, its lease expired, its timeout
    /// passed, or the worker shuts down. A handler that continues is dropped later, at one of its
    /// `await` points.
    pub async fn cancelled(&self) {
        self.0.lease.stopped().await;
    }

    /// Whether the handler should stop.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.0.lease.stop_reason().is_some()
    }

    /// Awaits `wait`, such as a slow download, and meanwhile lets the worker use this job's
    /// [`Weight`](crate::Weight) for other jobs. The job still counts against the worker's
    /// `concurrency`.
    ///
    /// Afterwards, the job continues at once, even if others have started in the meantime. The
    /// worker can then be above its capacity until some of them end, so guard memory that must not
    /// be exceeded with a semaphore.
    pub async fn without_weight<T>(&self, wait: impl Future<Output = T>) -> T {
        let _lent = self.0.slot.upgrade().and_then(Slot::lend);
        wait.await
    }

    /// Reports the progress, 0 to 100 percent. It is stored with the next renewal of the lease.
    pub fn progress(&self, percent: u8, message: &str) {
        self.0.lease.set_progress(Progress::new(percent, message));
    }

    /// Sets the result, which is stored if this attempt completes the job. Call it before
    /// [`Context::complete`].
    ///
    /// # Errors
    /// [`Invalid::Result`].
    pub fn set_result(&self, result: &impl Serialize) -> Result<(), Invalid> {
        let result = JobResult::of(result)?;
        *self.0.result.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
        Ok(())
    }

    pub(crate) fn result(&self) -> Option<JobResult> {
        let result = self.0.result.lock();
        result.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Checks that this attempt still holds the job, and locks the job until the transaction ends.
    /// No other worker can take the job over before the transaction's writes are committed.
    ///
    /// # Errors
    /// [`JobsError::Lost`]: roll the transaction back. Errors of the database.
    pub async fn hold(&self, tx: &mut dyn Transaction) -> Result<(), JobsError> {
        self.check(self.0.job_store.hold(tx, self.fence()).await?)
    }

    /// Completes the job in a transaction, together with the other writes in it. Then commit and
    /// return `Ok`.
    ///
    /// # Errors
    /// As for [`Context::hold`].
    pub async fn complete(&self, tx: &mut dyn Transaction) -> Result<(), JobsError> {
        let completed = Settlement {
            fence: self.fence(),
            outcome: Outcome::Completed(self.result()),
        };
        let verdicts = self.0.job_store.settle_in(tx, vec![completed]).await?;
        self.check(verdicts.first().copied().unwrap_or(Verdict::Lost))?;
        self.0.completed.store(true, Ordering::SeqCst);
        Ok(())
    }

    /// Whether the handler called [`Context::complete`]. Its transaction may have failed since.
    pub(crate) fn may_be_completed(&self) -> bool {
        self.0.completed.load(Ordering::SeqCst)
    }

    fn check(&self, verdict: Verdict) -> Result<(), JobsError> {
        match verdict {
            Verdict::Held => Ok(()),
            Verdict::Lost => Err(JobsError::Lost(self.job_id())),
        }
    }
}
