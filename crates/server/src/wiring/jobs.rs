//! The job queue, the worker of this process and the service for remote workers.

use std::time::Duration;

use anyhow::Context as _;
use stanchion_events::Events;
use stanchion_guard::Mitigations;
use stanchion_jobs::backend::{RescueRules, Retention};
use stanchion_jobs::remote::{RemoteConfig, RemoteWorkers};
use stanchion_jobs::{
    Handlers, Jobs, PausedQueues, QueueName, Runner, Weight, Worker, WorkerConfig,
};
use stanchion_shop::Images;
use stanchion_shop::images::{IMPORT_QUEUE, QUEUE};
use stanchion_shop::job_input::EVENTS_QUEUE;
use stanchion_store::Store;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::{guard, images};
use crate::commands::Session;
use crate::config::JobsSection;
use crate::telemetry::Telemetry;

/// Delay before a failed worker restarts.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// The job queue and its users.
pub(crate) struct Queues {
    /// Enqueues and lists jobs.
    pub(crate) jobs: Jobs,
    /// Serves workers over HTTP.
    pub(crate) remote_workers: RemoteWorkers,
    /// Images, which are rendered by jobs.
    pub(crate) images: Images,
    paused: PausedQueues,
}

/// Tasks of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Duty {
    /// Runs jobs. It leaves the leases of workers over HTTP to servers, because it cannot notice their outage.
    Work,
    /// Runs jobs and maintains the queue for all workers.
    WorkAndMaintenance,
    /// Maintains the queue for all workers: retries the jobs of dead workers, deletes old jobs and collects metrics.
    Maintenance,
}

/// Returns the handlers of this binary and their queues.
///
/// A worker parks jobs of an unknown kind, so these queues must contain only jobs of this binary.
fn own_work(images: &Images) -> anyhow::Result<(Handlers, Vec<QueueName>)> {
    let handlers = images.handlers(Handlers::new())?;
    Ok((handlers, own_queues()?))
}

/// Returns the queues for the jobs of this binary.
pub(super) fn own_queues() -> anyhow::Result<Vec<QueueName>> {
    Ok(vec![QueueName::new(QUEUE)?, QueueName::new(IMPORT_QUEUE)?])
}

/// Opens the job queue. `stop` ends all waiting claims of remote workers.
///
/// # Errors
/// The object store or the working directory of the images cannot be used.
pub(crate) async fn open(
    session: &Session,
    store: &Store,
    mitigations: &Mitigations,
    stop: &CancellationToken,
) -> anyhow::Result<Queues> {
    let section = &session.config.jobs;
    let paused = guard::paused_queues(mitigations.clone());
    let config = RemoteConfig {
        paused: paused.clone(),
        lease: Duration::from_millis(section.lease_ms),
        longest_wait: Duration::from_millis(section.claim_wait_ms),
        max_waiting: section.max_waiting,
        aging: Duration::from_secs(section.aging_seconds),
        rules: rules(section),
        ..RemoteConfig::default()
    };
    let (clock, entropy) = (session.clock.clone(), session.entropy.clone());
    let jobs = Jobs::new(stanchion_jobs::open(store), session.ids.clone());
    Ok(Queues {
        images: images::open(session, store, &jobs).await?,
        remote_workers: RemoteWorkers::new(
            jobs.job_store().clone(),
            config,
            clock,
            entropy,
            stop.clone(),
        ),
        jobs,
        paused,
    })
}

impl Queues {
    /// Starts the worker of a server. It always maintains the queue, because remote workers cannot do so.
    ///
    /// # Errors
    /// Those of [`Queues::start`].
    pub(crate) fn start_inside(
        &self,
        session: &Session,
        telemetry: &Telemetry,
        stop: CancellationToken,
    ) -> anyhow::Result<JoinHandle<()>> {
        let duty = if session.config.jobs.embedded_worker {
            Duty::WorkAndMaintenance
        } else {
            Duty::Maintenance
        };
        let name = worker_name(session, "serve");
        self.start(session, telemetry, (&name, duty), stop)
    }

