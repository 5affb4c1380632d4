//! Reports of remote workers. Concurrent reports share their statements and their commit, and each
//! has its own result.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use stanchion_kernel::{Clock, Entropy, Timestamp};
use stanchion_store::{Batcher, StoreError};

use super::{Extension, MAX_KEY_OVERRUN};
use crate::backend::{
    CompletionReport, Heartbeat, JobStore, LeaseStatus, RescueRules, RunningAttempt, Verdict,
    is_rejection,
};
use crate::ending::{AttemptEnd, Decision};
use crate::model::{Fence, Outcome, QueueName, Settlement};
use crate::observe;

/// Number of reports from which on a batch is full.
const FULL_BATCH: usize = 500;
/// Maximum number of reports that are repeated at the same time after the database has rejected
/// their batch.
const MAX_REPEATED: usize = 8;
/// Pauses between the attempts to end a locked job. The first ones outlast a concurrent heartbeat
/// or a repeated report.
const LOCKED_PAUSES_MS: [u64; 7] = [10, 20, 40, 80, 160, 320, 640];

#[derive(Debug)]
pub(super) struct Reports {
    ends: Batcher<Report, Settled>,
    heartbeats: Batcher<(Heartbeat, Extension, Reach), Result<Renewal, StoreError>>,
}

/// Queues on whose jobs a worker may report; `None` for all.
#[derive(Clone, Debug, Default)]
pub(super) struct Reach(pub(super) Option<Arc<[QueueName]>>);

impl Reach {
    pub(super) fn includes(&self, queue: &QueueName) -> bool {
        self.0.as_ref().is_none_or(|all| all.contains(queue))
    }
}

/// End of an attempt. It is shared, because that of a locked job joins several batches.
type Report = Arc<(Fence, AttemptEnd, Reach)>;
/// Result of a report in one batch; `None` if its job is locked.
type Settled = Result<Option<Verdict>, StoreError>;

/// Result of a heartbeat.
#[derive(Clone, Copy, Debug)]
pub(super) enum Renewal {
    Status(LeaseStatus),
    /// The attempt has exceeded its timeout. Its lease was not renewed.
    TimedOut,
}

/// Parts that each batch needs.
#[derive(Clone, Debug)]
pub(super) struct Parts {
    pub(super) job_store: Arc<dyn JobStore>,
    pub(super) rules: RescueRules,
    pub(super) clock: Clock,
    pub(super) entropy: Entropy,
}

impl Reports {
    pub(super) fn new(parts: Parts, default_lease: Duration) -> Self {
        let job_store = Arc::clone(&parts.job_store);
        Self {
            ends: Batcher::new(FULL_BATCH, move |ends| end_all(parts.clone(), ends)),
            heartbeats: Batcher::new(FULL_BATCH, move |heartbeats| {
                renew_all(Arc::clone(&job_store), default_lease, heartbeats)
            }),
        }
    }

    /// Ends attempts, and returns one result for each, in the same order. A locked job joins later
    /// batches, so that it holds no connection and no batch while it waits.
    pub(super) async fn end(
        &self,
        ends: Vec<(Fence, AttemptEnd)>,
        reach: &Reach,
    ) -> Vec<Result<Verdict, StoreError>> {
        let locked = StoreError::Busy("another transaction has locked the job");
        let mut results = vec![Err(locked); ends.len()];
        let report = |(fence, end)| Arc::new((fence, end, reach.clone()));
        let mut open: Vec<(usize, Report)> = ends.into_iter().map(report).enumerate().collect();
        let mut pauses = LOCKED_PAUSES_MS.into_iter();
        loop {
            let reports = open.iter().map(|(_, report)| Arc::clone(report)).collect();
            let batch = self.ends.call(reports).await;
            let batch = batch.unwrap_or_else(|| vec![Err(interrupted()); open.len()]);
            for ((place, report), settled) in std::mem::take(&mut open).into_iter().zip(batch) {
                match settled.transpose() {
                    Some(result) => results[place] = result,
                    None => open.push((place, report)),
                }
            }
            match pauses.next().filter(|_| !open.is_empty()) {
                Some(ms) => tokio::time::sleep(Duration::from_millis(ms)).await,
                None => return results,
            }
        }
    }

