//! PostgreSQL connection pool.

mod connection;
mod hosts;
mod pool;
mod pooler;
mod reachability;
mod server_state;
mod time;
mod timeouts;
mod url;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{Executor as _, PgPool, Postgres as Pg};
use stanchion_kernel::Clock;
use stanchion_kernel::breaker::BreakerConfig;
use stanchion_kernel::calls::{self, CallKind};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::Unreachable;
use crate::feed::LastLog;
use crate::{Reserved, StoreConfig, StoreError, observe};
use hosts::Hosts;
use reachability::Reachability;
use timeouts::Timeouts;

pub use self::time::StoredTime;
pub use connection::Connection;
pub use pool::Pool;
pub(crate) use server_state::ServerState;

/// A PostgreSQL database.
#[derive(Clone, Debug)]
pub struct Postgres {
    pool: Pool,
    pub(crate) clock: Clock,
    pub(crate) last_log: LastLog,
    timeouts: Arc<Timeouts>,
    /// A permit for each write that may run. There are fewer than connections, because writes can wait for row locks.
    writes: Arc<Semaphore>,
    /// A pool of one connection, and a permit for a write on it, for each kind of [`Reserved`] work.
    reserves: Arc<[(PgPool, Arc<Semaphore>); Reserved::COUNT]>,
    reserved: Option<Reserved>,
    acquire_timeout: Duration,
}

/// Number of prepared statements on each connection.
const CACHED_STATEMENTS: usize = 256;
const CHECK_CLIENT: &str = include_str!("postgres/check_client.sql");
const BEGIN_POOLED: &str = include_str!("postgres/begin_pooled.sql");

impl Postgres {
    /// Connects to a server.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, a version before 15 or another encoding than UTF-8, [`StoreError::Unavailable`] if
    /// the server cannot be reached.
    pub async fn open(config: &StoreConfig, clock: &Clock) -> Result<Self, StoreError> {
        let mut hosts = hosts(config)?;
        let listening = direct(config).as_ref().map(self::hosts).transpose()?;
        hosts.select_at_start().await?;
        let tracks = config.pooler && pooler::probe(hosts.current(), config.acquire_timeout).await;
        if tracks {
            for options in &mut hosts.all {
                *options = options.clone().statement_cache_capacity(CACHED_STATEMENTS);
            }
        }
        let breaker = BreakerConfig::for_timeout(config.acquire_timeout);
        let breaker = stanchion_kernel::observe::breaker("database", breaker, clock);
        let timeouts = Timeouts::new(config, clock);
        let pool_of = |size| connections(config, size, &hosts, &timeouts, tracks);
        let reserve = |_| (pool_of(1), Arc::new(Semaphore::new(1)));
        let reserves: Arc<[_; Reserved::COUNT]> = Arc::new(std::array::from_fn(reserve));
        let connections = pool_of(config.max_connections.max(2));
        let pool = connections.clone();
        let others = Arc::clone(&reserves);
        let checks = timeouts.clone();
        let reachability = Reachability::watch(hosts, breaker, move |options| {
            tracing::warn!(
                host = hosts::name(&options),
                "the database has a new primary"
            );
            for pool in others.iter().map(|(pool, _)| pool).chain([&pool]) {
                pool.set_connect_options(options.clone());
            }
            checks.retire_connections();
        });
        let pool = if config.pooler {
            Pool::pooled(connections, reachability, begin_pooled(config), listening)
        } else {
            Pool::direct(connections, reachability)
        };
        Ok(Self {
            pool,
            clock: clock.clone(),
            last_log: LastLog::default(),
            timeouts: Arc::new(timeouts),
            writes: Arc::new(Semaphore::new(max_writes(config.max_connections))),
            reserves,
            reserved: None,
            acquire_timeout: config.acquire_timeout,
        })
    }

    /// Returns the same database for work with a connection and a write permit of its own.
    pub fn reserved(&self, work: Reserved) -> Self {
        let mut reserved = self.clone();
        reserved.pool.own = Some(self.reserves[work as usize].0.clone());
        reserved.reserved = Some(work);
        reserved
    }

    /// The pool, for statements without a transaction.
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

