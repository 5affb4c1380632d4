//! PostgreSQL connection pool.

mod connection;
mod pool;
mod reachability;
mod timeouts;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use sqlx::Postgres as Pg;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use stanchion_kernel::Clock;
use stanchion_kernel::breaker::BreakerConfig;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use reachability::Reachability;
use timeouts::Timeouts;

use crate::calls::{self, CallKind};
use crate::{StoreConfig, StoreError, observe};

pub use connection::Connection;
pub use pool::Pool;

/// A PostgreSQL database.
#[derive(Clone, Debug)]
pub struct Postgres {
    pool: Pool,
    clock: Clock,
    timeouts: Timeouts,
    /// A permit for each write that may run. There are fewer than connections, because writes can wait for row locks.
    writes: Arc<Semaphore>,
    acquire_timeout: Duration,
}

/// Idle time after which a connection is checked before its next use.
const PING_AFTER: Duration = Duration::from_secs(1);
const BEGIN_POOLED: &str = include_str!("postgres/begin_pooled.sql");

impl Postgres {
    /// Connects to a server.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, [`StoreError::Unavailable`] if the server cannot be reached.
    pub async fn open(config: &StoreConfig, clock: &Clock) -> Result<Self, StoreError> {
        let options = connect_options(config)?;
        reachability::connect(&options).await?;
        let breaker = BreakerConfig::for_timeout(config.acquire_timeout);
        let breaker = observe::breaker("database", breaker, clock);
        let reachability = Reachability::watch(options.clone(), breaker);
        let timeouts = Timeouts::new(config, clock);
        let returned = timeouts.clone();
        let connections = PgPoolOptions::new()
            .max_connections(config.max_connections.max(2))
            .acquire_timeout(config.acquire_timeout)
            .test_before_acquire(false)
            .before_acquire(|connection, meta| {
                Box::pin(async move {
                    if meta.idle_for > PING_AFTER {
                        timeouts::ping(connection).await?;
                    }
                    Ok(true)
                })
            })
            .after_release(move |connection, _| {
                let timeouts = returned.clone();
                Box::pin(async move { timeouts.accepts(connection).await })
            })
            .connect_lazy_with(options);
        let pool = if config.pooler {
            let listening = listening(config)?;
            Pool::pooled(connections, reachability, begin_pooled(config), listening)
        } else {
            Pool::direct(connections, reachability)
        };
        Ok(Self {
            pool,
            clock: clock.clone(),
            timeouts,
            writes: Arc::new(Semaphore::new(most_writes(config.max_connections))),
            acquire_timeout: config.acquire_timeout,
        })
    }

    /// The pool, for statements without a transaction.
    #[must_use]
    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    /// Gets a connection for single statements and records the wait.
    ///
    /// # Errors
    /// [`StoreError::Busy`] after `acquire_timeout`, [`StoreError::Unavailable`] if the server is unreachable.
    pub async fn acquire(&self) -> Result<Connection, StoreError> {
        let started = self.clock.monotonic();
        let acquire = self.pool.acquire();
        let connection = self.timeouts.wait(acquire, timeouts::timed_out).await;
        observe::pool_wait("postgres", self.clock.monotonic().saturating_sub(started));
        Ok(connection?)
    }

