//! Opens, checks and replaces the connections of the pools.
//!
//! A server can disappear without closing its connections, and TCP alone would wait for about 15
//! minutes. So a connection is checked after a pause. The same checks replace read-only
//! connections, which would stay on the previous primary after a switchover.

use std::error::Error as _;
use std::io;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use deadpool::managed::{self, Metrics, Object, QueueMode, RecycleError, RecycleResult};
use stanchion_kernel::Clock;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_postgres::error::SqlState;

use super::hosts::Hosts;
use super::options::Options;
use super::wire::Wire;
use super::{Executor as _, PgError, Pipeline, ServerState, durability, pooler, script};

/// Timeout for the check of a connection, and for the rest of an abandoned pipeline.
const PING: Duration = Duration::from_secs(1);
/// Idle time after which a connection is checked before its next use.
const PING_AFTER: Duration = Duration::from_secs(1);
/// Idle time after which a connection is closed.
const MAX_IDLE: Duration = Duration::from_mins(10);
/// Lifetime of a connection, because the caches of its server process only grow.
const LIFETIME: Duration = Duration::from_mins(30);
/// Lifetime of a read-only connection. A command that reads a standby must not reconnect for each
/// statement.
const READ_ONLY_LIFETIME: Duration = Duration::from_secs(1);
/// Time after a read-only connection during which all connections are checked before they return to
/// the pool.
const CHECK_PERIOD: Duration = Duration::from_mins(1);
/// The first and the longest pause between attempts to connect.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(1);

const CHECK_CLIENT: &str = include_str!("check_client.sql");

pub(super) type Connections = managed::Pool<Manager, Lease>;

/// The state that all pools of a database share. Cheap to clone.
#[derive(Clone)]
pub(super) struct Manager(Arc<Inner>);

struct Inner {
    clock: Clock,
    host: watch::Sender<Arc<Options>>,
    needs_writable: bool,
    is_pooled: bool,
    /// The second until which all connections are checked.
    check_until: AtomicU64,
    /// Last second in which a connection was checked as a sample.
    sampled: AtomicU64,
    /// Result of the last check.
    server: watch::Sender<ServerState>,
    /// Number of times that a read-only server was used. During a failover, a pool can have
    /// connections to both kinds of servers.
    read_only_uses: AtomicU64,
}

pub(super) struct Managed {
    wire: Box<Wire>,
    manager: Manager,
    host: Arc<Options>,
    opened_at: Duration,
    returned_at: Duration,
    /// Result of this connection's last check.
    is_read_only: bool,
}

/// A connection that returns to its pool when it is dropped, but never with a due response or an
/// open transaction.
pub(super) struct Lease(Option<Object<Manager>>);

impl Manager {
    pub(super) fn new(hosts: &Hosts, is_pooled: bool, clock: &Clock) -> Self {
        Self(Arc::new(Inner {
            clock: clock.clone(),
            host: watch::Sender::new(Arc::new(hosts.current())),
            needs_writable: hosts.needs_writable,
            is_pooled,
            check_until: AtomicU64::new(0),
            sampled: AtomicU64::new(u64::MAX),
            server: watch::Sender::default(),
            read_only_uses: AtomicU64::new(0),
        }))
    }

    /// Creates a pool. It lends the connection that was used last, whose server process has the
    /// warmest caches.
    pub(super) fn pool(&self, size: u32) -> Connections {
        let pool = Connections::builder(self.clone())
            .max_size(size as usize)
            .queue_mode(QueueMode::Lifo)
            .build()
            .expect("a pool without timeouts needs no runtime");
        let weak = pool.weak();
        tokio::spawn(async move {
            while let Some(pool) = weak.upgrade() {
                pool.retain(|connection, _| connection.idle_time() < MAX_IDLE);
                drop(pool);
                tokio::time::sleep(MAX_IDLE / 10).await;
            }
        });
        pool
    }

    /// Ends the use of all open connections, because another host has become the primary.
    pub(super) fn move_to(&self, host: Options) {
        self.0.host.send_replace(Arc::new(host));
    }

    pub(super) fn server_state(&self) -> ServerState {
        *self.0.server.borrow()
    }

    /// Records the result of a check.
    fn record(&self, server: ServerState) {
        self.0.server.send_replace(server);
        if server.is_read_only {
            let until = self.0.clock.monotonic() + CHECK_PERIOD;
            self.0.check_until.store(until.as_secs(), Ordering::Relaxed);
        }
    }

