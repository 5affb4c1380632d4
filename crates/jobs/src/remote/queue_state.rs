use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::RemoteConfig;
use crate::model::QueueName;
use crate::share::Shares;

/// State of a queue that the claims of one server share. Times are monotonic.
#[derive(Debug)]
pub(super) struct QueueState {
    pub(super) shares: Mutex<Shares>,
    patience: Duration,
    /// Time since which every claim has found a suspected job.
    suspected_since: Mutex<Option<Duration>>,
    /// Time at which parked jobs of all kinds last returned to the queue.
    unparked_at: Mutex<Duration>,
}

impl QueueState {
    pub(super) fn new(queue: &QueueName, config: &RemoteConfig, now: Duration) -> Self {
        Self {
            shares: Mutex::new(Shares::new(std::slice::from_ref(queue), config.ageing)),
            patience: config.patience,
            suspected_since: Mutex::default(),
            unparked_at: Mutex::new(now),
        }
    }

    /// Records whether a suspected job waits. Returns whether such jobs have waited too long for an idle worker.
    pub(super) fn is_suspected_overdue(&self, is_waiting: bool, now: Duration) -> bool {
        let mut since = self
            .suspected_since
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *since = is_waiting.then_some(since.unwrap_or(now));
        since.is_some_and(|since| now.saturating_sub(since) >= self.patience)
    }

    /// Returns `true` once in each period of patience.
    pub(super) fn begins_unpark(&self, now: Duration) -> bool {
        let mut last = self
            .unparked_at
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let is_due = now.saturating_sub(*last) >= self.patience;
        if is_due {
            *last = now;
        }
        is_due
    }
}
