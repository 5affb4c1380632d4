//! Finds a refused certificate. The clients of Sentinels and clusters skip such a server, and then
//! report a timeout.

use std::collections::BTreeSet;
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, ConnectionAddr, RedisError, RedisResult, Value};

use crate::{Connector, RedisAddress, Timeouts, cluster};

const TIMEOUT: Duration = Duration::from_secs(5);

/// A server has a certificate that we do not accept.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the certificate of {server} is refused: {reason}")]
pub struct RefusedCertificate {
    server: String,
    reason: String,
}

impl RedisAddress {
    /// Connects to each configured or announced server that has TLS. One that is unreachable or
    /// rejects the credentials passes.
    ///
    /// # Errors
    /// The first refused certificate.
    pub async fn check_certificates(&self) -> Result<(), RefusedCertificate> {
        let mut servers = cluster::parse(self.urls()).unwrap_or_default();
        servers.retain(|server| matches!(server.addr(), ConnectionAddr::TcpTls { .. }));
        let is_cluster = matches!(self, Self::Cluster { .. });
        let mut names = cluster::names(&servers);
        names.retain(|_| is_cluster);
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(TIMEOUT))
            .set_response_timeout(Some(TIMEOUT));
        let mut nodes = BTreeSet::new();
        for server in &servers {
            let connection = cluster::connect(server.clone(), &names, &config).await;
            check(server.addr(), &connection)?;
            if is_cluster && let Ok(mut connection) = connection {
                nodes.extend(announced(&mut connection).await);
            }
        }
        for (host, port) in nodes {
            let node = cluster::with_tls_at(&servers[0], &host, port);
            let connection = cluster::connect(node.clone(), &names, &config).await;
            check(node.addr(), &connection)?;
        }
        let timeouts = Timeouts {
            connect: TIMEOUT,
            reply: TIMEOUT,
        };
        if matches!(self, Self::Sentinel { .. })
            && !servers.is_empty()
            && let Ok(mut primary) = Connector::new(self, timeouts)
        {
            check("the primary", &primary.connect().await)?;
        }
        Ok(())
    }
}

fn check<T>(
    server: impl std::fmt::Display,
    connection: &RedisResult<T>,
) -> Result<(), RefusedCertificate> {
    match connection {
        Err(error) if is_refused(error) => Err(RefusedCertificate {
            server: server.to_string(),
            reason: error.to_string(),
        }),
        _ => Ok(()),
    }
}

/// The library offers the error of rustls only as text.
pub(crate) fn is_refused(error: &RedisError) -> bool {
    error.to_string().contains("invalid peer certificate")
}

/// Returns the hosts and ports of the nodes that have slots.
async fn announced(connection: &mut MultiplexedConnection) -> Vec<(String, u16)> {
    let mut command = redis::cmd("CLUSTER");
    command.arg("SLOTS");
    let ranges: Vec<Vec<Value>> = command.query_async(connection).await.unwrap_or_default();
    let address = |node: &Value| {
        let [host, port, ..] = node.as_sequence()? else {
            return None;
        };
        let host = redis::from_redis_value_ref(host).ok()?;
        Some((host, redis::from_redis_value_ref(port).ok()?))
    };
    ranges.iter().flatten().filter_map(address).collect()
}
