//! Reads request bodies with a maximum size and a read timeout.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::extract::Request;
use axum::http::HeaderMap;
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream, Stream};
use http_body_util::BodyExt as _;
use tokio::sync::Mutex;

use crate::problem::{Problem, ProblemKind};

/// Limits of a request body.
#[derive(Clone, Copy, Debug)]
pub struct BodyLimits {
    /// Maximum size in bytes.
    pub max_bytes: usize,
    /// Maximum time between two chunks of data.
    pub read_timeout: Duration,
}

/// Rejects a compressed body. Otherwise the parser of the route would report a misleading error.
pub(crate) fn check_encoding(request: &Request) -> Result<(), Problem> {
    let mut codings = request.headers().get_all(CONTENT_ENCODING).iter();
    let is_plain = codings.all(|coding| coding.as_bytes().eq_ignore_ascii_case(b"identity"));
    if is_plain || request.body().is_end_stream() {
        return Ok(());
    }
    let detail = "the body must not be compressed: send it without `Content-Encoding`";
    Err(Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE).detail(detail))
}

/// Reads the whole body.
pub async fn read(headers: &HeaderMap, body: Body, limits: BodyLimits) -> Result<Bytes, Problem> {
    read_checked(headers, body, limits, |_| Ok(())).await
}

/// Reads a body that anyone can send. It may have only 4 KiB, which must arrive within two seconds.
pub(crate) async fn read_small(headers: &HeaderMap, body: Body) -> Result<Bytes, Problem> {
    let limits = BodyLimits {
        max_bytes: 4 << 10,
        read_timeout: Duration::from_secs(2),
    };
    tokio::time::timeout(limits.read_timeout, read(headers, body, limits))
        .await
        .map_err(|_| Problem::new(ProblemKind::REQUEST_TIMEOUT))?
}

/// Reads the whole body, unless `admit` rejects one of its chunks.
pub async fn read_checked(
    headers: &HeaderMap,
    mut body: Body,
    limits: BodyLimits,
    mut admit: impl FnMut(&[u8]) -> Result<(), Problem>,
) -> Result<Bytes, Problem> {
    if announced(headers).is_some_and(|length| length > limits.max_bytes as u64) {
        return Err(too_large(limits));
    }
    let Some(first) = next_data(&mut body, limits.read_timeout).await? else {
        return Ok(Bytes::new());
    };
    check(first.len(), limits)?;
    admit(&first)?;
    let Some(second) = next_data(&mut body, limits.read_timeout).await? else {
        return Ok(first);
    };
    let mut whole = BytesMut::from(first);
    let mut next = Some(second);
    while let Some(data) = next {
        check(whole.len() + data.len(), limits)?;
        admit(&data)?;
        whole.extend_from_slice(&data);
        next = next_data(&mut body, limits.read_timeout).await?;
    }
    Ok(whole.freeze())
}

/// Value of `Content-Length`.
pub fn announced(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Problem as an I/O error, for readers that require an error type.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.detail_text().unwrap_or(.0.kind().title()))]
pub struct BodyError(pub Problem);

/// Converts a body to a stream that ends after the first error.
pub fn chunks(
    body: Body,
    read_timeout: Duration,
) -> impl Stream<Item = Result<Bytes, BodyError>> + Send {
    stream::unfold(Some(body), move |body| async move {
        let mut body = body?;
        match next_data(&mut body, read_timeout).await {
            Ok(data) => data.map(|data| (Ok(data), Some(body))),
            Err(problem) => Some((Err(BodyError(problem)), None)),
        }
    })
}

/// Request body that can be read to its end after an error. If the server closed the connection
/// while the client is sending, the client would not see the error response.
#[derive(Clone)]
pub struct Drainable(Arc<Mutex<BoxStream<'static, Result<Bytes, BodyError>>>>);

impl Drainable {
    /// Wraps a body. `read_timeout` applies to each chunk.
    pub fn new(body: Body, read_timeout: Duration) -> Self {
        Self(Arc::new(Mutex::new(
            chunks(body, read_timeout).fuse().boxed(),
        )))
    }

    /// Stream of the remaining data.
    pub fn chunks(&self) -> impl Stream<Item = Result<Bytes, BodyError>> + Send + use<> {
        stream::unfold(self.clone(), |body| async move {
            let chunk = body.0.lock().await.next().await?;
            Some((chunk, body))
        })
    }

    /// Reads and drops the remaining data, up to `byte_limit` bytes.
    pub async fn drain(&self, byte_limit: u64) {
        let mut left = byte_limit;
        let mut body = self.0.lock().await;
        while let Some(Ok(chunk)) = body.next().await {
            left = left.saturating_sub(chunk.len() as u64);
            if left == 0 {
                return;
            }
        }
    }
}

/// Reads the next chunk of a body; `None` at its end.
///
/// # Errors
/// `request-timeout` after the read timeout, `bad-request` for an incomplete body, or the problem
/// of a [`BodyError`].
pub(crate) async fn next_data(
    body: &mut Body,
    read_timeout: Duration,
) -> Result<Option<Bytes>, Problem> {
    loop {
        let frame = tokio::time::timeout(read_timeout, body.frame()).await;
        let frame = frame.map_err(|_| Problem::new(ProblemKind::REQUEST_TIMEOUT))?;
        match frame {
            None => return Ok(None),
            Some(Err(error)) => {
                return Err(match error.into_inner().downcast::<BodyError>() {
                    Ok(error) => error.0,
                    Err(_) => {
                        Problem::new(ProblemKind::BAD_REQUEST).detail("the body is incomplete")
                    }
                });
            }
            Some(Ok(frame)) => match frame.into_data() {
                Ok(data) if data.is_empty() => {}
                Ok(data) => return Ok(Some(data)),
                // Trailers are ignored.
                Err(_) => {}
            },
        }
    }
}

/// Reads a body that needs no limits: a response of this server, or a request that the middleware
/// has read.
pub async fn collect(body: Body) -> Result<Bytes, Problem> {
    let collected = body
        .collect()
        .await
        .map_err(|_| Problem::new(ProblemKind::INTERNAL))?;
    Ok(collected.to_bytes())
}

/// Checks the size of a body.
pub fn check(length: usize, limits: BodyLimits) -> Result<(), Problem> {
    if length > limits.max_bytes {
        Err(too_large(limits))
    } else {
        Ok(())
    }
}

fn too_large(limits: BodyLimits) -> Problem {
    Problem::new(ProblemKind::PAYLOAD_TOO_LARGE)
        .detail(format!(
            "the maximum body size is {} bytes",
            limits.max_bytes
        ))
        .with("max_bytes", limits.max_bytes as u64)
}
