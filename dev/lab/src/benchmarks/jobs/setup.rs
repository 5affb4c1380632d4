//! Databases, jobs and workers of the benchmark.

use stanchion_jobs::{
    Handlers, Job, Jobs, JobsError, NewJob, QueueName, Runner, Weight, Worker as Name, WorkerConfig,
};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::Store;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::Bench;
use crate::cpu;
use crate::database::{Database, Empty, migrated};
use crate::load::number;

/// Number of jobs in one enqueue.
pub(crate) const BULK: u64 = 1_000;

/// A job without work.
pub(super) struct Nothing;

impl Job for Nothing {
    const KIND: &'static str = "lab.nothing";
    type Args = u64;
}

/// A job without work whose number is its concurrency key. Each enqueue has one for each of
/// [`BULK`] keys.
pub(super) struct Keyed;

impl Job for Keyed {
    const KIND: &'static str = "lab.keyed";
    type Args = u64;

    fn concurrency(number: &u64) -> Option<(String, u16)> {
        Some((format!("order-{number}"), 1))
    }
}

/// A job that no worker knows. The first one is parked and blocks all others.
pub(super) struct Stuck;

impl Job for Stuck {
    const KIND: &'static str = "lab.stuck";
    type Args = u64;

    fn concurrency(_: &u64) -> Option<(String, u16)> {
        Some(("stuck".to_owned(), 1))
    }
}

/// A new database with an empty queue.
pub(super) struct Setup {
    pub(super) store: Store,
    pub(super) jobs: Jobs,
    _database: Option<stanchion_testkit::Database>,
    /// Process id of PostgreSQL.
    server: Option<u32>,
}

impl Setup {
    pub(super) async fn open(bench: &Bench, database: Database) -> anyhow::Result<Self> {
        let empty = database.empty(&bench.postgres, bench.directory.path());
        let Empty { url, database } = empty.await?;
        let store = migrated(&url, stanchion_jobs::MIGRATIONS).await?;
        cpu::settle();
        let ids = Ids::new(Clock::system(), Entropy::system());
        let jobs = Jobs::new(stanchion_jobs::open(&store), ids);
        Ok(Self {
            store,
            jobs,
            server: database.as_ref().and(bench.postgres.pid()),
            _database: database,
        })
    }

    /// Starts to measure CPU time.
    pub(super) fn cost(&self) -> Cost {
        let (here, server) = used(self.server);
        Cost {
            pid: self.server,
            here,
            server,
        }
    }
}

/// Enqueues jobs in one call.
pub(super) async fn enqueue<J: Job<Args = u64>>(jobs: &Jobs, count: u64) -> Result<(), JobsError> {
    let bulk: Result<Vec<NewJob>, _> = (0..count).map(|n| jobs.job::<J>(&n)).collect();
    jobs.enqueue_all(None, bulk?).await.map(drop)
}

/// Enqueues jobs in calls of [`BULK`].
pub(super) async fn fill<J: Job<Args = u64>>(jobs: &Jobs, count: u64) -> Result<(), JobsError> {
    for _ in 0..count.div_ceil(BULK) {
        enqueue::<J>(jobs, BULK).await?;
    }
    Ok(())
}

/// CPU seconds that were used before a measurement.
pub(super) struct Cost {
    pid: Option<u32>,
    here: f64,
    server: f64,
}

impl Cost {
    /// Returns the CPU time for each of `jobs`. It is much the same on a busy machine.
    pub(super) fn per_job(&self, jobs: u64) -> String {
        let (here, server) = used(self.pid);
        let micros = |seconds: f64| 1e6 * seconds / number(jobs.max(1));
        let here = micros(here - self.here);
        let server = micros(server - self.server);
        match self.pid {
            Some(_) => {
                format!("{here:.0} µs of CPU time per job here, {server:.0} µs in PostgreSQL")
            }
            None => format!("{here:.0} µs of CPU time per job"),
        }
    }
}

fn used(server: Option<u32>) -> (f64, f64) {
    let here = cpu::of(std::process::id()).own;
    (here, server.map_or(0.0, cpu::of_family))
}

/// Settings of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Settings {
    Default,
    /// Larger batches of claims and results.
    Batches,
}

/// Number of running jobs in a worker with batches.
const BATCH: usize = 2_000;

impl Settings {
    pub(super) fn config(self, name: &str) -> anyhow::Result<WorkerConfig> {
        let mut config = WorkerConfig::new(Name::new(name)?, vec![QueueName::new("default")?]);
        if self == Self::Batches {
            config.concurrency = BATCH;
            config.settle_batch = BATCH;
            config.capacity = Weight {
                cpu_millis: 20_000,
                memory_bytes: 16 << 30,
            };
        }
        Ok(config)
    }
}

/// A running worker.
pub(super) struct Working {
    stop: CancellationToken,
    task: JoinHandle<Result<(), JobsError>>,
}

impl Working {
    pub(super) fn start(
        store: &Store,
        handlers: Handlers,
        config: WorkerConfig,
    ) -> anyhow::Result<Self> {
        let clock = Clock::system();
        let entropy = Entropy::system();
        let runner = Runner::new(
            stanchion_jobs::open(store),
            handlers,
            config,
            clock,
            entropy,
        )?;
        let stop = CancellationToken::new();
        let task = tokio::spawn(runner.run(stop.clone()));
        Ok(Self { stop, task })
    }

    /// Stops the worker and waits for its end.
    pub(super) async fn stop(self) -> anyhow::Result<()> {
        self.stop.cancel();
        Ok(self.task.await??)
    }
}
