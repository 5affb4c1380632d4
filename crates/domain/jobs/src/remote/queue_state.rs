use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::Inner;
use super::waiting::WaitingLine;
use crate::model::QueueName;
use crate::share::Shares;

/// State of a queue that the claims of one server share. Times are monotonic.
#[derive(Debug)]
pub(super) struct QueueState {
    pub(super) shares: Mutex<Shares>,
    pub(super) waiting: WaitingLine,
    max_parked_time: Duration,
    /// Time at which parked jobs of all kinds last returned to the queue.
    unparked_at: Mutex<Duration>,
}

impl QueueState {
    pub(super) fn new(queue: &QueueName, server: &Inner) -> Self {
        let config = &server.config;
        let queues = std::slice::from_ref(queue);
        let listener = server.job_store.listen(queues);
        Self {
            shares: Mutex::new(Shares::new(queues, config.aging)),
            waiting: WaitingLine::new(listener, config.poll, server.clock.clone()),
            max_parked_time: config.max_parked_time,
            unparked_at: Mutex::new(server.clock.monotonic()),
        }
    }

    /// Returns `true` once in each `max_parked_time`.
    pub(super) fn begins_unpark(&self, now: Duration) -> bool {
        let mut last = self
            .unparked_at
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let is_due = now.saturating_sub(*last) >= self.max_parked_time;
        if is_due {
            *last = now;
        }
        is_due
    }
}
