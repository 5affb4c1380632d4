//! Claims jobs for the free slots and starts them.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_kernel::{Backoff, Jitter, gather};
use stanchion_store::{Listener, StoreError};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::attempt::Held;
use super::capacity::FreeSlots;
use super::shared::{Shared, Slot};
use crate::backend::{Holder, Verdict};
use crate::claims::{Claims, Supply};
use crate::ending::{AttemptEnd, StopReason};
use crate::leases::HeldLeases;
use crate::model::{Claimed, Fence, LeaseId};
use crate::observe;
use crate::share::Shares;

/// Pauses after a failed claim.
const PAUSES: Backoff = Backoff {
    base: Duration::from_millis(50),
    cap: Duration::from_secs(5),
    jitter: Jitter::Equal,
};

/// The part of a worker that claims jobs.
#[derive(Debug)]
pub(super) struct Claimer {
    shared: Arc<Shared>,
    stop: CancellationToken,
    listener: Listener,
    shares: Mutex<Shares>,
    /// Claimed jobs that have not started, in the order of their claims.
    waiting: VecDeque<Held>,
    running: JoinSet<()>,
    /// Number of failed claims in a row.
    failures: u32,
    /// Time of the next search for suspected jobs.
    next_search_at: Duration,
    /// Whether the last search found that it was the turn of a suspect.
    has_suspects: bool,
}

impl Claimer {
    pub(super) fn new(shared: Arc<Shared>, stop: CancellationToken) -> Self {
        let config = shared.config();
        Self {
            listener: shared.job_store().listen(&config.queues),
            shares: Mutex::new(Shares::new(&config.queues, config.aging)),
            waiting: VecDeque::new(),
            running: JoinSet::new(),
            failures: 0,
            next_search_at: Duration::ZERO,
            has_suspects: false,
            stop,
            shared,
        }
    }

    /// Claims and starts jobs until the worker is told to stop. A worker without handlers claims
    /// nothing.
    pub(super) async fn work(&mut self) {
        if self.shared.runner.handlers.kinds().next().is_none() {
            return self.stop.cancelled().await;
        }
        while !self.stop.is_cancelled() {
            self.start_waiting().await;
            let Some(free) = self.free_slots().await else {
                continue;
            };
            match self.claim(free).await {
                Ok(supply) => {
                    self.failures = 0;
                    if let Supply::Short { next_token, .. } = supply {
                        let poll = self.shared.config().poll;
                        let pause = next_token.map_or(poll, |next_token| next_token.min(poll));
                        self.start_waiting().await;
                        tokio::select! {
                            _ = self.listener.wait(pause) => {}
                            // A suspect may fit when a lease has ended.
                            () = self.shared.settled.notified(), if self.has_suspects => {}
                            () = self.stop.cancelled() => {}
                        }
                    }
                }
                Err(error) => {
                    observe::failed("claim");
                    tracing::warn!(%error, "cannot claim jobs");
                    let pause = PAUSES.pause(self.failures, self.shared.random());
                    self.failures = self.failures.saturating_add(1);
                    self.unless_stopped(tokio::time::sleep(pause)).await;
                }
            }
        }
    }

    async fn unless_stopped<T>(&self, wait: impl Future<Output = T>) {
        self.stop.run_until_cancelled(wait).await;
    }

    /// Returns the jobs that have not started, and the tasks of the running ones.
    pub(super) fn into_parts(self) -> (VecDeque<Held>, JoinSet<()>) {
        (self.waiting, self.running)
    }

    /// Returns the number of jobs to claim. If there is no room, waits for a free slot and returns
    /// `None`, because a waiting job may fit now.
    async fn free_slots(&mut self) -> Option<FreeSlots> {
        while self.running.try_join_next().is_some() {}
        let free = self.shared.capacity().free_slots();
        if free.jobs == 0 || !self.waiting.is_empty() {
            self.unless_stopped(self.shared.freed.notified()).await;
            return None;
        }
        // A busy worker claims for a quarter of its slots at once, but does not wait long for them.
        let enough = self.shared.config().concurrency / 4;
        let free_jobs = || self.shared.capacity().free_slots().jobs as usize;
        let wait = async {
            while free_jobs() < enough {
                self.shared.freed.notified().await;
            }
        };
        let wait = tokio::time::timeout(self.shared.config().linger, wait);
        self.unless_stopped(wait).await;
        // Short jobs that have started together also end together.
        gather(free_jobs).await;
        let free = self.shared.capacity().free_slots();
        (!self.stop.is_cancelled()).then_some(free)
    }

