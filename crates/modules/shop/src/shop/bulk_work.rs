//! Lets the server's own bulk work wait for a busy database.
//!
//! A shopper's request gets 503 after two seconds in a queue, and the client tries again. An import
//! or the fill of the demo has no client that would do so, and one slow moment among its thousands
//! of writes would end it halfway.

use std::time::Duration;

use stanchion_store::Tx;

use super::Shop;
use crate::error::ShopError;

/// Time after which a step of bulk work is no longer retried.
const MAX_WAIT: Duration = Duration::from_mins(5);
/// Pause between two attempts, because a full queue refuses a write at once.
const PAUSE: Duration = Duration::from_millis(100);

impl Shop {
    /// Repeats a step of bulk work while the database or the stock is busy, for up to five minutes.
    /// The step must be safe to repeat.
    pub async fn retry_while_busy<T, E, F>(&self, step: impl Fn() -> F) -> Result<T, ShopError>
    where
        F: Future<Output = Result<T, E>>,
        E: Into<ShopError>,
    {
        let clock = &self.host().clock;
        let until = clock.monotonic() + MAX_WAIT;
        loop {
            match step().await.map_err(Into::<ShopError>::into) {
                Err(error) if error.is_busy() && clock.monotonic() < until => {
                    tracing::debug!(%error, "bulk work is waiting for the database");
                }
                outcome => return outcome,
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Begins a transaction of bulk work, which the deadline of a request does not limit.
    pub async fn begin_bulk(&self) -> Result<Tx, ShopError> {
        self.retry_while_busy(|| self.host().store.begin()).await
    }
}
