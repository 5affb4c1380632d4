//! Configuration of this crate. Numbers carry their unit in their name.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use stanchion_kernel::section;
use stanchion_kernel::settings::{Secret, ServerUrl};

use crate::body::BodyLimits;

section! {
    /// `[server]`: listeners, and the limits of connections and requests.
    [server] HttpConfig {
        /// Address of the API; port 0 picks a free port.
        listen: SocketAddr = SocketAddr::from(([127, 0, 0, 1], 8080)), Address;
        /// Address of a separate listener for `/metrics`, `/healthz` and `/readyz`, which needs no
        /// credentials. If unset, the API serves `/metrics`, and requires an API key with the scope
        /// `metrics:read`.
        metrics_listen: Option<SocketAddr> = None, Address;
        /// PEM file with the certificate chain. If unset, the server uses plain HTTP.
        tls_certificate: Option<PathBuf> = None, Path;
        /// PEM file with the certificate's private key.
        tls_key: Option<PathBuf> = None, Path;
        /// Proxies whose forwarding header is trusted. The header is ignored from all other
        /// clients.
        trusted_proxies: Vec<IpNet> = Vec::new(), Networks;
        /// Header in which trusted proxies send the client's address. The other header is ignored.
        forwarded_header: ForwardedHeader = ForwardedHeader::XForwardedFor, Choice(&["x-forwarded-for", "forwarded"]);
        /// Web origins that may call the API from a browser; `*` allows all.
        cors_origins: Vec<String> = Vec::new(), Origins;
        /// `max-age` of `Strict-Transport-Security`, which is sent over TLS only; 0 disables the
        /// header.
        hsts_seconds: u64 = 31_536_000, Integer(0..=63_072_000);
        /// Maximum number of open connections. At the limit, a new connection replaces the one that
        /// has waited longest for its client. If all are busy, up to 100 extra connections serve
        /// only health checks and mitigations.
        max_connections: usize = 10_000, Integer(1..=1_000_000);
        /// Age at which a client is asked to open a new connection.
        max_connection_age_seconds: u64 = 3_600, Integer(1..=604_800);
        /// Maximum memory for responses that clients have not read. Above it, the connections with
        /// the largest share are closed.
        max_unread_bytes: usize = 256 << 20, Integer(1_048_576..=1 << 40);
        /// Maximum number of concurrent requests. Further requests get 503 with `Retry-After`.
        max_in_flight: usize = 1_024, Integer(1..=100_000);
        /// Maximum number of concurrent imports and exports. They count towards `max_in_flight`
        /// too.
        max_streams: usize = 16, Integer(1..=10_000);
        /// Maximum number of concurrent image uploads. They count towards `max_in_flight` too.
        max_uploads: usize = 16, Integer(1..=10_000);
        /// Maximum number of concurrent imports, exports and uploads of one API key or token.
        max_streams_per_key: usize = 8, Integer(1..=10_000);
        /// Maximum number of concurrent image downloads. Further downloads get 503 with
        /// `Retry-After`.
        max_downloads: usize = 256, Integer(1..=10_000);
        /// Maximum size of a request body. Imports are limited by line instead.
        max_body_bytes: usize = 1 << 20, Integer(1_024..=1 << 30);
        /// Maximum size of the header block of a request.
        max_header_bytes: usize = 16 << 10, Integer(8_192..=1 << 20);
        /// Maximum number of header fields of a request.
        max_headers: usize = 64, Integer(10..=1_000);
        /// Time allowed for a request's headers to arrive, counted from their first byte. For the
        /// first request, it is counted from when the connection opens.
        header_read_timeout_ms: u64 = 15_000, Integer(10..=3_600_000);
        /// Maximum wait for the next part of a request body.
        body_read_timeout_ms: u64 = 10_000, Integer(10..=3_600_000);
        /// Time allowed for the server to respond, and for a client to read the next part of the
        /// response. Only the second limit applies to imports and exports.
        request_timeout_ms: u64 = 15_000, Integer(10..=3_600_000);
        /// Idle time after which a connection is closed. Keep it above your load balancer's idle
        /// timeout.
        idle_timeout_ms: u64 = 620_000, Integer(10..=3_600_000);
        /// How long the server keeps accepting requests after SIGTERM, so that load balancers can
        /// notice that `/readyz` fails. Ctrl-C has no delay.
        shutdown_delay_ms: u64 = 5_000, Integer(0..=600_000);
        /// Time for open requests to finish after `shutdown_delay_ms`, or after Ctrl-C.
        drain_timeout_ms: u64 = 20_000, Integer(0..=3_600_000);
        /// Duration above which a request is logged at `info`.
        slow_request_ms: u64 = 1_000, Integer(10..=3_600_000);
        /// `max-age` of products, lists, searches and categories that are read without credentials;
        /// with 0, caches revalidate each time.
        product_max_age_seconds: u32 = 0, Integer(0..=86_400);
        /// How long the response to a request with an `Idempotency-Key` is kept.
        idempotency_retention_seconds: u64 = 86_400, Integer(60..=2_592_000);
    }
}

