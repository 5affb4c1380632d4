//! Keeps the wanted number of worker processes running.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::process::{End, supervise};
use super::spawner::Spawner;
use super::table::Table;
use super::{Started, Workers};
use crate::backend::JobStore;
use crate::model::Worker;
use crate::observe;

/// Time limit for the question how many jobs each worker holds.
const HOLDERS_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Supervisor {
    pub(super) table: Table,
    pub(super) job_store: Arc<dyn JobStore>,
    pub(super) clock: Clock,
    pub(super) stop_timeout: Duration,
    pub(super) spawner: Spawner,
    /// Name of each living worker, and the signal that stops it.
    pub(super) living: HashMap<u32, (Worker, CancellationToken)>,
    pub(super) processes: JoinSet<(u32, End)>,
    pub(super) shown: watch::Sender<Workers>,
}

impl Supervisor {
    /// Runs until `stop`, and then stops all workers.
    pub(super) async fn run(mut self, mut wanted: watch::Receiver<u32>, stop: CancellationToken) {
        observe::fleet();
        while !stop.is_cancelled() {
            let workers = *wanted.borrow_and_update();
            self.adjust(workers).await;
            self.show(workers);
            let now = self.clock.monotonic();
            let pause = self.table.next_restart(now).map(|at| at - now);
            let restart = async {
                match pause {
                    Some(pause) => tokio::time::sleep(pause).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = stop.cancelled() => {}
                _ = wanted.changed() => {}
                Some(ended) = self.processes.join_next() => self.ended(ended),
                () = restart => {}
            }
        }
        self.shrink(0, &HashMap::new());
        self.show(0);
        while let Some(ended) = self.processes.join_next().await {
            self.ended(ended);
            self.show(0);
        }
    }

    async fn adjust(&mut self, wanted: u32) {
        if self.table.surplus(wanted) > 0 {
            let holders = self.holders().await;
            self.shrink(wanted, &holders);
        }
        for index in self.table.grow(wanted, self.clock.monotonic()) {
            self.start(index).await;
        }
    }

    fn shrink(&mut self, wanted: u32, holders: &HashMap<Worker, u64>) {
        let living = &self.living;
        let jobs = |index: u32| {
            let worker = living.get(&index).map(|(worker, _)| worker);
            let jobs = worker.and_then(|worker| holders.get(worker));
            jobs.copied().unwrap_or_default()
        };
        for index in self.table.shrink(wanted, jobs) {
            if let Some((_, stop)) = living.get(&index) {
                stop.cancel();
            }
        }
    }

    /// Returns the number of jobs that each worker holds; empty if the database does not respond.
    async fn holders(&self) -> HashMap<Worker, u64> {
        let holders = tokio::time::timeout(HOLDERS_TIMEOUT, self.job_store.holders()).await;
        match holders {
            Ok(Ok(holders)) => holders.into_iter().collect(),
            Ok(Err(error)) => {
                observe::failed("holders");
                tracing::warn!(%error, "cannot find the least busy workers");
                HashMap::new()
            }
            Err(_) => HashMap::new(),
        }
    }

    async fn start(&mut self, index: u32) {
        match self.spawner.start(index).await {
            Ok(Started { child, worker }) => {
                tracing::info!(index, %worker, pid = child.id(), "a worker was started");
                let stop = CancellationToken::new();
                self.living.insert(index, (worker, stop.clone()));
                let process = supervise(child, stop, self.stop_timeout);
                self.processes.spawn(async move { (index, process.await) });
            }
            Err(error) => {
                let pause_seconds = self.record_end(index);
                observe::died("not_started");
                tracing::error!(index, %error, pause_seconds, "cannot start a worker");
            }
        }
    }

    /// Returns the pause before the next start, unless the worker was told to stop.
    fn record_end(&mut self, index: u32) -> Option<f64> {
        let pause = self.table.ended(index, self.clock.monotonic());
        pause.map(|pause| pause.as_secs_f64())
    }

    fn ended(&mut self, ended: Result<(u32, End), tokio::task::JoinError>) {
        let Ok((index, end)) = ended else {
            tracing::error!("the supervision of a worker panicked");
            return;
        };
        let pause_seconds = self.record_end(index);
        self.living.remove(&index);
        match end {
            End::Died(status) => {
                observe::died("died");
                tracing::error!(index, status, pause_seconds, "a worker died");
            }
            End::Stopped(status) => tracing::info!(index, status, "a worker stopped"),
            End::Killed => {
                observe::died("killed");
                tracing::error!(index, "a worker did not stop and was killed");
            }
        }
    }

    fn show(&self, wanted: u32) {
        let (running, draining) = self.table.counts();
        let workers = Workers {
            wanted,
            running,
            draining,
        };
        observe::workers(workers);
        let changed = |shown: &mut Workers| std::mem::replace(shown, workers) != workers;
        self.shown.send_if_modified(changed);
    }
}