    /// Renews a lease, unless its attempt has timed out.
    pub(super) async fn renew(
        &self,
        heartbeat: Heartbeat,
        extension: Extension,
        reach: &Reach,
    ) -> Result<Renewal, StoreError> {
        let results = self
            .heartbeats
            .call(vec![(heartbeat, extension, reach.clone())])
            .await;
        let result = results.and_then(|mut results| results.pop());
        result.unwrap_or_else(|| Err(interrupted()))
    }
}

fn interrupted() -> StoreError {
    StoreError::CommitUnknown("the batch of a report ended early".to_owned())
}

/// Ends attempts. A batch that has only completions usually needs one call, because their outcome
/// does not depend on the job.
async fn end_all(parts: Parts, ends: Vec<Report>) -> Vec<Settled> {
    let Some(completions) = ends.iter().map(completion).collect() else {
        return decide_and_settle(&parts, &ends).await;
    };
    let attempts = match parts.job_store.try_complete(completions, None).await {
        Ok((attempts, _)) => attempts,
        Err(error) if ends.len() > 1 && is_rejection(&error) => Vec::new(),
        Err(error) => return vec![Err(error); ends.len()],
    };
    let mut completed = observe_completed(&attempts, parts.clock.now());
    let mut results = vec![Ok(Some(Verdict::Held)); ends.len()];
    let (places, skipped): (Vec<usize>, Vec<Report>) = ends
        .into_iter()
        .enumerate()
        .filter(|(_, report)| !completed.remove(&report.0))
        .unzip();
    if !skipped.is_empty() {
        let settled = decide_and_settle(&parts, &skipped).await;
        for (place, result) in places.into_iter().zip(settled) {
            results[place] = result;
        }
    }
    results
}

fn completion(report: &Report) -> Option<CompletionReport> {
    let (fence, AttemptEnd::Returned(Ok(result)), Reach(within)) = &**report else {
        return None;
    };
    Some(CompletionReport {
        fence: *fence,
        result: result.clone(),
        within: within.clone(),
    })
}

/// Reads the attempts, decides their outcomes by their policies, and stores those.
async fn decide_and_settle(parts: &Parts, ends: &[Report]) -> Vec<Settled> {
    let fences: Vec<Fence> = ends.iter().map(|report| report.0).collect();
    let running = match running(&*parts.job_store, fences).await {
        Ok(running) => running,
        Err(error) => return vec![Err(error); ends.len()],
    };
    let attempt_of = |report: &Report| {
        let attempt = running.get(&report.0);
        attempt.filter(|attempt| report.2.includes(&attempt.queue))
    };
    let settlement = |report: &Report| {
        let fence = report.0;
        let end = &report.1;
        let attempt: &RunningAttempt = attempt_of(report)?;
        let decision = Decision {
            policy: &attempt.policy,
            attempt: fence.attempt,
            failures: attempt.failures,
            // The database adds the crashes when the attempt ends.
            crashes: 0,
            rules: parts.rules,
            random: u64::from_le_bytes(parts.entropy.bytes()),
        };
        let outcome = decision.outcome(end, None);
        Some(Settlement { fence, outcome })
    };
    let settlements: Vec<Settlement> = ends.iter().filter_map(settlement).collect();
    let settle = |settlements| parts.job_store.try_settle(settlements);
    let verdicts = each(settlements.clone(), settle).await;
    let now = parts.clock.now();
    for (settlement, verdict) in settlements.iter().zip(&verdicts) {
        if let (Ok(Some(Verdict::Held)), Some(attempt)) = (verdict, running.get(&settlement.fence))
        {
            observe_end(attempt, &settlement.outcome, now);
        }
    }
    let mut verdicts = verdicts.into_iter();
    let verdict = |report: &Report| {
        let verdict = attempt_of(report).map(|_| verdicts.next());
        verdict.flatten().unwrap_or(Ok(Some(Verdict::Lost)))
    };
    ends.iter().map(verdict).collect()
}