    /// Claims jobs for the free slots. After [`Supply::Enough`], the next claim should follow at
    /// once.
    async fn claim(&mut self, free: FreeSlots) -> Result<Supply, StoreError> {
        let shared = &self.shared;
        let waiting = &mut self.waiting;
        let claims = Claims {
            job_store: &**shared.job_store(),
            clock: &shared.runner.clock,
            shares: &self.shares,
            queues: &shared.config().open_queues(),
            aging: shared.config().aging,
            rules: shared.config().rules,
        };
        if shared.now() >= self.next_search_at {
            let hold = |job| waiting.push_back(held(&shared.leases, job, shared.now(), false));
            let found = claims.claim_suspects(free.jobs, || holder(shared), hold);
            self.has_suspects = found.await.unwrap_or_else(|error| {
                observe::failed("claim_suspected");
                tracing::warn!(%error, "cannot claim suspected jobs");
                false
            });
            if !waiting.is_empty() {
                return Ok(Supply::Enough);
            } else if !self.has_suspects {
                self.next_search_at = shared.now() + shared.config().maintenance.suspected;
            }
        }
        // If all of them fit, they start at once, and the database stores that with the claim.
        let starts = free.fits_all;
        let hold = |jobs: Vec<Claimed>| {
            let now = shared.now();
            let held = jobs
                .into_iter()
                .map(|job| held(&shared.leases, job, now, starts));
            waiting.extend(held);
        };
        let claim = claims.claim((free.jobs, starts), || holder(shared), hold);
        claim.await
    }

    /// Starts the waiting jobs that fit, in their order, so that a heavy job is not overtaken
    /// forever.
    async fn start_waiting(&mut self) {
        if self.stop.is_cancelled() {
            return;
        }
        let mut starting = Vec::new();
        while let Some(held) = self.waiting.pop_front() {
            match held.lease.stop_reason() {
                None => {}
                Some(StopReason::Lost) => {
                    self.shared.leases.remove(&held.lease.fence());
                    continue;
                }
                // The job has not run. If it was cancelled, the database cancels it when it is
                // returned.
                Some(_) => {
                    held.end(&self.shared, AttemptEnd::GivenBack).await;
                    continue;
                }
            }
            let Some(weight) = self.shared.runner.handlers.weight(&held.claimed.kind) else {
                held.end(&self.shared, AttemptEnd::UnknownKind).await;
                continue;
            };
            if let Some(slot) = Slot::take(&self.shared, weight) {
                starting.push((held, slot));
            } else {
                self.waiting.push_front(held);
                break;
            }
        }
        let verdicts = self.store_starts(&starting).await;
        for ((held, slot), verdict) in starting.into_iter().zip(verdicts) {
            match verdict {
                Some(Verdict::Held) => {
                    let run = held.run(Arc::clone(&self.shared), slot);
                    self.running.spawn(run);
                }
                Some(Verdict::Lost) => self.shared.leases.remove(&held.lease.fence()),
                None => held.end(&self.shared, AttemptEnd::GivenBack).await,
            }
        }
    }

    /// Stores the start of the jobs for which the claim did not. The verdict is `None` if the
    /// database fails.
    async fn store_starts(&self, starting: &[(Held, Slot)]) -> Vec<Option<Verdict>> {
        let not_stored = starting.iter().filter(|(held, _)| !held.started);
        let fences: Vec<Fence> = not_stored.map(|(held, _)| held.lease.fence()).collect();
        let verdicts = if fences.is_empty() {
            Ok(Vec::new())
        } else {
            self.shared.job_store().start(fences).await
        };
        if let Err(error) = &verdicts {
            observe::failed("start");
            tracing::warn!(%error, "cannot record that jobs have started; they return to the queue");
        }
        let mut verdicts = verdicts.map(Vec::into_iter).ok();
        let verdict = |(held, _): &(Held, Slot)| match &mut verdicts {
            _ if held.started => Some(Verdict::Held),
            Some(verdicts) => verdicts.next(),
            None => None,
        };
        starting.iter().map(verdict).collect()
    }
}

fn holder(shared: &Shared) -> Holder {
    Holder {
        worker: shared.config().name.clone(),
        lease: LeaseId(shared.runner.ids.next()),
        lease_for: shared.config().lease,
    }
}

/// Renews the lease of a claimed job from now on.
fn held(leases: &HeldLeases, claimed: Claimed, now: Duration, started: bool) -> Held {
    Held {
        lease: leases.add(&claimed),
        claimed,
        claimed_at: now,
        started,
    }
}
