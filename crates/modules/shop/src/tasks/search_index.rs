//! Reindexing of products after an upgrade or a change of the language.

use std::time::Duration;

use metrics::{describe_gauge, gauge};
use stanchion_catalog::{Catalog, CatalogError};
use stanchion_store::Store;

use crate::CatalogCache;

const OUTDATED: &str = "stanchion_search_outdated_products";
/// Interval at which each server looks for outdated products.
const INTERVAL: Duration = Duration::from_secs(30);
/// Number of products in a transaction.
const BATCH: u32 = 100;
/// Pause after a batch, which leaves the database to requests.
const PAUSE: Duration = Duration::from_millis(50);

/// Reindexes outdated products, forever. Servers of an older release can write further ones at any time.
pub(crate) async fn maintain((store, catalog): (Store, Catalog)) {
    describe_gauge!(OUTDATED, "Products that wait for their new search terms");
    let mut has_outdated_lists = false;
    loop {
        if let Err(error) = update(&store, &catalog, &mut has_outdated_lists).await {
            tracing::warn!(%error, "cannot reindex outdated products");
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Reindexes at most as many products as are outdated at the start, because a server with another language undoes the work.
async fn update(
    store: &Store,
    catalog: &Catalog,
    has_outdated_lists: &mut bool,
) -> Result<(), CatalogError> {
    let mut left = catalog.count_outdated().await?;
    *has_outdated_lists |= left > 0;
    while left > 0 {
        gauge!(OUTDATED).set(left as f64);
        match catalog.reindex(BATCH).await? {
            0 => break,
            count => left = left.saturating_sub(count),
        }
        tokio::time::sleep(PAUSE).await;
    }
    if *has_outdated_lists {
        // New terms do not appear in the change feed.
        CatalogCache::purge_lists(store).await?;
        *has_outdated_lists = false;
        left = catalog.count_outdated().await?;
        tracing::info!(left, "reindexed outdated products");
    }
    gauge!(OUTDATED).set(left as f64);
    Ok(())
}
