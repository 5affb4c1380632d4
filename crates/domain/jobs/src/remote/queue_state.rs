use std::future::pending;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::RemoteConfig;
use crate::model::QueueName;
use crate::share::Shares;

/// State of a queue that the claims of one server share. Times are monotonic.
#[derive(Debug)]
pub(super) struct QueueState {
    pub(super) shares: Mutex<Shares>,
    max_parked_time: Duration,
    /// Time at which parked jobs of all kinds last returned to the queue.
    unparked_at: Mutex<Duration>,
    /// Held by the request that waits for the queue's next token.
    token_watch: tokio::sync::Mutex<()>,
}

impl QueueState {
    pub(super) fn new(queue: &QueueName, config: &RemoteConfig, now: Duration) -> Self {
        Self {
            shares: Mutex::new(Shares::new(std::slice::from_ref(queue), config.aging)),
            max_parked_time: config.max_parked_time,
            unparked_at: Mutex::new(now),
            token_watch: tokio::sync::Mutex::default(),
        }
    }

    /// Waits for a token that is due after this time, or forever. Requests wait one after another, so that a token does not wake them all.
    pub(super) async fn wait_for_token(&self, next_token: Option<Duration>) {
        let Some(next_token) = next_token else {
            return pending().await;
        };
        let _turn = self.token_watch.lock().await;
        tokio::time::sleep(next_token).await;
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
