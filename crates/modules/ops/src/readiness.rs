//! The check of the database for `/readyz`.

use std::time::Duration;

use stanchion_store::StoreError;
use tokio::sync::Mutex;

use crate::ops::Ops;

/// Timeout of the database check.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Time for which a result is used again.
const MAX_AGE: Duration = Duration::from_millis(100);

/// Last result of the database check, with its monotonic time. Anyone can send any number of these requests, so only one check runs at a
/// time.
#[derive(Default)]
pub(crate) struct DatabaseCheck(Mutex<Option<(Duration, Result<&'static str, &'static str>)>>);

impl DatabaseCheck {
    pub(crate) async fn run(&self, ops: &Ops) -> Result<&'static str, &'static str> {
        let mut last = self.0.lock().await;
        let now = ops.host.clock.monotonic();
        if let Some((at, result)) = *last
            && now.saturating_sub(at) < MAX_AGE
        {
            return result;
        }
        let result = check(ops).await;
        *last = Some((ops.host.clock.monotonic(), result));
        result
    }
}

async fn check(ops: &Ops) -> Result<&'static str, &'static str> {
    let check = async {
        ops.host.store.ping().await?;
        ops.host.store.check_schema(ops.config.migrations).await
    };
    match tokio::time::timeout(TIMEOUT, check).await {
        Ok(Ok(())) => Ok("ready\n"),
        Ok(Err(StoreError::Unavailable(_) | StoreError::Busy(_))) | Err(_)
            if (ops.config.can_serve_from_cache)() =>
        {
            Ok("ready with cached products: the database is unavailable\n")
        }
        Ok(Err(error)) => {
            tracing::warn!(%error, "not ready");
            Err("the database is unavailable, or its schema is outdated")
        }
        Err(_) => Err("the database did not respond in time"),
    }
}
