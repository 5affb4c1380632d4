//! Receiver for OTLP over HTTP and gRPC.

use std::convert::Infallible;
use std::io::Read as _;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use http_body_util::{BodyExt as _, Full};
use stanchion_incident::ingest::otlp::{Encoding, Signal};
use stanchion_incident::{Batch, Defect};
use stanchion_kernel::Clock;
use stanchion_web::auth::{Authenticator, Scope};
use stanchion_web::body::{self, BodyLimits};
use stanchion_web::extract::media_type;
use stanchion_web::problem::{Problem, ProblemKind};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::{Code, Status};

use crate::Incidents;

/// Limits of a body. The size also applies after decompression. A default batch of the
/// OpenTelemetry Collector has 8,192 spans, or about 5 MB.
const LIMITS: BodyLimits = BodyLimits {
    max_bytes: 16 << 20,
    read_timeout: Duration::from_secs(5),
};
/// Timeout of a request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Largest number of concurrent requests.
const MAX_REQUESTS: usize = 32;
/// Largest size of their bodies together.
const MAX_BYTES_IN_FLIGHT: usize = 128 << 20;

/// Receiver for the telemetry of other processes. Senders need the scope `telemetry:write`, and
/// other servers of the shop `telemetry:peer`.
pub struct OtlpReceiver {
    incidents: Incidents,
    auth: Authenticator,
    clock: Clock,
    bytes_per_second: f64,
    /// Monotonic time at which the rate has paid for all received bytes.
    paid_at: Mutex<Duration>,
    requests: Semaphore,
    /// A permit for each byte of a body.
    bytes: Arc<Semaphore>,
    /// Permit for decoding, so that telemetry uses at most one core.
    decoder: Arc<Semaphore>,
}

/// Form of a request.
#[derive(Clone, Copy)]
struct Format {
    signal: Signal,
    encoding: Encoding,
    is_grpc: bool,
}

impl OtlpReceiver {
    /// Creates the routes of both protocols, for a [`Listener`](stanchion_web::Listener). The rate
    /// counts uncompressed bytes of all senders.
    pub fn router(
        incidents: Incidents,
        auth: Authenticator,
        clock: Clock,
        bytes_per_second: u64,
    ) -> Router {
        let receiver = Arc::new(Self {
            incidents,
            auth,
            clock,
            bytes_per_second: bytes_per_second.max(1) as f64,
            paid_at: Mutex::default(),
            requests: Semaphore::new(MAX_REQUESTS),
            bytes: Arc::new(Semaphore::new(MAX_BYTES_IN_FLIGHT)),
            decoder: Arc::new(Semaphore::new(1)),
        });
        let mut router = Router::new();
        for signal in Signal::ALL {
            for (path, is_grpc) in [(signal.http_path(), false), (signal.grpc_path(), true)] {
                let receiver = Arc::clone(&receiver);
                router = router.route(
                    path,
                    post(move |ConnectInfo(peer), request| {
                        receiver.export(signal, is_grpc, peer, request)
                    }),
                );
            }
        }
        router
    }

    async fn export(
        self: Arc<Self>,
        signal: Signal,
        is_grpc: bool,
        peer: SocketAddr,
        request: Request,
    ) -> Response {
        let is_json = !is_grpc && media_type(request.headers()).0 == Encoding::Json.media_type();
        let encoding = if is_json {
            Encoding::Json
        } else {
            Encoding::Protobuf
        };
        let format = Format {
            signal,
            encoding,
            is_grpc,
        };
        let result = tokio::time::timeout(TIMEOUT, self.receive(format, peer, request)).await;
        let result = result.unwrap_or_else(|_| Err(overloaded("the request timed out")));
        let outcome = result
            .as_ref()
            .map_or_else(|problem| problem.kind().name(), |_| "accepted");
        metrics::counter!("stanchion_otlp_requests_total", "outcome" => outcome).increment(1);
        let result = result.map_err(|problem| {
            (
                problem.kind().status(),
                problem
                    .detail_text()
                    .unwrap_or(problem.kind().title())
                    .to_owned(),
            )
        });
        let content_type = [(CONTENT_TYPE, encoding.media_type())];
        match result {
            Ok(message) if is_grpc => grpc_response(&message),
            Ok(message) => (content_type, message).into_response(),
            Err((status, reason)) if is_grpc => Status::new(grpc_code(status), reason).into_http(),
            Err((status, reason)) => {
                let retry = status.is_server_error().then_some([(RETRY_AFTER, "5")]);
                let challenge =
                    (status == StatusCode::UNAUTHORIZED).then_some([(WWW_AUTHENTICATE, "Bearer")]);
                (
                    status,
                    content_type,
                    retry,
                    challenge,
                    encoding.error(&reason),
                )
                    .into_response()
            }
        }
    }