/// Counts completed attempts, and returns their fences.
pub(super) fn observe_completed(attempts: &[RunningAttempt], now: Timestamp) -> HashSet<Fence> {
    for attempt in attempts {
        observe_end(attempt, &Outcome::Completed(None), now);
    }
    attempts.iter().map(|attempt| attempt.fence).collect()
}

fn observe_end(attempt: &RunningAttempt, outcome: &Outcome, now: Timestamp) {
    observe::settled(
        (&attempt.queue, attempt.priority),
        outcome,
        attempt.started_at.map(|started_at| now.since(started_at)),
        now.since(attempt.created_at),
        attempt.published_at.map(|at| attempt.created_at.since(at)),
    );
}

async fn renew_all(
    job_store: Arc<dyn JobStore>,
    default_lease: Duration,
    heartbeats: Vec<(Heartbeat, Extension, Reach)>,
) -> Vec<Result<Renewal, StoreError>> {
    let count = heartbeats.len();
    let fences = heartbeats.iter().map(|(heartbeat, ..)| heartbeat.fence);
    let found = async {
        Ok((
            running(&*job_store, fences.collect()).await?,
            job_store.now().await?,
        ))
    };
    let (running, now) = match found.await {
        Ok(found) => found,
        Err(error) => return vec![Err(error); count],
    };
    let mut results = vec![Ok(Renewal::TimedOut); count];
    let mut by_lease: BTreeMap<Duration, (Vec<usize>, Vec<Heartbeat>)> = BTreeMap::new();
    for (at, (heartbeat, extension, reach)) in heartbeats.into_iter().enumerate() {
        let attempt = running.get(&heartbeat.fence);
        if attempt.is_some_and(|attempt| !reach.includes(&attempt.queue)) {
            results[at] = Ok(Renewal::Status(LeaseStatus::Lost));
        } else if !attempt.is_some_and(|attempt| has_timed_out(attempt, extension, now)) {
            let own = attempt.map(|one| one.lease);
            let lease = extension.lease.or(own).unwrap_or(default_lease);
            let (places, heartbeats) = by_lease.entry(lease).or_default();
            places.push(at);
            heartbeats.push(heartbeat);
        }
    }
    for (lease, (places, heartbeats)) in by_lease {
        let statuses = each(heartbeats, |heartbeats| job_store.renew(heartbeats, lease)).await;
        for (place, status) in places.into_iter().zip(statuses) {
            results[place] = status.map(Renewal::Status);
        }
    }
    results
}

fn has_timed_out(attempt: &RunningAttempt, extension: Extension, now: Timestamp) -> bool {
    let mut limit = attempt.policy.timeout;
    if extension.keeps_key && attempt.has_concurrency_key {
        limit = limit.saturating_add(MAX_KEY_OVERRUN);
    }
    attempt.started_at.is_some_and(|at| now.since(at) >= limit)
}

async fn running(
    job_store: &dyn JobStore,
    fences: Vec<Fence>,
) -> Result<HashMap<Fence, RunningAttempt>, StoreError> {
    let running = job_store.running(fences).await?.into_iter();
    Ok(running.map(|attempt| (attempt.fence, attempt)).collect())
}

/// Runs a call with all items. If the database rejects it, it is repeated for each item alone, so
/// that one item does not affect the others.
async fn each<I: Clone, O: Clone, F>(
    items: Vec<I>,
    call: impl Fn(Vec<I>) -> F,
) -> Vec<Result<O, StoreError>>
where
    F: Future<Output = Result<Vec<O>, StoreError>>,
{
    if items.is_empty() {
        return Vec::new();
    }
    match call(items.clone()).await {
        Ok(results) => results.into_iter().map(Ok).collect(),
        Err(error) if items.len() > 1 && is_rejection(&error) => {
            let alone = items.into_iter().map(|item| {
                let result = call(vec![item]);
                async { result.await?.pop().ok_or_else(interrupted) }
            });
            stream::iter(alone).buffered(MAX_REPEATED).collect().await
        }
        Err(error) => vec![Err(error); items.len()],
    }
}
