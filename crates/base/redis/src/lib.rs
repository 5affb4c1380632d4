#![doc = include_str!("../README.md")]

mod certificates;
mod cluster;

use std::fmt;
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::sentinel::{SentinelClient, SentinelClientBuilder, SentinelServerType};
use redis::{
    AsyncConnectionConfig, Client, ConnectionAddr, ConnectionInfo, ErrorKind,
    IntoConnectionInfo as _, RedisError, RedisResult, TlsMode,
};
use stanchion_kernel::settings::ServerUrl;

pub use self::certificates::RefusedCertificate;
pub use self::cluster::{ClusterClient, ClusterConnection, Node};

/// Address of Redis.
#[derive(Clone, PartialEq, Eq)]
pub enum RedisAddress {
    /// One server, `redis://user:password@host:port/db` or `rediss://…` for TLS.
    Single(String),
    /// The primary that Sentinels report.
    Sentinel {
        /// Addresses of the Sentinels.
        urls: Vec<String>,
        /// Name of the primary.
        name: String,
        /// User for the primary; default that of the first Sentinel's address.
        username: Option<String>,
        /// Password for the primary; default that of the first Sentinel's address.
        password: Option<String>,
    },
    /// A cluster. User and password of the first address are used for all nodes.
    Cluster {
        /// Addresses of some nodes.
        urls: Vec<String>,
    },
}

impl RedisAddress {
    /// Returns the address for the keys of a configuration: the nodes of a cluster, the Sentinels
    /// of a named primary, or one server.
    pub fn new(urls: &[ServerUrl], sentinel: Option<&str>, is_cluster: bool) -> Self {
        let mut urls: Vec<String> = urls.iter().map(|url| url.reveal().to_owned()).collect();
        match sentinel {
            _ if is_cluster => Self::Cluster { urls },
            Some(name) => Self::Sentinel {
                urls,
                name: name.to_owned(),
                username: None,
                password: None,
            },
            None => Self::Single(urls.pop().unwrap_or_default()),
        }
    }

    fn urls(&self) -> &[String] {
        match self {
            Self::Single(url) => std::slice::from_ref(url),
            Self::Sentinel { urls, .. } | Self::Cluster { urls } => urls,
        }
    }
}

/// Hides the addresses, because they can contain passwords.
impl fmt::Debug for RedisAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Single(_) => f.write_str("a server"),
            Self::Sentinel { urls, name, .. } => write!(f, "{name} at {} Sentinels", urls.len()),
            Self::Cluster { urls } => write!(f, "a cluster of {} known nodes", urls.len()),
        }
    }
}

/// An address is invalid. The message does not contain it, because it can contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid Redis address: {0}")]
pub struct InvalidAddress(String);

impl From<RedisError> for InvalidAddress {
    fn from(error: RedisError) -> Self {
        Self(error.category().to_owned())
    }
}

/// Timeouts of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    /// Timeout for connecting.
    pub connect: Duration,
    /// Timeout for a response.
    pub reply: Duration,
}

/// Connects to the primary.
pub struct Connector {
    route: Route,
    config: AsyncConnectionConfig,
}

enum Route {
    Direct(Box<Client>),
    Sentinel(Box<SentinelClient>),
}

impl Connector {
    /// Creates a connector for a server, or for the primary that Sentinels report.
    ///
    /// # Errors
    /// If an address is invalid, or `place` is a cluster.
    pub fn new(place: &RedisAddress, timeouts: Timeouts) -> Result<Self, InvalidAddress> {
        reject_parameters(place.urls())?;
        let route = route(place)?;
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(timeouts.connect))
            .set_response_timeout(Some(timeouts.reply));
        Ok(Self { route, config })
    }

    /// Opens a new connection.
    pub async fn connect(&mut self) -> RedisResult<MultiplexedConnection> {
        let client = match &mut self.route {
            Route::Direct(client) => Client::clone(client),
            Route::Sentinel(sentinel) => sentinel.async_get_client().await?,
        };
        client
            .get_multiplexed_async_connection_with_config(&self.config)
            .await
    }
}

/// The client ignores parameters such as `ssl=true`, and would connect in clear text.
fn reject_parameters(urls: &[String]) -> Result<(), InvalidAddress> {
    if urls.iter().any(|url| url.contains(['?', '#'])) {
        let reason = "`?` and `#` are not supported; for TLS, use `rediss://`";
        return Err(InvalidAddress(reason.to_owned()));
    }
    Ok(())
}

fn route(place: &RedisAddress) -> RedisResult<Route> {
    let (urls, name, username, password) = match place {
        RedisAddress::Single(url) => {
            return Ok(Route::Direct(Box::new(Client::open(url.as_str())?)));
        }
        RedisAddress::Cluster { .. } => {
            return Err((ErrorKind::InvalidClientConfig, "a cluster").into());
        }
        RedisAddress::Sentinel {
            urls,
            name,
            username,
            password,
        } => (urls, name, username, password),
    };
    let urls = urls.iter().map(|url| url.as_str().into_connection_info());
    let infos = urls.collect::<RedisResult<Vec<_>>>()?;
    let addresses = infos.iter().map(|info| info.addr().clone());
    let mut builder = SentinelClientBuilder::new(addresses, name, SentinelServerType::Master)?;
    let first = infos.first().map(ConnectionInfo::redis_settings);
    let of_sentinels = first.map(|first| (first.username(), first.password()));
    let (sentinel_username, sentinel_password) = of_sentinels.unwrap_or_default();
    if let Some(username) = username.as_deref().or(sentinel_username) {
        builder = builder.set_client_to_redis_username(username);
    }
    if let Some(password) = password.as_deref().or(sentinel_password) {
        builder = builder.set_client_to_redis_password(password);
    }
    if let Some(username) = sentinel_username {
        builder = builder.set_client_to_sentinel_username(username);
    }
    if let Some(password) = sentinel_password {
        builder = builder.set_client_to_sentinel_password(password);
    }
    let is_tls = |info: &ConnectionInfo| matches!(info.addr(), ConnectionAddr::TcpTls { .. });
    if infos.iter().any(is_tls) {
        builder = builder
            .set_client_to_redis_tls_mode(TlsMode::Secure)
            .set_client_to_sentinel_tls_mode(TlsMode::Secure);
    }
    Ok(Route::Sentinel(Box::new(builder.build()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_parameters_are_rejected_because_the_client_would_ignore_them() {
        let url = "redis://h?ssl=true".to_owned();
        let connect = Duration::ZERO;
        let reply = Duration::ZERO;
        let timeouts = Timeouts { connect, reply };
        assert!(Connector::new(&RedisAddress::Single(url.clone()), timeouts).is_err());
        assert!(ClusterClient::new(&[url], timeouts, 0).is_err());
    }
}
