//! Thread that renews the leases of this worker and finds the expired leases of others. It has its
//! own runtime and connections, so that no job can delay it.

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp};
use stanchion_store::StoreError;
use tokio_util::sync::CancellationToken;

use super::{Runner, WorkerConfig};
use crate::backend::{JobStore, LeaseStatus, RescueRules, RescueScope};
use crate::ending::StopReason;
use crate::error::JobsError;
use crate::leases::HeldLeases;
use crate::observe;

/// Maximum number of leases that one call renews.
const MAX_RENEWED: usize = 1000;
/// Maximum number of expired leases that one call handles.
const MAX_RESCUED: u32 = 200;

/// Handle of the thread. Dropping it stops the thread.
#[derive(Debug)]
pub(super) struct LeaseKeeper {
    stop: CancellationToken,
    thread: Option<thread::JoinHandle<()>>,
}

/// State of the thread.
#[derive(Debug)]
struct Keeper {
    job_store: Arc<dyn JobStore>,
    leases: Arc<HeldLeases>,
    config: WorkerConfig,
    clock: Clock,
    /// Cancelled when the worker begins its shutdown.
    stopping: CancellationToken,
}

/// A moment, measured by the clock of the database and by the clock of this host.
#[derive(Clone, Copy, Debug)]
struct Moment {
    /// Clock of the database, by which leases expire.
    database: Timestamp,
    /// Monotonic clock of this host, which stands still while the host is suspended.
    host: Duration,
}

impl Moment {
    /// Whether the database clock has advanced by more than `tolerance` beyond the clock of this
    /// host. Then leases may have expired although their holders are alive: the hosts were
    /// suspended, or the database clock was set forward.
    fn has_jumped(self, since: Self, tolerance: Duration) -> bool {
        let database = self.database.since(since.database);
        let host = self.host.saturating_sub(since.host);
        database.saturating_sub(host) > tolerance
    }
}

/// State of the search for expired leases.
#[derive(Debug)]
struct Search {
    last: Option<Moment>,
    /// Whether holders may have been unable to renew their leases since the last search.
    is_outage: bool,
    /// Monotonic time of the first search after the start, a pause of the process, a transient
    /// error or a jump of the clock.
    up_since: Option<Duration>,
    /// Number of outages since the last successful search without one.
    outages: u32,
}

impl LeaseKeeper {
    /// Starts the thread. After `stopping` it only renews leases.
    pub(super) fn start(
        runner: &Runner,
        leases: Arc<HeldLeases>,
        stopping: CancellationToken,
    ) -> io::Result<Self> {
        let stop = CancellationToken::new();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let keeper = Keeper {
            job_store: Arc::clone(&runner.job_store),
            leases,
            config: runner.config.clone(),
            clock: runner.clock.clone(),
            stopping,
        };
        let stopped = stop.clone();
        let run = move || {
            runtime.block_on(stopped.run_until_cancelled(keeper.run()));
            // Does not wait for calls that are still running.
            runtime.shutdown_background();
        };
        let thread = thread::Builder::new().name("jobs-leases".to_owned());
        Ok(Self {
            stop,
            thread: Some(thread.spawn(run)?),
        })
    }

    /// Whether the thread has ended. It ends only by a panic.
    pub(super) fn has_died(&self) -> bool {
        let thread = self.thread.as_ref();
        thread.is_none_or(thread::JoinHandle::is_finished)
    }

    /// Stops the thread and waits for its end.
    pub(super) async fn stop(mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            let joined = tokio::task::spawn_blocking(move || thread.join().is_ok()).await;
            if !matches!(joined, Ok(true)) {
                tracing::error!("the thread that renews leases panicked");
            }
        }
    }
}

impl Drop for LeaseKeeper {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Keeper {
    async fn run(&self) {
        let job_store = self.connect().await;
        tokio::join!(self.renew(&*job_store), self.rescue(&*job_store));
    }

    /// Returns the maximum duration of a call, so that a lease can be renewed again before it
    /// expires.
    fn call_timeout(&self) -> Duration {
        self.config.renew_every()
    }

    /// Connects, and waits for the database if necessary.
    async fn connect(&self) -> Arc<dyn JobStore> {
        loop {
            match self.job_store.reopen(self.call_timeout()).await {
                Ok(job_store) => return job_store,
                Err(error) => {
                    tracing::warn!(%error, "cannot connect to renew leases");
                    tokio::time::sleep(self.call_timeout()).await;
                }
            }
        }
    }

    async fn renew(&self, job_store: &dyn JobStore) {
        let every = self.config.renew_every();
        loop {
            let began = self.clock.monotonic();
            let renewed = self.renew_all(job_store).await;
            let pause = if renewed.is_ok() { every } else { every / 4 };
            if let Err(error) = renewed {
                observe::failed("renew");
                tracing::warn!(%error, "cannot renew leases");
            }
            let took = self.clock.monotonic().saturating_sub(began);
            tokio::time::sleep(pause.saturating_sub(took)).await;
        }
    }

