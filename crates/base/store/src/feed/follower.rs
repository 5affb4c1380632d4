//! Keeps derived state, such as a cache or an index, in step with the change feed.
//!
//! The hard part is knowing how fresh that state is. Suppose a server begins to read the feed at
//! 12:00:00, and an import has left three pages of changes. Meanwhile, at 12:00:01, an API key is
//! revoked and a caller asks the server to catch up. When the last page has been applied at
//! 12:00:02, the state is fresh as of 12:00:00, not 12:00:02, because all three pages may come from
//! one snapshot that lacks the revocation. So the follower dates a read by its *start*, however
//! many pages and retries it takes, and the caller waits for the next one.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::{ClientPosition, Entry, Tail};
use crate::StoreError;

/// Pause after an error. It is short, because caches cannot be used for long without the feed.
const RETRY: Duration = Duration::from_millis(50);
/// Shortest pause between two reads for which no caller waits. Without it, every follower of every
/// server would read after every commit, although few commits concern API keys or limits.
const MIN_PAUSE: Duration = Duration::from_millis(100);
/// Replaces [`MIN_PAUSE`] for [`Follower::eager`].
const EAGER_MIN_PAUSE: Duration = Duration::from_millis(10);

/// State that a [`Follower`] keeps up to date.
pub trait Consumer: Send {
    /// Error of [`Consumer::apply`] or of reading the feed.
    type Error: From<StoreError> + Display + Send;

    /// Applies a page, which can be empty. After an error it is called again with the same page.
    fn apply(&mut self, page: &Page) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Whether an error ends [`Follower::follow`]. By default, the follower retries after every
    /// error.
    fn is_fatal(&self, _error: &Self::Error) -> bool {
        false
    }
}

/// The next changes for a [`Consumer`].
#[derive(Debug)]
pub struct Page {
    /// New entries. The changes of a key are in commit order.
    pub entries: Vec<Entry>,
    /// Whether changes may be missing, because they were pruned unread, or the database was
    /// restored or failed over. The consumer must discard its state. The next page begins with the
    /// next change.
    pub has_gap: bool,
    /// Position after this page.
    pub position: ClientPosition,
    /// Once it has applied this page, the consumer has every change that was committed before this
    /// time on the monotonic clock. `None` if another page follows immediately.
    pub fresh_as_of: Option<Duration>,
}

/// Reads the change feed for one [`Consumer`], and lets callers wait until it has caught up. Cheap
/// to clone.
///
/// By default it reads whenever it is notified of a commit, and at least every
/// [`feed_poll`](crate::StoreConfig::feed_poll). The commits of a busy shop share a read, because
/// it pauses for 100 ms between two reads, unless `feed_poll` is shorter or a caller is waiting in
/// [`Follower::catch_up`].
#[derive(Clone, Debug, Default)]
pub struct Follower {
    pace: Pace,
    callers: Arc<Callers>,
}

/// The schedule of the reads for which no caller waits.
#[derive(Clone, Copy, Debug)]
enum Pace {
    /// After a hint or the poll interval, but not before the end of a pause.
    Hinted { min_pause: Duration },
    /// After this pause, regardless of hints.
    Fixed(Duration),
}

impl Default for Pace {
    fn default() -> Self {
        Self::Hinted {
            min_pause: MIN_PAUSE,
        }
    }
}

/// Calls of [`Follower::catch_up`], which are numbered from 1.
#[derive(Debug, Default)]
struct Callers {
    last: AtomicU64,
    called: Notify,
    answered: watch::Sender<Answered>,
}

/// Numbers of the last calls that have a result.
#[derive(Clone, Copy, Debug, Default)]
struct Answered {
    failed: u64,
    succeeded: u64,
}

/// Error of [`Follower::catch_up`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotCaughtUp {
    /// The feed could not be read, or its changes could not be applied.
    #[error("cannot read the latest changes from the database")]
    Failed,
    /// The timeout has passed.
    #[error("has not caught up with the latest changes in time")]
    TimedOut,
}

impl Follower {
    /// Creates a follower that pauses for only 10 ms between two reads. This suits a cache whose
    /// readers expect to see each change right away.
    pub fn eager() -> Self {
        Self {
            pace: Pace::Hinted {
                min_pause: EAGER_MIN_PAUSE,
            },
            callers: Arc::default(),
        }
    }

    /// Creates a follower that ignores hints and pauses for `interval` between two reads, unless a
    /// caller waits. This suits a consumer for which a batch of changes costs about as much as one.
    pub fn with_interval(interval: Duration) -> Self {
        Self {
            pace: Pace::Fixed(interval),
            callers: Arc::default(),
        }
    }

