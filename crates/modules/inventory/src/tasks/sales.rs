//! Keeps the totals of the reports up to date. Both tasks pause while the switch `read-only` is
//! enabled.

use std::time::Duration;

use stanchion_shop::Shop;
use stanchion_stock::SalesTotals;
use stanchion_store::StoreError;

/// Interval at which changed orders are added to the daily totals.
pub(super) const TALLY_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which all stock rows are read, to find those that have sold out or come back.
const TRACE_INTERVAL: Duration = Duration::from_mins(15);
/// Pause after a run that has failed, or that `read-only` has prevented.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

pub(super) async fn tally(shop: Shop) -> Result<usize, StoreError> {
    if shop.check_writable().is_err() {
        return Ok(0);
    }
    SalesTotals::new(&shop.host().store).update().await
}

/// Notes for how long the SKUs are on sale, forever.
pub(super) async fn trace(shop: Shop) {
    let totals = SalesTotals::new(&shop.host().store);
    loop {
        let mut pause = RETRY_INTERVAL;
        if shop.check_writable().is_ok() {
            match totals.trace_times_on_sale().await {
                Ok(()) => pause = TRACE_INTERVAL,
                Err(error) => tracing::warn!(%error, "cannot note which SKUs are sold out"),
            }
        }
        tokio::time::sleep(pause).await;
    }
}
