use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Counter, counter};
use stanchion_catalog::ViewInputs;
use stanchion_kernel::Uuid;

use super::{CachedProduct, CatalogCache, PageKey};

/// Number of cached reads for each compared one.
const INTERVAL: u64 = 1_000;
/// Minimum time between two comparisons. Without it, the load on the database would grow with the
/// hits of the cache.
const PAUSE: Duration = Duration::from_secs(1);

/// Compares some cached products with the database, and evicts those that differ. The cause is a
/// manual change or a bug.
pub(super) struct Auditor {
    reads: AtomicU64,
    /// Whether a comparison or the pause after it is in progress.
    is_running: AtomicBool,
    current: Counter,
    stale: Counter,
}

impl std::fmt::Debug for Auditor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Auditor").finish_non_exhaustive()
    }
}

impl Auditor {
    pub(super) fn new() -> Self {
        let audits =
            |outcome: &'static str| counter!("stanchion_cache_audits_total", "outcome" => outcome);
        Self {
            reads: AtomicU64::new(0),
            is_running: AtomicBool::new(false),
            current: audits("current"),
            stale: audits("stale"),
        }
    }

    /// Whether the next cached read is to be compared. At most one comparison runs at a time.
    fn begin(&self) -> bool {
        // Most reads of a busy server end here, without writing to memory that the CPUs share.
        if self.is_running.load(Ordering::Relaxed) {
            return false;
        }
        self.reads
            .fetch_add(1, Ordering::Relaxed)
            .is_multiple_of(INTERVAL)
            && !self.is_running.swap(true, Ordering::AcqRel)
    }
}

impl CatalogCache {
    /// Compares the product in the background, for one of [`INTERVAL`] calls outside a [`PAUSE`].
    pub(super) fn sample(&self, id: Uuid) {
        if self.auditor.begin() {
            let cache = self.clone();
            tokio::spawn(async move {
                match cache.audit(id).await {
                    Some(true) => cache.auditor.current.increment(1),
                    Some(false) => {
                        cache.auditor.stale.increment(1);
                        tracing::error!(%id, "a cached product is older than the database");
                        cache.evict(&vec![id].into());
                        // Redis and the other servers may have the same value, and only the feed
                        // reaches them.
                        if let Err(error) = Self::purge(&cache.store, Some(id)).await {
                            tracing::warn!(%id, %error, "cannot purge an outdated product");
                        }
                    }
                    None => {}
                }
                let auditor = Arc::clone(&cache.auditor);
                drop(cache);
                tokio::time::sleep(PAUSE).await;
                auditor.is_running.store(false, Ordering::Release);
            });
        }
    }

    /// Whether the cached page has the content in the database; `None` if it is not cached any
    /// more, or has changed during the comparison.
    pub(super) async fn audit(&self, id: Uuid) -> Option<bool> {
        let cached = self.products.peek(&PageKey::Shop(id))?;
        let loaded = self.load(id, None).await.ok()?;
        // Each change that the load has seen now removes the entry. Equal content would prove less,
        // because a stock level can change and change back without a new revision.
        self.invalidator.catch_up().await.ok()?;
        let current_entry = self.products.peek(&PageKey::Shop(id))?;
        let is_same_entry =
            cached.as_ref().map(Arc::as_ptr) == current_entry.as_ref().map(Arc::as_ptr);
        let content = |page: Arc<CachedProduct>| {
            (
                page.json.clone(),
                page.view_inputs
                    .decode()
                    .ok()
                    .map(ViewInputs::into_comparable),
                page.has_private_parts,
            )
        };
        is_same_entry.then_some(cached.map(content) == loaded.map(content))
    }
}
