//! Workers in other processes, in any language, which claim jobs and report results over a protocol
//! that the application provides, such as HTTP.

mod handover;
mod queue_state;
mod reports;
mod waiting;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::StoreError;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use crate::PausedQueues;
use crate::backend::{Heartbeat, Holder, JobStore, LeaseStatus, RescueRules, Verdict};
use crate::claims::{Claims, Supply};
pub use crate::ending::AttemptEnd;
use crate::error::JobsError;
use crate::model::{
    Claimed, Fence, JobResult, JobRow, Kind, LeaseId, Outcome, Progress, QueueName, Settlement,
    Worker,
};
use crate::observe;
use crate::states::State;
use queue_state::QueueState;
use reports::{Parts, Reach, Renewal, Reports};

/// Maximum number of jobs for one request.
pub const MAX_CLAIM: u32 = 100;
/// Maximum number of jobs that one request completes.
pub const MAX_COMPLETE: usize = MAX_CLAIM as usize;
/// Maximum number of kinds in one request.
pub const MAX_KINDS: usize = 100;
/// Longest time after its timeout for which an attempt can keep its concurrency key.
pub const MAX_KEY_OVERRUN: Duration = Duration::from_hours(1);
/// Interval at which a waiting request checks whether its worker has room for a suspect. The end of
/// a lease sends no notification.
const SUSPECT_POLL: Duration = Duration::from_millis(200);
/// Maximum number of queues whose shares are kept. If there are more, the shares of another queue
/// start again.
const MAX_QUEUES: usize = 1000;
/// Maximum number of parked jobs that one request returns to the queue.
const MAX_UNPARKED: u32 = 1000;

/// Settings of [`RemoteWorkers`].
#[derive(Clone, Debug)]
pub struct RemoteConfig {
    /// Lease of a job if the request does not set one.
    pub lease: Duration,
    /// Interval at which one of a queue's waiting requests looks for jobs, in addition to
    /// notifications.
    pub poll: Duration,
    /// Longest time that a request waits for jobs.
    pub longest_wait: Duration,
    /// Time after which a waiting job counts as one priority more urgent.
    pub aging: Duration,
    /// Interval at which parked jobs of all kinds return to the queue, if workers claim without
    /// listing the [kinds](ClaimRequest::kinds) that they know.
    pub max_parked_time: Duration,
    /// Rules for inputs on which processes died.
    pub rules: RescueRules,
    /// Paused queues. A claim from one of them returns no jobs.
    pub paused: PausedQueues,
}

impl Default for RemoteConfig {
    fn default() -> Self {
        Self {
            lease: Duration::from_secs(8),
            poll: Duration::from_secs(1),
            // OkHttp, and therefore a generated Java client, stops waiting for a response after 10
            // seconds.
            longest_wait: Duration::from_secs(8),
            aging: Duration::from_mins(1),
            max_parked_time: Duration::from_mins(1),
            rules: RescueRules::default(),
            paused: PausedQueues::default(),
        }
    }
}

/// Request of a worker for jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimRequest {
    /// Queue to claim from.
    pub queue: QueueName,
    /// Name of the worker, the same for all requests of a process and unique among processes. The
    /// database counts leases by it.
    pub worker: Worker,
    /// Maximum number of jobs; the limit is [`MAX_CLAIM`].
    pub max_jobs: u32,
    /// Lease of the jobs; `None` uses [`RemoteConfig::lease`].
    pub lease: Option<Duration>,
    /// Time to wait for the first job; the limit is [`RemoteConfig::longest_wait`].
    pub wait: Duration,
    /// Kinds that the worker knows. Parked jobs of these kinds return to the queue. If the list is
    /// empty, parked jobs of all kinds return once in each [`RemoteConfig::max_parked_time`].
    pub kinds: Vec<Kind>,
}

/// Options of a heartbeat.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extension {
    /// New duration of the lease; `None` keeps the current one.
    pub lease: Option<Duration>,
    /// Whether a job with a concurrency key keeps its lease for up to [`MAX_KEY_OVERRUN`] after its
    /// timeout, so that no other attempt starts beside its handler. The worker then has to report
    /// the timeout itself.
    pub keeps_key: bool,
}

/// Report that a job is done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Completion {
    /// Fence of the attempt.
    pub fence: Fence,
    /// Result of the job. A repeated completion does not change it.
    pub result: Option<JobResult>,
}

impl From<Fence> for Completion {
    fn from(fence: Fence) -> Self {
        Self {
            fence,
            result: None,
        }
    }
}

/// How a request that got no jobs waits for its next claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NextTry {
    /// Any other worker would have found nothing either, so one claim is enough for all that wait.
    Shared {
        /// Time until the queue's rate allows the next job.
        next_token: Option<Duration>,
    },
    /// Because of suspects, the result depends on the jobs that the worker holds.
    Alone,
}