    async fn receive(
        self: &Arc<Self>,
        format: Format,
        peer: SocketAddr,
        request: Request,
    ) -> Result<Vec<u8>, Problem> {
        let (head, body) = request.into_parts();
        let scopes = self
            .auth
            .require(Scope::TelemetryWrite, &head.headers, peer.ip())
            .await?;
        let unsupported = |detail| Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE).detail(detail);
        if !format.is_grpc && media_type(&head.headers).0 != format.encoding.media_type() {
            return Err(unsupported(
                "the media type must be application/x-protobuf or application/json",
            ));
        }
        let is_gzip = match head
            .headers
            .get("grpc-encoding")
            .or(head.headers.get(CONTENT_ENCODING))
            .map(HeaderValue::as_bytes)
        {
            None | Some(b"identity") => false,
            Some(b"gzip") => true,
            Some(_) => return Err(unsupported("the only supported compression is gzip")),
        };
        let _request = self
            .requests
            .try_acquire()
            .map_err(|_| overloaded("too many concurrent requests"))?;
        let mut bytes = self.admit(0)?;
        let admit = |chunk: &[u8]| self.admit(chunk.len()).map(|more| bytes.merge(more));
        let body = body::read_checked(&head.headers, body, LIMITS, admit).await?;
        let decoder = Arc::clone(&self.decoder).acquire_owned().await;
        let receiver = Arc::clone(self);
        let add = move || {
            let _permits = (decoder, bytes);
            receiver.add(format, &body, is_gzip, scopes.allows(Scope::TelemetryPeer))
        };
        tokio::task::spawn_blocking(add)
            .await
            .map_err(|_| ProblemKind::INTERNAL)?
    }

    fn admit(&self, bytes: usize) -> Result<OwnedSemaphorePermit, Problem> {
        Arc::clone(&self.bytes)
            .try_acquire_many_owned(u32::try_from(bytes).unwrap_or(u32::MAX))
            .map_err(|_| overloaded("the concurrent requests exceed 128 MiB"))
    }

    /// Decodes a body, adds it to the window, and returns the response message.
    fn add(
        &self,
        format: Format,
        body: &[u8],
        is_gzip: bool,
        is_peer: bool,
    ) -> Result<Vec<u8>, Problem> {
        let invalid = |detail: String| Problem::new(ProblemKind::BAD_REQUEST).detail(detail);
        let (mut message, is_gzip) = match body.split_first_chunk::<5>() {
            _ if !format.is_grpc => (body, is_gzip),
            Some(([flag, length @ ..], message))
                if u32::from_be_bytes(*length) as usize == message.len() =>
            {
                (message, *flag == 1)
            }
            _ => return Err(invalid("the body must contain one gRPC message".to_owned())),
        };
        let now = self.clock.monotonic();
        let mut paid_at = self.paid_at.lock().unwrap_or_else(PoisonError::into_inner);
        if *paid_at > now + Duration::from_secs(1) {
            return Err(overloaded(
                "the senders exceed `telemetry.otlp_bytes_per_second`",
            ));
        }
        let mut plain = Vec::new();
        let unpacked = is_gzip.then(|| {
            MultiGzDecoder::new(message)
                .take(LIMITS.max_bytes as u64 + 1)
                .read_to_end(&mut plain)
        });
        *paid_at = now.max(*paid_at)
            + Duration::from_secs_f64(
                message.len().max(plain.len()) as f64 / self.bytes_per_second,
            );
        if let Some(unpacked) = unpacked {
            body::check(
                unpacked.map_err(|error| invalid(format!("invalid gzip: {error}")))?,
                LIMITS,
            )?;
            message = &plain;
        }
        let batch = format
            .encoding
            .decode(format.signal, message)
            .map_err(|error| invalid(error.to_string()))?;
        self.store(format, batch, is_peer)
    }

    /// Adds a batch to the window, and returns the response message.
    fn store(&self, format: Format, batch: Batch, is_peer: bool) -> Result<Vec<u8>, Problem> {
        let items = batch.count() as u64;
        let mut dropped = self
            .incidents
            .receive(batch, is_peer)
            .ok_or_else(|| overloaded("the traces exceed `incident.window_bytes`"))?;
        // A server with the wrong key then investigates its own telemetry. A collector must not
        // lose that of other services.
        if dropped.get(&Defect::Impersonation) == Some(&items) {
            let why =
                "telemetry that uses this server's service name needs the scope `telemetry:peer`";
            return Err(Problem::new(ProblemKind::FORBIDDEN).detail(why));
        }
        dropped.remove(&Defect::Duplicate);
        let reasons: Vec<_> = dropped.keys().map(|defect| defect.as_str()).collect();
        Ok(format
            .encoding
            .response(format.signal, dropped.values().sum(), &reasons.join(", ")))
    }
}

fn overloaded(detail: &str) -> Problem {
    Problem::new(ProblemKind::OVERLOADED).detail(detail)
}

fn grpc_response(message: &[u8]) -> Response {
    let frame = [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat();
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("0"));
    let body =
        Full::new(Bytes::from(frame)).with_trailers(async { Some(Ok::<_, Infallible>(trailers)) });
    ([(CONTENT_TYPE, "application/grpc")], Body::new(body)).into_response()
}

/// Exporters retry only `UNAVAILABLE` among these codes.
fn grpc_code(status: StatusCode) -> Code {
    match status {
        StatusCode::UNAUTHORIZED => Code::Unauthenticated,
        StatusCode::FORBIDDEN => Code::PermissionDenied,
        StatusCode::PAYLOAD_TOO_LARGE => Code::ResourceExhausted,
        StatusCode::UNSUPPORTED_MEDIA_TYPE => Code::Unimplemented,
        StatusCode::BAD_REQUEST => Code::InvalidArgument,
        _ => Code::Unavailable,
    }
}
