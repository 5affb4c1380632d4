//! Expiry of reservations, of idempotency keys and of the old part of the ledger, and the age of
//! unshipped orders.

use std::time::Duration;

use stanchion_guard::Switch;
use stanchion_shop::Shop;
use stanchion_stock::{DefaultThreshold, Removed, Retention, SalesTotals, Stock, StockError};
use stanchion_store::StoreError;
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

/// Removes old carts and the old part of the ledger, forever.
pub(crate) async fn retain(shop: Shop) {
    loop {
        let pause = match apply_retention(&shop).await {
            Ok(true) => RETENTION_INTERVAL,
            // A conflict means that another server is doing the same work.
            Ok(false) | Err(StockError::Store(StoreError::Conflict(_))) => PRUNE_INTERVAL,
            Err(error) => {
                tracing::warn!(%error, "cannot remove the old part of the stock ledger");
                PRUNE_INTERVAL
            }
        };
        tokio::time::sleep(pause).await;
    }
}

/// Returns `false` while the switch `read-only` is enabled, and while the reports still have to
/// count orders that would be removed, as after an upgrade.
async fn apply_retention(shop: &Shop) -> Result<bool, StockError> {
    let host = shop.host();
    let settings = &shop.settings().stock;
    let period = |days: u64| Duration::from_hours(24 * days);
    let keep = settings.retention_days.map(period);
    if host.guard.mitigations.switch(&Switch::ReadOnly).is_enabled {
        return Ok(false);
    }
    if let Some(keep) = keep
        && !has_counted(shop, keep).await
    {
        return Ok(false);
    }
    let retention = Retention::new(&host.store);
    if let Some(keep) = settings.cart_retention_days.map(period) {
        let Removed {
            movements,
            reservations,
        } = retention.remove_carts(keep, &host.guard.pacer).await?;
        tracing::info!(movements, reservations, "removed old carts");
    }
    if let Some(keep) = keep {
        let Removed {
            movements,
            reservations,
        } = retention.apply(keep).await?;
        tracing::info!(
            movements,
            reservations,
            "removed the old part of the stock ledger"
        );
    }
    Ok(true)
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