impl NextTry {
    fn after(supply: Supply) -> Self {
        match supply {
            Supply::Short {
                is_worker_full: true,
                ..
            } => Self::Alone,
            Supply::Short { next_token, .. } => Self::Shared { next_token },
            Supply::Enough => Self::Shared { next_token: None },
        }
    }
}

/// Result of one claim for a request.
#[derive(Debug)]
enum Found {
    /// At least one job.
    Jobs(Vec<Claimed>),
    Nothing(NextTry),
}

/// Gives jobs to workers in other processes. Cheap to clone.
///
/// Priorities, retries and the isolation of crashing jobs work as in a [`Runner`](crate::Runner).
/// At least one `Runner` must also be running, because it recovers expired leases and gives delayed
/// jobs their concurrency slots. It needs no handlers.
#[derive(Clone, Debug)]
pub struct RemoteWorkers(Arc<Inner>, Reach);

#[derive(Debug)]
struct Inner {
    job_store: Arc<dyn JobStore>,
    reports: Reports,
    config: RemoteConfig,
    queues: Mutex<HashMap<QueueName, Arc<QueueState>>>,
    stop: CancellationToken,
    clock: Clock,
    ids: Ids,
}

impl RemoteWorkers {
    /// Creates the service. After `stop`, requests no longer wait.
    #[must_use]
    pub fn new(
        job_store: Arc<dyn JobStore>,
        config: RemoteConfig,
        clock: Clock,
        entropy: Entropy,
        stop: CancellationToken,
    ) -> Self {
        let parts = Parts {
            job_store: Arc::clone(&job_store),
            rules: config.rules,
            clock: clock.clone(),
            entropy: entropy.clone(),
        };
        let ids = Ids::new(clock.clone(), entropy);
        Self(
            Arc::new(Inner {
                job_store,
                reports: Reports::new(parts, config.lease),
                queues: Mutex::default(),
                config,
                stop,
                ids,
                clock,
            }),
            Reach::default(),
        )
    }

    /// Returns a handle that accepts heartbeats and results only for jobs in these queues; `None`
    /// allows all. It treats other jobs as missing, even if the worker knows their fences. Claims
    /// are not restricted, so the caller must check their queue itself.
    #[must_use]
    pub fn within(&self, queues: Option<Vec<QueueName>>) -> Self {
        Self(Arc::clone(&self.0), Reach(queues.map(Arc::from)))
    }

    /// Returns the default lease.
    #[must_use]
    pub fn lease(&self) -> Duration {
        self.0.config.lease
    }

