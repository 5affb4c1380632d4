//! The start and end of sales.

use std::time::Duration;

use stanchion_catalog::Catalog;
use stanchion_web::FailureLog;

/// Interval at which each server looks for sales that have started or ended.
const INTERVAL: Duration = Duration::from_secs(1);

/// Updates the prices of variants when their sales start or end, forever. Several servers can do so
/// at the same time.
pub(crate) async fn follow_sales(catalog: Catalog) {
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut log = FailureLog::new("apply the dates of sales");
    loop {
        ticks.tick().await;
        while let Some(products @ 1..) = log.record(catalog.apply_sale_dates().await) {
            tracing::debug!(products, "applied the dates of sales");
        }
    }
}
