use std::sync::mpsc;
use std::time::Duration;

use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::{StoreError, observe};

/// A step of a transaction.
enum Step {
    Run(Box<dyn FnOnce(&Connection) + Send>),
    Commit(oneshot::Sender<Result<(), StoreError>>),
}

/// A SQLite transaction. Its steps run on the writer thread, which runs no other writes until the
/// transaction ends.
///
/// It is rolled back if it is dropped without [`SqliteTx::commit`], or idle for longer than
/// `idle_transaction_timeout`.
#[derive(Debug)]
pub struct SqliteTx {
    steps: mpsc::Sender<Step>,
}

impl SqliteTx {
    /// Runs `step` in the transaction with its own savepoint. An error undoes only this step.
    ///
    /// # Errors
    /// Errors of `step`, or [`StoreError::Unavailable`] if the transaction was rolled back.
    pub async fn run<T, E, F>(&mut self, step: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        let (response, answered) = oneshot::channel();
        let run = Box::new(move |connection: &Connection| {
            let _caller_is_gone = response.send(under_savepoint(connection, step));
        });
        self.steps.send(Step::Run(run)).map_err(|_| rolled_back())?;
        answered.await.map_err(|_| rolled_back())?
    }

    /// Commits the transaction to disk.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the disk failed during the commit. After any other error
    /// nothing is stored.
    pub async fn commit(self) -> Result<(), StoreError> {
        let (response, answered) = oneshot::channel();
        self.steps
            .send(Step::Commit(response))
            .map_err(|_| rolled_back())?;
        answered.await.map_err(|_| rolled_back())?
    }
}

fn rolled_back() -> StoreError {
    StoreError::Unavailable("the transaction was idle for too long and was rolled back".to_owned())
}

/// Begins a transaction on the writer thread, runs its steps, and ends it in every case.
pub(super) fn serve(
    connection: &Connection,
    response: oneshot::Sender<Result<SqliteTx, StoreError>>,
    idle: Duration,
) {
    if let Err(error) = connection.execute_batch("BEGIN IMMEDIATE") {
        let _caller_is_gone = response.send(Err(error.into()));
        return;
    }
    let (steps, queue) = mpsc::channel();
    let committed =
        response.send(Ok(SqliteTx { steps })).is_ok() && serve_steps(connection, &queue, idle);
    if !committed
        && !connection.is_autocommit()
        && let Err(error) = connection.execute_batch("ROLLBACK")
    {
        tracing::error!(%error, "cannot roll back a transaction");
    }
}

/// Runs the steps of a transaction. Returns whether it was committed.
fn serve_steps(connection: &Connection, queue: &mpsc::Receiver<Step>, idle: Duration) -> bool {
    loop {
        match queue.recv_timeout(idle) {
            Ok(Step::Run(run)) => {
                let outcome =
                    std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run(connection)));
                if outcome.is_err() || connection.is_autocommit() {
                    tracing::error!("a step of a transaction panicked or was rolled back");
                    return false;
                }
            }
            Ok(Step::Commit(response)) => {
                let result = connection.execute_batch("COMMIT");
                let result = result.map_err(|error| StoreError::of_sqlite_commit(&error));
                let committed = result.is_ok();
                if committed {
                    observe::committed();
                }
                let _caller_is_gone = response.send(result);
                return committed;
            }
            Err(mpsc::RecvTimeoutError::Timeout) => {
                tracing::warn!(
                    idle_seconds = idle.as_secs_f64(),
                    "rolling back a transaction that was idle for too long"
                );
                return false;
            }
            Err(mpsc::RecvTimeoutError::Disconnected) => return false,
        }
    }
}

fn under_savepoint<T, E, F>(connection: &Connection, step: F) -> Result<T, E>
where
    E: From<StoreError>,
    F: FnOnce(&Connection) -> Result<T, E>,
{
    connection
        .execute_batch("SAVEPOINT step")
        .map_err(StoreError::from)?;
    let result = step(connection);
    let end = if result.is_ok() {
        "RELEASE step"
    } else {
        "ROLLBACK TO step; RELEASE step"
    };
    // After an I/O error SQLite has already rolled back the transaction with all savepoints.
    if !connection.is_autocommit() {
        connection.execute_batch(end).map_err(StoreError::from)?;
    }
    result
}
