//! The background tasks that change the catalog.

mod prices;

use std::time::Duration;

use crate::Products;

/// Interval at which each server removes the products that were deleted more than 30 days ago, and
/// the expired history.
const PRUNE_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of products that one transaction removes.
const PRUNE_BATCH: u32 = 100;
/// Largest number of rows that one transaction removes from the history.
const HISTORY_BATCH: u32 = 500;

/// Starts the tasks. They also run while the switch `read-only` is enabled, so that sales still
/// end.
pub(crate) fn start(products: &Products) {
    let background = &products.shop().host().background;
    let catalog = products.shop().catalog();
    background.run("sale-dates", catalog.clone(), prices::follow_sales);
    background.clean_up(
        "product-prune",
        PRUNE_INTERVAL,
        catalog.clone(),
        |catalog| async move { catalog.prune_deleted(PRUNE_BATCH).await },
    );
    background.clean_up(
        "image-prune",
        PRUNE_INTERVAL,
        catalog.clone(),
        |catalog| async move { catalog.orphan_expired_images(PRUNE_BATCH).await },
    );
    background.clean_up(
        "history-prune",
        PRUNE_INTERVAL,
        catalog.clone(),
        |catalog| async move { catalog.prune_history(HISTORY_BATCH).await },
    );
    background.run("actions", products.clone(), |products| async move {
        products.run_actions().await;
    });
}