    /// Updates `stanchion_db_round_trip_seconds` and `stanchion_db_lock_waiters`.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn probe(&self) -> Result<(), StoreError> {
        let mut connection = self.acquire().await?;
        let probe = async {
            let started = self.clock.monotonic();
            sqlx::raw_sql(include_str!("ping.sql"))
                .execute(&mut *connection)
                .await?;
            metrics::gauge!("stanchion_db_round_trip_seconds")
                .set(self.clock.monotonic().saturating_sub(started));
            let waiters = sqlx::query_scalar(include_str!("postgres/lock_waiters.sql"));
            let waiters: i64 = waiters
                .persistent(false)
                .fetch_one(&mut *connection)
                .await?;
            metrics::gauge!("stanchion_db_lock_waiters").set(waiters as f64);
            connection.finish().await.map(drop)
        };
        Ok(self.timeouts.wait(probe, timeouts::timed_out).await?)
    }

    /// Runs a single statement that writes.
    ///
    /// # Errors
    /// Errors of `run`, or [`StoreError::CommitUnknown`] if the connection was lost during the commit.
    pub async fn write<T, F>(&self, run: impl FnOnce(Connection) -> F) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let (connection, returned) = self.acquire().await?.lend();
        let written = run(connection).await?;
        if let Ok(connection) = returned.await {
            connection.finish().await.map_err(StoreError::of_commit)?;
        }
        Ok(written)
    }

    /// Whether the pool has a free connection. Callers that keep a connection between calls should return it if there is none.
    #[must_use]
    pub fn has_spare(&self) -> bool {
        self.pool.has_spare()
    }

    /// Whether a write can begin without waiting for a permit. Callers that keep a connection between calls should return it
    /// otherwise, because it belongs to reads.
    #[must_use]
    pub fn has_write_permit(&self) -> bool {
        self.writes.available_permits() > 0
    }

    /// Waits until another transaction may wait for row locks. Hold the permit until it has ended, and take no second one for it.
    /// [`Postgres::timed_commit`] and [`Store::begin`](crate::Store::begin) take a permit themselves.
    ///
    /// # Errors
    /// [`StoreError::Busy`] after `acquire_timeout`.
    pub async fn write_permit(&self) -> Result<OwnedSemaphorePermit, StoreError> {
        let started = self.clock.monotonic();
        let _wait = calls::begin(CallKind::Pool, "postgres-write");
        let permit = Arc::clone(&self.writes).acquire_owned();
        let permit = tokio::time::timeout(self.acquire_timeout, permit).await;
        let waited = self.clock.monotonic().saturating_sub(started);
        observe::pool_wait("postgres-write", waited);
        let busy = || StoreError::Busy("too many writes are waiting for locked rows");
        permit.ok().and_then(Result::ok).ok_or_else(busy)
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// The errors of [`Postgres::acquire`].
    pub async fn begin(&self) -> Result<sqlx::Transaction<'static, Pg>, StoreError> {
        let started = self.clock.monotonic();
        let begin = self.pool.begin();
        let transaction = self.timeouts.wait(begin, timeouts::timed_out).await;
        observe::pool_wait("postgres", self.clock.monotonic().saturating_sub(started));
        Ok(transaction?)
    }

    /// Commits a transaction.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the connection was lost or the server did not answer. After any other error nothing is
    /// stored.
    pub async fn commit(&self, transaction: sqlx::Transaction<'_, Pg>) -> Result<(), StoreError> {
        let _call = calls::begin(CallKind::Statement, "commit");
        let commit = transaction.commit();
        let committed = self.timeouts.wait(commit, timeouts::timed_out).await;
        committed.map_err(StoreError::of_commit)?;
        observe::committed();
        Ok(())
    }

    /// Runs a statement and records its duration under `name`.
    ///
    /// # Errors
    /// Errors of `run`, or of a lost connection if the server does not answer within its own timeouts.
    pub fn timed<T, E: From<sqlx::Error>>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<T, E>> {
        self.recorded(name, Box::pin(run), || timeouts::timed_out().into())
    }

    /// Like [`Postgres::timed`], for a statement that commits. It leaves some connections to reads, so `run` must not call
    /// `timed_commit` or [`Store::begin`](crate::Store::begin).
    ///
    /// # Errors
    /// Errors of `run`, [`StoreError::CommitUnknown`] if the server does not answer, or [`StoreError::Busy`] if too many writes
    /// wait.
    pub fn timed_commit<T, E: From<StoreError>>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Result<T, E>> {
        let lost = || StoreError::of_commit(timeouts::timed_out()).into();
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

    /// `run` is boxed, because each caller would contain a copy of its state. Nested futures could otherwise exceed the stack.
    async fn recorded<T, E, F: Future<Output = Result<T, E>>>(
        &self,
        name: &'static str,
        run: Pin<Box<F>>,
        lost: impl FnOnce() -> E,
    ) -> Result<T, E> {
        let started = self.clock.monotonic();
        let _call = calls::begin(CallKind::Statement, name);
        crate::delay::wait(name).await;
        let result = self.timeouts.wait(run, lost).await;
        observe::statement(
            name,
            self.clock.monotonic().saturating_sub(started),
            result.is_ok(),
        );
        result
    }
}

/// Number of concurrent writes. One connection belongs to the listener of the change feed, and a quarter is kept for reads.
fn most_writes(max_connections: u32) -> usize {
    let most = max_connections - max_connections / 4;
    most.saturating_sub(1).max(1) as usize
}

fn connect_options(config: &StoreConfig) -> Result<PgConnectOptions, StoreError> {
    let options: PgConnectOptions = config
        .url
        .parse()
        .map_err(|error: sqlx::Error| StoreError::Config(error.to_string()))?;
    let options = options.application_name("stanchion");
    if config.pooler {
        // A pooler rejects unknown settings, and the next transaction can have another server connection.
        return Ok(options.extra_float_digits(None).statement_cache_capacity(0));
    }
    let [statement, lock, idle] = server_timeouts(config);
    Ok(options.statement_cache_capacity(256).options([
        ("statement_timeout", statement),
        ("lock_timeout", lock),
        ("idle_in_transaction_session_timeout", idle),
        ("timezone", "UTC".to_owned()),
        // Statements take milliseconds, so that parallel workers and JIT compilation would cost more than they save.
        ("max_parallel_workers_per_gather", "0".to_owned()),
        ("jit", "off".to_owned()),
    ]))
}

/// Timeouts of the server for a statement, a lock and an idle transaction, in milliseconds.
fn server_timeouts(config: &StoreConfig) -> [String; 3] {
    [
        config.statement_timeout,
        config.lock_timeout.min(config.acquire_timeout),
        config.idle_transaction_timeout,
    ]
    .map(|limit| limit.as_millis().to_string())
}

fn begin_pooled(config: &StoreConfig) -> String {
    let [statement, lock, idle] = server_timeouts(config);
    BEGIN_POOLED
        .replace("{statement_timeout}", &statement)
        .replace("{lock_timeout}", &lock)
        .replace("{idle_timeout}", &idle)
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

fn listening(config: &StoreConfig) -> Result<Option<sqlx::PgPool>, StoreError> {
    let Some(direct) = direct(config) else {
        return Ok(None);
    };
    let pool = PgPoolOptions::new().max_connections(1);
    Ok(Some(pool.connect_lazy_with(connect_options(&direct)?)))
}
