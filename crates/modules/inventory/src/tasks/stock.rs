//! Expiry of reservations, of idempotency keys and of the old part of the ledger, and the age of
//! unshipped orders.

use std::time::Duration;

use stanchion_guard::Switch;
use stanchion_shop::Shop;
use stanchion_stock::{DefaultThreshold, Removed, Retention, SalesTotals, Stock};
use stanchion_web::Background;

/// Interval at which expired reservations are released.
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of expired reservations that one transaction releases. Carts with one of their
/// SKUs wait for it.
const SWEEP_BATCH: u32 = 200;
/// Interval at which stored responses of old requests are deleted.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which the retention is applied. Each run looks at the oldest movement of every SKU.
const RETENTION_INTERVAL: Duration = Duration::from_hours(6);
/// Interval at which the servers look for a default threshold that has not reached all SKUs.
const THRESHOLD_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which the age of the oldest unshipped order is measured.
const UNSHIPPED_INTERVAL: Duration = Duration::from_secs(60);

/// Starts the tasks that release expired reservations and delete old idempotency keys. Several
/// servers can do so at the same time.
pub(crate) fn start_cleanup(background: &Background, stock: &Stock) {
    let sweep = |stock: Stock| async move { stock.expire_due(SWEEP_BATCH).await };
    background.clean_up("stock-sweep", SWEEP_INTERVAL, stock.clone(), sweep);
    let prune = |stock: Stock| async move { stock.prune_requests().await };
    background.clean_up("stock-prune", PRUNE_INTERVAL, stock.clone(), prune);
}

/// Reports the age of the oldest unshipped order as a metric, forever.
pub(crate) async fn measure_unshipped(stock: Stock) {
    loop {
        if let Err(error) = stock.oldest_unshipped().await {
            tracing::warn!(%error, "cannot read the oldest unshipped order");
        }
        tokio::time::sleep(UNSHIPPED_INTERVAL).await;
    }
}

/// Removes the part of the ledger that is older than `keep`, forever. It pauses while the switch
/// `read-only` is enabled, and while the reports still have to count such old orders, as after an
/// upgrade.
pub(crate) async fn retain(shop: Shop, keep: Duration) {
    let host = shop.host();
    let retention = Retention::new(&shop.host().store);
    loop {
        let mut pause = PRUNE_INTERVAL;
        if !host.guard.mitigations.switch(&Switch::ReadOnly).is_enabled
            && has_counted(&shop, keep).await
        {
            match retention.apply(keep).await {
                Ok(Removed {
                    movements,
                    reservations,
                }) => {
                    tracing::info!(
                        movements,
                        reservations,
                        "removed the old part of the stock ledger"
                    );
                    pause = RETENTION_INTERVAL;
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot remove the old part of the stock ledger");
                }
            }
        }
        tokio::time::sleep(pause).await;
    }
}

/// Whether the totals of the reports contain all orders that are older than `age`.
async fn has_counted(shop: &Shop, age: Duration) -> bool {
    let progress = SalesTotals::new(&shop.host().store).progress().await;
    progress.is_ok_and(|progress| {
        progress
            .oldest_pending
            .is_none_or(|oldest| progress.now.since(oldest) < age)
    })
}

/// Copies a changed default threshold to the SKUs, forever. It pauses while the switch `read-only`
/// is enabled.
pub(crate) async fn apply_threshold(shop: Shop) {
    let default = DefaultThreshold::new(&shop.host().store, shop.stock());
    loop {
        tokio::time::sleep(THRESHOLD_INTERVAL).await;
        if shop.check_writable().is_ok()
            && let Err(error) = default.apply().await
        {
            tracing::warn!(%error, "cannot apply the default low-stock threshold");
        }
    }
}
