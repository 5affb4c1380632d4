use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::header::{CONNECTION, TRANSFER_ENCODING};
use axum::http::{HeaderValue, Request, Version};
use axum::response::IntoResponse as _;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use metrics::counter;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_util::io::InspectReader;
use tokio_util::sync::CancellationToken;
use tower::Service as _;

use super::activity::{Activity, Timeouts};
use super::connections::Open;
use super::outgoing::Outgoing;
use super::{OnlyProbes, host};
use crate::config::HttpConfig;
use crate::draining::Draining;
use crate::problem::{Problem, ProblemKind};

/// Maximum number of concurrent streams of an HTTP/2 connection.
const MAX_STREAMS: u32 = 128;

/// Minimum read buffer of hyper.
const MIN_HEADER_BYTES: usize = 8 * 1024;
/// Memory for parts of one HTTP/2 response that wait for the connection.
const STREAM_BUFFER_BYTES: usize = 64 * 1024;
/// Bytes of one HTTP/2 request body that can wait for its handler.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// The same for all requests of a connection. It is larger, because uploads that wait for this
/// server would otherwise block the bodies of the other requests, which would get 408.
const CONNECTION_WINDOW_BYTES: u32 = 32 * STREAM_WINDOW_BYTES;
/// Time for a client to close its connection after the server has asked for it.
const GRACE: Duration = Duration::from_secs(1);

/// Settings of connections.
pub(super) struct Settings {
    protocol: Builder<TokioExecutor>,
    timeouts: Timeouts,
    max_age: Duration,
}

/// Requests to end a connection.
#[derive(Clone)]
pub(super) struct Ending {
    /// Clients are asked to use other servers. New requests are still served.
    pub(super) draining: Draining,
    /// Only open requests are served.
    pub(super) stop: CancellationToken,
}

impl Settings {
    pub(super) fn new(config: &HttpConfig) -> Self {
        let head = Duration::from_millis(config.header_read_timeout_ms);
        let idle = Duration::from_millis(config.idle_timeout_ms);
        let header_bytes = config.max_header_bytes.max(MIN_HEADER_BYTES);
        let mut protocol = Builder::new(TokioExecutor::new());
        protocol
            .http1()
            // The timer of hyper would also run while the connection is idle, so `Activity` has its
            // own.
            .header_read_timeout(None)
            .max_headers(config.max_headers)
            .max_buf_size(header_bytes);
        protocol
            .http2()
            .timer(TokioTimer::new())
            // Detects clients that have disappeared during a long response. It also ends an
            // incomplete header block, which no other frame can interrupt.
            .keep_alive_interval(head * 2)
            .keep_alive_timeout(head * 2)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_send_buf_size(STREAM_BUFFER_BYTES)
            .max_concurrent_streams(MAX_STREAMS)
            .max_header_list_size(u32::try_from(header_bytes).unwrap_or(u32::MAX));
        Self {
            protocol,
            timeouts: Timeouts {
                head: head.min(idle),
                idle,
                unread: config.request_timeout(),
            },
            max_age: Duration::from_secs(config.max_connection_age_seconds),
        }
    }

    /// Maximum age of a connection. The port varies it by up to 10 %, so that clients do not
    /// reconnect at the same time.
    fn max_age(&self, peer: SocketAddr) -> Duration {
        self.max_age * (100 - u32::from(peer.port() % 11)) / 100
    }
}

/// Serves a connection until its end.
pub(super) async fn serve(
    settings: &Settings,
    tls: Option<TlsAcceptor>,
    (stream, peer): (TcpStream, SocketAddr),
    router: Router,
    open: &Open,
    ending: Ending,
) {
    // Responses are written at once, so that waiting for more data would only delay them.
    let _ = stream.set_nodelay(true);
    let Some(tls) = tls else {
        return serve_http(settings, (stream, peer), router, open, ending).await;
    };
    let handshake = tokio::time::timeout(settings.timeouts.head, tls.accept(stream));
    let handshake = tokio::select! {
        () = ending.stop.cancelled() => return,
        handshake = handshake => handshake,
    };
    match handshake {
        Ok(Ok(stream)) => serve_http(settings, (stream, peer), router, open, ending).await,
        Ok(Err(_)) | Err(_) => counter!("stanchion_http_tls_handshakes_failed_total").increment(1),
    }
}

