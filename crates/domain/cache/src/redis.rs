//! The connection to Redis. It is replaced in the background, so that no caller waits for a server
//! that is down.

mod settings;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{Cmd, ErrorKind, FromRedisValue, RedisError, RedisResult, ServerErrorKind};
use stanchion_kernel::Clock;
use stanchion_kernel::breaker::{Breaker, BreakerConfig};
use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::observe::{Dependency, breaker};
use stanchion_redis::{
    ClusterClient, ClusterConnection, Connector, InvalidAddress, RedisAddress, Timeouts,
};
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::timeout;

/// Label in metrics.
const DEPENDENCY: &str = "redis-cache";
/// Timeout for a new connection.
const CONNECT_WITHIN: Duration = Duration::from_secs(2);
/// Time without Redis after a failure.
const PAUSE: Duration = Duration::from_secs(1);
/// Attempts for a command while slots of a cluster move to another node.
const RETRIES: u32 = 2;
/// Largest value in bytes.
const MAX_BYTES: usize = 4 << 20;

/// Settings of a [`Redis`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RedisConfig {
    /// Address of the Redis server, the Sentinels or the cluster.
    pub place: RedisAddress,
    /// Prefix of all keys.
    pub prefix: String,
    /// Identifies the format of the values. Servers share values only if they have the same format,
    /// so change it whenever the encoding changes.
    pub format: String,
    /// Timeout for a response. After a timeout, Redis is bypassed for one second.
    pub reply_within: Duration,
}

/// Connection to Redis for the values that servers share. Cheap to clone.
///
/// A Redis error counts as a cache miss, so the value is loaded from the database.
#[derive(Clone)]
pub struct Redis(Arc<Inner>);

struct Inner {
    config: RedisConfig,
    /// `None` while there is no connection.
    connection: watch::Sender<Option<Connection>>,
    connecting: AbortHandle,
    breaker: Breaker,
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.connecting.abort();
    }
}

impl fmt::Debug for Redis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Redis").field(&self.0.config.place).finish()
    }
}

impl Redis {
    /// Starts to connect in the background. It must be called in a Tokio runtime.
    ///
    /// # Errors
    /// If an address is invalid.
    pub fn new(config: RedisConfig) -> Result<Self, InvalidAddress> {
        let route = Route::new(&config)?;
        let connection = watch::Sender::new(None);
        let connecting = tokio::spawn(stay_connected(route, connection.clone()));
        let mut settings = BreakerConfig::for_timeout(config.reply_within);
        // The database replaces Redis, so that a long pause costs little.
        settings.open_time.cap = PAUSE;
        Ok(Self(Arc::new(Inner {
            breaker: breaker(DEPENDENCY, settings, &Clock::system()),
            config,
            connection,
            connecting: connecting.abort_handle(),
        })))
    }

    /// Checks that Redis can be reached, and returns a warning for each of its settings that is
    /// unsuitable for a cache.
    ///
    /// # Errors
    /// If Redis cannot be used.
    pub async fn check(config: &RedisConfig) -> Result<Vec<String>, RedisError> {
        let mut route = Route::new(config).map_err(|error| {
            (
                ErrorKind::InvalidClientConfig,
                "not usable",
                error.to_string(),
            )
        })?;
        let mut connection = route.connect().await?;
        Ok(settings::remarks(&settings::read(&mut connection).await))
    }

    pub(crate) fn prefix(&self) -> &str {
        &self.0.config.prefix
    }

    pub(crate) fn format(&self) -> &str {
        &self.0.config.format
    }

    /// Reads a value. It is empty if the key is missing. `None` if Redis is unavailable.
    pub(crate) async fn get(&self, key: &str) -> Option<Vec<u8>> {
        self.run(&get(key)).await
    }

