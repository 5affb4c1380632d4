use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_store::StoreError;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

/// The lock timeout of the database. It also ends every deadlock.
const LOCK_TIMEOUT: Duration = Duration::from_millis(1500);

/// A lock, and the number of transactions that have held it.
#[derive(Debug, Default)]
struct Lock {
    mutex: Arc<AsyncMutex<()>>,
    holders: AtomicI64,
}

/// Locks by name. Waiting transactions get them in the order of their requests.
#[derive(Debug, Default)]
pub(super) struct Locks(Mutex<BTreeMap<String, Arc<Lock>>>);

/// The locks of a transaction. Dropping them releases them.
#[derive(Debug, Default)]
pub(crate) struct Held(BTreeMap<String, OwnedMutexGuard<()>>);

impl Locks {
    pub(super) async fn lock(
        &self,
        held: &mut Held,
        name: String,
        timeout: Option<Duration>,
    ) -> Result<(), StoreError> {
        if held.0.contains_key(&name) {
            return Ok(());
        }
        let lock = Arc::clone(crate::lock(&self.0).entry(name.clone()).or_default());
        let timeout = timeout.unwrap_or(LOCK_TIMEOUT);
        let guard = tokio::time::timeout(timeout, Arc::clone(&lock.mutex).lock_owned())
            .await
            .map_err(|_| StoreError::Busy("lock timeout"))?;
        lock.holders.fetch_add(1, Ordering::SeqCst);
        held.0.insert(name, guard);
        Ok(())
    }

    /// The number of the transaction that holds a lock; `None` if it is free.
    pub(super) fn holder(&self, name: &str) -> Option<i64> {
        let locks = crate::lock(&self.0);
        let lock = locks.get(name)?;
        let is_locked = lock.mutex.try_lock().is_err();
        is_locked.then(|| lock.holders.load(Ordering::SeqCst))
    }
}
