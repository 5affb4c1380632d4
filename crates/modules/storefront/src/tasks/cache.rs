//! The cache of products and lists.

use std::time::Duration;

use anyhow::bail;
use stanchion_shop::CacheSection;
use stanchion_web::Host;

use crate::catalog_cache::CatalogCache;

/// Maximum duration of [`warm`].
const MAX_WARMING: Duration = Duration::from_secs(3);

/// Starts the cache. A disabled one has no task, so that all reads use the database.
pub(crate) async fn start(
    host: &Host,
    cache: &CatalogCache,
    section: &CacheSection,
) -> anyhow::Result<()> {
    let bytes = section.l1_bytes;
    if let Some(memory) = memory_bytes()
        && bytes > memory
    {
        bail!("`cache.l1_bytes` is {bytes}, but this machine has only {memory} bytes of memory");
    }
    if bytes > 0 {
        host.background
            .run("cache", cache.clone(), |cache| async move {
                let Err(error) = cache.follow().await;
                tracing::warn!(%error, "cannot open the change feed");
            });
        // Nothing is cached on a standby, because it has no change feed.
        if !matches!(host.store.is_writable().await, Ok(false)) {
            warm(cache, section.warm_products).await;
        }
    }
    Ok(())
}

/// Loads markets, locales and popular products before the server accepts requests, so that its
/// first clients do not overload the database. An error does not prevent the start.
async fn warm(cache: &CatalogCache, products: u32) {
    match tokio::time::timeout(MAX_WARMING, cache.warm(products)).await {
        Ok(Ok(0)) => {}
        Ok(Ok(products)) => tracing::info!(products, "loaded popular products into the cache"),
        Ok(Err(problem)) => tracing::warn!(
            error = problem.kind().name(),
            "cannot load popular products into the cache"
        ),
        Err(_) => tracing::warn!("popular products were not loaded into the cache in time"),
    }
}

/// Memory of this machine, if the operating system reports it.
fn memory_bytes() -> Option<u64> {
    let report = std::fs::read_to_string("/proc/meminfo").ok()?;
    let total = report
        .strip_prefix("MemTotal:")?
        .split_whitespace()
        .next()?;
    total.parse::<u64>().ok()?.checked_mul(1024)
}
