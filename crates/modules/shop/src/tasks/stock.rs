//! Expiry of reservations and of idempotency keys.

use std::time::Duration;

use stanchion_stock::Stock;

/// Maximum number of expired reservations that one transaction releases.
const SWEEP_BATCH: u32 = 500;
/// Interval at which stored responses of old requests are deleted.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);

/// Releases expired reservations at this interval, forever. Several servers can do so at the same time.
pub(crate) async fn sweep(stock: Stock, interval: Duration) {
    let mut ticks = tokio::time::interval(interval);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        loop {
            match stock.expire_due(SWEEP_BATCH).await {
                Ok(0) => break,
                Ok(released) => tracing::debug!(released, "released expired reservations"),
                Err(error) => {
                    tracing::warn!(%error, "cannot release expired reservations");
                    break;
                }
            }
        }
    }
}

/// Deletes the stored responses of old requests with an idempotency key, forever.
pub(crate) async fn prune(stock: Stock) {
    let mut ticks = tokio::time::interval(PRUNE_INTERVAL);
    loop {
        ticks.tick().await;
        match stock.prune_requests().await {
            Ok(rows) => tracing::debug!(rows, "deleted stored responses of old stock requests"),
            Err(error) => {
                tracing::warn!(%error, "cannot delete stored responses of old stock requests");
            }
        }
    }
}
