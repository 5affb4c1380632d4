//! Lookup of idempotency keys before a change of stock.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use stanchion_stock::{Outcome, Reservation, Stock, StockError};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Batcher, StoreError};
use tokio::sync::OwnedMutexGuard;

use super::Sales;
use crate::ShopError;

/// Maximum number of keys that share a lookup.
const MAX_KEYS: usize = 100;

type KeyLock = tokio::sync::Mutex<()>;

/// Result of the lookup of an idempotency key.
#[derive(Debug)]
pub enum KeyLookup {
    /// The key is new. Other lookups of it on this server wait until the guard is dropped.
    New(OwnedMutexGuard<()>),
    /// The request is a retry, or the key belongs to another request.
    Known(Outcome),
}

#[derive(Debug)]
pub(super) struct Replays {
    lookups: Batcher<IdempotencyKey, Result<Option<Outcome>, StockError>>,
    /// Locks of running requests by caller, route and key.
    locks: Mutex<HashMap<[String; 3], Weak<KeyLock>>>,
}

impl Replays {
    pub(super) fn new(stock: Stock) -> Self {
        let look_up = move |keys: Vec<IdempotencyKey>| {
            let stock = stock.clone();
            async move {
                match stock.outcomes(&keys).await {
                    Ok(outcomes) => outcomes.into_iter().map(Ok).collect(),
                    Err(error) => vec![Err(error); keys.len()],
                }
            }
        };
        Self {
            lookups: Batcher::new(MAX_KEYS, look_up),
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
            let outcomes = self.replays.lookups.call(vec![key.clone()]).await;
            let outcome = match outcomes.and_then(|mut outcomes| outcomes.pop()) {
                Some(Ok(outcome)) => outcome,
                Some(Err(StockError::Store(error))) if error.is_transient() => {
                    return Err(error.into());
                }
                // Another key of the batch may have caused the error.
                _ => self
                    .stock
                    .outcomes(std::slice::from_ref(key))
                    .await?
                    .pop()
                    .flatten(),
            };
            Ok(outcome.map_or(KeyLookup::New(guard), KeyLookup::Known))
        };
        let found = tokio::time::timeout(self.stock.config().deadline, look_up).await;
        found.unwrap_or_else(|_| Err(StoreError::Busy("other changes take too long").into()))
    }

    /// Responds to the retry of a new or changed reservation with the first refusal, or with the reservation in its present state.
    pub async fn replay_reservation(&self, outcome: Outcome) -> Result<Reservation, ShopError> {
        let first = Reservation::try_from(outcome)?;
        Ok(self.stock.refresh(&first).await?)
    }
}