    /// Claims jobs and waits for the first one as long as the request says. The jobs count as
    /// started.
    ///
    /// If the future is dropped, claimed jobs return to the queue. The caller must limit how many
    /// requests wait at once.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn claim(&self, request: ClaimRequest) -> Result<Vec<Claimed>, JobsError> {
        let (mut response, claimed) = oneshot::channel();
        let remote = self.clone();
        let claim = async move {
            let result = remote.wait_for_jobs(&request, &mut response).await;
            if let Err(Ok(not_delivered)) = response.send(result) {
                remote.give_back(not_delivered).await;
            }
        };
        tokio::spawn(claim.in_current_span());
        let lost = || StoreError::Unavailable("the claim ended early".to_owned());
        claimed.await.unwrap_or_else(|_| Err(lost().into()))
    }

    /// Extends the lease and stores the progress. If the attempt has exceeded its timeout, it ends
    /// as timed out instead.
    ///
    /// # Errors
    /// [`JobsError::NoJob`], [`JobsError::Lost`]; errors of the database.
    pub async fn heartbeat(
        &self,
        fence: Fence,
        progress: Option<Progress>,
        extension: Extension,
    ) -> Result<LeaseStatus, JobsError> {
        let heartbeat = Heartbeat { fence, progress };
        match self.0.reports.renew(heartbeat, extension, &self.1).await? {
            Renewal::Status(LeaseStatus::Lost) => Err(self.lost(fence).await),
            Renewal::Status(status) => Ok(status),
            Renewal::TimedOut => {
                self.end(fence, AttemptEnd::TimedOut).await?;
                Err(JobsError::Lost(fence.job))
            }
        }
    }

    /// Completes up to [`MAX_COMPLETE`] jobs, and returns one result for each, in the same order.
    /// Repeated calls succeed without any effect.
    ///
    /// The results have the errors [`JobsError::NoJob`], [`JobsError::Lost`] and those of the
    /// database. A job that another transaction keeps locked for more than a second gets
    /// [`StoreError::Busy`].
    pub async fn complete(&self, jobs: Vec<Completion>) -> Vec<Result<(), JobsError>> {
        let fences: Vec<Fence> = jobs.iter().map(|job| job.fence).collect();
        let end = |job: Completion| (job.fence, AttemptEnd::Returned(Ok(job.result)));
        let ends = jobs.into_iter().map(end).collect();
        let verdicts = self.0.reports.end(ends, &self.1).await;
        let mut results = Vec::with_capacity(fences.len());
        for (fence, verdict) in fences.into_iter().zip(verdicts) {
            results.push(match verdict {
                Ok(Verdict::Held) => Ok(()),
                Ok(Verdict::Lost) => self.was_completed(fence).await,
                Err(error) => Err(error.into()),
            });
        }
        results
    }

    /// Ends an attempt that did not complete its job, and returns the updated job. Its state shows
    /// whether it will be retried or has become a dead letter.
    ///
    /// # Errors
    /// [`JobsError::NoJob`], [`JobsError::Lost`]; errors of the database.
    pub async fn fail(&self, fence: Fence, end: AttemptEnd) -> Result<JobRow, JobsError> {
        match self.end(fence, end).await? {
            Verdict::Held => self.row(fence).await,
            Verdict::Lost => Err(self.lost(fence).await),
        }
    }

    async fn wait_for_jobs(
        &self,
        request: &ClaimRequest,
        response: &mut oneshot::Sender<Result<Vec<Claimed>, JobsError>>,
    ) -> Result<Vec<Claimed>, JobsError> {
        let inner = &*self.0;
        // The line listens from before the first claim, so that it misses no hint.
        let state = self.state(&request.queue);
        let line = &state.waiting;
        let wait = request.wait.min(inner.config.longest_wait);
        let until = inner.clock.monotonic().saturating_add(wait);
        if request.kinds.is_empty() {
            self.unpark_all_kinds(&request.queue).await?;
        }
        let mut found = self.claim_now(request, &request.kinds).await?;
        loop {
            let next = match found {
                Found::Jobs(jobs) => return Ok(jobs),
                Found::Nothing(next) => next,
            };
            if let NextTry::Shared {
                next_token: Some(next_token),
            } = next
            {
                line.wake_within(next_token);
            }
            let left = until.saturating_sub(inner.clock.monotonic());
            if left.is_zero() {
                return Ok(Vec::new());
            }
            let is_in_line = next != NextTry::Alone;
            tokio::select! {
                biased;
                () = inner.stop.cancelled() => return Ok(Vec::new()),
                () = response.closed() => return Ok(Vec::new()),
                () = tokio::time::sleep(left) => return Ok(Vec::new()),
                () = line.wait(), if is_in_line => {}
                () = tokio::time::sleep(inner.config.poll.min(SUSPECT_POLL)), if !is_in_line => {}
            }
            // Parked jobs return only once for each request. After an error, the next one in line
            // waits for its poll.
            found = self.claim_now(request, &[]).await?;
            let is_queue_drained = matches!(found, Found::Nothing(NextTry::Shared { .. }));
            if is_in_line && !is_queue_drained {
                line.wake_within(Duration::ZERO);
            }
        }
    }

    /// Returns parked jobs to the queue for a worker that names no kinds, unless that was done
    /// recently.
    async fn unpark_all_kinds(&self, queue: &QueueName) -> Result<(), JobsError> {
        let job_store = &self.0.job_store;
        if self.state(queue).begins_unpark(self.0.clock.monotonic()) {
            // Each kind gets a part, because the jobs of one kind may be parked again each time.
            let kinds = job_store
                .parked_kinds(queue.clone(), MAX_KINDS as u32)
                .await?;
            let part = MAX_UNPARKED / u32::try_from(kinds.len()).unwrap_or(1).max(1);
            for kind in kinds {
                job_store
                    .unpark(vec![queue.clone()], vec![kind], part)
                    .await?;
            }
        }
        Ok(())
    }

    /// Claims suspects if it is their turn, or otherwise jobs by their shares, including parked
    /// ones of these kinds.
    async fn claim_now(&self, request: &ClaimRequest, kinds: &[Kind]) -> Result<Found, JobsError> {
        let state = self.state(&request.queue);
        let queues = self.unpaused(&request.queue);
        let claims = self.claims(&state, &queues);
        let max_jobs = request.max_jobs.min(MAX_CLAIM);
        let mut claimed = Vec::new();
        let holder = || self.holder(request);
        // Most queues have neither suspects nor parked jobs, and then one call is enough.
        let tried = claims
            .try_claim(max_jobs, kinds, holder, |jobs| claimed.extend(jobs))
            .await;
        if !claimed.is_empty() {
            return Ok(Found::Jobs(claimed));
        }
        if let Some(supply) = tried? {
            return Ok(Found::Nothing(NextTry::after(supply)));
        }
        if !kinds.is_empty() {
            self.0
                .job_store
                .unpark(vec![request.queue.clone()], kinds.to_vec(), MAX_UNPARKED)
                .await?;
        }
        let has_suspects = claims
            .claim_suspects(max_jobs, holder, |job| claimed.push(job))
            .await;
        if !claimed.is_empty() {
            let started = self.start(claimed).await?;
            if started.is_empty() {
                return Ok(Found::Nothing(NextTry::Alone));
            }
            return Ok(Found::Jobs(started));
        }
        let has_suspects = has_suspects?;
        let take = |jobs| claimed.extend(jobs);
        let supply = claims.claim((max_jobs, true), holder, take).await;
        // After an error, the jobs of the earlier calls are held already.
        if !claimed.is_empty() {
            return Ok(Found::Jobs(claimed));
        }
        let next = NextTry::after(supply?);
        if has_suspects {
            return Ok(Found::Nothing(NextTry::Alone));
        }
        Ok(Found::Nothing(next))
    }

    /// Marks suspects as started, because the worker sends no message when it starts them. Returns
    /// those that are still held.
    async fn start(&self, claimed: Vec<Claimed>) -> Result<Vec<Claimed>, JobsError> {
        if claimed.is_empty() {
            return Ok(claimed);
        }
        let fences = claimed.iter().map(|job| job.fence).collect();
        match self.0.job_store.start(fences).await {
            Ok(verdicts) => {
                let held = |(job, verdict)| (verdict == Verdict::Held).then_some(job);
                Ok(claimed.into_iter().zip(verdicts).filter_map(held).collect())
            }
            Err(error) => {
                self.give_back(claimed).await;
                Err(error.into())
            }
        }
    }

    /// Returns the queue, unless it is paused.
    fn unpaused(&self, queue: &QueueName) -> Vec<QueueName> {
        self.0.config.paused.others(std::slice::from_ref(queue))
    }

    fn claims<'a>(&'a self, state: &'a QueueState, queues: &'a [QueueName]) -> Claims<'a> {
        Claims {
            job_store: &*self.0.job_store,
            clock: &self.0.clock,
            shares: &state.shares,
            queues,
            aging: self.0.config.aging,
            rules: self.0.config.rules,
        }
    }

    fn holder(&self, request: &ClaimRequest) -> Holder {
        Holder {
            worker: request.worker.clone(),
            lease: LeaseId(self.0.ids.next()),
            lease_for: request.lease.unwrap_or(self.0.config.lease),
        }
    }

    /// Returns jobs to the queue that did not reach their worker.
    async fn give_back(&self, claimed: Vec<Claimed>) {
        if claimed.is_empty() {
            return;
        }
        let jobs = claimed.len();
        let settlements = claimed.into_iter().map(|job| Settlement {
            fence: job.fence,
            outcome: Outcome::GiveBack,
        });
        if let Err(error) = self.0.job_store.settle(settlements.collect()).await {
            observe::failed("settle");
            tracing::warn!(%error, jobs, "cannot return jobs to the queue; they are retried when their leases expire");
        }
    }

    fn state(&self, queue: &QueueName) -> Arc<QueueState> {
        let mut all = self.0.queues.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= MAX_QUEUES && !all.contains_key(queue) {
            let removed = all.keys().next().cloned();
            removed.and_then(|removed| all.remove(&removed));
        }
        let new = || Arc::new(QueueState::new(queue, &self.0));
        Arc::clone(all.entry(queue.clone()).or_insert_with(new))
    }

    async fn row(&self, fence: Fence) -> Result<JobRow, JobsError> {
        let row = self.0.job_store.job(fence.job).await?;
        let row = row.filter(|row| self.1.includes(&row.queue));
        row.ok_or(JobsError::NoJob(fence.job))
    }

    /// Succeeds if the attempt has already completed its job.
    async fn was_completed(&self, fence: Fence) -> Result<(), JobsError> {
        let row = self.row(fence).await?;
        if row.state == State::Completed && row.attempt == fence.attempt {
            Ok(())
        } else {
            Err(JobsError::Lost(fence.job))
        }
    }

    /// Returns the error for an expired fence.
    async fn lost(&self, fence: Fence) -> JobsError {
        match self.row(fence).await {
            Ok(_) => JobsError::Lost(fence.job),
            Err(error) => error,
        }
    }

    async fn end(&self, fence: Fence, end: AttemptEnd) -> Result<Verdict, JobsError> {
        let mut results = self.0.reports.end(vec![(fence, end)], &self.1).await;
        Ok(results.pop().unwrap_or(Ok(Verdict::Lost))?)
    }
}
