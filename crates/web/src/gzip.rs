//! Compression of responses on threads for blocking work, so that the threads of the runtime stay
//! free for other requests.

use std::io::{self, Write as _};
use std::sync::Arc;

use axum::BoxError;
use axum::body::{Body, HttpBody as _};
use axum::extract::Request;
use axum::http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, VARY};
use axum::http::{HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::stream::{self, Stream, StreamExt as _};
use tokio::sync::{OnceCell, Semaphore};

use crate::body;
use crate::problem::{Problem, ProblemKind};

/// Minimum size of a compressed response in bytes.
const COMPRESS_ABOVE: u64 = 1024;

/// Storage for the compressed form of one body. Cheap to clone.
///
/// Keep it with a cached body, and add a clone to the extensions of each response with this body. A
/// [compressed route](crate::Route::compressed) then compresses the body only for the first
/// request.
#[derive(Clone, Debug, Default)]
pub struct CompressOnce(Arc<OnceCell<Bytes>>);

impl CompressOnce {
    /// Whether a body is large enough to be compressed, so that its entity tag must be weak.
    pub fn applies_to(body: &[u8]) -> bool {
        body.len() as u64 >= COMPRESS_ABOVE
    }
}

/// Threads that compress responses. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Threads(Arc<Semaphore>);

impl Threads {
    /// Uses at most half of the CPUs.
    pub(crate) fn new() -> Self {
        let cpus = std::thread::available_parallelism().map_or(1, usize::from);
        Self(Arc::new(Semaphore::new((cpus / 2).max(1))))
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        // The semaphore is never closed.
        let permit = Arc::clone(&self.0).acquire_owned().await.ok();
        let work = move || {
            let _permit = permit;
            work()
        };
        tokio::task::spawn_blocking(work).await?
    }

    /// Compresses a complete body.
    async fn compress(&self, body: Body) -> Result<Bytes, Problem> {
        let plain = body::collect(body).await?;
        let compressed = self.run(move || {
            let mut encoder = encoder();
            encoder.write_all(&plain)?;
            encoder.finish()
        });
        let compressed = compressed.await;
        compressed.map_or_else(
            |_| Err(ProblemKind::INTERNAL.into()),
            |gzip| Ok(gzip.into()),
        )
    }

    /// Compresses a complete body, unless `once` has the result.
    async fn compress_once(
        &self,
        body: Body,
        once: Option<CompressOnce>,
    ) -> Result<Bytes, Problem> {
        let once = once.unwrap_or_default();
        once.0
            .get_or_try_init(|| self.compress(body))
            .await
            .cloned()
    }

    /// Compresses the chunks of a body as they arrive.
    fn compress_chunks(&self, body: Body) -> impl Stream<Item = Result<Bytes, BoxError>> + use<> {
        let threads = self.clone();
        let chunks = body.into_data_stream();
        stream::try_unfold(Some((chunks, encoder())), move |state| {
            let threads = threads.clone();
            async move {
                let Some((mut chunks, mut encoder)) = state else {
                    return Ok::<_, BoxError>(None);
                };
                let Some(chunk) = chunks.next().await.transpose()? else {
                    let end = Bytes::from(encoder.finish()?);
                    return Ok(Some((end, None)));
                };
                let compress = move || {
                    encoder.write_all(&chunk)?;
                    encoder.flush()?;
                    Ok((Bytes::from(std::mem::take(encoder.get_mut())), encoder))
                };
                let (compressed, encoder) = threads.run(compress).await?;
                Ok(Some((compressed, Some((chunks, encoder)))))
            }
        })
    }
}

/// Most responses are compressed for a single request, so that the time matters more than the size.
fn encoder() -> GzEncoder<Vec<u8>> {
    GzEncoder::new(Vec::new(), Compression::fast())
}

/// Calls a handler, and compresses its response if that is large.
pub(crate) async fn compress(threads: &Threads, request: Request, next: Next) -> Response {
    let accepts_gzip = accepts_gzip(request.headers());
    let mut response = next.run(request).await;
    let size = response.body().size_hint().exact();
    let headers = response.headers_mut();
    if headers.contains_key(CONTENT_ENCODING) || size.is_some_and(|size| size < COMPRESS_ABOVE) {
        return response;
    }
    let varies = |names: &HeaderValue| {
        names
            .to_str()
            .is_ok_and(|names| names.contains("accept-encoding"))
    };
    if !headers.get_all(VARY).iter().any(varies) {
        headers.append(VARY, HeaderValue::from_static("accept-encoding"));
    }
    if !accepts_gzip {
        return response;
    }
    headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    headers.remove(CONTENT_LENGTH);
    // Boxed, because every request would otherwise copy the state of this future.
    Box::pin(compress_body(threads, response)).await
}

async fn compress_body(threads: &Threads, response: Response) -> Response {
    let (mut head, body) = response.into_parts();
    let body = match body.size_hint().exact() {
        None => Body::from_stream(threads.compress_chunks(body)),
        Some(_) => match threads.compress_once(body, head.extensions.remove()).await {
            Ok(compressed) => Body::from(compressed),
            Err(problem) => return problem.into_response(),
        },
    };
    Response::from_parts(head, body)
}

/// Whether `Accept-Encoding` contains `gzip` with a weight above 0.
pub(crate) fn accepts_gzip(request: &HeaderMap) -> bool {
    let fields = request.get_all(ACCEPT_ENCODING).into_iter();
    let mut codings = fields
        .filter_map(|field| field.to_str().ok())
        .flat_map(|field| field.split(','));
    codings.any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
        let weight = || weight.trim().strip_prefix("q=")?.parse::<f32>().ok();
        name.trim().eq_ignore_ascii_case("gzip") && weight().is_some_and(|weight| weight > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::read::GzDecoder;
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn chunks_are_compressed_on_the_threads_for_it() {
        let threads = Threads::new();
        let chunks = ["first ", "second"].map(Ok::<_, io::Error>);
        let body = Body::from_stream(stream::iter(chunks));
        let mut compressed = Box::pin(threads.compress_chunks(body));
        let all = u32::try_from(threads.0.available_permits()).unwrap();
        let busy = threads.0.acquire_many(all);
        let busy = busy.await.unwrap();
        assert!(compressed.next().now_or_never().is_none());
        drop(busy);
        let mut gzip = Vec::new();
        while let Some(chunk) = compressed.next().await {
            gzip.extend_from_slice(&chunk.unwrap());
        }
        let mut plain = String::new();
        GzDecoder::new(&*gzip).read_to_string(&mut plain).unwrap();
        assert_eq!(plain, "first second");
    }

    #[tokio::test]
    async fn a_cached_body_is_compressed_once() {
        let threads = Threads::new();
        let once = CompressOnce::default();
        let compress = || threads.compress_once(Body::from("body"), Some(once.clone()));
        let first = compress().await.unwrap();
        let second = compress().await.unwrap();
        assert_eq!(first.as_ptr(), second.as_ptr());
    }

    #[test]
    fn gzip_is_used_only_if_the_client_accepts_it() {
        let accepts = |text: &'static str| {
            let value = HeaderValue::from_static(text);
            accepts_gzip(&HeaderMap::from_iter([(ACCEPT_ENCODING, value)]))
        };
        for text in [
            "gzip",
            "br, GZIP",
            "gzip;q=0.5, identity",
            "deflate,gzip; q=1",
        ] {
            assert!(accepts(text), "{text}");
        }
        for text in [
            "",
            "identity",
            "br",
            "gzip;q=0",
            "gzip;q=0.000",
            "x-gzip",
            "gzip;q=x",
        ] {
            assert!(!accepts(text), "{text}");
        }
    }
}
