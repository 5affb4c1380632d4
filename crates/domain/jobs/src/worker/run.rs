//! Start, work and shutdown of a worker.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;

use super::claimer::Claimer;
use super::lease_keeper::LeaseKeeper;
use super::settler::{self, Closing};
use super::shared::Shared;
use super::{Runner, WorkerConfig, maintenance};
use crate::ending::{AttemptEnd, StopReason};
use crate::error::JobsError;
use crate::leases::HeldLeases;
use crate::observe;

/// Interval at which the thread that renews leases is checked.
const CHECK: Duration = Duration::from_secs(1);

impl Runner {
    /// Works until `stop`. Then it claims nothing more and waits up to the grace period for running
    /// jobs. After that it asks their handlers to stop and returns the jobs to the queue, which
    /// does not count as a failure.
    ///
    /// If the future is dropped earlier, the jobs wait until their leases expire.
    ///
    /// # Errors
    /// [`JobsError::Thread`] if the thread that renews leases cannot be started, or has died.
    pub async fn run(mut self, stop: CancellationToken) -> Result<(), JobsError> {
        let leases = Arc::new(HeldLeases::default());
        let lease_keeper = LeaseKeeper::start(&self, Arc::clone(&leases), stop.clone());
        let lease_keeper = lease_keeper.map_err(|error| JobsError::Thread(error.to_string()))?;
        let config = self.config.clone();
        let schedules = std::mem::take(&mut self.schedules);
        let (ended, results) = mpsc::channel(config.concurrency.max(1));
        let shared = Arc::new(Shared::new(self, leases, ended));
        let closing = Closing::default();
        let _stops_settler = closing.give_up.clone().drop_guard();
        let settler = tokio::spawn(settler::run(Arc::clone(&shared), results, closing.clone()));
        let mut claimer = Claimer::new(Arc::clone(&shared), stop.clone());
        let deadline = || async {
            give_up(&stop, &config).await;
            closing.give_up.cancel();
        };
        tokio::select! {
            () = claimer.work() => {}
            () = deadline() => {}
            () = maintenance::run(&shared, schedules) => {}
            () = dead(&lease_keeper) => return Err(JobsError::Thread("it panicked".to_owned())),
        }
        tokio::select! {
            () = shut_down(&shared, claimer, settler, &closing) => {}
            () = deadline() => tracing::error!("some jobs did not finish; they are retried when their leases expire"),
        }
        lease_keeper.stop().await;
        Ok(())
    }
}

/// Waits until the latest time at which a stopping worker must end.
async fn give_up(stop: &CancellationToken, config: &WorkerConfig) {
    stop.cancelled().await;
    tokio::time::sleep(config.grace + config.cancel_grace + config.lease).await;
}

/// Resolves if the thread that renews leases dies.
async fn dead(lease_keeper: &LeaseKeeper) {
    while !lease_keeper.has_died() {
        tokio::time::sleep(CHECK).await;
    }
}

/// Returns waiting jobs to the queue, lets running ones end, and waits until all results are
/// stored.
async fn shut_down(
    shared: &Arc<Shared>,
    claimer: Claimer,
    settler: JoinHandle<()>,
    closing: &Closing,
) {
    let (waiting, mut running) = claimer.into_parts();
    for held in waiting {
        held.end(shared, AttemptEnd::GivenBack).await;
    }
    let ended = tokio::time::timeout(shared.config().grace, all(&mut running));
    if ended.await.is_err() {
        observe::failed("grace");
        let jobs = running.len();
        tracing::warn!(jobs, "jobs are still running after the grace period");
        shared.leases.stop_all(StopReason::Stopping);
        all(&mut running).await;
    }
    closing.last.cancel();
    if settler.await.is_err() {
        tracing::error!("the task that stores results panicked");
    }
}

async fn all(running: &mut JoinSet<()>) {
    while running.join_next().await.is_some() {}
}