    /// Updates `stanchion_db_round_trip_seconds`, and `stanchion_db_lock_waiters` if the role may read `pg_stat_activity`.
    pub async fn probe(&self) -> Result<(), StoreError> {
        let mut connection = self.acquire().await?;
        let probe = async {
            let started = self.clock.monotonic();
            sqlx::raw_sql("SELECT 1").execute(&mut *connection).await?;
            metrics::gauge!("stanchion_db_round_trip_seconds")
                .set(self.clock.monotonic().saturating_sub(started));
            let waiters = sqlx::query_scalar(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
            );
            let waiters = waiters.persistent(false).fetch_one(&mut *connection);
            match waiters.await.map(|waiters: i64| waiters as f64) {
                Ok(waiters) => metrics::gauge!("stanchion_db_lock_waiters").set(waiters),
                Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some("42501") => {}
                Err(error) => return Err(error),
            }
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

    /// The server's state at the last check. Connections that are in use are checked every second.
    pub(crate) fn server_state(&self) -> ServerState {
        *self.timeouts.server.borrow()
    }

    /// Whether the pool has a free connection. Callers that keep a connection between calls should return it if there is none.
    pub fn has_spare(&self) -> bool {
        self.pool.has_spare()
    }

    /// Whether a write can begin without waiting for a permit. Callers that keep a connection between calls should return it
    /// otherwise, because it belongs to reads.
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
        let shared = Arc::clone(&self.writes).acquire_owned();
        let own = self
            .reserved
            .map(|work| Arc::clone(&self.reserves[work as usize].1));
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

    /// Begins a transaction.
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
    /// [`StoreError::CommitUnknown`] if the connection was lost or the server did not respond. After any other error nothing is
    /// stored.
    pub async fn commit(&self, transaction: sqlx::Transaction<'_, Pg>) -> Result<(), StoreError> {
        self.await_commit(transaction.commit()).await
    }

    /// Commits a transaction, and begins the next one in the same round trip. Behind a pooler there is no next one, because it would keep
    /// a server connection from other clients.
    ///
    /// # Errors
    /// As for [`Postgres::commit`].
    pub async fn commit_and_chain(
        &self,
        mut transaction: sqlx::Transaction<'static, Pg>,
    ) -> Result<Option<sqlx::Transaction<'static, Pg>>, StoreError> {
        if self.pool.is_pooled() {
            return self.commit(transaction).await.map(|()| None);
        }
        let commit = transaction.execute("COMMIT AND CHAIN");
        self.await_commit(commit).await?;
        Ok(Some(transaction))
    }

    async fn await_commit<T>(
        &self,
        commit: impl Future<Output = Result<T, sqlx::Error>>,
    ) -> Result<(), StoreError> {
        let _call = calls::begin(CallKind::Statement, "commit");
        let committed = self.timeouts.wait(commit, timeouts::timed_out).await;
        committed.map_err(StoreError::of_commit)?;
        observe::committed();
        Ok(())
    }

    /// Runs a statement and records its duration under `name`.
    ///
    /// # Errors
    /// Errors of `run`, or of a lost connection if the server does not respond within its own timeouts.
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
    /// Errors of `run`, [`StoreError::CommitUnknown`] if the server does not respond, or [`StoreError::Busy`] if too many writes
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
fn max_writes(max_connections: u32) -> usize {
    let writes = max_connections - max_connections / 4;
    writes.saturating_sub(1).max(1) as usize
}

/// With `tracks`, each connection relies on a pooler that tracks prepared statements.
fn connections(
    config: &StoreConfig,
    size: u32,
    hosts: &Hosts,
    timeouts: &Timeouts,
    tracks: bool,
) -> PgPool {
    let lent = timeouts.clone();
    let returned = timeouts.clone();
    let server = timeouts.server.clone();
    let needs_writable = hosts.needs_writable;
    let is_direct = !config.pooler;
    PgPoolOptions::new()
        .max_connections(size)
        .acquire_timeout(config.acquire_timeout)
        .test_before_acquire(false)
        .after_connect(move |connection, _| {
            let server = server.clone();
            Box::pin(async move {
                // A pooler accepts connections without its server, so a statement could wait.
                if is_direct || needs_writable {
                    let state = ServerState::read(connection).await?;
                    if needs_writable && state.is_read_only {
                        return Err(Unreachable("the server is read-only".into()).into());
                    }
                    server.send_replace(state);
                }
                if tracks && !pooler::tracks_statements(connection).await? {
                    let reason =
                        "the pooler no longer tracks prepared statements; restart this process";
                    return Err(Unreachable(reason.into()).into());
                }
                if is_direct {
                    let _unsupported_on_windows = connection.execute(CHECK_CLIENT).await;
                }
                Ok(())
            })
        })
        .before_acquire(move |connection, meta| {
            let timeouts = lent.clone();
            Box::pin(async move { timeouts.lends(connection, meta).await })
        })
        .after_release(move |connection, meta| {
            let timeouts = returned.clone();
            Box::pin(async move { timeouts.accepts(connection, meta.age).await })
        })
        .connect_lazy_with(hosts.current())
}

fn hosts(config: &StoreConfig) -> Result<Hosts, StoreError> {
    let mut hosts = url::parse(&config.url)?;
    for options in &mut hosts.all {
        *options = with_settings(options.clone(), config)?;
    }
    Ok(hosts)
}

fn with_settings(
    mut options: PgConnectOptions,
    config: &StoreConfig,
) -> Result<PgConnectOptions, StoreError> {
    if options.get_application_name().is_none() {
        options = options.application_name("stanchion");
    }
    let [statement, lock, idle] = server_timeouts(config);
    let settings = [
        ("statement_timeout", statement),
        ("lock_timeout", lock),
        ("idle_in_transaction_session_timeout", idle),
        ("timezone", "UTC".to_owned()),
        // Statements take milliseconds, so that parallel workers and JIT compilation would cost more than they save.
        ("max_parallel_workers_per_gather", "0".to_owned()),
        ("jit", "off".to_owned()),
        // Every statement has an index. A prepared one keeps its plan, which must not depend on the table being small at that time.
        ("enable_seqscan", "off".to_owned()),
    ];
    // PostgreSQL accepts `-c name=`, `-cname=` and `--name=`, with `-` for `_`.
    let given = options
        .get_options()
        .unwrap_or_default()
        .to_lowercase()
        .replace('-', "_");
    for (name, _) in &settings {
        if [" ", "_c", "__"]
            .iter()
            .any(|start| given.contains(&format!("{start}{name}=")))
        {
            let reason = format!("Stanchion sets `{name}`: remove it from `options` or PGOPTIONS");
            return Err(StoreError::Config(reason));
        }
    }
    if config.pooler {
        // A pooler rejects unknown settings, and the next transaction can have another server connection. Without a cache, statements
        // have no names.
        return Ok(options.extra_float_digits(None).statement_cache_capacity(0));
    }
    Ok(options
        .statement_cache_capacity(CACHED_STATEMENTS)
        .options(settings))
}

impl StoreConfig {
    /// Connects to each host of PostgreSQL in `url` and `direct_url`, and describes whether it is encrypted and verified.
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
