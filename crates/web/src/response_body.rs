//! Response bodies that hold a permit, and that end when their client stalls.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::response::Response;
use http_body::{Body as HttpBody, Frame, SizeHint};
use tokio_util::task::AbortOnDropHandle;

/// Response body that holds a guard, such as a permit, until it is sent or dropped.
pub struct GuardedBody<T> {
    body: Body,
    _guard: T,
}

impl<T: Send + Unpin + 'static> GuardedBody<T> {
    /// Keeps `guard` until the body of the response has been sent or dropped.
    pub fn attach(response: Response, guard: T) -> Response {
        response.map(|body| {
            Body::new(Self {
                body,
                _guard: guard,
            })
        })
    }
}

impl<T: Unpin> HttpBody for GuardedBody<T> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Size of the parts of a response. The HTTP library keeps at least one part of each unread
/// response in memory.
const PART_BYTES: usize = 16 * 1024;

/// Body that returns its data in small parts.
pub(crate) struct Parts {
    body: Body,
    /// Remainder of the last frame.
    rest: Bytes,
}

impl Parts {
    pub(crate) fn new(body: Body) -> Self {
        Self {
            body,
            rest: Bytes::new(),
        }
    }

    /// Size of the remainder of the last frame.
    pub(crate) fn rest(&self) -> usize {
        self.rest.len()
    }
}

impl HttpBody for Parts {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                end => return Poll::Ready(end),
            }
        }
        let part = self.rest.len().min(PART_BYTES);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(part)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let hint = self.body.size_hint();
        let rest = self.rest.len() as u64;
        let mut whole = SizeHint::new();
        whole.set_lower(hint.lower() + rest);
        if let Some(upper) = hint.upper() {
            whole.set_upper(upper + rest);
        }
        whole
    }
}

/// Response body that is dropped, together with its guards, if the client stops reading.
///
/// The HTTP library does not poll the body of a stalled client, so a separate task watches the
/// progress.
pub(crate) struct StallTimeout {
    shared: Arc<Mutex<Shared>>,
    _watch: AbortOnDropHandle<()>,
}

/// State that the body and the watching task share.
struct Shared {
    /// `None` after a timeout.
    body: Option<Parts>,
    /// Number of parts that were read.
    parts: u64,
    /// Whether the client waits for the next frame.
    is_pending: bool,
    /// Waker of the task that waits for the next frame.
    waker: Option<Waker>,
}

/// Error of a body after a timeout.
#[derive(Debug, thiserror::Error)]
#[error("the client did not read the response in time")]
struct Stalled;

impl StallTimeout {
    /// Adds a stall timeout to a response. It fires after one to two intervals in which the client
    /// reads nothing. With `also_source`, it fires too if the server has nothing to send.
    pub(crate) fn apply(response: Response, interval: Duration, also_source: bool) -> Response {
        response.map(|body| {
            if body.is_end_stream() {
                return body;
            }
            let shared = Arc::new(Mutex::new(Shared {
                body: Some(Parts::new(body)),
                parts: 0,
                is_pending: false,
                waker: None,
            }));
            let watch = watch(Arc::downgrade(&shared), interval, also_source);
            let watch = tokio::spawn(watch);
            Body::new(Self {
                shared,
                _watch: AbortOnDropHandle::new(watch),
            })
        })
    }
}

impl HttpBody for StallTimeout {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let mut shared = lock(&self.shared);
        shared.parts += 1;
        let Some(body) = &mut shared.body else {
            return Poll::Ready(Some(Err(axum::Error::new(Stalled))));
        };
        let polled = Pin::new(body).poll_frame(context);
        shared.is_pending = polled.is_pending();
        if shared.is_pending {
            shared.waker = Some(context.waker().clone());
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        let shared = lock(&self.shared);
        shared.body.as_ref().is_some_and(HttpBody::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        let shared = lock(&self.shared);
        let hint = shared.body.as_ref().map(HttpBody::size_hint);
        hint.unwrap_or_default()
    }
}

/// Drops the body after an interval without a part.
async fn watch(shared: Weak<Mutex<Shared>>, interval: Duration, also_source: bool) {
    let mut before = 0;
    loop {
        tokio::time::sleep(interval).await;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let (parts, is_pending) = {
            let shared = lock(&shared);
            (shared.parts, shared.is_pending)
        };
        if parts == before && (also_source || !is_pending) {
            return abort(&shared);
        }
        before = parts;
    }
}

fn abort(shared: &Mutex<Shared>) {
    let (body, waker) = {
        let mut shared = lock(shared);
        (shared.body.take(), shared.waker.take())
    };
    drop(body);
    if let Some(waker) = waker {
        waker.wake();
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::stream::{self, Stream, StreamExt as _};
    use http_body_util::BodyExt as _;
    use stanchion_testkit::hold;
    use std::convert::Infallible;

    const INTERVAL: Duration = Duration::from_secs(10);

    type Chunk = Result<Bytes, Infallible>;

    fn chunks(count: usize) -> impl Stream<Item = Chunk> {
        stream::iter(0..count).map(|_| Ok(Bytes::from_static(b"chunk")))
    }

    /// Response body with a timeout, and a reference to its guard.
    fn watched(
        chunks: impl Stream<Item = Chunk> + Send + 'static,
        also_source: bool,
    ) -> (Body, Weak<()>) {
        let kept = Arc::new(());
        let weak = Arc::downgrade(&kept);
        let response = GuardedBody::attach(Response::new(Body::from_stream(chunks)), kept);
        let response = StallTimeout::apply(response, INTERVAL, also_source);
        (response.into_body(), weak)
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_body_is_dropped_with_its_guard() {
        let (mut body, kept) = watched(chunks(9), true);
        assert!(body.frame().await.unwrap().is_ok());
        assert!(kept.upgrade().is_some());
        hold("the client does not read", 3 * INTERVAL).await;
        assert!(kept.upgrade().is_none(), "the guard is dropped");
        assert!(
            body.frame().await.unwrap().is_err(),
            "the body is incomplete"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_client_receives_the_whole_body() {
        let (mut body, kept) = watched(chunks(9), true);
        for _ in 0..9 {
            hold("the client is slow", INTERVAL * 9 / 10).await;
            assert!(body.frame().await.unwrap().is_ok());
        }
        assert!(body.frame().await.is_none());
        drop(body);
        assert!(kept.upgrade().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_missing_frame_returns_an_error() {
        let (mut body, kept) = watched(chunks(1).chain(stream::pending()), true);
        assert!(body.frame().await.unwrap().is_ok());
        assert!(body.frame().await.unwrap().is_err());
        assert!(kept.upgrade().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_source_can_be_slower_than_the_timeout() {
        let slow = stream::once(async {
            hold("the source is slow", 5 * INTERVAL).await;
            Ok(Bytes::from_static(b"late"))
        });
        let (mut body, kept) = watched(slow, false);
        assert!(body.frame().await.unwrap().is_ok());
        hold("the client does not read", 3 * INTERVAL).await;
        assert!(kept.upgrade().is_none(), "the guard is dropped");
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_client_can_read_a_large_chunk() {
        let large = Bytes::from(vec![7; 10 * PART_BYTES + 1]);
        let (mut body, _kept) = watched(stream::iter([Ok(large.clone())]), true);
        let mut read = Vec::new();
        while let Some(frame) = body.frame().await {
            read.extend_from_slice(&frame.unwrap().into_data().unwrap());
            hold("the client is slow", INTERVAL * 9 / 10).await;
        }
        assert_eq!(read, large);
    }
}
