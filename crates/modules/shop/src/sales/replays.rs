//! Lookup of idempotency keys before a change of stock.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use stanchion_stock::{Outcome, Reservation, Stock, StockError};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{SharedReads, StoreError};
use tokio::sync::OwnedMutexGuard;

use super::Sales;
use crate::ShopError;

type KeyLock = tokio::sync::Mutex<()>;

/// Result of the lookup of an idempotency key.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "it is matched at once, and never stored"
)]
pub enum KeyLookup {
    /// The key is new. Other lookups of it on this server wait until the guard is dropped.
    New(OwnedMutexGuard<()>),
    /// The request is a retry, or the key belongs to another request.
    Known(Outcome),
}

#[derive(Debug)]
pub(super) struct Replays {
    lookups: SharedReads<IdempotencyKey, Option<Outcome>, StockError>,
    /// Locks of running requests by caller, route and key.
    locks: Mutex<HashMap<[String; 3], Weak<KeyLock>>>,
}

impl Replays {
    pub(super) fn new(stock: Stock) -> Self {
        let look_up = move |keys: Vec<IdempotencyKey>| {
            let stock = stock.clone();
            async move { stock.outcomes(&keys).await }
        };
        Self {
            lookups: SharedReads::new("stock_view", look_up, |error| match error {
                StockError::Store(error) => Some(error),
                _ => None,
            }),
            locks: Mutex::default(),
        }
    }

    fn lock_of(&self, key: &IdempotencyKey) -> Arc<KeyLock> {
        let mut locks = self.locks.lock().unwrap_or_else(PoisonError::into_inner);
        // The table grows only if it is full of running requests.
        if locks.len() == locks.capacity() {
            locks.retain(|_, lock| lock.strong_count() > 0);
        }
        let entry = locks
            .entry([&key.caller, &key.route, &key.key].map(String::clone))
            .or_default();
        let lock = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&lock);
        lock
    }
}

impl Sales {
    /// Looks up the idempotency key of a change of stock, within the deadline of the stock. Concurrent lookups share a statement.
    pub async fn look_up(&self, key: &IdempotencyKey) -> Result<KeyLookup, ShopError> {
        self.products.check_writable()?;
        let look_up = async {
            let guard = self.replays.lock_of(key).lock_owned().await;
            let mut outcomes = self.replays.lookups.read(vec![key.clone()]).await?;
            let outcome = outcomes.pop().flatten();
            Ok(outcome.map_or(KeyLookup::New(guard), KeyLookup::Known))
        };
        let found = tokio::time::timeout(self.stock.config().deadline, look_up).await;
        found
            .unwrap_or_else(|_| Err(StoreError::Busy("timed out waiting for other changes").into()))
    }

    /// Responds to the retry of a new or changed reservation with the first refusal, or with the reservation in its present state.
    pub async fn replay_reservation(&self, outcome: Outcome) -> Result<Reservation, ShopError> {
        let first = Reservation::try_from(outcome)?;
        Ok(self.stock.refresh(&first).await?)
    }
}
