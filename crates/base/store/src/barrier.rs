//! Waits until the synchronous standby has the writes that a caller has only read.

use std::sync::Arc;

use crate::postgres::{PgQuery, Pool, ServerState, query};
use crate::{Batcher, Postgres, Reserved, StoreError};

const REPLICATE: &str = "SELECT stanchion_store.replicate_at_commit()";
const REPLICATE_WITH_STATE: &str = concat!(
    include_str!("postgres/server_state.sql"),
    "FROM stanchion_store.replicate_at_commit(), set_config('client_min_messages', 'warning', true)"
);
/// Number of callers that can share a commit.
const MAX_CALLERS: usize = 1_000;

/// Waits until data that the caller has read is also on the synchronous standby. Use it before
/// reporting success for a retried request whose write turns out to be done already.
///
/// PostgreSQL commits locally, and then waits for its synchronous standby. If the session or the
/// server ends during that wait, the transaction becomes visible although the standby may not have
/// it. A retry would find it and report success, and a failover would then lose it. So the retry
/// commits an empty write. The log is replicated in order, so when that commit returns, the standby
/// has both.
///
/// A barrier also confirms the caller's own commit. If someone cancels the wait with
/// `pg_cancel_backend`, PostgreSQL reports success and only adds a warning. Ordinary commits miss
/// that warning, but a barrier fails.
///
/// Take a barrier from [`Store::barrier`](crate::Store::barrier) before the read, and
/// [wait](Barrier::wait) for it afterward. Without `synchronous_standby_names`, and on SQLite, it
/// costs nothing. A change of that setting takes about a second to be noticed.
#[derive(Debug, Default)]
#[must_use = "a barrier does nothing unless it is waited for"]
pub struct Barrier(Option<Start>);

/// The state of PostgreSQL when a barrier was taken.
#[derive(Debug)]
struct Start {
    barriers: Barriers,
    server: ServerState,
    read_only_uses: u64,
}

type Commits = Batcher<(), Result<ServerState, StoreError>>;

impl Barrier {
    /// Waits until the standby has everything that was read since the barrier was taken. Concurrent
    /// callers share a commit.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the standby does not confirm in time, the wait is canceled,
    /// or the primary has changed.
    pub async fn wait(self) -> Result<(), StoreError> {
        let Some(start) = self.0.filter(|start| start.server.has_synchronous_standby) else {
            return Ok(());
        };
        let before = start.server;
        let reason = match start.barriers.commits.call(vec![()]).await.as_deref() {
            Some([Ok(after)]) if after.started_at_us == before.started_at_us => return Ok(()),
            // A commit on the new primary says nothing about what was read on the old one.
            Some([Ok(_)]) => "the server has restarted or failed over".to_owned(),
            Some([Err(error)]) => error.to_string(),
            _ => "the shared commit ended early".to_owned(),
        };
        Err(StoreError::CommitUnknown(format!(
            "no confirmation from the standby: {reason}"
        )))
    }

    /// Checks that the reads since the barrier was taken came from a primary. Call it before
    /// rejecting a write permanently because of what you have read. A lagging standby could, for
    /// example, be missing the cart that a customer has just paid for, and "not found" would then
    /// be wrong. This needs no round trip.
    ///
    /// # Errors
    /// [`StoreError::ReadOnly`] if the server was read-only, or this process has used a read-only
    /// one in the meantime.
    pub fn check_refusal(&self) -> Result<(), StoreError> {
        let Some(start) = &self.0 else {
            return Ok(());
        };
        if start.server.is_read_only || start.barriers.pool.read_only_uses() != start.read_only_uses
        {
            let reason = "it may lack the latest changes; try again when there is a primary";
            return Err(StoreError::ReadOnly(reason.to_owned()));
        }
        Ok(())
    }

    /// Returns a statement that makes its transaction's commit wait for the synchronous standby,
    /// even if the transaction writes nothing else. Unlike [`Barrier::wait`], it does not fail if
    /// someone cancels the wait.
    pub fn at_commit() -> PgQuery {
        query(REPLICATE)
    }
}

/// The source of a database's barriers.
#[derive(Clone, Debug)]
pub(crate) struct Barriers {
    pool: Pool,
    commits: Arc<Commits>,
}

impl Barriers {
    pub(crate) fn new(postgres: &Postgres) -> Self {
        // Sales wait for barriers, so other work must not be able to keep them from the database. A
        // barrier holds their connection for long only while the standby is away, when no sale can
        // commit either.
        let reserved = postgres.reserved(Reserved::Sales);
        let commits = Batcher::new(MAX_CALLERS, move |callers: Vec<()>| {
            let postgres = reserved.clone();
            async move { vec![commit(&postgres).await; callers.len()] }
        });
        Self {
            pool: postgres.pool().clone(),
            commits: Arc::new(commits),
        }
    }

    pub(crate) fn take(&self) -> Barrier {
        Barrier(Some(Start {
            barriers: self.clone(),
            server: self.pool.server_state(),
            read_only_uses: self.pool.read_only_uses(),
        }))
    }
}

async fn commit(postgres: &Postgres) -> Result<ServerState, StoreError> {
    let commit = async {
        let mut connection = postgres.acquire().await?;
        let row = query(REPLICATE_WITH_STATE).fetch_one(&mut connection).await;
        // The text depends on the server's language, so any warning counts.
        if connection.has_warned() {
            let reason = "the wait was interrupted".to_owned();
            return Err(StoreError::CommitUnknown(reason));
        }
        ServerState::from_row(&row?)
    };
    postgres.timed_commit("replication_barrier", commit).await
}
