//! Measures how long a decision has waited for the row locks of other servers.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Timestamp;

use crate::decide::View;

#[derive(Debug, Default)]
pub(super) struct Contention(Mutex<LastDecision>);

#[derive(Debug, Default)]
struct LastDecision {
    at: Timestamp,
    lock_wait: Option<Duration>,
}

impl Contention {
    /// Records a view whose locks were requested at `asked_at`, by the database's clock.
    ///
    /// Locking is also slow if the rows are many or have to be read from disk. So the time counts
    /// only if one of them has changed since our last decision, which shows that we have a
    /// competitor.
    pub(super) fn record(&self, asked_at: Timestamp, view: &View) {
        let mut last = self.last();
        let has_competitor = view.rows.iter().any(|row| row.updated_at > last.at);
        last.lock_wait = has_competitor.then(|| view.now.since(asked_at));
        last.at = last.at.max(view.now);
    }

    /// Records a change that this server has made without a view, so that the next decision does
    /// not take it for a competitor's.
    pub(super) fn record_own_change(&self, at: Timestamp) {
        let mut last = self.last();
        last.at = last.at.max(at);
    }

    pub(super) fn take_lock_wait(&self) -> Option<Duration> {
        self.last().lock_wait.take()
    }

    fn last(&self) -> MutexGuard<'_, LastDecision> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
