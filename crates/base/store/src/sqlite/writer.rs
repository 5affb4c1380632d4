use std::convert::Infallible;
use std::time::Duration;

use metrics::{gauge, histogram};
use rusqlite::Connection;
use stanchion_kernel::Clock;
use tokio::sync::{mpsc, oneshot};

use super::closed;
use super::connection::wait_for_locks_up_to;
use super::session::{self, SqliteTx};
use crate::{StoreConfig, StoreError, observe};

/// Largest number of writes in one commit. It limits the wait of the first one.
const MAX_GROUP: usize = 256;

/// A write that returns its result after the commit of its group.
pub(super) trait Write: Send {
    /// Runs the write. Returns `false` if its changes must be rolled back.
    fn apply(&mut self, connection: &Connection) -> bool;
    /// Sends the result to the caller. `commit` is the result of the group commit.
    fn settle(self: Box<Self>, commit: Result<(), StoreError>);
}

/// An entry in the queue of the writer.
pub(super) enum Job {
    Grouped(Box<dyn Write>),
    /// A write with a transaction of its own.
    Alone(Box<dyn Write>),
    Session(oneshot::Sender<Result<SqliteTx, StoreError>>),
    Close(Closing),
}

/// Resolves the other end when it is dropped.
type Closing = oneshot::Sender<Infallible>;

/// Queue of the only writer thread in this process.
#[derive(Debug)]
pub(super) struct Writer {
    queue: mpsc::Sender<Job>,
    clock: Clock,
    acquire_timeout: Duration,
}

impl Writer {
    /// Starts the thread. It ends after this value is dropped and the queue is empty.
    pub(super) fn start(connection: Connection, config: &StoreConfig, clock: &Clock) -> Self {
        let (queue, jobs) = mpsc::channel(config.write_queue.max(1));
        let lock_timeout = config.acquire_timeout;
        let idle = config.idle_transaction_timeout;
        let run = move || {
            wait_for_locks_up_to(lock_timeout);
            Thread {
                connection,
                jobs,
                idle,
                closing: Vec::new(),
            }
            .run();
        };
        // Without the thread all writes fail, because the queue is closed.
        if let Err(error) = std::thread::Builder::new()
            .name("sqlite-write".to_owned())
            .spawn(run)
        {
            tracing::error!(%error, "cannot start the SQLite writer thread");
        }
        Self {
            queue,
            clock: clock.clone(),
            acquire_timeout: config.acquire_timeout,
        }
    }

    /// Runs a write. `job` selects its transaction.
    pub(super) async fn run<T, E, F>(
        &self,
        job: fn(Box<dyn Write>) -> Job,
        write: F,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        let (response, answered) = oneshot::channel();
        let queued_at = self.clock.monotonic();
        let grouped = Grouped {
            write: Some(write),
            result: None,
            response,
        };
        self.enqueue(job(Box::new(grouped))).await?;
        // The thread may have ended after the commit.
        let unknown =
            |_| StoreError::CommitUnknown("the SQLite writer thread has ended".to_owned());
        let result = answered.await.map_err(unknown)?;
        observe::pool_wait(
            "sqlite-write",
            self.clock.monotonic().saturating_sub(queued_at),
        );
        result
    }

    pub(super) async fn begin(&self) -> Result<SqliteTx, StoreError> {
        let (response, answered) = oneshot::channel();
        self.enqueue(Job::Session(response)).await?;
        answered.await.map_err(|_| closed())?
    }

    /// Runs all waiting writes, ends the thread and closes its connection.
    pub(super) async fn close(&self) {
        let (closing, closed) = oneshot::channel();
        if self.queue.send(Job::Close(closing)).await.is_ok() {
            let _closed = closed.await;
        }
    }

    async fn enqueue(&self, job: Job) -> Result<(), StoreError> {
        match tokio::time::timeout(self.acquire_timeout, self.queue.send(job)).await {
            Ok(Ok(())) => {
                let waiting = self.queue.max_capacity() - self.queue.capacity();
                gauge!("stanchion_db_write_queue_depth")
                    .set(f64::from(u32::try_from(waiting).unwrap_or(u32::MAX)));
                Ok(())
            }
            Ok(Err(_)) => Err(closed()),
            Err(_) => Err(StoreError::Busy("the queue of SQLite writes is full")),
        }
    }
}

fn rolled_back() -> StoreError {
    StoreError::Unavailable("the write was rolled back".to_owned())
}

struct Thread {
    connection: Connection,
    jobs: mpsc::Receiver<Job>,
    idle: Duration,
    /// Dropped after the connection, because fields are dropped in this order.
    closing: Vec<Closing>,
}

impl Thread {
    fn run(mut self) {
        let mut next = self.jobs.blocking_recv();
        while let Some(job) = next.take() {
            match job {
                Job::Grouped(first) => next = self.run_group(first, MAX_GROUP),
                Job::Alone(write) => next = self.run_group(write, 1),
                Job::Session(response) => session::serve(&self.connection, response, self.idle),
                Job::Close(closing) => self.close(closing),
            }
            if next.is_none() {
                next = self.jobs.blocking_recv();
            }
        }
    }