    pub(super) fn count_read_only_use(&self) {
        self.0.read_only_uses.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn read_only_uses(&self) -> u64 {
        self.0.read_only_uses.load(Ordering::Relaxed)
    }

    pub(super) fn clock(&self) -> &Clock {
        &self.0.clock
    }

    /// Reads the server's state. In the same round trip, a direct connection gets its value of
    /// `synchronous_commit`.
    async fn refresh(&self, wire: &mut Wire) -> Result<ServerState, PgError> {
        let mut pipeline = Pipeline::new();
        if !self.0.is_pooled {
            pipeline.add(durability::for_session());
        }
        let state = pipeline.add(ServerState::query());
        Ok(wire.send(pipeline).await?.one(state)?)
    }

    /// Returns whether the server is known to be read-only.
    async fn set_up(&self, wire: &mut Wire, host: &Options) -> Result<bool, PgError> {
        let mut is_read_only = false;
        // A pooler accepts connections without its server, so a statement could wait.
        if !self.0.is_pooled || self.0.needs_writable {
            let state = self.refresh(wire).await?;
            if self.0.needs_writable && state.is_read_only {
                return Err(PgError::lost("the server is read-only"));
            }
            self.record(state);
            is_read_only = state.is_read_only;
        }
        if !self.0.is_pooled {
            let _unsupported_on_windows = script(CHECK_CLIENT).execute(wire).await;
        } else if host.keeps_statements && !pooler::tracks_statements(wire).await? {
            let reason = "the pooler no longer tracks prepared statements; restart this process";
            return Err(PgError::lost(reason));
        }
        Ok(is_read_only)
    }

    /// Whether a returning connection is checked. One in each second is, because those of a busy
    /// pool are never idle.
    fn wants_check(&self) -> bool {
        let second = self.0.clock.monotonic().as_secs();
        self.0.sampled.swap(second, Ordering::Relaxed) != second
            || second < self.0.check_until.load(Ordering::Relaxed)
    }
}

impl managed::Manager for Manager {
    type Type = Managed;
    type Error = PgError;

    /// Keeps trying while the server starts or is full, until the caller's timeout.
    async fn create(&self) -> Result<Managed, PgError> {
        let mut pause = FIRST_PAUSE;
        loop {
            let host = Arc::clone(&self.0.host.borrow());
            let connect = Wire::connect(&host, host.tls()?);
            let connect_timeout = host.connect_timeout.unwrap_or(Duration::MAX);
            let Ok(connected) = tokio::time::timeout(connect_timeout, connect).await else {
                continue;
            };
            match connected.map(Box::new) {
                Ok(mut wire) => match self.set_up(&mut wire, &host).await {
                    Ok(is_read_only) => {
                        let now = self.0.clock.monotonic();
                        return Ok(Managed {
                            wire,
                            manager: self.clone(),
                            host,
                            opened_at: now,
                            returned_at: now,
                            is_read_only,
                        });
                    }
                    Err(error) => tracing::warn!(%error, "cannot use a new database connection"),
                },
                Err(error) if is_temporary(&error) => {}
                Err(error) => return Err(PgError::of_driver(&error)),
            }
            tokio::time::sleep(pause).await;
            pause = MAX_PAUSE.min(pause * 2);
        }
    }

    async fn recycle(&self, connection: &mut Managed, _: &Metrics) -> RecycleResult<PgError> {
        let is_current = Arc::ptr_eq(&connection.host, &self.0.host.borrow());
        let is_usable = is_current
            && connection.age() < LIFETIME
            && connection.wire.is_idle()
            && connection.wire.is_reusable()
            && (connection.idle_time() <= PING_AFTER || connection.check().await);
        if is_usable {
            Ok(())
        } else {
            Err(RecycleError::message("the connection is replaced"))
        }
    }
}

fn is_temporary(error: &tokio_postgres::Error) -> bool {
    let io = error
        .source()
        .and_then(|source| source.downcast_ref::<io::Error>());
    io.is_some_and(|io| io.kind() == io::ErrorKind::ConnectionRefused)
        || error.code() == Some(&SqlState::TOO_MANY_CONNECTIONS)
        || error.code() == Some(&SqlState::CANNOT_CONNECT_NOW)
}

impl Managed {
    fn now(&self) -> Duration {
        self.manager.clock().monotonic()
    }

    fn age(&self) -> Duration {
        self.now().saturating_sub(self.opened_at)
    }

    fn idle_time(&self) -> Duration {
        self.now().saturating_sub(self.returned_at)
    }

    /// Checks that the server responds, and returns whether the connection is kept.
    async fn check(&mut self) -> bool {
        let refresh = self.manager.refresh(&mut self.wire);
        let Ok(Ok(server)) = tokio::time::timeout(PING, refresh).await else {
            return false;
        };
        self.manager.record(server);
        self.is_read_only = server.is_read_only;
        !server.is_read_only || self.age() < READ_ONLY_LIFETIME
    }
}

impl From<Object<Manager>> for Lease {
    fn from(connection: Object<Manager>) -> Self {
        if connection.is_read_only {
            connection.manager.count_read_only_use();
        }
        Self(Some(connection))
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let Some(mut connection) = self.0.take() else {
            return;
        };
        let (true, Ok(runtime)) = (connection.wire.is_reusable(), Handle::try_current()) else {
            return drop(Object::take(connection));
        };
        connection.returned_at = connection.now();
        let wants_check = connection.manager.wants_check();
        if wants_check || !connection.wire.is_idle() {
            runtime.spawn(async move {
                let reset = tokio::time::timeout(PING, connection.wire.reset()).await;
                let is_kept =
                    matches!(reset, Ok(Ok(()))) && (!wants_check || connection.check().await);
                if !is_kept {
                    drop(Object::take(connection));
                }
            });
        }
    }
}

impl Deref for Lease {
    type Target = Wire;

    fn deref(&self) -> &Wire {
        &self.0.as_ref().expect("set until the end").wire
    }
}

impl DerefMut for Lease {
    fn deref_mut(&mut self) -> &mut Wire {
        &mut self.0.as_mut().expect("set until the end").wire
    }
}