/// Reads a file that the configuration names. Rejects pipes and devices, because reading them can
/// take for ever.
pub(crate) fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    if std::fs::metadata(path)?.is_file() {
        std::fs::read(path)
    } else {
        Err(io::Error::other("not a regular file"))
    }
}

/// Header in which proxies send the client's address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ForwardedHeader {
    /// `X-Forwarded-For`.
    #[default]
    XForwardedFor,
    /// `Forwarded` (RFC 7239).
    Forwarded,
}

impl HttpConfig {
    /// Whether the listener uses TLS.
    pub fn tls(&self) -> bool {
        self.tls_certificate.is_some()
    }

    /// Whether other machines can reach the API without a proxy on this one.
    fn is_public(&self) -> bool {
        !self.listen.ip().to_canonical().is_loopback()
    }

    /// Warning for an API that other machines can reach without encryption.
    pub fn exposure(&self) -> Option<&'static str> {
        let is_exposed = self.is_public() && !self.tls() && self.trusted_proxies.is_empty();
        is_exposed.then_some(
            "API keys can be read on the network, because `server.listen` is a public address without TLS; set \
             `server.tls_certificate`, or `server.trusted_proxies` if a proxy terminates TLS",
        )
    }

    pub(crate) fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_timeout_ms)
    }

    /// Longest time for which a handler may wait for an event. It is shorter than the request
    /// timeout, so that the response still arrives.
    pub fn max_wait(&self) -> Duration {
        self.request_timeout() * 3 / 4
    }

    /// Limits of a request body.
    pub fn body_limits(&self) -> BodyLimits {
        BodyLimits {
            max_bytes: self.max_body_bytes,
            read_timeout: Duration::from_millis(self.body_read_timeout_ms),
        }
    }

    pub(crate) fn slow_request(&self) -> Duration {
        Duration::from_millis(self.slow_request_ms)
    }
}

section! {
    /// `[auth]`: anonymous reads, API keys and JSON Web Tokens.
    [auth] AuthConfig {
        /// Whether active products and categories can be read without a credential.
        anonymous_read: bool = true, Boolean;
        /// Whether people can sign in with a password. Without passwords, they need the provider in
        /// `[oidc]`, or a link from `stanchion people sign-in-link`.
        passwords: bool = true, Boolean;
        /// File or URL of the JSON Web Key Set that verifies tokens. If unset, all tokens are
        /// rejected.
        jwks: Option<ServerUrl> = None, PathOrUrl;
        /// Required `iss` claim of a token.
        issuer: Option<String> = None, Text;
        /// Required `aud` claim of a token.
        audience: Option<String> = None, Text;
        /// Interval at which a key set is fetched again from its URL.
        jwks_refresh_seconds: u64 = 300, Integer(10..=86_400);
        /// Maximum lifetime of an API key that is created with a token. A key that is created with
        /// another key expires no later than that key.
        key_max_days: u32 = 90, Integer(1..=3_660);
        /// Secret used to hash API keys; it must be the same on all servers. If unset, a random
        /// secret is stored in the database. Changing it invalidates all API keys.
        secret: Option<Secret> = None, Secret;
    }
}
