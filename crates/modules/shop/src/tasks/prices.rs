//! The start and end of sales.

use std::time::Duration;

use stanchion_catalog::Catalog;

/// Interval at which each server looks for sales that have started or ended.
const INTERVAL: Duration = Duration::from_secs(1);

/// Updates the prices of variants when their sales start or end, forever. Several servers can do so at the same time.
pub(crate) async fn follow_sales(catalog: Catalog) {
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        loop {
            match catalog.apply_sale_dates().await {
                Ok(0) => break,
                Ok(products) => tracing::debug!(products, "applied the dates of sales"),
                Err(error) => {
                    tracing::warn!(%error, "cannot apply the dates of sales");
                    break;
                }
            }
        }
    }
}
