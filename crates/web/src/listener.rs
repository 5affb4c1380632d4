//! Accepts connections and serves HTTP/1.1 and HTTP/2, with or without TLS.

mod activity;
mod connection;
mod connections;
mod host;
mod outgoing;
mod tls;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures_util::future::BoxFuture;
use metrics::counter;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::config::HttpConfig;
use crate::draining::Draining;
use connection::{Ending, Settings};
use connections::{Connections, Open};

pub use tls::Certificate;

/// First delay after an error of the operating system. It doubles up to [`LONGEST_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Marks a request on a connection above the maximum number. Only health checks and mitigations are
/// served on it.
#[derive(Clone, Copy)]
pub(crate) struct OnlyProbes;

/// Listening socket.
pub struct Listener {
    socket: TcpListener,
    certificate: Option<Certificate>,
    settings: Arc<Settings>,
    connections: Arc<Connections>,
    draining: Draining,
    drain: Duration,
}

/// Error that prevents the listener from starting.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ListenerError {
    /// The address is unavailable.
    #[error("cannot listen on {address}: {source}")]
    Bind {
        /// Address.
        address: SocketAddr,
        /// Error of the operating system.
        #[source]
        source: io::Error,
    },
    /// The certificate or its key is invalid.
    #[error("TLS: {0}")]
    Tls(String),
}

/// Result of the shutdown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Drained {
    /// All requests in flight were completed.
    Clean,
    /// The drain timeout expired, and this number of connections were closed.
    Cut(usize),
}

impl Listener {
    /// Listens on `address`. Port 0 selects a free port.
    ///
    /// # Errors
    /// If the address is unavailable or the certificate is invalid.
    pub async fn bind(address: SocketAddr, config: &HttpConfig) -> Result<Self, ListenerError> {
        let certificate = Certificate::load(config)?;
        let bound = TcpListener::bind(address).await;
        let socket = bound.map_err(|source| ListenerError::Bind { address, source })?;
        Ok(Self {
            socket,
            certificate,
            settings: Arc::new(Settings::new(config)),
            connections: Arc::new(Connections::new(config)),
            draining: Draining::default(),
            drain: Duration::from_millis(config.drain_timeout_ms),
        })
    }

    /// Asks clients to close their connections as soon as `draining` begins, while new requests are
    /// still served.
    #[must_use]
    pub fn announce(mut self, draining: Draining) -> Self {
        self.draining = draining;
        self
    }

    /// Returns the certificate, if the listener uses TLS.
    pub fn certificate(&self) -> Option<&Certificate> {
        self.certificate.as_ref()
    }

    /// Returns the address with the actual port.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Serves `router` until `stop`, then waits for requests in flight until the drain timeout.
    #[inline(never)]
    pub fn serve(self, router: Router, stop: CancellationToken) -> BoxFuture<'static, Drained> {
        // Boxed, so that the code of connections is compiled once, with the optimization level of
        // this crate.
        Box::pin(self.run(router, stop))
    }

    async fn run(self, router: Router, stop: CancellationToken) -> Drained {
        let tasks = TaskTracker::new();
        let cut = CancellationToken::new();
        let ending = Ending {
            draining: self.draining.clone(),
            stop,
        };
        loop {
            let (client, open) = tokio::select! {
                () = ending.stop.cancelled() => break,
                accepted = self.accept() => accepted,
            };
            let settings = Arc::clone(&self.settings);
            let router = router.clone();
            let tls = self.certificate.as_ref().map(Certificate::acceptor);
            let ending = ending.clone();
            let cut = cut.clone();
            tasks.spawn(async move {
                tokio::select! {
                    () = connection::serve(&settings, tls, client, router, &open, ending) => {}
                    () = open.activity.evicted.cancelled() => {}
                    () = cut.cancelled() => {}
                }
            });
        }
        drop(self.socket);
        tasks.close();
        if tokio::time::timeout(self.drain, tasks.wait()).await.is_ok() {
            return Drained::Clean;
        }
        let left = tasks.len();
        cut.cancel();
        tasks.wait().await;
        Drained::Cut(left)
    }

    /// Accepts the next connection, and closes another one if there are too many.
    async fn accept(&self) -> ((TcpStream, SocketAddr), Open) {
        let mut pause = FIRST_PAUSE;
        loop {
            match self.socket.accept().await {
                Ok(client) => {
                    counter!("stanchion_http_connections_accepted_total").increment(1);
                    return (client, self.connections.add().await);
                }
                Err(error) if is_of_one_connection(&error) => {}
                Err(error) => {
                    // The process has no free file descriptors or memory. An immediate retry would
                    // fail too.
                    counter!("stanchion_http_accept_errors_total").increment(1);
                    tracing::error!(%error, "cannot accept connections");
                    self.connections.make_room();
                    tokio::time::sleep(pause).await;
                    pause = (pause * 2).min(LONGEST_PAUSE);
                }
            }
        }
    }
}

/// Checks whether the client closed the connection before it was accepted.
fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(
        error.kind(),
        ConnectionAborted | ConnectionRefused | ConnectionReset
    )
}
