//! The token bucket of a queue with a rate, as one claim sees it.

use std::time::Duration;

use super::Throttled;
use crate::model::QueueName;

/// Content of a bucket. It is measured in the time that it took to earn, so that parts of a token
/// are exact.
#[derive(Clone, Debug)]
pub(super) struct Bucket {
    pub(super) queue: QueueName,
    pub(super) credit_us: i64,
    /// Time that one token takes to earn.
    pub(super) interval_us: i64,
}

impl Bucket {
    /// Returns the number of whole tokens.
    pub(super) fn tokens(&self) -> u32 {
        u32::try_from(self.credit_us / self.interval_us).unwrap_or_default()
    }

    pub(super) fn spend(&mut self, jobs: usize) {
        let jobs = i64::try_from(jobs).unwrap_or(i64::MAX);
        self.credit_us -= jobs.saturating_mul(self.interval_us);
    }

    /// Returns the wait for the next token; `None` if there is one.
    pub(super) fn throttled(self) -> Option<Throttled> {
        let missing_us = self.interval_us - self.credit_us;
        (missing_us > 0).then(|| Throttled {
            queue: self.queue,
            next_token: Duration::from_micros(missing_us.unsigned_abs()),
        })
    }
}
