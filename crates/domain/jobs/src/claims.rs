//! Claims jobs by the shares of their priorities.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_store::StoreError;

use crate::backend::{
    Batch, Claim, CompletionReport, Holder, JobStore, RescueRules, RunningAttempt, Verdict,
};
use crate::ending::poisoned;
use crate::model::{Claimed, Kind, QueueName, Settlement};
use crate::observe;
use crate::share::{Request, Shares};

/// Maximum number of calls for one claim. A further call is made if priorities that were expected
/// to have jobs were empty.
const MAX_CALLS: usize = 10;
/// Maximum number of suspects that one claim examines.
const MAX_SUSPECTS: usize = 100;

/// Whether the queues had enough jobs for a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Supply {
    /// There were as many jobs as requested.
    Enough,
    /// There were fewer.
    Short {
        /// Time until the first queue that has run out of tokens gets one.
        next_token: Option<Duration>,
        /// See [`Batch::is_worker_full`].
        is_worker_full: bool,
    },
}

impl Supply {
    const NONE: Self = Self::Short {
        next_token: None,
        is_worker_full: false,
    };
}

/// Source of jobs for a worker.
pub(crate) struct Claims<'a> {
    pub(crate) job_store: &'a dyn JobStore,
    pub(crate) clock: &'a Clock,
    pub(crate) shares: &'a Mutex<Shares>,
    /// Queues of `shares` that are not paused.
    pub(crate) queues: &'a [QueueName],
    pub(crate) aging: Duration,
    pub(crate) rules: RescueRules,
}

impl Claims<'_> {
    /// Claims up to `max_jobs` suspects while it is their turn, and passes them to `take`. They
    /// have not started. Those with a quarantined input become dead letters.
    ///
    /// Returns whether it was the turn of a suspect. The database withholds other jobs from a
    /// worker that must make room for it.
    pub(crate) async fn claim_suspects(
        &self,
        mut max_jobs: u32,
        holder: impl Fn() -> Holder,
        mut take: impl FnMut(Claimed),
    ) -> Result<bool, StoreError> {
        let job_store = self.job_store;
        let queues = || self.queues.to_vec();
        let mut has_taken = false;
        for _ in 0..MAX_SUSPECTS {
            if max_jobs == 0 || !job_store.has_suspected(queues(), self.aging).await? {
                return Ok(has_taken);
            }
            match job_store.claim_suspected(queues(), holder()).await? {
                Some(job) if job.crashes >= self.rules.crashes_to_quarantine => {
                    self.move_to_dead_letters(&job).await?;
                }
                Some(job) => {
                    take(job);
                    max_jobs -= 1;
                    has_taken = true;
                }
                None => break,
            }
        }
        Ok(true)
    }

    /// Makes a job whose input is quarantined a dead letter.
    async fn move_to_dead_letters(&self, claimed: &Claimed) -> Result<(), StoreError> {
        let outcome = poisoned(claimed.crashes);
        let settlement = Settlement {
            fence: claimed.fence,
            outcome: outcome.clone(),
        };
        if self.job_store.settle(vec![settlement]).await? == [Verdict::Held] {
            let queue = (&claimed.queue, claimed.priority);
            let waited = claimed.claimed_at.since(claimed.created_at);
            observe::settled(queue, &outcome, None, waited, None);
        }
        Ok(())
    }

    /// Claims up to `max_jobs` jobs and passes them to `take` after each call. With `starts` they
    /// count as started.
    pub(crate) async fn claim(
        &self,
        (max_jobs, starts): (u32, bool),
        holder: impl Fn() -> Holder,
        take: impl FnMut(Vec<Claimed>),
    ) -> Result<Supply, StoreError> {
        let call = |claim| async { self.job_store.claim_batch(claim).await.map(Some) };
        let supply = self
            .claim_by(call, (max_jobs, starts), holder, take)
            .await?;
        Ok(supply.unwrap_or(Supply::NONE))
    }

    /// Like [`Claims::claim`], for jobs that start at once. Returns `None` if suspects or parked
    /// jobs of these kinds may come first.
    pub(crate) async fn try_claim(
        &self,
        max_jobs: u32,
        kinds: &[Kind],
        holder: impl Fn() -> Holder,
        take: impl FnMut(Vec<Claimed>),
    ) -> Result<Option<Supply>, StoreError> {
        let call = |claim| self.job_store.try_claim(claim, kinds);
        self.claim_by(call, (max_jobs, true), holder, take).await
    }

    /// Completes jobs, and claims up to `max_jobs` others in the same commit. See
    /// [`JobStore::try_complete`].
    pub(crate) async fn try_claim_after(
        &self,
        reports: Vec<CompletionReport>,
        max_jobs: u32,
        kinds: &[Kind],
        holder: Holder,
    ) -> Result<(Vec<RunningAttempt>, Vec<Claimed>), StoreError> {
        let began = self.clock.monotonic();
        let (request, claim) = self.plan((max_jobs, true), holder, began);
        let next = (!self.queues.is_empty()).then_some((claim, kinds));
        let (attempts, batch) = self.job_store.try_complete(reports, next).await?;
        let batch = batch.inspect(|batch| {
            self.record(&request, batch, began);
        });
        Ok((attempts, batch.unwrap_or_default().jobs))
    }

    fn shares(&self) -> MutexGuard<'_, Shares> {
        self.shares.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Divides a claim among the priorities.
    fn plan(
        &self,
        (max_jobs, starts): (u32, bool),
        holder: Holder,
        now: Duration,
    ) -> (Request, Claim) {
        let request = self.shares().request(max_jobs, now);
        let mut quotas = request.quotas.clone();
        quotas.retain(|quota| self.queues.contains(&quota.queue));
        let claim = Claim {
            holder,
            quotas,
            max_jobs,
            starts,
        };
        (request, claim)
    }

    /// Counts claimed jobs, and returns the number that a further call should ask for.
    fn record(&self, request: &Request, batch: &Batch, began: Duration) -> u32 {
        let now = self.clock.monotonic();
        observe::claimed(now.saturating_sub(began), &batch.jobs);
        self.shares().record(request, batch, now)
    }

    async fn claim_by<F>(
        &self,
        call: impl Fn(Claim) -> F,
        (max_jobs, starts): (u32, bool),
        holder: impl Fn() -> Holder,
        mut take: impl FnMut(Vec<Claimed>),
    ) -> Result<Option<Supply>, StoreError>
    where
        F: Future<Output = Result<Option<Batch>, StoreError>>,
    {
        if self.queues.is_empty() {
            return Ok(None);
        }
        let mut left = max_jobs;
        for _ in 0..MAX_CALLS {
            let began = self.clock.monotonic();
            let (request, claim) = self.plan((left, starts), holder(), began);
            let Some(batch) = call(claim).await? else {
                return Ok(None);
            };
            let more = self.record(&request, &batch, began);
            let is_filled = batch.jobs.len() >= left as usize;
            take(batch.jobs);
            if is_filled {
                return Ok(Some(Supply::Enough));
            }
            if more == 0 {
                let next_token = batch.throttled.iter().map(|queue| queue.next_token).min();
                return Ok(Some(Supply::Short {
                    next_token,
                    is_worker_full: batch.is_worker_full,
                }));
            }
            left = more;
        }
        Ok(Some(Supply::NONE))
    }
}
