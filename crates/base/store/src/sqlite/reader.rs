use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, TrySendError, bounded};
use rusqlite::Connection;
use stanchion_kernel::Clock;
use stanchion_kernel::calls::{self, CallKind};
use tokio::sync::{Semaphore, oneshot};

use super::closed;
use super::connection::{Deadline, bound_time, wait_for_locks_up_to};
use crate::{StoreConfig, StoreError, observe};

/// A read that sends its own result.
type Job = Box<dyn FnOnce(&Connection, Duration) + Send>;

/// Largest number of waiting reads. Further reads fail immediately.
const QUEUE: usize = 4096;

/// Reader threads of a file.
#[derive(Debug)]
pub(super) struct Readers {
    /// `None` after [`Readers::close`].
    jobs: RwLock<Option<Sender<Job>>>,
    clock: Clock,
}

impl Readers {
    /// Starts a thread for each connection. The threads end when this value is closed or dropped.
    /// Each thread has a permit of `in_use` while its connection is open.
    pub(super) fn start(
        connections: Vec<Connection>,
        config: &StoreConfig,
        clock: &Clock,
        in_use: &Arc<Semaphore>,
    ) -> Result<Self, StoreError> {
        let (jobs, queue) = bounded::<Job>(QUEUE);
        for (n, connection) in connections.into_iter().enumerate() {
            let reader = Reader {
                queue: queue.clone(),
                clock: clock.clone(),
                deadline: Deadline::default(),
                statement_timeout: config.statement_timeout,
                lock_timeout: config.acquire_timeout,
            };
            bound_time(&connection, clock.clone(), reader.deadline.clone())?;
            let permit = Arc::clone(in_use).try_acquire_owned();
            let run = move || {
                reader.run(&connection);
                drop((connection, permit));
            };
            std::thread::Builder::new()
                .name(format!("sqlite-read-{n}"))
                .spawn(run)
                .map_err(|error| {
                    StoreError::Unavailable(format!("cannot start a thread: {error}"))
                })?;
        }
        Ok(Self {
            jobs: RwLock::new(Some(jobs)),
            clock: clock.clone(),
        })
    }

    /// Lets the threads end after the waiting reads.
    pub(super) fn close(&self) {
        let mut jobs = self.jobs.write().unwrap_or_else(PoisonError::into_inner);
        *jobs = None;
    }

    fn enqueue(&self, job: Job) -> Result<(), StoreError> {
        let jobs = self.jobs.read().unwrap_or_else(PoisonError::into_inner);
        let jobs = jobs.as_ref().ok_or_else(closed)?;
        jobs.try_send(job).map_err(|error| match error {
            TrySendError::Full(_) => StoreError::Busy("the queue of SQLite reads is full"),
            TrySendError::Disconnected(_) => closed(),
        })
    }

    pub(super) async fn run<T, E, F>(&self, read: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        let (response, answered) = oneshot::channel();
        let queued_at = self.clock.monotonic();
        let wait = calls::begin(CallKind::Pool, "sqlite-read");
        let job: Job = Box::new(move |connection, started| {
            drop(wait);
            observe::pool_wait("sqlite-read", started.saturating_sub(queued_at));
            // Without its caller the read is not needed any more.
            if !response.is_closed() {
                let _caller_is_gone = response.send(in_one_snapshot(connection, read));
            }
        });
        self.enqueue(job)?;
        answered
            .await
            .map_err(|_| StoreError::Unavailable("the read was aborted".to_owned()))?
    }
}

struct Reader {
    queue: Receiver<Job>,
    clock: Clock,
    deadline: Deadline,
    statement_timeout: Duration,
    lock_timeout: Duration,
}

impl Reader {
    fn run(self, connection: &Connection) {
        wait_for_locks_up_to(self.lock_timeout);
        for job in &self.queue {
            let now = self.clock.monotonic();
            self.deadline
                .set(now.saturating_add(self.statement_timeout));
            let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                job(connection, now);
            }));
            if outcome.is_err() {
                tracing::error!("a read panicked; the reader thread continues");
            }
        }
    }
}

/// Runs all statements of a read in one transaction, so that they see the same state of the
/// database.
fn in_one_snapshot<T, E, F>(connection: &Connection, read: F) -> Result<T, E>
where
    E: From<StoreError>,
    F: FnOnce(&Connection) -> Result<T, E>,
{
    let snapshot = connection
        .unchecked_transaction()
        .map_err(StoreError::from)?;
    let result = read(&snapshot);
    snapshot.finish().map_err(StoreError::from)?;
    result
}
