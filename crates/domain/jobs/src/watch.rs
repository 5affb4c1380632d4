//! Waits for the ends of jobs.
//!
//! A job can end in any process. Telling all servers about each end would slow down the jobs that
//! nobody waits for, so a server asks the database instead, with one query for all its waiters.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Clock;
use tokio::sync::{Notify, watch};

use crate::backend::JobStore;
use crate::model::JobId;

/// Interval of the queries while no job ends in this process.
const POLL: Duration = Duration::from_millis(25);
/// The pause after a query is at least this many times its duration.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(500);

/// Lets callers wait until a job is completed, dead or cancelled. Cheap to clone.
///
/// A waiter holds no connection, and there are no queries while nobody waits.
#[derive(Clone, Debug)]
pub struct EndWatcher(Arc<Inner>);

/// The channel of a job closes when it has ended. `None` while the task that polls is not running.
type Watched = Option<HashMap<JobId, watch::Sender<()>>>;

#[derive(Debug)]
struct Inner {
    job_store: Arc<dyn JobStore>,
    watched: Mutex<Watched>,
    hint: Notify,
    clock: Clock,
}

impl EndWatcher {
    /// Creates a watcher for the jobs of a store.
    #[must_use]
    pub fn new(job_store: Arc<dyn JobStore>, clock: Clock) -> Self {
        Self(Arc::new(Inner {
            job_store,
            watched: Mutex::default(),
            hint: Notify::new(),
            clock,
        }))
    }

    /// Waits until a job has ended or is no longer stored. It outlasts errors of the database, so
    /// give it a timeout. The caller must limit how many wait at once.
    pub async fn ended(&self, id: JobId) {
        let mut end = {
            let mut watched = self.0.watched();
            let watched = watched.get_or_insert_with(|| {
                tokio::spawn(Arc::clone(&self.0).poll());
                HashMap::new()
            });
            watched.entry(id).or_default().subscribe()
        };
        let _closed = end.changed().await;
    }

    /// Notes that this process has just ended a job, so that its waiters need not wait for the next
    /// regular query.
    pub fn hint(&self) {
        self.0.hint.notify_one();
    }
}

impl Inner {
    fn watched(&self) -> MutexGuard<'_, Watched> {
        self.watched.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn poll(self: Arc<Self>) {
        while let Some(ids) = self.awaited_ids() {
            let began = self.clock.monotonic();
            let Ok(found) = self.job_store.standings(ids.clone()).await else {
                tokio::time::sleep(PAUSE_AFTER_ERROR).await;
                continue;
            };
            let states: HashMap<_, _> = found.iter().map(|job| (job.id, job.state)).collect();
            if let Some(watched) = self.watched().as_mut() {
                for id in ids {
                    if states.get(&id).is_none_or(|state| state.is_final()) {
                        watched.remove(&id);
                    }
                }
            }
            let took = self.clock.monotonic().saturating_sub(began);
            tokio::time::sleep((took * PAUSE_FACTOR).min(PAUSE_AFTER_ERROR)).await;
            let _hint_or_timeout = tokio::time::timeout(POLL, self.hint.notified()).await;
        }
    }

    /// Returns the jobs that still have a waiter; `None` if the task must end.
    fn awaited_ids(&self) -> Option<Vec<JobId>> {
        let mut watched = self.watched();
        watched.as_mut()?.retain(|_, end| !end.is_closed());
        watched.take_if(|jobs| jobs.is_empty());
        Some(watched.as_ref()?.keys().copied().collect())
    }
}
