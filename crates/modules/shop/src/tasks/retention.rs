//! The final removal of deleted products.

use std::time::Duration;

use stanchion_catalog::Catalog;

/// Interval at which each server looks for products to remove.
const INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of products in one transaction.
const BATCH_SIZE: u32 = 100;
/// Pause between two batches, which leaves SQLite's write lock to other processes.
const BATCH_PAUSE: Duration = Duration::from_millis(100);

/// Removes the products that were deleted more than 30 days ago, forever.
pub(crate) async fn prune(catalog: Catalog) {
    loop {
        let pause = match catalog.prune_deleted(BATCH_SIZE).await {
            Ok(0) => INTERVAL,
            Ok(products) => {
                tracing::debug!(products, "removed deleted products");
                BATCH_PAUSE
            }
            Err(error) => {
                tracing::warn!(%error, "cannot remove deleted products");
                INTERVAL
            }
        };
        tokio::time::sleep(pause).await;
    }
}
