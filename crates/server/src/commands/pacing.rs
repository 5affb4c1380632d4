//! Lets a command yield to the shoppers of the servers.

use std::time::Duration;

use stanchion_kernel::Pacer;
use stanchion_stock::time_since_last_sale;
use stanchion_store::Store;
use tokio_util::task::AbortOnDropHandle;

const INTERVAL: Duration = Duration::from_millis(200);
/// Age up to which a reservation shows that the shop is selling.
const RECENT: Duration = Duration::from_secs(5);

/// Informs a pacer about the sales of other processes, until the result is dropped. Their latency
/// is unknown here, so that of our query stands in for it: both wait for the same database.
pub(super) fn follow_sales(store: &Store, pacer: &Pacer) -> AbortOnDropHandle<()> {
    let store = store.clone();
    let pacer = pacer.clone();
    AbortOnDropHandle::new(tokio::spawn(async move {
        loop {
            let asked_at = store.clock().monotonic();
            // The command reports a database that fails.
            if let Ok(Some(age)) = time_since_last_sale(&store).await
                && age < RECENT
            {
                pacer.record_sale(store.clock().monotonic().saturating_sub(asked_at));
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }))
}