    /// Starts a worker with this name in this process. After `stop` it ends within the grace period.
    ///
    /// # Errors
    /// The name or the configuration is invalid.
    pub(crate) fn start(
        &self,
        session: &Session,
        telemetry: &Telemetry,
        (name, duty): (&str, Duty),
        stop: CancellationToken,
    ) -> anyhow::Result<JoinHandle<()>> {
        let (handlers, queues) = match duty {
            Duty::Work | Duty::WorkAndMaintenance => own_work(&self.images)?,
            Duty::Maintenance => (Handlers::new(), Vec::new()),
        };
        let name = Worker::new(name).context("the name of the worker is invalid")?;
        let config = WorkerConfig {
            paused: self.paused.clone(),
            link_trace: telemetry.adopt_job(),
            rescues_all_queues: duty != Duty::Work,
            ..worker_config(&session.config.jobs, name, queues)
        };
        self.spawn(session, handlers, config, stop)
    }

    /// Starts the sources and subscriptions, with a worker for their own jobs. The result ends soon after `stop`.
    ///
    /// # Errors
    /// The configuration of the worker is invalid.
    pub(crate) fn start_events(
        &self,
        session: &Session,
        events: &Events,
        stop: CancellationToken,
    ) -> anyhow::Result<JoinHandle<()>> {
        if events.is_empty() {
            return Ok(tokio::spawn(async {}));
        }
        let name = Worker::new(&worker_name(session, "events"))?;
        let config = WorkerConfig {
            paused: self.paused.clone(),
            rescues_all_queues: false,
            // A hanging webhook must not delay the shutdown. Its job is given back.
            grace: Duration::from_secs(1),
            cancel_grace: Duration::ZERO,
            ..worker_config(
                &session.config.jobs,
                name,
                vec![QueueName::new(EVENTS_QUEUE)?],
            )
        };
        let worker = self.spawn(session, events.handlers()?, config, stop.clone())?;
        let running = events.clone().run(stop);
        Ok(tokio::spawn(async {
            let ((), _ended) = tokio::join!(running, worker);
        }))
    }

    fn spawn(
        &self,
        session: &Session,
        handlers: Handlers,
        config: WorkerConfig,
        stop: CancellationToken,
    ) -> anyhow::Result<JoinHandle<()>> {
        let job_store = self.jobs.job_store().clone();
        let (clock, entropy) = (session.clock.clone(), session.entropy.clone());
        let runner = move || {
            let (job_store, handlers, config) =
                (job_store.clone(), handlers.clone(), config.clone());
            Runner::new(job_store, handlers, config, clock.clone(), entropy.clone())
        };
        let first = runner().context("cannot start the worker")?;
        Ok(tokio::spawn(work(first, runner, stop)))
    }
}

/// Runs a worker until `stop`, and replaces it after a failure.
async fn work<E>(first: Runner, next: impl Fn() -> Result<Runner, E>, stop: CancellationToken) {
    let mut runner = Ok(first);
    while let Ok(worker) = runner {
        let Err(error) = worker.run(stop.clone()).await else {
            return;
        };
        tracing::error!(%error, "the worker failed and restarts");
        let pause = tokio::time::sleep(RESTART_DELAY);
        if stop.run_until_cancelled(pause).await.is_none() {
            return;
        }
        runner = next();
    }
}

/// Returns a unique name for the worker of this process. The process id is not enough, because it is 1 in every container.
pub(crate) fn worker_name(session: &Session, role: &str) -> String {
    let unique = u32::from_le_bytes(session.entropy.bytes());
    format!("{role}-{}-{unique:08x}", std::process::id())
}

pub(super) fn worker_config(
    section: &JobsSection,
    name: Worker,
    queues: Vec<QueueName>,
) -> WorkerConfig {
    WorkerConfig {
        concurrency: section.concurrency,
        capacity: Weight {
            cpu_millis: section.cpu_millis,
            memory_bytes: section.memory_mb << 20,
        },
        lease: Duration::from_millis(section.lease_ms),
        scan: Duration::from_millis(section.scan_ms),
        poll: Duration::from_millis(section.poll_ms),
        grace: Duration::from_millis(section.grace_ms),
        aging: Duration::from_secs(section.aging_seconds),
        rules: rules(section),
        retention: Retention {
            done: Duration::from_secs(section.keep_done_seconds),
            dead: Duration::from_secs(section.keep_dead_seconds),
            suspected: Duration::from_secs(section.quarantine_seconds),
        },
        ..WorkerConfig::new(name, queues)
    }
}

fn rules(section: &JobsSection) -> RescueRules {
    RescueRules {
        crashes_to_quarantine: section.max_crashes,
        ..RescueRules::default()
    }
}
