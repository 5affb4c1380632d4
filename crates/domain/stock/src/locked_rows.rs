//! SKUs whose stock rows are locked by another client.
//!
//! Batching makes strangers depend on each other. If an administrator leaves a transaction open on
//! the row of one lamp, a batch with one order for that lamp waits, and with it the orders for a
//! hundred other SKUs and all batches behind them.
//!
//! So a batch waits only briefly for its locks, and the SKUs that it could not lock are recorded
//! here. Their commands wait outside of the batch queue until the row is free or their deadline has
//! passed, while all other SKUs keep selling.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;

use crate::backend::RowLock;
use crate::command::Command;
use crate::observe;

/// Longest wait of a batch for a row lock, and the interval at which locked rows are checked.
pub(crate) const LOCK_WAIT: Duration = Duration::from_millis(100);
/// Number of rows above which a check drops those without a waiting command. It bounds the cost of
/// a check while another client has locked the whole table.
const MAX_IDLE: usize = 1000;

/// The locked rows by SKU.
#[derive(Debug)]
pub(crate) struct LockedRows {
    rows: Mutex<BTreeMap<String, Locked>>,
    /// A permit for each command that may wait.
    places: Semaphore,
}

#[derive(Debug)]
struct Locked {
    holder: Option<i64>,
    /// A semaphore without permits. Closing it wakes the waiting commands in order.
    freed: Arc<Semaphore>,
}

impl LockedRows {
    /// `places` is the largest number of commands that wait.
    pub(crate) fn new(places: usize) -> Self {
        Self {
            rows: Mutex::default(),
            places: Semaphore::new(places.min(Semaphore::MAX_PERMITS)),
        }
    }

    /// Adds rows. Returns whether there were none before, so that their checks have to be started.
    pub(crate) fn add(&self, locks: Vec<RowLock>) -> bool {
        let mut rows = self.rows();
        let starts = rows.is_empty() && !locks.is_empty();
        for RowLock { sku, holder } in locks {
            rows.entry(sku).or_insert_with(|| Locked {
                holder,
                freed: Arc::new(Semaphore::new(0)),
            });
        }
        observe::locked_rows(rows.len());
        starts
    }

    /// Removes those of the `checked` SKUs, which are sorted, whose row is free or was locked by
    /// another transaction since. Returns whether no SKU is left.
    pub(crate) fn update(&self, checked: &[String], locks: Vec<RowLock>) -> bool {
        let locks = locks.into_iter().map(|lock| (lock.sku, lock.holder));
        let holders: BTreeMap<String, Option<i64>> = locks.collect();
        let mut rows = self.rows();
        let is_full = rows.len() > MAX_IDLE;
        rows.retain(|sku, row| {
            let is_locked = row.holder.is_some() && holders.get(sku) == Some(&row.holder);
            let is_idle = Arc::strong_count(&row.freed) == 1;
            let is_new = checked.binary_search(sku).is_err();
            let stays = is_new || (is_locked && !(is_full && is_idle));
            if !stays {
                row.freed.close();
            }
            stays
        });
        observe::locked_rows(rows.len());
        rows.is_empty()
    }

    /// The SKUs of the locked rows, in order.
    pub(crate) fn skus(&self) -> Vec<String> {
        self.rows().keys().cloned().collect()
    }

    /// Whether a command needs a locked row.
    pub(crate) fn block(&self, command: &Command) -> bool {
        self.blocking(command).is_some()
    }

    /// Waits until a command needs no locked row. Returns `false` if that takes longer than
    /// `max_wait`, or if too many commands wait already.
    pub(crate) async fn wait(&self, command: &Command, max_wait: Duration) -> bool {
        if !self.block(command) {
            return true;
        }
        let Ok(_place) = self.places.try_acquire() else {
            return false;
        };
        let free = async {
            while let Some(freed) = self.blocking(command) {
                let _is_closed = freed.acquire().await;
            }
        };
        tokio::time::timeout(max_wait, free).await.is_ok()
    }

    /// The semaphore of the first locked row that a command needs.
    fn blocking(&self, command: &Command) -> Option<Arc<Semaphore>> {
        let rows = self.rows();
        if rows.is_empty() {
            return None;
        }
        let row = command.skus().into_iter().find_map(|sku| rows.get(sku))?;
        Some(Arc::clone(&row.freed))
    }

    fn rows(&self) -> MutexGuard<'_, BTreeMap<String, Locked>> {
        self.rows.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Action;

    const TEST_TIMEOUT: Duration = Duration::from_secs(20);

    fn command(sku: &str) -> Command {
        Command::new(Action::Adjust(crate::Adjust::new(sku, 1)), None)
    }

    fn locks(count: usize) -> Vec<RowLock> {
        let lock = |n| RowLock {
            sku: format!("SKU-{n:04}"),
            holder: Some(7),
        };
        (0..count).map(lock).collect()
    }

    #[tokio::test]
    async fn commands_wait_for_their_own_row_and_in_a_bounded_number() {
        let rows = LockedRows::new(1);
        assert!(rows.add(locks(2)));
        let first = command("SKU-0000");
        let waiting = rows.wait(&first, TEST_TIMEOUT);
        tokio::pin!(waiting);
        assert!(futures_util::poll!(&mut waiting).is_pending());
        assert!(!rows.wait(&command("SKU-0001"), TEST_TIMEOUT).await);
        assert!(rows.wait(&command("FREE"), TEST_TIMEOUT).await);
        // Another transaction has locked the first row since. The second row was not checked.
        let other = RowLock {
            holder: Some(8),
            ..locks(1).remove(0)
        };
        assert!(!rows.update(&["SKU-0000".to_owned()], vec![other]));
        assert!(waiting.await);
        assert_eq!(rows.skus(), ["SKU-0001"]);
        assert!(!rows.wait(&command("SKU-0001"), Duration::ZERO).await);
    }

    #[tokio::test]
    async fn only_rows_with_waiting_commands_are_checked_while_the_whole_table_is_locked() {
        let rows = LockedRows::new(1);
        rows.add(locks(MAX_IDLE));
        assert!(!rows.update(&rows.skus(), locks(MAX_IDLE)));
        assert_eq!(rows.skus().len(), MAX_IDLE);
        let last = command("SKU-1000");
        rows.add(locks(MAX_IDLE + 1));
        let waiting = rows.wait(&last, TEST_TIMEOUT);
        tokio::pin!(waiting);
        assert!(futures_util::poll!(&mut waiting).is_pending());
        assert!(!rows.update(&rows.skus(), locks(MAX_IDLE + 1)));
        assert_eq!(rows.skus(), ["SKU-1000"]);
    }
}
