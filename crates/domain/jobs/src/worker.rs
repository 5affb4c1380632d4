//! Worker: claims jobs, runs their handlers and stores the results.

mod attempt;
mod capacity;
mod claimer;
mod config;
mod lease_keeper;
mod maintenance;
mod run;
mod settler;
mod shared;

pub use config::{LinkTrace, Maintenance, WorkerConfig};
pub(crate) use shared::Slot;

use std::sync::Arc;

use stanchion_kernel::{Clock, Entropy, Ids};

use crate::backend::JobStore;
use crate::error::Invalid;
use crate::handler::Handlers;
use crate::schedule::Schedule;

/// A worker. Run only one per process. To find out which job crashes a process, the queue runs a
/// suspected job alone on its worker, and a second worker in the same process would defeat that.
#[derive(Debug)]
pub struct Runner {
    job_store: Arc<dyn JobStore>,
    handlers: Handlers,
    schedules: Vec<Schedule>,
    config: WorkerConfig,
    clock: Clock,
    entropy: Entropy,
    ids: Ids,
}

impl Runner {
    /// Creates a worker. Without handlers it claims nothing and only does the maintenance: it finds
    /// expired leases, runs schedules, deletes old history and measures the queues.
    ///
    /// # Errors
    /// [`Invalid::NoQueue`] if there are handlers but no queues.
    pub fn new(
        job_store: Arc<dyn JobStore>,
        handlers: Handlers,
        config: WorkerConfig,
        clock: Clock,
        entropy: Entropy,
    ) -> Result<Self, Invalid> {
        Self {
            job_store,
            handlers,
            schedules: Vec::new(),
            config,
            ids: Ids::new(clock.clone(), entropy.clone()),
            clock,
            entropy,
        }
        .checked()
    }

    /// Changes the settings, for example `runner.configure(|config| config.concurrency = 10)`.
    ///
    /// # Errors
    /// As for [`Runner::new`].
    pub fn configure(mut self, change: impl FnOnce(&mut WorkerConfig)) -> Result<Self, Invalid> {
        change(&mut self.config);
        self.checked()
    }

    fn checked(self) -> Result<Self, Invalid> {
        if self.config.queues.is_empty() && self.handlers.kinds().next().is_some() {
            return Err(Invalid::NoQueue);
        }
        Ok(self)
    }

    /// Adds schedules. Several workers may have the same ones.
    #[must_use]
    pub fn with_schedules(mut self, schedules: Vec<Schedule>) -> Self {
        self.schedules = schedules;
        self
    }
}