async fn serve_http<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    settings: &Settings,
    (stream, peer): (S, SocketAddr),
    router: Router,
    open: &Open,
    ending: Ending,
) {
    let activity = &open.activity;
    let service = service_fn(|request| respond(request, peer, &router, open));
    let max_age = if open.activity.only_probes {
        Duration::ZERO
    } else {
        settings.max_age(peer)
    };
    let stream = TokioIo::new(InspectReader::new(stream, {
        let activity = Arc::clone(activity);
        move |_: &[u8]| activity.received()
    }));
    let mut connection = pin!(settings.protocol.serve_connection(stream, service));
    let end = async {
        tokio::select! {
            () = activity.overdue(settings.timeouts) => {
                counter!("stanchion_http_connections_idled_total").increment(1);
            }
            () = leave(activity, &ending.draining, max_age) => {}
            () = ending.stop.cancelled() => {}
        }
    };
    // The set polls its future only when that has been woken. Otherwise each request would lock the
    // tokens that all connections share.
    let mut end: FuturesUnordered<_> = std::iter::once(end).collect();
    tokio::select! {
        // Errors of a connection are caused by the client, or were reported in a response.
        _ = connection.as_mut() => return,
        _ = end.next() => {}
    }
    connection.as_mut().graceful_shutdown();
    // Open requests can finish.
    let overdue = async {
        tokio::time::sleep(GRACE).await;
        let timeouts = Timeouts {
            head: GRACE,
            idle: GRACE,
            ..settings.timeouts
        };
        activity.overdue(timeouts).await;
    };
    tokio::select! {
        _ = connection => {}
        () = overdue => {}
    }
}

/// Asks the client to use another connection if this one is too old or the server is about to stop.
/// Completes if this needs a GOAWAY frame.
async fn leave(activity: &Activity, draining: &Draining, max_age: Duration) {
    if draining.has_begun() {
        // A client that was asked once and comes back over HTTP/2 is asked again at the end.
        activity.close_after_response();
        tokio::time::sleep(max_age).await;
    } else {
        tokio::select! {
            () = draining.token().cancelled() => {}
            () = tokio::time::sleep(max_age) => {}
        }
        activity.close_after_response();
    }
    activity.http2().await;
}

/// Rejects transfer codings other than `chunked`. hyper checks only the last one, and would pass
/// the body on with the others applied.
fn check_transfer_coding<B>(request: &Request<B>) -> Result<(), &'static str> {
    let mut fields = request.headers().get_all(TRANSFER_ENCODING).iter();
    let is_chunked = |field: &HeaderValue| field.as_bytes().eq_ignore_ascii_case(b"chunked");
    let is_supported = fields.next().is_none_or(is_chunked) && fields.next().is_none();
    is_supported
        .then_some(())
        .ok_or("`Transfer-Encoding` must be `chunked`")
}

fn respond(
    request: Request<Incoming>,
    peer: SocketAddr,
    router: &Router,
    open: &Open,
) -> impl Future<Output = Result<axum::http::Response<Outgoing>, Infallible>> + Send + use<> {
    let is_http2 = request.version() == Version::HTTP_2;
    let busy = open.activity.request(is_http2);
    let checked = host::check(&request).and_then(|()| check_transfer_coding(&request));
    let reply = checked.map(|()| {
        let mut request = request.map(Body::new);
        request.extensions_mut().insert(ConnectInfo(peer));
        if open.activity.only_probes {
            request.extensions_mut().insert(OnlyProbes);
        }
        router.clone().call(request)
    });
    let connections = Arc::clone(&open.connections);
    let activity = Arc::clone(&open.activity);
    async move {
        let mut response = match reply {
            Ok(reply) => reply.await?,
            Err(why) => {
                let problem = Problem::new(ProblemKind::BAD_REQUEST).detail(why);
                let body = Body::from(problem.to_json(""));
                problem.into_response().map(|_| body)
            }
        };
        if activity.closes_after_response() && !is_http2 {
            let headers = response.headers_mut();
            headers.insert(CONNECTION, HeaderValue::from_static("close"));
        }
        let response = response.map(|body| Outgoing::new(body, connections, activity));
        drop(busy);
        Ok(response)
    }
}
