//! The order of products by their popularity.

use std::time::Duration;

use stanchion_catalog::{Catalog, CatalogError};
use stanchion_store::Store;

use crate::CatalogCache;

/// Interval at which one of the servers recalculates the popularity of all products.
const INTERVAL: Duration = Duration::from_mins(10);
/// Interval at which each server checks whether a recalculation is due.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);

/// Recalculates the popularity at the interval, forever. If a server stops during a recalculation,
/// the next one completes it.
pub(crate) async fn maintain((store, catalog): (Store, Catalog)) {
    let mut ticks = tokio::time::interval(CHECK_INTERVAL);
    loop {
        ticks.tick().await;
        match update(&store, &catalog).await {
            Ok(products) => tracing::debug!(products, "updated the popularity of products"),
            Err(error) => tracing::warn!(%error, "cannot update the popularity of products"),
        }
    }
}

async fn update(store: &Store, catalog: &Catalog) -> Result<u64, CatalogError> {
    if !store.begin_periodic_task("popularity", INTERVAL).await? {
        return Ok(0);
    }
    let updated = catalog.update_popularity().await;
    // The order can have changed before an error, or before another server was stopped.
    CatalogCache::purge_lists(store).await?;
    updated
}
