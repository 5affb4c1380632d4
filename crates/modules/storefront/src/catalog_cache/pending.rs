//! Keys with a write that is acknowledged, but has not come through the change feed yet.
//!
//! A merchant who saves a price must see it on the next page load. The save could wait until the
//! cache has read the feed, but on PostgreSQL that costs another round trip or two, and most writes
//! are not read that soon. So the save returns at once, and only the readers of that product wait.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;

/// A channel that closes when the cache has applied a write.
type Applied = watch::Receiver<()>;

/// The last write of each key. Applying it also applies the earlier ones, because they were
/// committed before it was inserted.
#[derive(Debug, Default)]
pub(super) struct PendingWrites<K> {
    by_key: Mutex<HashMap<K, Applied>>,
    /// Lets a cache hit skip the lock.
    has_keys: AtomicBool,
}

impl<K: Eq + Hash> PendingWrites<K> {
    pub(super) fn insert(&self, key: K, write: &Applied) {
        let mut by_key = self.locked();
        by_key.insert(key, write.clone());
        self.has_keys.store(true, Ordering::Release);
    }

    /// Removes a key, unless it has a later write.
    pub(super) fn remove(&self, key: &K, write: &Applied) {
        let mut by_key = self.locked();
        if by_key.get(key).is_some_and(|last| last.same_channel(write)) {
            by_key.remove(key);
            self.has_keys.store(!by_key.is_empty(), Ordering::Release);
        }
    }

    pub(super) fn contains(&self, key: &K) -> bool {
        self.get(key).is_some()
    }

    /// Waits for the writes that are pending now. Later ones do not prolong the wait.
    pub(super) async fn wait(&self, key: &K) {
        if let Some(mut write) = self.get(key) {
            let _closed = write.changed().await;
        }
    }

    fn get(&self, key: &K) -> Option<Applied> {
        if !self.has_keys.load(Ordering::Acquire) {
            return None;
        }
        self.locked().get(key).cloned()
    }

    fn locked(&self) -> MutexGuard<'_, HashMap<K, Applied>> {
        self.by_key.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_reader_waits_for_exactly_the_earlier_writes_of_its_key() {
        let pending = PendingWrites::default();
        let (first_task, first) = watch::channel(());
        let (_second_task, second) = watch::channel(());
        pending.insert("lamp", &first);
        let mut reader = Box::pin(pending.wait(&"lamp"));
        assert_eq!(reader.as_mut().now_or_never(), None);
        assert!(!pending.contains(&"desk"));

        pending.insert("lamp", &second);
        pending.remove(&"lamp", &first);
        drop(first_task);
        assert_eq!(reader.now_or_never(), Some(()));
        assert!(pending.contains(&"lamp"));
        pending.remove(&"lamp", &second);
        assert!(!pending.contains(&"lamp"));
    }
}