    /// Rejects new writes. The thread ends after the waiting ones.
    fn close(&mut self, closing: Closing) {
        self.jobs.close();
        self.closing.push(closing);
    }

    /// Runs up to `max_writes` waiting writes in one transaction. Returns the next entry of the
    /// queue if it is not part of the group.
    fn run_group(&mut self, mut first: Box<dyn Write>, max_writes: usize) -> Option<Job> {
        if let Err(error) = self.execute("BEGIN IMMEDIATE") {
            self.fail_all(first, &error);
            return None;
        }
        // A savepoint copies each page that changes, and the first write needs none.
        if !first.apply(&self.connection) {
            self.roll_back();
            first.settle(Err(rolled_back()));
            return None;
        }
        let mut applied = vec![first];
        // A write can fail because of an earlier one in the group. Its caller gets the error after
        // the commit, and can read the cause.
        let mut failed: Vec<Box<dyn Write>> = Vec::new();
        let mut next = None;
        while applied.len() + failed.len() < max_writes {
            let mut write = match self.jobs.try_recv().ok() {
                Some(Job::Grouped(write)) => write,
                other => {
                    next = other;
                    break;
                }
            };
            if self.apply_in_savepoint(&mut *write) {
                applied.push(write);
            } else if self.connection.is_autocommit() {
                // After a full disk or an I/O error SQLite rolls back the whole group.
                applied.push(write);
                applied.append(&mut failed);
                settle_all(applied, rolled_back);
                return None;
            } else {
                failed.push(write);
            }
        }
        self.commit(applied);
        // The error of the write itself has priority.
        settle_all(failed, rolled_back);
        next
    }

    fn execute(&self, sql: &str) -> rusqlite::Result<usize> {
        self.connection.prepare_cached(sql)?.execute([])
    }

    /// Fails all queued writes: they have already waited for the lock.
    fn fail_all(&mut self, first: Box<dyn Write>, error: &rusqlite::Error) {
        first.settle(Err(StoreError::from_sqlite(error)));
        while let Ok(job) = self.jobs.try_recv() {
            let error = StoreError::from_sqlite(error);
            match job {
                Job::Grouped(write) | Job::Alone(write) => write.settle(Err(error)),
                Job::Session(response) => drop(response.send(Err(error))),
                Job::Close(closing) => self.close(closing),
            }
        }
    }

    fn apply_in_savepoint(&self, write: &mut dyn Write) -> bool {
        if self.execute("SAVEPOINT write").is_err() {
            return false;
        }
        if write.apply(&self.connection) {
            return self.execute("RELEASE write").is_ok();
        }
        let undo = "ROLLBACK TO write; RELEASE write";
        let _group_is_rolled_back = self.connection.execute_batch(undo);
        false
    }

    fn commit(&self, applied: Vec<Box<dyn Write>>) {
        histogram!("stanchion_db_group_commit_writes")
            .record(f64::from(u32::try_from(applied.len()).unwrap_or(u32::MAX)));
        match self.execute("COMMIT") {
            Ok(_) => {
                observe::committed();
                settle_all_ok(applied);
            }
            Err(error) => {
                self.roll_back();
                settle_all(applied, || StoreError::of_sqlite_commit(&error));
            }
        }
    }

    /// Rolls back the transaction, unless SQLite has already done so after an I/O error.
    fn roll_back(&self) {
        if !self.connection.is_autocommit()
            && let Err(error) = self.connection.execute_batch("ROLLBACK")
        {
            tracing::error!(%error, "cannot roll back a failed write");
        }
    }
}

fn settle_all_ok(writes: Vec<Box<dyn Write>>) {
    for write in writes {
        write.settle(Ok(()));
    }
}

fn settle_all(writes: Vec<Box<dyn Write>>, error: impl Fn() -> StoreError) {
    for write in writes {
        write.settle(Err(error()));
    }
}

/// A write with its result.
struct Grouped<T, E, F> {
    write: Option<F>,
    result: Option<Result<T, E>>,
    response: oneshot::Sender<Result<T, E>>,
}

impl<T, E, F> Write for Grouped<T, E, F>
where
    T: Send,
    E: From<StoreError> + Send,
    F: FnOnce(&Connection) -> Result<T, E> + Send,
{
    fn apply(&mut self, connection: &Connection) -> bool {
        let Some(write) = self.write.take() else {
            return false;
        };
        let run = std::panic::AssertUnwindSafe(|| write(connection));
        let result = std::panic::catch_unwind(run)
            .unwrap_or_else(|_| Err(StoreError::Database("the write panicked".to_owned()).into()));
        let ok = result.is_ok();
        self.result = Some(result);
        ok
    }

    fn settle(self: Box<Self>, commit: Result<(), StoreError>) {
        let result = match (commit, self.result) {
            (_, Some(Err(own))) => Err(own),
            (Ok(()), Some(done)) => done,
            (Err(error), _) => Err(error.into()),
            (Ok(()), None) => Err(rolled_back().into()),
        };
        let _caller_is_gone = self.response.send(result);
    }
}