    /// Passes the changes of `tail` to `consumer`, until it has a [fatal](Consumer::is_fatal)
    /// error. Waiting callers then keep waiting for the next call of this method.
    pub async fn follow<C: Consumer>(&self, mut tail: Tail, consumer: &mut C) -> C::Error {
        // The last call before the read in progress, and the start of that read.
        let mut read = None;
        let mut unapplied = None;
        let mut has_page = false;
        let mut is_failing = false;
        loop {
            let last_call = self.callers.last.load(Ordering::SeqCst);
            let (call, started) = *read.get_or_insert((last_call, tail.now()));
            match advance(&mut tail, started, &mut unapplied, consumer).await {
                Ok(is_complete) => {
                    if std::mem::take(&mut is_failing) {
                        tracing::info!(consumer = tail.name(), "the change feed can be read again");
                    }
                    has_page = !is_complete;
                    if is_complete {
                        read = None;
                        self.callers
                            .answered
                            .send_modify(|answers| answers.succeeded = call);
                        self.pause(&mut tail, call).await;
                    }
                }
                Err(error) if consumer.is_fatal(&error) => return error,
                Err(error) => {
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(consumer = tail.name(), %error, "cannot read the change feed");
                    }
                    // Without a page the read has no snapshot yet, so the next attempt is a new
                    // read.
                    if !has_page && unapplied.is_none() {
                        read = None;
                    }
                    self.fail_calls_up_to(last_call);
                    match self.pace {
                        Pace::Hinted { .. } => sleep(RETRY).await,
                        Pace::Fixed(interval) => sleep(interval).await,
                    }
                }
            }
        }
    }

    /// Waits until the next read is due, or there is a call after the `answered` one.
    async fn pause(&self, tail: &mut Tail, answered: u64) {
        let due = async {
            match self.pace {
                Pace::Hinted { min_pause } => {
                    let pause = sleep(min_pause.min(tail.poll_interval()));
                    tokio::join!(tail.wait(), pause);
                }
                Pace::Fixed(interval) => sleep(interval).await,
            }
        };
        let called = async {
            while self.callers.last.load(Ordering::SeqCst) == answered {
                self.callers.called.notified().await;
            }
            // The other writers of a shared commit are about to call, too.
            tokio::task::yield_now().await;
        };
        tokio::select! {
            () = due => {}
            () = called => {}
        }
    }

    /// Waits until the consumer has all changes that are committed now. One read of the feed serves
    /// all waiting callers.
    pub async fn catch_up(&self, at_most: Duration) -> Result<(), NotCaughtUp> {
        let mut answered = self.callers.answered.subscribe();
        let call = self.callers.last.fetch_add(1, Ordering::SeqCst) + 1;
        self.callers.called.notify_one();
        let answer = answered.wait_for(|answers| answers.succeeded.max(answers.failed) >= call);
        match timeout(at_most, answer).await {
            Ok(Ok(answered)) if answered.succeeded >= call => Ok(()),
            Ok(_) => Err(NotCaughtUp::Failed),
            Err(_) => Err(NotCaughtUp::TimedOut),
        }
    }

    /// Makes all waiting calls of [`Follower::catch_up`] fail. Call it if the consumer cannot start
    /// following the feed, so that they do not wait for their timeouts.
    pub fn fail_waiting_calls(&self) {
        self.fail_calls_up_to(self.callers.last.load(Ordering::SeqCst));
    }

    fn fail_calls_up_to(&self, call: u64) {
        self.callers
            .answered
            .send_modify(|answers| answers.failed = call);
    }
}

/// Applies the next page of a read that began at `started`, and returns whether it was the last
/// one. A page that fails stays in `unapplied`.
async fn advance<C: Consumer>(
    tail: &mut Tail,
    started: Duration,
    unapplied: &mut Option<Page>,
    consumer: &mut C,
) -> Result<bool, C::Error> {
    let page = match unapplied.take() {
        Some(page) => page,
        None => {
            let polled = tail.poll().await?;
            Page {
                entries: polled.entries,
                has_gap: polled.lagged,
                position: tail.position(),
                fresh_as_of: (!polled.continues).then_some(started),
            }
        }
    };
    let page = unapplied.insert(page);
    consumer.apply(page).await?;
    let is_last = page.fresh_as_of.is_some();
    *unapplied = None;
    Ok(is_last)
}
