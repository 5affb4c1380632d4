//! Connections to the nodes of a cluster.
//!
//! Azure Managed Redis announces its nodes by IP address, and their certificate has only names.
//! Such a node may therefore prove one of the configured names instead of its address.

use std::net::{IpAddr, SocketAddr};

use redis::aio::{ConnectionLike, MultiplexedConnection};
use redis::cluster::ClusterClientBuilder;
use redis::cluster_async::Connect;
use redis::io::AsyncDNSResolver;
use redis::{
    AsyncConnectionConfig, Client, Cmd, ConnectionAddr, ConnectionInfo, IntoConnectionInfo,
    Pipeline, RedisFuture, RedisResult, Value,
};

use crate::certificates::is_refused;
use crate::{InvalidAddress, Timeouts, reject_parameters};

/// Longest pause between two attempts of a command.
const LONGEST_WAIT_MS: u64 = 100;

/// Connections to all nodes of a cluster. Cheap to clone.
pub type ClusterConnection = redis::cluster_async::ClusterConnection<Node>;

/// Opens connections to a cluster.
pub struct ClusterClient(redis::cluster::ClusterClient);

impl ClusterClient {
    /// Creates a client that repeats a command up to `retries` times while slots move to another
    /// node.
    ///
    /// # Errors
    /// If an address is invalid.
    pub fn new(urls: &[String], timeouts: Timeouts, retries: u32) -> Result<Self, InvalidAddress> {
        reject_parameters(urls)?;
        let seeds = parse(urls)?;
        let first = seeds.first().map(ConnectionInfo::redis_settings);
        let user = first.and_then(|first| first.username()).unwrap_or_default();
        // The library gives `Node::connect_with_config` nothing of ours but the credentials, so the
        // names precede the user, up to the first space.
        let names_and_user = format!("{} {user}", names(&seeds).join(","));
        let client = ClusterClientBuilder::new(seeds)
            .username(names_and_user)
            .connection_timeout(timeouts.connect)
            .response_timeout(timeouts.reply)
            .overall_response_timeout(Some(timeouts.reply))
            .max_retry_wait(LONGEST_WAIT_MS)
            .retries(retries)
            .build();
        Ok(Self(client?))
    }

    /// Connects to the configured nodes, and then to those that they announce.
    pub async fn connect(&self) -> RedisResult<ClusterConnection> {
        self.0.get_async_generic_connection().await
    }
}

pub(crate) fn parse(urls: &[String]) -> RedisResult<Vec<ConnectionInfo>> {
    urls.iter()
        .map(|url| url.as_str().into_connection_info())
        .collect()
}

/// Returns the host names, but not the IP addresses, of the servers with TLS.
pub(crate) fn names(servers: &[ConnectionInfo]) -> Vec<&str> {
    servers
        .iter()
        .filter_map(|server| match server.addr() {
            ConnectionAddr::TcpTls { host, .. } => Some(host.as_str()),
            _ => None,
        })
        .filter(|host| host.parse::<IpAddr>().is_err())
        .collect()
}

/// Connects to a node. If its host is an IP address, its certificate may have one of `names`.
pub(crate) async fn connect(
    node: ConnectionInfo,
    names: &[&str],
    config: &AsyncConnectionConfig,
) -> RedisResult<MultiplexedConnection> {
    let mut connection = open(node.clone(), config).await;
    let ConnectionAddr::TcpTls { host, port, .. } = node.addr() else {
        return connection;
    };
    let Ok(address) = host.parse() else {
        return connection;
    };
    for name in names {
        if !connection.as_ref().is_err_and(is_refused) {
            break;
        }
        let config = config.clone().set_dns_resolver(ResolveTo(address));
        connection = open(with_tls_at(&node, name, *port), &config).await;
    }
    connection
}

/// Returns the credentials of `server` with another address.
pub(crate) fn with_tls_at(server: &ConnectionInfo, host: &str, port: u16) -> ConnectionInfo {
    server.clone().set_addr(ConnectionAddr::TcpTls {
        host: host.to_owned(),
        port,
        insecure: false,
        tls_params: None,
    })
}

async fn open(
    server: ConnectionInfo,
    config: &AsyncConnectionConfig,
) -> RedisResult<MultiplexedConnection> {
    Client::open(server)?
        .get_multiplexed_async_connection_with_config(config)
        .await
}

/// Resolves every name to one address.
struct ResolveTo(IpAddr);

impl AsyncDNSResolver for ResolveTo {
    fn resolve<'a, 'b: 'a>(
        &'a self,
        _host: &'b str,
        port: u16,
    ) -> RedisFuture<'a, Box<dyn Iterator<Item = SocketAddr> + Send + 'a>> {
        let addresses: Box<dyn Iterator<Item = SocketAddr> + Send> =
            Box::new(std::iter::once(SocketAddr::new(self.0, port)));
        Box::pin(std::future::ready(Ok(addresses)))
    }
}

/// The connection to one node of a cluster.
#[derive(Clone, Debug)]
pub struct Node(MultiplexedConnection);

impl Connect for Node {
    fn connect_with_config<'a, T>(node: T, config: AsyncConnectionConfig) -> RedisFuture<'a, Self>
    where
        T: IntoConnectionInfo + Send + 'a,
    {
        Box::pin(async move {
            let node = node.into_connection_info()?;
            let given = node.redis_settings().clone();
            let names_and_user = given.username().and_then(|text| text.split_once(' '));
            let (names, user) = names_and_user.unwrap_or_default();
            let mut settings = redis::RedisConnectionInfo::default()
                .set_db(given.db())
                .set_protocol(given.protocol());
            if !user.is_empty() {
                settings = settings.set_username(user);
            }
            if let Some(password) = given.password() {
                settings = settings.set_password(password);
            }
            let names: Vec<&str> = names.split_terminator(',').collect();
            let connection = connect(node.set_redis_settings(settings), &names, &config).await?;
            Ok(Self(connection))
        })
    }
}

impl ConnectionLike for Node {
    fn req_packed_command<'a>(&'a mut self, command: &'a Cmd) -> RedisFuture<'a, Value> {
        self.0.req_packed_command(command)
    }

    fn req_packed_commands<'a>(
        &'a mut self,
        pipeline: &'a Pipeline,
        offset: usize,
        count: usize,
    ) -> RedisFuture<'a, Vec<Value>> {
        self.0.req_packed_commands(pipeline, offset, count)
    }

    fn get_db(&self) -> i64 {
        self.0.get_db()
    }
}