    async fn renew_all(&self, job_store: &dyn JobStore) -> Result<(), StoreError> {
        let mut heartbeats = self.leases.heartbeats(self.clock.monotonic());
        while !heartbeats.is_empty() {
            let rest = heartbeats.split_off(heartbeats.len().min(MAX_RENEWED));
            match job_store.renew(heartbeats.clone(), self.config.lease).await {
                Ok(statuses) => {
                    for (heartbeat, status) in heartbeats.iter().zip(statuses) {
                        let reason = match status {
                            LeaseStatus::Held => continue,
                            LeaseStatus::CancelRequested => StopReason::Cancelled,
                            LeaseStatus::Lost => StopReason::Lost,
                        };
                        if let Some(lease) = self.leases.get(&heartbeat.fence) {
                            lease.stop(reason);
                        }
                    }
                }
                Err(error) => {
                    heartbeats.extend(rest);
                    self.leases.not_sent(heartbeats);
                    return Err(error);
                }
            }
            heartbeats = rest;
        }
        Ok(())
    }

    /// Searches for expired leases until the shutdown begins, because a stopping server accepts no
    /// more heartbeats.
    async fn rescue(&self, job_store: &dyn JobStore) {
        let mut search = Search {
            last: None,
            // This process may be the only one that receives heartbeats, so its start is the end of
            // an outage.
            is_outage: true,
            up_since: None,
            outages: 0,
        };
        while !self.stopping.is_cancelled() {
            match self.search(job_store, &mut search).await {
                Ok(jobs) if jobs >= u64::from(MAX_RESCUED) => continue,
                Ok(_) if search.is_outage => search.is_outage = false,
                Ok(_) => search.outages = 0,
                Err(error) => {
                    observe::failed("rescue");
                    tracing::warn!(%error, "cannot look for expired leases");
                    // Only a transient error is an outage. Another one may repeat forever, and
                    // would prolong the leases of dead workers each time.
                    let is_outage = match &error {
                        JobsError::Store(error) => error.is_transient(),
                        error => matches!(error, JobsError::SlowRescue),
                    };
                    // A database that is always slow would otherwise keep long leases forever.
                    if is_outage && !matches!(error, JobsError::SlowRescue) {
                        search.up_since = None;
                    }
                    let was_outage = std::mem::replace(&mut search.is_outage, is_outage);
                    search.outages += u32::from(is_outage && !was_outage);
                }
            }
            let due = self.clock.monotonic().saturating_add(self.config.scan);
            tokio::time::sleep(self.config.scan).await;
            if self.clock.monotonic().saturating_sub(due) > self.call_timeout() {
                tracing::warn!("the process was paused; extending leases");
                search.is_outage = true;
                search.up_since = None;
            }
        }
    }

    /// Handles expired leases and returns their number. After an outage they are prolonged,
    /// otherwise their jobs are rescued.
    async fn search(
        &self,
        job_store: &dyn JobStore,
        search: &mut Search,
    ) -> Result<u64, JobsError> {
        // The clock of this host is read first. A database that responds slowly is slow for all
        // holders too.
        let host = self.clock.monotonic();
        let database = job_store.now().await?;
        let now = Moment { database, host };
        let last = search.last.replace(now);
        if last.is_some_and(|last| now.has_jumped(last, self.call_timeout())) {
            tracing::warn!("the database clock has jumped; extending leases");
            search.is_outage = true;
            search.up_since = None;
        }
        let up_since = *search.up_since.get_or_insert(self.clock.monotonic());
        if search.is_outage {
            return Ok(self.prolong(job_store).await?);
        }
        // After repeated outages a slow response is accepted, because the database may just be
        // slow.
        let factor = 2_u32.saturating_pow(search.outages);
        let rules = RescueRules {
            search_timeout: self.call_timeout().saturating_mul(factor),
            ..self.config.rules
        };
        let scope = RescueScope {
            queues: (!self.config.rescues_all_queues).then(|| self.config.queues.clone()),
            uptime: host.saturating_sub(up_since),
        };
        let rescued = job_store.rescue_within(scope, rules, MAX_RESCUED).await?;
        observe::rescued(&rescued);
        Ok(u64::try_from(rescued.len()).unwrap_or(u64::MAX))
    }

    /// Prolongs expired leases, so that living holders can renew them. Those of dead workers expire
    /// again.
    async fn prolong(&self, job_store: &dyn JobStore) -> Result<u64, StoreError> {
        let prolonged = job_store
            .prolong(2 * self.call_timeout(), MAX_RESCUED)
            .await?;
        if prolonged > 0 {
            tracing::info!(prolonged, "extended leases that expired during an outage");
        }
        Ok(prolonged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moment(database_ms: i64, host_ms: u64) -> Moment {
        Moment {
            database: Timestamp::from_micros(database_ms * 1000),
            host: Duration::from_millis(host_ms),
        }
    }

    #[test]
    fn a_jump_of_the_database_clock_is_noticed() {
        let has_jumped = |database_ms: i64, host_ms: u64| {
            let last = moment(50_000, 1000);
            let now = moment(50_000 + database_ms, 1000 + host_ms);
            now.has_jumped(last, Duration::from_secs(2))
        };
        // Both clocks advance by the same time.
        assert!(!has_jumped(2000, 2000));
        assert!(!has_jumped(60_000, 60_000));
        // A slow response is within the tolerance.
        assert!(!has_jumped(4000, 2000));
        // The host was suspended, or the database clock was set forward.
        assert!(has_jumped(4001, 2000));
        assert!(has_jumped(3_600_000, 100));
        // The database clock was set back, which expires no lease.
        assert!(!has_jumped(-3_600_000, 2000));
    }
}
