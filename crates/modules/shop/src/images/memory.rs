use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};

/// Smallest reservation in MiB, which bounds the number of processes.
const LEAST_MIB: u32 = 64;

/// Memory that concurrent work on images shares. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct MemoryBudget {
    free: Arc<Semaphore>,
    total_mib: u32,
}

impl MemoryBudget {
    pub(super) fn new(bytes: u64) -> Self {
        let total_mib = mib(bytes);
        Self {
            free: Arc::new(Semaphore::new(total_mib as usize)),
            total_mib,
        }
    }

    /// Waits for free memory, in the order of the calls. Work that needs more than the budget gets all of it.
    pub(super) async fn reserve(&self, bytes: u64) -> SemaphorePermit<'_> {
        let reserved = self.free.acquire_many(mib(bytes).min(self.total_mib));
        reserved.await.expect("the semaphore is never closed")
    }
}

fn mib(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(1 << 20))
        .unwrap_or(u32::MAX)
        .max(LEAST_MIB)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn small_images_share_the_budget_and_a_large_one_runs_alone() {
        let budget = MemoryBudget::new(1_000 << 20);
        let reserve = |mib: u64| budget.reserve(mib << 20).now_or_never();
        let small = [reserve(400).unwrap(), reserve(400).unwrap()];
        assert!(reserve(400).is_none() && reserve(2_000).is_none());
        drop(small);
        let _large = reserve(2_000).unwrap();
        assert!(reserve(1).is_none());
    }
}
