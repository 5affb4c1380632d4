//! The cache of products and lists.

use std::time::Duration;

use anyhow::{Context as _, bail};
use stanchion_catalog::Catalog;
use stanchion_kernel::Entropy;
use stanchion_shop::{CatalogCache, CatalogCacheConfig, Redis, RedisConfig};
use stanchion_store::Store;

use super::buckets::place;
use crate::background::Background;
use crate::commands::Session;
use crate::config::{CachePolicy, CacheSection};

/// Maximum duration of [`warm`].
const MAX_WARMING: Duration = Duration::from_secs(3);

/// Creates the cache with the settings of `[cache]`, starts the task that keeps it up to date, and loads popular products. A disabled cache
/// has no such task, so that all reads use the database.
///
/// # Errors
/// If the cache would be larger than the memory of this machine, or an address of Redis is invalid.
pub(crate) async fn start(
    background: &Background,
    session: &Session,
    store: &Store,
    catalog: &Catalog,
) -> anyhow::Result<CatalogCache> {
    let section = &session.config.cache;
    let bytes = section.l1_bytes;
    if let Some(memory) = memory_bytes()
        && bytes > memory
    {
        bail!("`cache.l1_bytes` is {bytes}, but this machine has only {memory} bytes of memory");
    }
    let config = CatalogCacheConfig {
        max_bytes: section.l1_bytes,
        ttl: Duration::from_secs(section.ttl_seconds),
        max_list_age: Duration::from_millis(section.list_ms),
        stale_if_error: Duration::from_secs(section.stale_if_error_seconds),
        max_loads: section.max_loads,
        write_through: section.policy == CachePolicy::Through,
        redis: redis_config(section)
            .map(Redis::new)
            .transpose()
            .context("cannot use `cache.redis_urls`")?,
    };
    // A seeded generator avoids system calls. Its numbers are not secret.
    let entropy = Entropy::seeded(u64::from_le_bytes(session.entropy.bytes()));
    let cache = CatalogCache::new(store, catalog.clone(), &entropy, &config);
    if bytes > 0 {
        background.run("cache", cache.clone(), |cache| async move {
            let Err(error) = cache.follow().await;
            tracing::warn!(%error, "cannot open the change feed");
        });
        warm(&cache, section.warm_products).await;
    }
    Ok(cache)
}

/// Loads popular products before the server accepts requests, so that its first clients do not overload the database. An error does not
/// prevent the start.
async fn warm(cache: &CatalogCache, products: u32) {
    if products == 0 {
        return;
    }
    match tokio::time::timeout(MAX_WARMING, cache.warm(products)).await {
        Ok(Ok(products)) => tracing::info!(products, "loaded popular products into the cache"),
        Ok(Err(error)) => tracing::warn!(%error, "cannot load popular products into the cache"),
        Err(_) => tracing::warn!("popular products were not loaded into the cache in time"),
    }
}

/// Settings of the Redis in which servers share values; `None` if there is none.
pub(crate) fn redis_config(section: &CacheSection) -> Option<RedisConfig> {
    let (urls, sentinel) = (&section.redis_urls, section.redis_sentinel.as_deref());
    (!urls.is_empty()).then(|| RedisConfig {
        place: place(urls, sentinel, section.redis_cluster),
        prefix: section.redis_prefix.clone(),
        // A server of another release can write other fields.
        format: stanchion_web::openapi(),
        reply_within: Duration::from_millis(section.redis_reply_ms),
    })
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
