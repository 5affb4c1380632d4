//! The one way to talk to PostgreSQL.
//!
//! The database is usually on another host, so a request should wait for it once to read and once
//! to write. Put the statements that belong together into a [`Pipeline`]:
//!
//! ```no_run
//! use stanchion_store::postgres::{Executor as _, Pipeline, query, query_scalar};
//! use stanchion_store::{Postgres, StoreError};
//!
//! async fn pay_fee(postgres: &Postgres, account: i64) -> Result<(), StoreError> {
//!     // The first round trip begins, locks and reads.
//!     let mut tx = postgres.begin_with_reads().await?;
//!     let mut reads = Pipeline::new();
//!     let balance = reads.add(query_scalar::<i64>("SELECT balance FROM accounts WHERE id = $1 FOR UPDATE").bind(account));
//!     let fee = reads.add(query_scalar::<i64>("SELECT fee FROM terms"));
//!     let mut responses = tx.send(reads).await?;
//!     let paid = responses.one(fee)?.min(responses.one(balance)?);
//!
//!     // The second one writes and commits.
//!     let mut writes = Pipeline::new();
//!     writes.add(query("UPDATE accounts SET balance = balance - $2 WHERE id = $1").bind(account).bind(paid));
//!     writes.add(query("INSERT INTO payments VALUES ($1, $2)").bind(account).bind(paid));
//!     tx.commit_with(writes).await?;
//!     Ok(())
//! }
//! ```
//!
//! Code that writes in a transaction that its caller commits can [defer](InTransaction::defer) its
//! statements. They are then sent with the next pipeline, usually the commit, and cost no round
//! trip of their own. If a write must change a certain number of rows, say so with
//! [`PgQuery::expect_rows`].

mod connection;
mod durability;
mod error;
#[cfg(feature = "sqlx")]
mod foreign;
mod hosts;
mod manager;
mod options;
mod password_file;
mod pipeline;
mod pool;
mod pooler;
mod query;
mod reachability;
mod request;
mod row;
mod server_state;
mod tls;
mod transaction;
mod url;
mod value;
mod wire;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_kernel::Clock;
use stanchion_kernel::calls::{self, CallKind};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::feed::LastLog;
use crate::{Reserved, StoreConfig, StoreError, observe};
use error::Cause;
use hosts::Hosts;

pub use connection::Connection;
pub use error::PgError;
pub use pipeline::{Executor, Pipeline, Responses, Slot};
pub use pool::Pool;
pub use query::{PgQuery, query, query_as, query_scalar, script};
pub use row::{ColumnIndex, FromRow, PgRow};
pub(crate) use server_state::ServerState;
pub use transaction::{InTransaction, PgTransaction, Savepoint};
pub(crate) use value::Interval;
pub use value::{Decode, Element, Parameter, StoredTime};

/// A PostgreSQL database.
#[derive(Clone, Debug)]
pub struct Postgres {
    pool: Pool,
    pub(crate) clock: Clock,
    pub(crate) last_log: LastLog,
    /// A permit for each write that may run. There are fewer than connections, because writes can
    /// wait for row locks.
    writes: Arc<Semaphore>,
    /// A permit for a write on the connection of each kind of [`Reserved`] work.
    reserved_writes: Arc<[Arc<Semaphore>; Reserved::COUNT]>,
    acquire_timeout: Duration,
}

const LOCK_WAITERS: &str = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";

impl Postgres {
    /// Connects to a server.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, a version before 15 or another encoding than
    /// UTF-8, [`StoreError::Unavailable`] if the server cannot be reached.
    pub async fn open(config: &StoreConfig, clock: &Clock) -> Result<Self, StoreError> {
        let mut hosts = hosts(config)?;
        let listening = direct(config).as_ref().map(self::hosts).transpose()?;
        hosts.select_at_start().await?;
        if config.pooler && pooler::probe(hosts.current(), config.acquire_timeout).await {
            for options in &mut hosts.all {
                options.keeps_statements = true;
            }
        }
        Ok(Self {
            pool: Pool::new(config, hosts, listening, clock),
            clock: clock.clone(),
            last_log: LastLog::default(),
            writes: Arc::new(Semaphore::new(max_writes(config.max_connections))),
            reserved_writes: Arc::new(std::array::from_fn(|_| Arc::new(Semaphore::new(1)))),
            acquire_timeout: config.acquire_timeout,
        })
    }

