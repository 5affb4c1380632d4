//! Observes the state that commands in other processes change: the time of the last backup, and the
//! secret.

use std::time::Duration;

use metrics::gauge;
use stanchion_store::{Store, StoreError};
use stanchion_web::FailureLog;

use crate::backup::last;
use crate::secret;

const INTERVAL: Duration = Duration::from_secs(30);

/// Runs in every server.
pub(crate) async fn run(store: Store) {
    let mut log = FailureLog::new("read the time of the last backup");
    loop {
        log.record(observe(&store).await);
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn observe(store: &Store) -> Result<(), StoreError> {
    let seconds = last::read(store).await?.as_millis() / 1_000;
    gauge!("stanchion_last_backup_timestamp_seconds").set(seconds as f64);
    if secret::matches(store).await? == Some(false) {
        tracing::error!("the database's secret has changed: restart with the new auth.secret");
    }
    Ok(())
}
