//! The workers of this process.

use std::time::Duration;

use anyhow::Context as _;
use stanchion_jobs::{Handlers, QueueName, Runner, Worker, WorkerConfig};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::api::{JobsApi, paused_queues};

/// Delay before a failed worker restarts.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// Handlers and their queues. A worker parks jobs of an unknown kind, so declare each kind as an
/// [`OwnKind`](crate::OwnKind).
#[derive(Clone)]
pub struct Work {
    /// One handler for each kind.
    pub handlers: Handlers,
    /// The queues of these kinds.
    pub queues: Vec<QueueName>,
}

/// Tasks of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duty {
    /// Runs jobs. It leaves the leases of workers over HTTP to servers, because it cannot notice
    /// their outage.
    Work,
    /// Runs jobs, and maintains the queue for all workers: retries the jobs of dead workers,
    /// deletes old jobs and collects metrics.
    WorkAndMaintenance,
}

impl JobsApi {
    /// Starts the worker of a server. It maintains the queue even without `jobs.embedded_worker`,
    /// because remote workers cannot do so.
    pub fn start_embedded_worker(&self, mut work: Work) -> anyhow::Result<()> {
        if !self.settings.embedded_worker {
            work.handlers = Handlers::new();
            work.queues = Vec::new();
        }
        self.start_in_background("serve", Duty::WorkAndMaintenance, work)
    }

    /// Starts a worker as a background task of the host.
    pub fn start_in_background(&self, role: &str, duty: Duty, work: Work) -> anyhow::Result<()> {
        let worker = self.start_worker(&self.worker_name(role), duty, work)?;
        self.host.background.finish(async {
            if worker.await.is_err() {
                tracing::error!(
                    "the worker panicked; its jobs are retried when their leases expire"
                );
            }
        });
        Ok(())
    }

    /// Starts a worker with this name. It ends within its grace period when the host stops.
    ///
    /// # Errors
    /// The name or the configuration is invalid.
    pub fn start_worker(
        &self,
        name: &str,
        duty: Duty,
        work: Work,
    ) -> anyhow::Result<JoinHandle<()>> {
        let name = Worker::new(name).context("the worker name is invalid")?;
        let config = WorkerConfig {
            paused: paused_queues(self.host.guard.mitigations.clone(), self.own_kinds.clone()),
            link_trace: self.link_trace,
            rescues_all_queues: duty == Duty::WorkAndMaintenance,
            ..self.settings.worker_config(name, work.queues)
        };
        let job_store = self.jobs.job_store().clone();
        let host = self.host.clone();
        let runner = move || {
            let clock = host.clock.clone();
            let entropy = host.entropy.clone();
            Runner::new(
                job_store.clone(),
                work.handlers.clone(),
                config.clone(),
                clock,
                entropy,
            )
        };
        let first = runner().context("cannot start the worker")?;
        Ok(tokio::spawn(run(
            first,
            runner,
            self.host.stop.child_token(),
        )))
    }

    /// Returns a unique name for a worker of this process. The process id is not enough, because it
    /// is 1 in every container.
    pub fn worker_name(&self, role: &str) -> String {
        let unique = u32::from_le_bytes(self.host.entropy.bytes());
        format!("{role}-{}-{unique:08x}", std::process::id())
    }
}

/// Runs a worker until `stop`, and replaces it after a failure.
async fn run<E>(first: Runner, next: impl Fn() -> Result<Runner, E>, stop: CancellationToken) {
    let mut runner = Ok(first);
    while let Ok(worker) = runner {
        let Err(error) = worker.run(stop.clone()).await else {
            return;
        };
        tracing::error!(%error, "the worker failed and will restart");
        let pause = tokio::time::sleep(RESTART_DELAY);
        if stop.run_until_cancelled(pause).await.is_none() {
            return;
        }
        runner = next();
    }
}
