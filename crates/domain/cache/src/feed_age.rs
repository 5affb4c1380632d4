use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_store::feed::Transactions;

use crate::shared::ReadRange;

/// Tracks how long ago this process last caught up with the change feed. Caches use it to decide
/// whether their entries can still be trusted.
#[derive(Debug)]
pub struct FeedAge {
    /// Start of the last complete read in microseconds, plus 1; 0 if the feed is not followed.
    read_at: AtomicU64,
    range: Mutex<ReadRange>,
    current_for: Duration,
    stale_for: Duration,
}

/// State of the change feed in this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeedState {
    /// The feed is read regularly.
    Current,
    /// The feed cannot be read. Contains the time since the start of the last complete read.
    Stale(Duration),
    /// The feed is not followed, or could not be read for too long. No entry can be used.
    Unknown,
}

impl FeedAge {
    /// Creates a tracker for a feed that is not followed yet. After each complete read, the feed is
    /// [current](FeedState::Current) for `current_for`, and then [stale](FeedState::Stale) until
    /// `stale_for` has passed since that read.
    pub fn new(current_for: Duration, stale_for: Duration) -> Self {
        Self {
            read_at: AtomicU64::new(0),
            range: Mutex::default(),
            current_for,
            stale_for,
        }
    }

    /// Records that the feed was read to its end, by a read that began at this monotonic time.
    pub fn confirm(&self, began: Duration) {
        let began = u64::try_from(began.as_micros()).unwrap_or(u64::MAX - 1);
        self.read_at.store(began + 1, Ordering::Release);
    }

    /// Records that the feed is not followed any more.
    pub fn reset(&self) {
        self.read_at.store(0, Ordering::Release);
    }

    /// Whether the feed is followed and was read at least once.
    pub fn is_followed(&self) -> bool {
        self.read_at.load(Ordering::Acquire) != 0
    }

    /// State of the feed at this monotonic time.
    pub fn state(&self, now: Duration) -> FeedState {
        let Some(read_at) = self.read_at() else {
            return FeedState::Unknown;
        };
        let age = now.saturating_sub(read_at);
        match age {
            _ if age <= self.current_for => FeedState::Current,
            _ if age <= self.current_for.max(self.stale_for) => FeedState::Stale(age),
            _ => FeedState::Unknown,
        }
    }

    /// Whether [`FeedAge::state`] is [`FeedState::Current`] at this monotonic time in microseconds.
    #[inline]
    pub(crate) fn is_current(&self, now_us: u64) -> bool {
        let read_at = self.read_at.load(Ordering::Acquire);
        read_at != 0 && u128::from(now_us.saturating_sub(read_at)) < self.current_for.as_micros()
    }

    /// Longest time by which a stale value can be behind the database.
    pub(crate) fn stale_for(&self) -> Duration {
        self.stale_for
    }

    /// Start of the last complete read; `None` if the feed is not followed.
    pub(crate) fn read_at(&self) -> Option<Duration> {
        let read_at = self.read_at.load(Ordering::Acquire);
        read_at.checked_sub(1).map(Duration::from_micros)
    }

    /// Part of the feed that this process has read.
    pub(crate) fn range(&self) -> ReadRange {
        *self.locked()
    }

    /// Records the start of a consumer, or that it has missed changes. All values must be forgotten
    /// afterwards.
    pub(crate) fn start_at(&self, at: Transactions) {
        *self.locked() = ReadRange::start(at);
    }

    /// Records the position after a read, before its changes are applied.
    pub(crate) fn move_to(&self, at: Transactions) {
        self.locked().finished_before = at.finished_before;
    }

    fn locked(&self) -> MutexGuard<'_, ReadRange> {
        self.range.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
