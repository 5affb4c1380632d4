use std::net::IpAddr;
use std::sync::Arc;

use http::Request;

use super::Extract;
use crate::client::{IPV6_PREFIX, network};
use crate::{Limit, OwnedCheck};

/// Key of the bucket that all requests without an address share.
const UNKNOWN: &str = "unknown";

/// An [`Extract`] with one bucket for each IPv4 address or IPv6 network. Each request costs one
/// token.
///
/// Requests without an address share one bucket, so that a missing address does not turn the limit
/// off.
#[derive(Clone, Debug)]
pub struct PerClient<F> {
    limit: Arc<Limit>,
    address: F,
    ipv6_prefix: u8,
}

impl<F> PerClient<F> {
    /// Applies `limit` to each client. `address` reads the client address of a request, such as
    /// `ConnectInfo` of axum or `TcpConnectInfo` of tonic. Behind a proxy, read only a header that
    /// the proxy overwrites, because clients can forge the others.
    pub fn new(limit: impl Into<Arc<Limit>>, address: F) -> Self {
        Self {
            limit: limit.into(),
            address,
            ipv6_prefix: IPV6_PREFIX,
        }
    }

    /// Sets the number of leading bits that identify the client in an IPv6 address, usually 48 to
    /// 64; default 64.
    #[must_use]
    pub fn with_ipv6_prefix(self, ipv6_prefix: u8) -> Self {
        Self {
            ipv6_prefix,
            ..self
        }
    }
}

impl<B, F> Extract<B> for PerClient<F>
where
    F: Fn(&Request<B>) -> Option<IpAddr> + Send + Sync + 'static,
{
    fn owned_checks(&self, request: &Request<B>) -> Vec<OwnedCheck> {
        let key = (self.address)(request).map(|address| network(address, self.ipv6_prefix));
        vec![OwnedCheck::new(
            &self.limit,
            key.as_deref().unwrap_or(UNKNOWN),
        )]
    }
}
