use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use stanchion_store::feed::{Entry, Start};
use stanchion_store::{Store, StoreError};
use tokio::sync::{Notify, watch};

use crate::{FeedAge, observe};

/// Timeout for a read of the change feed that a caller waits for.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after an error of the feed.
const RETRY: Duration = Duration::from_millis(50);
/// Time without a successful read, in addition to the poll interval, after which entries count as stale.
const TOLERANCE: Duration = Duration::from_secs(1);
/// Number of changes that a new server reads if it shares values in Redis.
const HISTORY: usize = 20_000;

/// Follows the change feed for the caches of a process. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Follower(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    store: Store,
    age: Arc<FeedAge>,
    first: Start,
    /// Number of calls of [`Follower::catch_up`].
    calls: AtomicU64,
    called: Notify,
    answered: watch::Sender<Answered>,
}

/// Calls of [`Follower::catch_up`] that have a result: those with a number up to these.
#[derive(Clone, Copy, Debug, Default)]
struct Answered {
    tried: u64,
    succeeded: u64,
}

/// Changes that a cache must apply.
#[derive(Clone, Copy, Debug)]
pub enum Changes<'a> {
    /// Unknown changes: every entry may be outdated.
    Any,
    /// A change of one row.
    One(&'a Entry),
}

/// The change feed could not be read in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the change feed could not be read")]
pub struct NotCaughtUp;

impl Follower {
    /// Creates a follower that has not started yet. Entries can be used for `stale_if_error` after the last successful read.
    #[must_use]
    pub fn new(store: &Store, stale_if_error: Duration) -> Self {
        Self::starting(store, stale_if_error, Start::Now)
    }

    /// Creates a follower like [`Follower::new`] for caches that share values in Redis. It begins with the newest changes, so that a
    /// new server can use the values that were stored after the first of them.
    #[must_use]
    pub fn sharing(store: &Store, stale_if_error: Duration) -> Self {
        Self::starting(store, stale_if_error, Start::Newest(HISTORY))
    }

    fn starting(store: &Store, stale_if_error: Duration, first: Start) -> Self {
        let current_for = store.config().feed_poll + TOLERANCE;
        Self(Arc::new(Inner {
            store: store.clone(),
            age: Arc::new(FeedAge::new(current_for, stale_if_error)),
            first,
            calls: AtomicU64::new(0),
            called: Notify::new(),
            answered: watch::Sender::default(),
        }))
    }

    /// Time since the last successful read, for [`Cache::new`](crate::Cache::new).
    #[must_use]
    pub fn age(&self) -> Arc<FeedAge> {
        Arc::clone(&self.0.age)
    }

    /// Follows the feed and passes each change to `apply`. Returns only if the feed cannot be opened.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow(&self, apply: impl Fn(Changes<'_>)) -> Result<Infallible, StoreError> {
        let inner = &*self.0;
        let mut tail = inner.store.tail("cache", inner.first).await?;
        inner.age.start_at(tail.transactions());
        apply(Changes::Any);
        let _reset = ResetOnDrop(&inner.age);
        // Last call before the read in progress, and its start. After an error, a read of several pages continues.
        let mut reading = None;
        loop {
            let calls = inner.calls.load(Ordering::SeqCst);
            let now = inner.store.clock().monotonic();
            let (call, began) = *reading.get_or_insert((calls, now));
            let Ok(polled) = tail.poll().await else {
                // The tail has logged the error.
                inner
                    .answered
                    .send_modify(|answered| answered.tried = calls);
                tokio::time::sleep(RETRY).await;
                continue;
            };
            if polled.lagged {
                inner.age.start_at(tail.transactions());
                apply(Changes::Any);
            }
            // Loads that a change causes begin after this read, so that their values contain its changes.
            inner.age.move_to(tail.transactions());
            for entry in &polled.entries {
                apply(Changes::One(entry));
            }
            if polled.continues {
                continue;
            }
            reading = None;
            inner.age.confirm(began);
            inner.answered.send_replace(Answered {
                tried: call,
                succeeded: call,
            });
            tokio::select! {
                () = tail.wait() => {}
                () = inner.called.notified() => {}
            }
        }
    }

    /// Waits for the first complete read of the feed. Before it, nothing is cached.
    pub async fn started(&self) {
        let mut answered = self.0.answered.subscribe();
        while !self.0.age.is_followed() && answered.changed().await.is_ok() {}
    }

    /// Waits until the changes that are committed now are applied. One read of the feed serves all waiting callers. Returns
    /// immediately if the feed is not followed, because the caches are not used then.
    ///
    /// # Errors
    /// If the feed cannot be read in time.
    pub async fn catch_up(&self) -> Result<(), NotCaughtUp> {
        let inner = &*self.0;
        let began = inner.store.clock().monotonic();
        if !inner.age.is_followed() {
            return Ok(());
        }
        let mut answered = inner.answered.subscribe();
        let call = inner.calls.fetch_add(1, Ordering::SeqCst) + 1;
        inner.called.notify_one();
        let response = answered.wait_for(|answered| answered.tried >= call);
        let response = tokio::time::timeout(TIMEOUT, response).await;
        let is_successful = matches!(response, Ok(Ok(answered)) if answered.succeeded >= call);
        let waited = inner.store.clock().monotonic().saturating_sub(began);
        observe::caught_up(waited, is_successful);
        if is_successful {
            Ok(())
        } else {
            Err(NotCaughtUp)
        }
    }
}

/// Makes the caches unusable when the feed is not followed any more.
struct ResetOnDrop<'a>(&'a FeedAge);

impl Drop for ResetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.reset();
    }
}

#[cfg(test)]
mod tests {
    use stanchion_store::MIGRATIONS;
    use stanchion_store::feed::{Change, Kind, append};
    use stanchion_testkit::SqliteFile;
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn values_that_are_loaded_because_of_a_change_contain_it() {
        let file = SqliteFile::temporary();
        let store = Store::connect(file.url()).await.unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        store.ready().await.unwrap();
        let change = Change {
            topic: "thing".into(),
            key: "1".to_owned(),
            version: 1,
            kind: Kind::Updated,
            state: None,
        };
        let mut tx = store.begin().await.unwrap();
        append(&mut tx, vec![change]).await.unwrap();
        tx.commit().await.unwrap();

        let follower = Follower::starting(&store, Duration::ZERO, Start::Oldest);
        let age = follower.age();
        let (sender, mut applied) = mpsc::unbounded_channel();
        let apply = |changes: Changes<'_>| {
            if let Changes::One(entry) = changes {
                let is_contained = age.range().finished_before > entry.transaction;
                sender.send(is_contained).unwrap();
            }
        };
        tokio::select! {
            Err(error) = follower.follow(apply) => panic!("{error}"),
            is_contained = applied.recv() => assert_eq!(is_contained, Some(true)),
        }
    }
}
