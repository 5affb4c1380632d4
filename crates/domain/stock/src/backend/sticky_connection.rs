use stanchion_store::{Connection, Postgres, StoreError};

/// A connection that the batch queue keeps between two batches.
///
/// The pool lends its connections in rotation, and each connection has its own PostgreSQL process with its own caches. A kept
/// connection is therefore faster. It is kept only while the pool has other free connections.
#[derive(Debug, Default)]
pub struct StickyConnection(Option<Kept>);

#[derive(Debug)]
enum Kept {
    Idle(Connection),
    /// In a transaction that has no statement yet, and so neither a snapshot nor a lock.
    Begun(Transaction),
}

type Transaction = sqlx::Transaction<'static, sqlx::Postgres>;

impl StickyConnection {
    /// Whether a connection is kept.
    #[must_use]
    pub fn is_kept(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the kept connection to the pool if the next write has to wait.
    pub(super) fn make_room(&mut self, postgres: &Postgres) {
        if !postgres.has_write_permit() {
            self.0 = None;
        }
    }

    /// Takes the kept connection, or one from the pool.
    pub(super) async fn take(&mut self, postgres: &Postgres) -> Result<Connection, StoreError> {
        match self.0.take() {
            Some(Kept::Idle(kept)) => return Ok(kept),
            // The pool rolls it back.
            begun => drop(begun),
        }
        postgres.acquire().await
    }

    /// Takes the transaction that [`StickyConnection::commit_and_chain`] has begun, or begins one.
    pub(super) async fn begin(&mut self, postgres: &Postgres) -> Result<Transaction, StoreError> {
        match self.0.take() {
            Some(Kept::Begun(tx)) => return Ok(tx),
            idle => drop(idle),
        }
        postgres.begin().await
    }

    /// Commits, and keeps the next transaction open, unless the pool has no other connection left.
    pub(super) async fn commit_and_chain(
        &mut self,
        postgres: &Postgres,
        tx: Transaction,
    ) -> Result<(), StoreError> {
        let next = postgres.commit_and_chain(tx).await?;
        self.0 = next.filter(|_| postgres.has_spare()).map(Kept::Begun);
        Ok(())
    }

    /// Whether the next transaction has begun already.
    pub(super) fn has_begun(&self) -> bool {
        matches!(self.0, Some(Kept::Begun(_)))
    }

    /// Ends a successful statement or transaction, and keeps its connection, unless the pool has no other one left. A pooler takes the
    /// connection back.
    ///
    /// # Errors
    /// Errors of the commit behind a pooler.
    pub(super) async fn keep(
        &mut self,
        postgres: &Postgres,
        connection: Connection,
    ) -> Result<(), StoreError> {
        let kept = connection.finish().await.map_err(StoreError::of_commit)?;
        self.0 = kept.filter(|_| postgres.has_spare()).map(Kept::Idle);
        Ok(())
    }
}
