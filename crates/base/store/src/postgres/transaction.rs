//! Transactions whose writes travel with their `COMMIT`.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{self, BoxFuture};

use super::request::{Kind, Request};
use super::{Connection, Executor, PgError, Pipeline, Responses, script};
use crate::{StoreError, observe};

const LONG_WORK: &str = include_str!("long_work.sql");

/// An open transaction that someone else commits: a [`PgTransaction`], or one from the
/// application's own sqlx pool.
pub trait InTransaction: Executor {
    /// Adds statements whose results are not needed. They are sent ahead of the next pipeline,
    /// which is usually the commit, and their errors are then reported for that pipeline. A
    /// transaction of sqlx runs them at once.
    fn defer(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<(), PgError>>;

    /// Creates a savepoint, so that the following statements can be rolled back without the rest of
    /// the transaction. In a [`PgTransaction`] that has begun, this costs no round trip.
    fn savepoint(&mut self) -> BoxFuture<'_, Result<Box<dyn Savepoint + '_>, PgError>>;
}

/// A part of a transaction. It is rolled back if it is dropped.
pub trait Savepoint: Send {
    /// The transaction, for the statements of this part.
    fn transaction(&mut self) -> &mut dyn InTransaction;

    /// Keeps the changes. A deferred statement that fails after this call fails the whole
    /// transaction.
    fn release<'a>(self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a;

    /// Undoes the changes, and releases their locks at once.
    fn rollback<'a>(self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a;
}

/// A transaction on PostgreSQL. Dropping it rolls it back in the background.
#[derive(Debug)]
pub struct PgTransaction {
    connection: Connection,
    has_begun: bool,
    deferred: Vec<Arc<Request>>,
    /// Number of savepoints so far, which gives each its own name.
    savepoints: u64,
}

impl PgTransaction {
    pub(super) fn new(mut connection: Connection) -> Self {
        connection.pool.is_for_writes = true;
        Self {
            connection,
            has_begun: false,
            deferred: Vec::new(),
            savepoints: 0,
        }
    }

    /// Prepares the transaction for work on whole tables, such as a backup: allows sequential
    /// scans, and lifts the time limits of its statements and of the transaction itself. Waits for
    /// locks stay bounded. This costs a round trip. It runs a query, so a `REPEATABLE READ`
    /// transaction takes its snapshot now if it has none yet.
    pub async fn allow_long_work(&mut self) -> Result<(), PgError> {
        self.connection.timeout = Duration::MAX;
        script(LONG_WORK).execute(self).await.map(drop)
    }

    /// Sends the deferred statements and `COMMIT` in one pipeline. If the future is dropped, the
    /// transaction can still commit.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the connection was lost or the server did not respond.
    /// Otherwise the first error of the transaction, and nothing is stored.
    pub async fn commit(self) -> Result<(), StoreError> {
        self.commit_with(Pipeline::new()).await.map(drop)
    }

    /// Like [`PgTransaction::commit`], with some last statements in the same pipeline.
    pub async fn commit_with(mut self, mut pipeline: Pipeline) -> Result<Responses, StoreError> {
        Box::pin(self.begin()).await?;
        let commit = self.connection.pool.commit_requests();
        pipeline.0.extend_from_slice(commit);
        let responses = self.send(pipeline).await;
        // The server reports an error before it releases the locks, so a retry could find its own
        // rows locked.
        let _lost_connection = self.connection.drain().await;
        let responses = responses.map_err(StoreError::of_commit)?;
        observe::committed();
        Ok(responses)
    }

    /// Rolls back, and waits until the locks are released.
    ///
    /// # Errors
    /// If the connection is lost. The database then rolls back by itself.
    pub async fn rollback(mut self) -> Result<(), StoreError> {
        if self.has_begun {
            self.deferred.clear();
            let rollback = Request::new(Kind::Rollback, "ROLLBACK");
            self.send(Pipeline(vec![rollback.into()])).await?;
        }
        Ok(())
    }

    /// Sends `BEGIN` alone, unless it was sent already.
    pub(crate) async fn begin(&mut self) -> Result<(), PgError> {
        if !std::mem::replace(&mut self.has_begun, true) {
            self.connection.begin().await?;
        }
        Ok(())
    }

    fn defer_script(&mut self, sql: String) -> Arc<Request> {
        let request = Arc::new(Request::new(Kind::Script, sql));
        self.deferred.push(Arc::clone(&request));
        request
    }
}

impl Executor for PgTransaction {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move {
            // Even a `BEGIN` can be canceled, and each write behind it would then commit alone.
            if !self.deferred.is_empty() {
                self.begin().await?;
            }
            self.connection.drain().await?;
            // Nothing waits from here until they are queued, so a dropped future cannot lose the
            // deferred statements.
            let mut requests = std::mem::take(&mut self.deferred);
            if !std::mem::replace(&mut self.has_begun, true) {
                requests.push(self.connection.pool.begin_request());
            }
            let earlier = requests.len();
            requests.extend(pipeline.0);
            let mut responses = self.connection.exchange(&requests).await?;
            responses.drain(..earlier);
            Ok(Responses(responses))
        })
    }
}

impl InTransaction for PgTransaction {
    fn defer(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<(), PgError>> {
        self.deferred.extend(pipeline.0);
        Box::pin(future::ok(()))
    }

    fn savepoint(&mut self) -> BoxFuture<'_, Result<Box<dyn Savepoint + '_>, PgError>> {
        self.savepoints += 1;
        let name = format!("stanchion_{}", self.savepoints);
        let savepoint: Box<dyn Savepoint> = Box::new(OwnSavepoint {
            start: Some(self.defer_script(format!("SAVEPOINT {name}"))),
            name,
            transaction: self,
        });
        Box::pin(future::ok(savepoint))
    }
}

struct OwnSavepoint<'a> {
    transaction: &'a mut PgTransaction,
    name: String,
    /// The statement `SAVEPOINT`; `None` when the savepoint has ended.
    start: Option<Arc<Request>>,
}

impl OwnSavepoint<'_> {
    fn defer_rollback(&mut self) {
        let Some(start) = self.start.take() else {
            return;
        };
        let deferred = &mut self.transaction.deferred;
        if let Some(unsent) = deferred
            .iter()
            .position(|request| Arc::ptr_eq(request, &start))
        {
            deferred.truncate(unsent);
        } else {
            deferred.clear();
            let name = &self.name;
            let sql = format!("ROLLBACK TO {name}; RELEASE {name}");
            deferred.push(Request::new(Kind::RollbackToSavepoint, sql).into());
        }
    }
}

impl Savepoint for OwnSavepoint<'_> {
    fn transaction(&mut self) -> &mut dyn InTransaction {
        self.transaction
    }

    fn release<'a>(mut self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a,
    {
        self.start = None;
        self.transaction
            .defer_script(format!("RELEASE {}", self.name));
        Box::pin(future::ok(()))
    }

    fn rollback<'a>(mut self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a,
    {
        self.defer_rollback();
        Box::pin(async move { self.transaction.send(Pipeline::new()).await.map(drop) })
    }
}

impl Drop for OwnSavepoint<'_> {
    fn drop(&mut self) {
        self.defer_rollback();
    }
}
