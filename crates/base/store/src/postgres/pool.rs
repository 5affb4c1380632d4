//! The shared and the reserved connections, and the wait for one of them.

use std::ops::DerefMut;
use std::sync::Arc;
use std::time::Duration;

use deadpool::managed::PoolError;
use futures_util::future::{BoxFuture, join_all, select_ok};
use stanchion_kernel::Clock;
use stanchion_kernel::breaker::BreakerConfig;
use stanchion_kernel::calls::{self, CallKind};

use super::hosts::Hosts;
use super::manager::{Connections, Lease, Manager};
use super::reachability::Reachability;
use super::request::{Kind, Request};
use super::wire::Wire;
use super::{Connection, Executor, PgError, Pipeline, Responses, ServerState, durability, options};
use crate::{Reserved, StoreConfig, StoreError};

/// Time after which reserved work also waits for its other pool, because another caller may have
/// taken the free connection.
const LONG_WAIT: Duration = Duration::from_millis(100);
/// Time for the network, in addition to the server's timeouts.
const NETWORK: Duration = Duration::from_secs(1);

pub(super) const EXHAUSTED: StoreError = StoreError::Busy("no database connection is available");

/// Connections to the server. Reads can run on the pool itself, as in
/// `query.fetch_all(postgres.pool())`.
#[derive(Clone)]
pub struct Pool {
    shared: Arc<Shared>,
    pub(super) reserved: Option<Reserved>,
    pub(super) is_for_writes: bool,
}

struct Shared {
    connections: Connections,
    /// One connection for each kind of [`Reserved`] work.
    reserves: [Connections; Reserved::COUNT],
    reachability: Reachability,
    begin: Arc<Request>,
    commit: Vec<Arc<Request>>,
    is_pooled: bool,
    /// Behind a pooler: the hosts for notifications; `None` if only the pooler is known.
    listening: Option<Hosts>,
    acquire_timeout: Duration,
    statement_timeout: Duration,
}

impl std::fmt::Debug for Pool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Pool").field(&self.own().status()).finish()
    }
}

impl Pool {
    pub(super) fn new(
        config: &StoreConfig,
        hosts: Hosts,
        listening: Option<Hosts>,
        clock: &Clock,
    ) -> Self {
        let breaker = BreakerConfig::for_timeout(config.acquire_timeout);
        let breaker = stanchion_kernel::observe::breaker("database", breaker, clock);
        let manager = Manager::new(&hosts, config.pooler, clock);
        let mut commit = Vec::new();
        if config.pooler {
            commit.push(durability::for_transaction());
        }
        commit.push(Request::new(Kind::Commit, "COMMIT").into());
        let shared = Shared {
            connections: manager.pool(config.max_connections.max(2)),
            reserves: std::array::from_fn(|_| manager.pool(1)),
            reachability: Reachability::watch(hosts, breaker, move |host| {
                tracing::warn!(host = host.name, "the database has a new primary");
                manager.move_to(host);
            }),
            begin: Request::new(Kind::Begin, options::begin(config)).into(),
            commit,
            is_pooled: config.pooler,
            listening,
            acquire_timeout: config.acquire_timeout,
            statement_timeout: config.statement_timeout,
        };
        Self {
            shared: Arc::new(shared),
            reserved: None,
            is_for_writes: false,
        }
    }

    /// Returns the pool for a single statement that writes. Convert its error with
    /// [`StoreError::of_commit`].
    ///
    /// Behind a pooler, this first waits until the pooler has assigned a server connection, which
    /// costs a round trip, and only then sends the statement. During an outage it would otherwise
    /// stay in the pooler's queue, and could run long after its caller has given up.
    pub fn for_writes(&self) -> Self {
        Self {
            is_for_writes: true,
            ..self.clone()
        }
    }

    /// Number of open connections. For a handle with a [reserved](crate::Reserved) connection, only
    /// that connection is counted, and otherwise only the shared ones.
    pub fn size(&self) -> u32 {
        self.own().status().size as u32
    }

    /// Number of open connections that are not in use, counted like [`Pool::size`].
    pub fn num_idle(&self) -> usize {
        self.own().status().available
    }

    fn own(&self) -> &Connections {
        match self.reserved {
            Some(work) => &self.shared.reserves[work as usize],
            None => &self.shared.connections,
        }
    }

    pub(crate) fn is_pooled(&self) -> bool {
        self.shared.is_pooled
    }

    pub(super) fn manager(&self) -> &Manager {
        self.own().manager()
    }

