//! The parts that all strategies share: the database, the bounds and the locked rows.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use stanchion_kernel::{Backoff, Clock, Entropy, Ids, Jitter};
use stanchion_store::StoreError;

use crate::backend::{RowLock, StockStore};
use crate::bundle_hints::BundleHints;
use crate::command::{Batch, Command};
use crate::config::StockConfig;
use crate::error::StockError;
use crate::locked_rows::{LOCK_WAIT, LockedRows};
use crate::model::Outcome;
use crate::sweep::Sweep;

/// The `Retry-After` of a rejected call.
const RETRY_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) backend: Arc<dyn StockStore>,
    pub(crate) ids: Ids,
    pub(crate) clock: Clock,
    pub(crate) config: StockConfig,
    pub(crate) locked: LockedRows,
    pub(crate) bundles: BundleHints,
    sweep: Mutex<Sweep>,
    entropy: Entropy,
    backoff: Backoff,
}

impl Engine {
    pub(crate) fn new(
        backend: Arc<dyn StockStore>,
        ids: Ids,
        clock: Clock,
        entropy: Entropy,
        config: StockConfig,
    ) -> Self {
        let backoff = Backoff {
            base: config.first_pause,
            cap: config.longest_pause,
            jitter: Jitter::Full,
        };
        Self {
            // Half of the queue, so that the commands of a released row leave room for other SKUs.
            locked: LockedRows::new((config.max_waiting / 2).max(1)),
            bundles: BundleHints::default(),
            sweep: Mutex::default(),
            backend,
            ids,
            clock,
            config,
            entropy,
            backoff,
        }
    }

    pub(crate) fn batch(&self, commands: impl Into<Arc<[Command]>>) -> Batch {
        Batch {
            commands: commands.into(),
            is_retry: false,
            keep: self.config.keep_outcomes,
            lock_wait: None,
        }
    }

    /// The deadline of a call that begins now, on the monotonic clock.
    pub(crate) fn until(&self) -> Duration {
        let now = self.clock.monotonic();
        now.saturating_add(self.config.deadline)
    }

    pub(crate) fn sweep(&self) -> MutexGuard<'_, Sweep> {
        self.sweep.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn pause(&self, attempt: u32) -> Duration {
        let random = u64::from_le_bytes(self.entropy.bytes());
        self.backoff.pause(attempt, random)
    }

    pub(crate) fn busy(&self) -> StockError {
        StockError::Busy {
            retry_after: RETRY_AFTER,
        }
    }

    /// Finds the rows that another client has locked, and keeps their SKUs out of the queue.
    /// Returns whether there are any.
    pub(crate) async fn find_locked(
        self: &Arc<Self>,
        skus: Vec<String>,
    ) -> Result<bool, StoreError> {
        let locks = self.backend.locked_by_others(skus).await?;
        let found = !locks.is_empty();
        self.block_locked_rows(locks);
        Ok(found)
    }

    /// Keeps the SKUs of locked rows out of the queue until their locks are free.
    pub(crate) fn block_locked_rows(self: &Arc<Self>, locks: Vec<RowLock>) {
        if self.locked.add(locks) {
            drop(tokio::spawn(watch_locks(Arc::downgrade(self))));
        }
    }
}

/// Checks the locked rows of an engine until all of them are free.
async fn watch_locks(engine: Weak<Engine>) {
    loop {
        tokio::time::sleep(LOCK_WAIT).await;
        let Some(engine) = engine.upgrade() else {
            return;
        };
        let checked = engine.locked.skus();
        // After an error the rows count as locked until the next check.
        let locks = engine.backend.locked_by_others(checked.clone()).await;
        if locks.is_ok_and(|locks| engine.locked.update(&checked, locks)) {
            return;
        }
    }
}

/// The outcome of a batch with one command.
pub(crate) fn only(outcomes: Vec<Outcome>) -> Result<Outcome, StockError> {
    let none = || StoreError::Corrupt("a command without an outcome".to_owned());
    Ok(outcomes.into_iter().next().ok_or_else(none)?)
}
