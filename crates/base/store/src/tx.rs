use std::collections::BTreeSet;

use stanchion_kernel::Clock;
use tokio::sync::OwnedSemaphorePermit;

use crate::feed::Audience;
use crate::postgres::{InTransaction, PgQuery, PgTransaction, script};
use crate::{SqliteTx, Store, StoreError};

/// A transaction that several crates can share. The caller commits it.
///
/// It is rolled back if it is dropped without [`Tx::commit`].
#[derive(Debug)]
pub struct Tx {
    kind: TxKind,
    store: Store,
    audience: Audience,
    _permit: Option<OwnedSemaphorePermit>,
}

/// The database that a transaction runs on.
#[derive(Debug)]
pub enum TxKind {
    /// On the writer thread of a SQLite file, with the clock for timestamps.
    Sqlite(SqliteTx, Clock),
    /// On a PostgreSQL connection.
    Postgres(PgTransaction),
}

impl Tx {
    /// `permit` is that of [`Postgres::write_permit`](crate::Postgres::write_permit).
    pub(crate) fn new(kind: TxKind, store: Store, permit: Option<OwnedSemaphorePermit>) -> Self {
        Self {
            kind,
            store,
            audience: Audience::Feed,
            _permit: permit,
        }
    }

    pub(crate) fn store(&self) -> &Store {
        &self.store
    }

    /// The transaction of the database, for statements in it.
    pub fn kind(&mut self) -> &mut TxKind {
        &mut self.kind
    }

    /// Makes the transaction fail with [`StoreError::Busy`] if it waits more than 100 ms for a
    /// lock. Use it for a batch that writes for several callers, so that one locked row does not
    /// hold up all of them. The limit is far below `deadlock_timeout`, so in a deadlock this
    /// transaction is the one that fails. It has no effect on SQLite, which has no row locks.
    pub async fn shorten_lock_timeout(&mut self) -> Result<(), StoreError> {
        if let TxKind::Postgres(tx) = &mut self.kind {
            tx.defer(Self::short_lock_timeout().into()).await?;
        }
        Ok(())
    }

    /// Returns the statement of [`Tx::shorten_lock_timeout`], for a pipeline on PostgreSQL.
    pub fn short_lock_timeout() -> PgQuery {
        script("SET LOCAL lock_timeout = '100ms'")
    }

    /// Commits the transaction to disk and sends a hint to the consumers of the feed.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the connection or the disk failed during the commit. After
    /// any other error nothing is stored. On PostgreSQL that can also be the error of a
    /// [deferred](InTransaction::defer) statement.
    pub async fn commit(self) -> Result<(), StoreError> {
        match self.kind {
            TxKind::Sqlite(tx, _) => tx.commit().await?,
            TxKind::Postgres(tx) => tx.commit().await?,
        }
        self.store.hints().give(self.audience);
        Ok(())
    }

    /// Rolls the transaction back.
    ///
    /// # Errors
    /// If the connection is lost. The database then rolls back by itself.
    pub async fn rollback(self) -> Result<(), StoreError> {
        match self.kind {
            TxKind::Sqlite(tx, _) => {
                drop(tx);
                Ok(())
            }
            TxKind::Postgres(tx) => tx.rollback().await,
        }
    }
}

/// An open transaction that the caller commits: a [`Tx`], or with the feature `sqlx` one from the
/// application's own pool.
///
/// A `sqlx` transaction must be on the same database as the store. It keeps the timeouts and the
/// isolation level of its own connection. Its commit sends no notification, so workers and
/// consumers of the change feed notice it at their next poll.
pub trait Transaction: Send {
    /// Returns a transaction on PostgreSQL.
    ///
    /// # Errors
    /// [`StoreError::Config`] if the transaction is on SQLite.
    fn postgres(&mut self) -> Result<&mut dyn InTransaction, StoreError>;

    /// Returns a transaction on SQLite, and the clock for its timestamps.
    ///
    /// # Errors
    /// [`StoreError::Config`] if the transaction is on PostgreSQL.
    fn sqlite(&mut self) -> Result<(&mut SqliteTx, &Clock), StoreError>;

    /// Makes the commit notify the workers of these queues, as [`Store::hint_jobs`] does. It has no
    /// effect on a `sqlx` transaction.
    fn hint_jobs_on_commit(&mut self, _queues: BTreeSet<String>) {}
}

impl Transaction for Tx {
    fn postgres(&mut self) -> Result<&mut dyn InTransaction, StoreError> {
        match &mut self.kind {
            TxKind::Postgres(tx) => Ok(tx),
            TxKind::Sqlite(..) => Err(other_database()),
        }
    }

    fn sqlite(&mut self) -> Result<(&mut SqliteTx, &Clock), StoreError> {
        match &mut self.kind {
            TxKind::Sqlite(tx, clock) => Ok((tx, clock)),
            TxKind::Postgres(_) => Err(other_database()),
        }
    }

    fn hint_jobs_on_commit(&mut self, queues: BTreeSet<String>) {
        self.audience.add(Audience::Queues(queues));
    }
}

#[cfg(feature = "sqlx")]
impl Transaction for sqlx::PgTransaction<'_> {
    fn postgres(&mut self) -> Result<&mut dyn InTransaction, StoreError> {
        Ok(self)
    }

    fn sqlite(&mut self) -> Result<(&mut SqliteTx, &Clock), StoreError> {
        Err(other_database())
    }
}

fn other_database() -> StoreError {
    StoreError::Config("the transaction belongs to another kind of database".to_owned())
}