    pub(super) fn clock(&self) -> &Clock {
        self.manager().clock()
    }

    /// The server's state at the last check. Connections that are in use are checked every second.
    pub(crate) fn server_state(&self) -> ServerState {
        self.manager().server_state()
    }

    /// A number that grows whenever any caller uses a read-only server.
    pub(crate) fn read_only_uses(&self) -> u64 {
        self.manager().read_only_uses()
    }

    /// The longest wait for a response. It exceeds the server's timeouts, so it applies only if the
    /// server is silent.
    pub(super) fn response_timeout(&self) -> Duration {
        self.shared.statement_timeout + self.shared.acquire_timeout + NETWORK
    }

    pub(super) fn begin_request(&self) -> Arc<Request> {
        Arc::clone(&self.shared.begin)
    }

    /// The requests that end a transaction's last pipeline.
    pub(super) fn commit_requests(&self) -> &[Arc<Request>] {
        &self.shared.commit
    }

    pub(super) async fn acquire(&self) -> Result<Connection, PgError> {
        let take = match self.reserved {
            Some(_) => Box::pin(self.own_or_shared()),
            None => self.take_from(&self.shared.connections),
        };
        let wire = self.wait(take, !self.is_pooled()).await;
        Ok(Connection {
            wire: wire.map_err(PgError::unsent)?,
            pool: self.clone(),
            timeout: self.response_timeout(),
        })
    }

    /// Waits for a connection, unless the server is unreachable. `reaches_server` is false for a
    /// connection to a pooler.
    pub(super) async fn wait<T>(
        &self,
        connect: BoxFuture<'_, Result<T, PgError>>,
        reaches_server: bool,
    ) -> Result<T, PgError> {
        let _wait = calls::begin(CallKind::Pool, "postgres");
        let reachability = &self.shared.reachability;
        match self.reserved {
            // The breaker also opens if other work exhausts the shared pool.
            Some(_) => reachability.without_breaker(connect).await,
            None => reachability.or_unreachable(connect, reaches_server).await,
        }
    }

    /// Takes the own connection, or a shared one while that is busy, is being opened, or is being
    /// checked after a pause.
    async fn own_or_shared(&self) -> Result<Lease, PgError> {
        let shared = &self.shared.connections;
        let (first, second) = if has_spare(self.own()) {
            (self.own(), shared)
        } else {
            (shared, self.own())
        };
        let prefers_first = has_spare(first);
        let mut from_first = self.take_from(first);
        if prefers_first {
            let head_start = if second.status().available > 0 {
                Duration::ZERO
            } else {
                LONG_WAIT
            };
            match tokio::time::timeout(head_start, &mut from_first).await {
                Ok(Ok(lease)) => return Ok(lease),
                Ok(Err(_)) => return self.take_from(second).await,
                Err(_elapsed) => {}
            }
        }
        let (lease, slower) = select_ok([from_first, self.take_from(second)]).await?;
        // Dropping the slower attempt would close its connection. With a distant server, each
        // caller would then open one in vain.
        if prefers_first {
            tokio::spawn(join_all(slower));
        }
        Ok(lease)
    }

    fn take_from(&self, pool: &Connections) -> BoxFuture<'static, Result<Lease, PgError>> {
        let pool = pool.clone();
        let timeout = self.shared.acquire_timeout;
        Box::pin(async move {
            match tokio::time::timeout(timeout, pool.get()).await {
                Ok(Ok(lease)) => Ok(lease),
                Ok(Err(PoolError::Backend(failure))) => Err(failure),
                _ => Err(EXHAUSTED.into()),
            }
        })
    }

    /// Takes a connection for notifications; `None` if there can be none behind a pooler.
    pub(crate) async fn listener(
        &self,
    ) -> Result<Option<impl DerefMut<Target = Wire> + use<>>, PgError> {
        let connections = match self.shared.listening.clone() {
            _ if !self.is_pooled() => self.shared.connections.clone(),
            None => return Ok(None),
            Some(mut hosts) => {
                hosts.select().await?;
                Manager::new(&hosts, false, self.clock()).pool(1)
            }
        };
        let mut wire = self.wait(self.take_from(&connections), true).await?;
        wire.retire();
        Ok(Some(wire))
    }
}

fn has_spare(pool: &Connections) -> bool {
    let status = pool.status();
    status.size + status.waiting < status.max_size + status.available
}

impl Executor for &Pool {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move { self.acquire().await?.send(pipeline).await })
    }
}

impl Executor for Pool {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move { self.acquire().await?.send(pipeline).await })
    }
}