    /// Stores a value, if Redis is available.
    pub(crate) async fn set(&self, key: &str, value: Vec<u8>, ttl: Duration) {
        let ttl = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX).max(1);
        if value.len() <= MAX_BYTES {
            let mut set = redis::cmd("SET");
            set.arg(key).arg(value).arg("PX").arg(ttl);
            let _stored: Option<()> = self.run(&set).await;
        }
    }

    async fn run<T: FromRedisValue>(&self, command: &Cmd) -> Option<T> {
        let permit = self.0.breaker.acquire().ok()?;
        let _call = calls::begin(CallKind::Dependency, "cache in Redis");
        let response = self.send(command).await;
        permit.finish(self.0.connection.borrow().is_some());
        response
    }

    async fn send<T: FromRedisValue>(&self, command: &Cmd) -> Option<T> {
        let mut connection = self.0.connection.borrow().clone()?;
        let response = connection.run(command);
        match timeout(self.0.config.reply_within, response).await {
            Ok(Ok(response)) => Some(response),
            Ok(Err(error)) if is_of_command(&error) => {
                tracing::debug!(%error, "Redis rejected a cache command");
                None
            }
            Ok(Err(_)) | Err(_) => {
                self.0.connection.send_replace(None);
                None
            }
        }
    }
}

/// Reads a value with a bounded size. A longer value is cut off, and its check then fails.
fn get(key: &str) -> Cmd {
    let mut get = redis::cmd("GETRANGE");
    get.arg(key).arg(0).arg(MAX_BYTES - 1);
    get
}

/// Whether an error concerns only this command, for example because the memory of Redis is full.
fn is_of_command(error: &RedisError) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Extension
            | ErrorKind::Server(ServerErrorKind::ResponseError | ServerErrorKind::NoPerm)
    )
}

/// Replaces a failed connection. Each change of the state is logged once.
async fn stay_connected(mut route: Route, connection: watch::Sender<Option<Connection>>) {
    let redis = Dependency::new(DEPENDENCY);
    let mut failed = connection.subscribe();
    loop {
        match route.connect().await {
            Ok(connected) => {
                redis.record(Ok(()));
                connection.send_replace(Some(connected));
                if failed.wait_for(Option::is_none).await.is_err() {
                    return;
                }
            }
            Err(error) => redis.record(Err(&error)),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

struct Route {
    servers: Servers,
    /// Command that shows whether Redis can be used.
    probe: Cmd,
}

enum Servers {
    Primary(Box<Connector>),
    Cluster(Box<ClusterClient>),
}

impl Route {
    fn new(config: &RedisConfig) -> Result<Self, InvalidAddress> {
        let timeouts = Timeouts {
            connect: CONNECT_WITHIN,
            reply: config.reply_within,
        };
        let servers = match &config.place {
            RedisAddress::Cluster { urls } => {
                Servers::Cluster(Box::new(ClusterClient::new(urls, timeouts, RETRIES)?))
            }
            place => Servers::Primary(Box::new(Connector::new(place, timeouts)?)),
        };
        let probe = get(&format!("{}:", config.prefix));
        Ok(Self { servers, probe })
    }

    /// Connects, and reads a key, because a server can accept connections without responding.
    async fn connect(&mut self) -> RedisResult<Connection> {
        let connect = async {
            let mut connection = match &mut self.servers {
                Servers::Primary(connector) => Connection::Primary(connector.connect().await?),
                Servers::Cluster(client) => Connection::Cluster(client.connect().await?),
            };
            connection.refuse_single_node().await?;
            let _missing: Vec<u8> = connection.run(&self.probe).await?;
            RedisResult::Ok(connection)
        };
        let connected = timeout(CONNECT_WITHIN, connect).await;
        connected.unwrap_or_else(|_| Err((ErrorKind::Io, "no response in time").into()))
    }
}

#[derive(Clone)]
enum Connection {
    Primary(MultiplexedConnection),
    Cluster(ClusterConnection),
}

impl Connection {
    /// Returns an error if this is a connection to one node of a cluster, which has only a part of
    /// the keys.
    async fn refuse_single_node(&mut self) -> RedisResult<()> {
        let mut command = redis::cmd("CLUSTER");
        command.arg("INFO");
        // A server without a cluster rejects the command.
        let is_node =
            matches!(self, Self::Primary(_)) && self.run::<String>(&command).await.is_ok();
        if is_node {
            let reason = "the server is a Redis Cluster node, but the cache is configured for a single server";
            return Err((ErrorKind::InvalidClientConfig, reason).into());
        }
        Ok(())
    }

    async fn run<T: FromRedisValue>(&mut self, command: &Cmd) -> RedisResult<T> {
        match self {
            Self::Primary(connection) => command.query_async(connection).await,
            Self::Cluster(connection) => command.query_async(connection).await,
        }
    }
}
