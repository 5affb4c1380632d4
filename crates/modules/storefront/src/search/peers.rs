//! Tells a server without an index whether another one can answer the searches.
//!
//! A million variants take more than a minute to index. During a rolling update, the new server
//! should get no traffic in that time, because the old ones serve everything. But if no server has
//! an index, as after a restore, waiting would only stop the checkouts as well.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use stanchion_web::FailureLog;

use super::Inner;

const SERVICE: &str = "search";
/// Interval between two heartbeats of a server with an index, and their lifetime.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
const HEARTBEAT_LIFETIME: Duration = Duration::from_secs(10);
/// Interval at which a server without an index looks for them.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn watch(search: Arc<Inner>) {
    let store = &search.shop.host().store;
    while !search.original.has_index() {
        // Readiness reports an outage of the database by itself.
        if let Ok(has_peer) = store.has_heartbeat(SERVICE).await {
            search.is_alone.store(!has_peer, Ordering::Relaxed);
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    let mut log = FailureLog::new("announce the search index");
    loop {
        log.record(store.send_heartbeat(SERVICE, HEARTBEAT_LIFETIME).await);
        tokio::time::sleep(HEARTBEAT_INTERVAL).await;
    }
}
