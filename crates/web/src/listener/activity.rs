use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_kernel::Clock;
use tokio::sync::SetOnce;
use tokio_util::sync::CancellationToken;

/// Longest times that a connection waits for its client.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timeouts {
    /// Until a request head is complete: from its first byte, or from the start of the connection
    /// for the first one.
    pub(super) head: Duration,
    /// From one request to the next.
    pub(super) idle: Duration,
    /// Between two parts of a response that the client reads.
    pub(super) unread: Duration,
}

/// Requests and responses of a connection. Traffic without a request, such as PING frames, does not
/// count.
pub(super) struct Activity {
    clock: Clock,
    /// Whether the connection is above the maximum number, so that it serves only health checks.
    pub(super) only_probes: bool,
    /// Whether the connection is new, or has received a part of the next request head.
    awaits_head: AtomicBool,
    /// Number of requests that wait for this server.
    busy: AtomicUsize,
    /// Time of the last request or of the last part of a response, in microseconds.
    progress: AtomicU64,
    /// Bytes of responses in memory.
    unread: AtomicUsize,
    is_last: AtomicBool,
    http2: SetOnce<()>,
    /// Cancelled if the server needs the place or the memory of this connection.
    pub(super) evicted: CancellationToken,
}

impl Activity {
    pub(super) fn new(clock: Clock, only_probes: bool) -> Self {
        Self {
            progress: AtomicU64::new(micros(&clock)),
            clock,
            only_probes,
            awaits_head: AtomicBool::new(true),
            busy: AtomicUsize::new(0),
            unread: AtomicUsize::new(0),
            is_last: AtomicBool::new(only_probes),
            http2: SetOnce::new(),
            evicted: CancellationToken::new(),
        }
    }

    /// Records a request. It waits for this server until the returned guard is dropped.
    pub(super) fn request(self: &Arc<Self>, is_http2: bool) -> Busy {
        self.awaits_head.store(false, Ordering::Relaxed);
        if is_http2 && !self.http2.initialized() {
            // A concurrent request has set the same value.
            let _ = self.http2.set(());
        }
        Busy::new(self)
    }

    /// Records received bytes. Between two HTTP/1.1 requests, the first ones start the timeout for
    /// the head.
    pub(super) fn received(&self) {
        let is_idle =
            self.busy.load(Ordering::Relaxed) == 0 && self.unread.load(Ordering::Relaxed) == 0;
        if is_idle && !self.http2.initialized() && !self.awaits_head.swap(true, Ordering::Relaxed) {
            self.progress.store(micros(&self.clock), Ordering::Relaxed);
        }
    }

    /// Records progress of a request or its response. The bytes before it were therefore a body,
    /// not the next head.
    pub(super) fn progressed(&self) {
        self.awaits_head.store(false, Ordering::Relaxed);
        self.progress.store(micros(&self.clock), Ordering::Relaxed);
    }

    /// Time for which the server has been waiting for the client; `None` if a request waits for the
    /// server.
    pub(super) fn waited(&self) -> Option<Duration> {
        (self.busy.load(Ordering::Relaxed) == 0).then(|| self.since_progress())
    }

    pub(super) fn since_progress(&self) -> Duration {
        let progress = Duration::from_micros(self.progress.load(Ordering::Relaxed));
        self.clock.monotonic().saturating_sub(progress)
    }

    pub(super) fn unread(&self) -> &AtomicUsize {
        &self.unread
    }

    /// Completes when the server has waited for the client for too long.
    pub(super) async fn overdue(&self, timeouts: Timeouts) {
        loop {
            let time_limit = if self.unread.load(Ordering::Relaxed) > 0 {
                timeouts.unread
            } else if self.awaits_head.load(Ordering::Relaxed) {
                timeouts.head
            } else {
                timeouts.idle
            };
            let left = time_limit.saturating_sub(self.waited().unwrap_or_default());
            if left.is_zero() {
                return;
            }
            // A request head or a response can start at any time, and then has its own limit.
            tokio::time::sleep(left.min(timeouts.unread).min(timeouts.head)).await;
        }
    }

    /// Lets the next HTTP/1.1 response close the connection.
    pub(super) fn close_after_response(&self) {
        self.is_last.store(true, Ordering::Relaxed);
    }

    pub(super) fn closes_after_response(&self) -> bool {
        self.is_last.load(Ordering::Relaxed)
    }

    /// Completes when the client has sent a request over HTTP/2.
    pub(super) async fn http2(&self) {
        self.http2.wait().await;
    }
}

fn micros(clock: &Clock) -> u64 {
    u64::try_from(clock.monotonic().as_micros()).unwrap_or(u64::MAX)
}

/// Guard of a request that waits for this server.
pub(super) struct Busy(Arc<Activity>);

impl Busy {
    pub(super) fn new(activity: &Arc<Activity>) -> Self {
        activity.busy.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(activity))
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        // The time is set first, so that the connection does not look idle for the time of the
        // request.
        self.0.progressed();
        self.0.busy.fetch_sub(1, Ordering::Relaxed);
    }
}