    /// Returns a handle to the same database that uses the connection and the
    /// [write permit](Postgres::write_permit) reserved for `work`.
    pub fn reserved(&self, work: Reserved) -> Self {
        let mut reserved = self.clone();
        reserved.pool.reserved = Some(work);
        reserved
    }

    /// The pool, for statements without a transaction.
    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    /// Gets a connection for reads, and records the wait.
    ///
    /// # Errors
    /// [`StoreError::Busy`] after `acquire_timeout`, [`StoreError::Unavailable`] if the server is
    /// unreachable.
    pub async fn acquire(&self) -> Result<Connection, StoreError> {
        let started = self.clock.monotonic();
        let connection = self.pool.acquire().await;
        observe::pool_wait("postgres", self.clock.monotonic().saturating_sub(started));
        Ok(connection?)
    }

    /// Updates `stanchion_db_round_trip_seconds`, and `stanchion_db_lock_waiters` if the role may
    /// read `pg_stat_activity`.
    pub async fn probe(&self) -> Result<(), StoreError> {
        let mut connection = self.acquire().await?;
        let started = self.clock.monotonic();
        script("SELECT 1").execute(&mut connection).await?;
        metrics::gauge!("stanchion_db_round_trip_seconds")
            .set(self.clock.monotonic().saturating_sub(started));
        let waiters = query_scalar::<i64>(LOCK_WAITERS).unprepared();
        match waiters.fetch_one(connection).await {
            Ok(waiters) => metrics::gauge!("stanchion_db_lock_waiters").set(waiters as f64),
            Err(failure) if failure.cause == Cause::MissingPrivilege => {}
            Err(failure) => return Err(failure.into()),
        }
        Ok(())
    }

    /// Like [`Postgres::acquire`], for single statements that write. See [`Pool::for_writes`].
    pub async fn acquire_for_writes(&self) -> Result<Connection, StoreError> {
        let mut connection = self.acquire().await?;
        connection.pool.is_for_writes = true;
        Ok(connection)
    }

    /// Waits for a permit to run a write transaction. There are fewer permits than connections, so
    /// that writes that are stuck on row locks cannot take every connection away from reads. Take
    /// one permit per transaction, and hold it until the transaction ends.
    /// [`Postgres::timed_commit`] and [`Store::begin`](crate::Store::begin) take a permit
    /// themselves.
    ///
    /// # Errors
    /// [`StoreError::Busy`] after `acquire_timeout`.
    pub async fn write_permit(&self) -> Result<OwnedSemaphorePermit, StoreError> {
        let started = self.clock.monotonic();
        let _wait = calls::begin(CallKind::Pool, "postgres-write");
        let shared = Arc::clone(&self.writes).acquire_owned();
        let own = self
            .pool
            .reserved
            .map(|work| Arc::clone(&self.reserved_writes[work as usize]));
        let permit = async {
            let Some(own) = own else { return shared.await };
            tokio::select! {
                biased;
                permit = own.acquire_owned() => permit,
                permit = shared => permit,
            }
        };
        let permit = tokio::time::timeout(self.acquire_timeout, permit).await;
        let waited = self.clock.monotonic().saturating_sub(started);
        observe::pool_wait("postgres-write", waited);
        let busy = || StoreError::Busy("too many writes are waiting for locked rows");
        permit.ok().and_then(Result::ok).ok_or_else(busy)
    }

