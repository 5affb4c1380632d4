use std::collections::HashMap;
use std::sync::{Arc, Weak};

use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore, SemaphorePermit};

/// Smallest reservation in MiB, which bounds the number of processes.
const LEAST_MIB: u32 = 64;

/// Memory that concurrent work on images shares. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct MemoryBudget {
    free: Arc<Semaphore>,
    total_mib: u32,
    /// Queue of each sender that waits. Only its head waits for `free`.
    queues: Arc<Locks>,
}

impl MemoryBudget {
    pub(super) fn new(bytes: u64) -> Self {
        let total_mib = mib(bytes);
        Self {
            free: Arc::new(Semaphore::new(total_mib as usize)),
            total_mib,
            queues: Arc::default(),
        }
    }

    /// Waits for free memory, round robin between senders. Work that needs more than the budget
    /// gets all of it.
    pub(super) async fn reserve(&self, sender: &str, bytes: u64) -> SemaphorePermit<'_> {
        let _head = self.queues.lock(sender).await;
        let reserved = self.free.acquire_many(mib(bytes).min(self.total_mib));
        reserved.await.expect("the semaphore is never closed")
    }
}

/// A fair mutex for each name that is in use.
#[derive(Debug, Default)]
pub(super) struct Locks(Mutex<HashMap<String, Weak<Mutex<()>>>>);

impl Locks {
    pub(super) async fn lock(&self, name: &str) -> OwnedMutexGuard<()> {
        let mut locks = self.0.lock().await;
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(name).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(name.to_owned(), Arc::downgrade(&lock));
        drop(locks);
        lock.lock_owned().await
    }
}

/// Returns the size of a reservation in MiB.
pub(super) fn mib(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(1 << 20))
        .unwrap_or(u32::MAX)
        .max(LEAST_MIB)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use futures_util::future::join_all;

    use super::*;

    #[test]
    fn small_images_share_the_budget_and_a_large_one_runs_alone() {
        let budget = MemoryBudget::new(1_000 << 20);
        let reserve = |mib: u64| budget.reserve("", mib << 20).now_or_never();
        let small = [reserve(400).unwrap(), reserve(400).unwrap()];
        assert!(reserve(400).is_none() && reserve(2_000).is_none());
        drop(small);
        let _large = reserve(2_000).unwrap();
        assert!(reserve(1).is_none());
    }

    #[tokio::test]
    async fn senders_take_turns() {
        let budget = MemoryBudget::new(1);
        let order = Mutex::new(String::new());
        let work = async |sender| {
            let _reserved = budget.reserve(sender, 1).await;
            order.lock().await.push_str(sender);
            tokio::task::yield_now().await;
        };
        join_all(["a", "a", "a", "a", "b", "b"].map(work)).await;
        assert_eq!(*order.lock().await, "aababa");
        let _reserved = budget.reserve("c", 1).await;
        assert_eq!(budget.queues.0.lock().await.len(), 1);
    }
}
