//! A fleet of worker processes whose number follows the load.
//!
//! An [`Autoscaler`] calculates the number of workers from the load in the database, and the fleet
//! starts and stops processes. A surplus worker gets SIGTERM, returns the jobs that it has not
//! started, and finishes the others. It is killed only if it takes much longer than its grace
//! periods. A worker that dies is replaced after a pause, which grows while it keeps dying. If the
//! fleet itself is killed, workers that called [`end_with_parent`] stop too.

mod parent;
mod process;
mod spawner;
mod supervisor;
mod table;

use std::collections::HashMap;
use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_store::StoreError;
use tokio::process::Child;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::autoscale::{Autoscaler, Rules};
use crate::backend::JobStore;
use crate::error::JobsError;
use crate::load::LoadMonitor;
use crate::model::{QueueName, Worker};
use crate::observe::{self, log_failure};
use spawner::Spawner;
use supervisor::Supervisor;
use table::Table;

pub use parent::{die_with_parent, end_with_parent};

/// Maximum number of skipped jobs that are requeued before a measurement.
const MAX_SKIPPED: u32 = 1000;

/// Starts worker processes. Implemented by every `FnMut(u32) -> io::Result<Started>`.
pub trait Starter: Send + 'static {
    /// Starts a worker. `index` is lower than [`Rules::max`], and no other living worker of the
    /// fleet has it. The call runs on its own thread, in the runtime of the fleet.
    ///
    /// # Errors
    /// If the process cannot be started. The fleet tries again after a pause.
    fn start(&mut self, index: u32) -> io::Result<Started>;
}

impl<F: FnMut(u32) -> io::Result<Started> + Send + 'static> Starter for F {
    fn start(&mut self, index: u32) -> io::Result<Started> {
        self(index)
    }
}

/// A worker process.
#[derive(Debug)]
pub struct Started {
    /// The process. It must stop gracefully on SIGTERM, which is repeated every second until it has
    /// ended.
    pub child: Child,
    /// Name with which the worker claims jobs.
    pub worker: Worker,
}

/// Settings of a fleet.
#[derive(Clone, Debug)]
pub struct FleetConfig {
    /// Rules for the number of workers. At most `max` processes live at the same time, including
    /// those that are stopping.
    pub rules: Rules,
    /// Queues of the workers.
    pub queues: Vec<QueueName>,
    /// Interval at which the load is measured.
    pub interval: Duration,
    /// Time after which a stopping worker is killed. It must be longer than the worker's own grace
    /// periods.
    pub stop_timeout: Duration,
    /// Pauses before a dead worker is replaced.
    pub restarts: Restarts,
}

/// Pauses before a dead worker is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restarts {
    /// First pause. It doubles with each death.
    pub first_pause: Duration,
    /// Longest pause.
    pub longest_pause: Duration,
    /// If a worker has run for at least this long before it dies, the pause is reset to
    /// `first_pause`.
    pub reset_after: Duration,
}

impl Default for Restarts {
    fn default() -> Self {
        Self {
            first_pause: Duration::from_millis(500),
            longest_pause: Duration::from_secs(30),
            reset_after: Duration::from_mins(1),
        }
    }
}

impl FleetConfig {
    /// Creates the default settings: a measurement every second, and 40 s for a worker to stop.
    #[must_use]
    pub fn new(queues: Vec<QueueName>) -> Self {
        Self {
            rules: Rules::default(),
            queues,
            interval: Duration::from_secs(1),
            stop_timeout: Duration::from_secs(40),
            restarts: Restarts::default(),
        }
    }
}

/// Number of workers by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Workers {
    /// Number of workers that the autoscaler asks for.
    pub wanted: u32,
    /// Number of running workers that were not told to stop.
    pub running: u32,
    /// Number of workers that were told to stop and have not ended.
    pub draining: u32,
}

/// Supervisor of worker processes.
pub struct Fleet {
    job_store: Arc<dyn JobStore>,
    config: FleetConfig,
    clock: Clock,
    starter: Box<dyn Starter>,
    shown: watch::Sender<Workers>,
}

impl fmt::Debug for Fleet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fleet")
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}

impl Fleet {
    /// Creates a fleet without workers.
    #[must_use]
    pub fn new(
        job_store: Arc<dyn JobStore>,
        config: FleetConfig,
        clock: Clock,
        starter: impl Starter,
    ) -> Self {
        Self {
            job_store,
            config,
            clock,
            starter: Box::new(starter),
            shown: watch::Sender::new(Workers::default()),
        }
    }

    /// Returns a receiver for the number of workers.
    #[must_use]
    pub fn workers(&self) -> watch::Receiver<Workers> {
        self.shown.subscribe()
    }

    /// Adjusts the number of workers until `stop`, and then stops all of them. While the database
    /// is unavailable, the number does not change. If the query that counts the jobs times out, the
    /// fleet keeps at least one worker running.
    ///
    /// If the future is dropped earlier, the workers continue to run; those that called
    /// [`end_with_parent`] stop gracefully.
    ///
    /// # Errors
    /// [`JobsError::Thread`] if the thread that starts workers cannot be started.
    pub async fn run(self, stop: CancellationToken) -> Result<(), JobsError> {
        let config = &self.config;
        let spawner = Spawner::new(self.starter);
        let supervisor = Supervisor {
            table: Table::new(
                config.rules.max.max(config.rules.min).max(1),
                config.restarts,
            ),
            job_store: Arc::clone(&self.job_store),
            clock: self.clock.clone(),
            stop_timeout: config.stop_timeout,
            spawner: spawner.map_err(|error| JobsError::Thread(error.to_string()))?,
            living: HashMap::new(),
            processes: JoinSet::new(),
            shown: self.shown,
        };
        let autoscaler = Autoscaler::new(config.rules);
        let (wanted, changes) = watch::channel(autoscaler.workers());
        let monitor = LoadMonitor::new(Arc::clone(&self.job_store), self.clock);
        tokio::select! {
            () = supervisor.run(changes, stop) => {}
            () = follow_load(&*self.job_store, monitor, autoscaler, config, &wanted) => {}
        }
        Ok(())
    }
}

/// Measures the load and updates the wanted number of workers, forever.
async fn follow_load(
    job_store: &dyn JobStore,
    mut monitor: LoadMonitor,
    mut autoscaler: Autoscaler,
    config: &FleetConfig,
    wanted: &watch::Sender<u32>,
) {
    loop {
        // Without workers, no other process may search for these jobs. If that fails, the other
        // jobs still need their workers.
        let requeued = job_store.requeue_skipped(MAX_SKIPPED).await;
        log_failure("requeue_skipped", requeued);
        log_failure("admit", job_store.sweep(MAX_SKIPPED).await);
        log_failure("admit", job_store.resolve_dependencies(MAX_SKIPPED).await);
        match monitor.measure().await {
            Ok(loads) => {
                let workers = autoscaler.observe_queues(&loads, Some(&config.queues));
                wanted.send_if_modified(|now| std::mem::replace(now, workers) != workers);
            }
            Err(error) => {
                observe::failed("throughput");
                tracing::warn!(%error, "cannot measure the load");
                if matches!(error, StoreError::StatementTimeout) {
                    // Beside an old snapshot every count can time out, and jobs may be waiting.
                    wanted.send_if_modified(|now| std::mem::replace(now, (*now).max(1)) == 0);
                }
            }
        }
        tokio::time::sleep(config.interval).await;
    }
}