    /// Begins a transaction, which costs a round trip.
    pub async fn begin(&self) -> Result<PgTransaction, StoreError> {
        let mut transaction = self.begin_with_reads().await?;
        Box::pin(transaction.begin()).await?;
        Ok(transaction)
    }

    /// Starts a transaction without a round trip, by sending `BEGIN` together with its first
    /// pipeline.
    ///
    /// That pipeline may read, lock and change local settings, but must not write: if someone
    /// canceled the `BEGIN`, the write would commit alone. If the transaction defers statements or
    /// commits before its first pipeline, `BEGIN` gets a round trip of its own.
    pub async fn begin_with_reads(&self) -> Result<PgTransaction, StoreError> {
        Ok(PgTransaction::new(self.acquire().await?))
    }

    /// Runs one or more pipelines, and records their total duration under `name`.
    ///
    /// # Errors
    /// Errors of `run`. If the server does not respond even after its own timeouts should have
    /// fired, the connection is reported as lost.
    pub fn timed<T, E: From<PgError>>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<T, E>> {
        self.recorded(name, Box::pin(run), || PgError::timed_out().into())
    }

    /// Like [`Postgres::timed`], for a statement that commits. It holds a
    /// [write permit](Postgres::write_permit), so `run` must not call `timed_commit` or
    /// [`Store::begin`](crate::Store::begin), which would wait for a second one.
    ///
    /// # Errors
    /// Errors of `run`, [`StoreError::CommitUnknown`] if the server does not respond, or
    /// [`StoreError::Busy`] if too many writes wait.
    pub fn timed_commit<T, E: From<StoreError>>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<T, E>> {
        let lost = || StoreError::of_commit(PgError::timed_out()).into();
        let run = Box::pin(run);
        async move {
            let _permit = self.write_permit().await?;
            let result = self.recorded(name, run, lost).await;
            if result.is_ok() {
                observe::committed();
            }
            result
        }
    }

    /// `run` is boxed, because each caller would contain a copy of its state. Nested futures could
    /// otherwise exceed the stack.
    async fn recorded<T, E, F: Future<Output = Result<T, E>>>(
        &self,
        name: &'static str,
        run: Pin<Box<F>>,
        lost: impl FnOnce() -> E,
    ) -> Result<T, E> {
        let started = self.clock.monotonic();
        let _call = calls::begin(CallKind::Statement, name);
        crate::delay::wait(name).await;
        let result = tokio::time::timeout(self.pool.response_timeout(), run)
            .await
            .unwrap_or_else(|_| Err(lost()));
        observe::statement(
            name,
            self.clock.monotonic().saturating_sub(started),
            result.is_ok(),
        );
        result
    }
}

/// Number of concurrent writes. One connection belongs to the listener of the change feed, and a
/// quarter is kept for reads.
fn max_writes(max_connections: u32) -> usize {
    let writes = max_connections - max_connections / 4;
    writes.saturating_sub(1).max(1) as usize
}

fn hosts(config: &StoreConfig) -> Result<Hosts, StoreError> {
    let mut hosts = url::parse(&config.url)?;
    for options in &mut hosts.all {
        options.apply(config)?;
    }
    Ok(hosts)
}

impl StoreConfig {
    /// Connects to each host of PostgreSQL in `url` and `direct_url`, and describes whether it is
    /// encrypted and verified.
    ///
    /// # Errors
    /// [`StoreError::Config`] if a URL is not a valid one of PostgreSQL.
    pub async fn check_encryption(&self) -> Result<Vec<String>, StoreError> {
        let mut all = hosts(self)?.all;
        if let Some(direct) = direct(self) {
            all.extend(hosts(&direct)?.all);
        }
        Ok(join_all(all.into_iter().map(hosts::encryption)).await)
    }
}

/// Settings for connections that bypass the pooler.
pub(crate) fn direct(config: &StoreConfig) -> Option<StoreConfig> {
    let url = config.direct_url.clone()?;
    Some(StoreConfig {
        url,
        pooler: false,
        direct_url: None,
        ..config.clone()
    })
}
