use std::time::Duration;

pub use stanchion_kernel::{Backoff, Jitter};

use crate::error::Invalid;

/// Limits and backoff of a job. They are stored with the job, so a changed policy applies to new
/// jobs only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Number of failures, 1 to 1000, after which the job becomes a dead letter. A shutdown, a
    /// snooze, an outage and an expired lease do not count as failures.
    pub max_attempts: u16,
    /// Number of expired leases in a row, 1 to 1000, that are tolerated. One more makes the job a
    /// dead letter. An expired lease counts only if this was the worker's only job, because
    /// otherwise another job may have killed the worker.
    pub max_lost_leases: u16,
    /// Maximum duration of an attempt, 1 ms to 24 h. The lease is not renewed after it.
    pub timeout: Duration,
    /// Delay after a failure, at most 30 days.
    pub backoff: Backoff,
}

const MAX_PERMILLE: u16 = 1000;
const LONGEST_TIMEOUT: Duration = Duration::from_hours(24);
const LONGEST_BACKOFF: Duration = Duration::from_hours(30 * 24);

impl Default for Policy {
    fn default() -> Self {
        Self {
            max_attempts: 10,
            max_lost_leases: 5,
            timeout: Duration::from_mins(5),
            backoff: Backoff::default(),
        }
    }
}

impl Policy {
    /// Checks all bounds.
    ///
    /// # Errors
    /// [`Invalid::Policy`] with the first violated bound.
    pub fn check(&self) -> Result<(), Invalid> {
        let timeout = Duration::from_millis(1)..=LONGEST_TIMEOUT;
        let backoff = &self.backoff;
        for (is_valid, bound) in [
            (
                (1..=MAX_PERMILLE).contains(&self.max_attempts),
                "max_attempts must be from 1 to 1000",
            ),
            (
                (1..=MAX_PERMILLE).contains(&self.max_lost_leases),
                "max_lost_leases must be from 1 to 1000",
            ),
            (
                timeout.contains(&self.timeout),
                "the timeout must be from 1 ms to 24 h",
            ),
            (
                backoff.cap <= LONGEST_BACKOFF,
                "the backoff cap must be at most 30 days",
            ),
            (
                backoff.base <= backoff.cap,
                "the backoff base must not exceed its cap",
            ),
        ] {
            if !is_valid {
                return Err(Invalid::Policy(bound));
            }
        }
        Ok(())
    }
}
