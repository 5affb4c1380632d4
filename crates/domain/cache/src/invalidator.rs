use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use stanchion_store::feed::{Consumer, Entry, Follower, NotCaughtUp, Page, Start};
use stanchion_store::{Store, StoreError};

use crate::{FeedAge, observe};

/// Timeout for a read of the change feed that a caller waits for.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Time without a successful read, in addition to the poll interval, after which entries count as
/// stale.
const TOLERANCE: Duration = Duration::from_secs(1);
/// Number of changes that a new server reads if it shares values in Redis.
const HISTORY: usize = 20_000;

/// Follows the change feed for all caches of a process. It passes each change on to them, and tells
/// them how far behind they may be. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Invalidator {
    store: Store,
    follower: Follower,
    age: Arc<FeedAge>,
    first: Start,
}

/// Changes that a cache must apply.
#[derive(Clone, Copy, Debug)]
pub enum Changes<'a> {
    /// Unknown changes: every entry may be outdated.
    Any,
    /// A change of one row.
    One(&'a Entry),
}

impl Invalidator {
    /// Creates an invalidator, which starts with [`Invalidator::follow`]. If the feed becomes
    /// unreadable, caches keep serving their entries for `stale_if_error` after the last successful
    /// read.
    pub fn new(store: &Store, stale_if_error: Duration) -> Self {
        Self::starting(store, stale_if_error, Start::Now)
    }

    /// Like [`Invalidator::new`], for caches that share values in Redis.
    ///
    /// It starts by reading the last 20,000 changes. A new server can then tell which values in
    /// Redis are still current, even if they were stored before it started.
    pub fn sharing(store: &Store, stale_if_error: Duration) -> Self {
        Self::starting(store, stale_if_error, Start::Newest(HISTORY))
    }

    fn starting(store: &Store, stale_if_error: Duration, first: Start) -> Self {
        let current_for = store.config().feed_poll + TOLERANCE;
        Self {
            store: store.clone(),
            follower: Follower::eager(),
            age: Arc::new(FeedAge::new(current_for, stale_if_error)),
            first,
        }
    }

    /// Returns the [`FeedAge`] to pass to [`Cache::new`](crate::Cache::new).
    pub fn age(&self) -> Arc<FeedAge> {
        Arc::clone(&self.age)
    }

    /// Follows the feed and passes each change to `apply`. Returns only if the feed cannot be
    /// opened.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow(
        &self,
        apply: impl Fn(Changes<'_>) + Send,
    ) -> Result<Infallible, StoreError> {
        self.follow_with(apply, |_: &[Entry]| ready(Ok(()))).await
    }

    /// Like [`Invalidator::follow`], for changes that do not say which cache keys they affect.
    /// After `apply` has seen a page of changes, `look_up` can query the database for those keys
    /// and remove them.
    ///
    /// A page counts as read only once `look_up` has succeeded. If it fails, both functions get the
    /// same page again. Until then, [`Invalidator::catch_up`] fails, and the caches go stale as if
    /// the feed were unreadable.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow_with<R>(
        &self,
        apply: impl Fn(Changes<'_>) + Send,
        look_up: impl Fn(&[Entry]) -> R + Send,
    ) -> Result<Infallible, StoreError>
    where
        R: Future<Output = Result<(), StoreError>> + Send,
    {
        let tail = self.store.tail("cache", self.first).await?;
        self.age.start_at(tail.transactions());
        apply(Changes::Any);
        let mut caches = Caches {
            age: &self.age,
            apply,
            look_up,
        };
        Err(self.follower.follow(tail, &mut caches).await)
    }

    /// Waits for the first complete read of the feed. Before it, nothing is cached.
    pub async fn started(&self) {
        while !self.age.is_followed() {
            let _the_age_shows_the_result = self.follower.catch_up(TIMEOUT).await;
        }
    }

    /// Waits until every change committed so far has been applied to the caches. Call it between a
    /// commit and its response, so that clients read their own writes.
    ///
    /// Concurrent callers share one read of the feed. It returns immediately if the feed is not
    /// followed, because the caches are not used then.
    ///
    /// # Errors
    /// If the feed cannot be read in time.
    pub async fn catch_up(&self) -> Result<(), NotCaughtUp> {
        if !self.age.is_followed() {
            return Ok(());
        }
        let clock = self.store.clock();
        let began = clock.monotonic();
        let caught_up = self.follower.catch_up(TIMEOUT).await;
        observe::caught_up(clock.monotonic().saturating_sub(began), caught_up.is_ok());
        caught_up
    }
}

struct Caches<'a, F, L> {
    age: &'a FeedAge,
    apply: F,
    look_up: L,
}

impl<F, L, R> Consumer for Caches<'_, F, L>
where
    F: Fn(Changes<'_>) + Send,
    L: Fn(&[Entry]) -> R + Send,
    R: Future<Output = Result<(), StoreError>> + Send,
{
    type Error = StoreError;

    async fn apply(&mut self, page: &Page) -> Result<(), StoreError> {
        let transactions = page.position.transactions();
        if page.has_gap {
            self.age.start_at(transactions);
            (self.apply)(Changes::Any);
        }
        // Loads that a change causes begin after this read, so that their values contain its
        // changes.
        self.age.move_to(transactions);
        for entry in &page.entries {
            (self.apply)(Changes::One(entry));
        }
        let lookup = (self.look_up)(&page.entries);
        lookup.await?;
        if let Some(time) = page.fresh_as_of {
            self.age.confirm(time);
        }
        Ok(())
    }
}

/// Makes the caches unusable when the feed is not followed any more.
impl<F, L> Drop for Caches<'_, F, L> {
    fn drop(&mut self) {
        self.age.reset();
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

        let invalidator = Invalidator::starting(&store, Duration::ZERO, Start::Oldest);
        let age = invalidator.age();
        let (sender, mut applied) = mpsc::unbounded_channel();
        let apply = |changes: Changes<'_>| {
            if let Changes::One(entry) = changes {
                let is_contained = age.range().finished_before > entry.transaction;
                sender.send(is_contained).unwrap();
            }
        };
        tokio::select! {
            Err(error) = invalidator.follow(apply) => panic!("{error}"),
            is_contained = applied.recv() => assert_eq!(is_contained, Some(true)),
        }
    }
}
