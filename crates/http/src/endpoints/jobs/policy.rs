//! JSON representation of a policy.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_jobs::{Backoff, Jitter, Policy};
use utoipa::ToSchema;

/// Limits and retries of a job. Missing members have the default of the server.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PolicyInput {
    /// Maximum number of failed attempts. The last one makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_attempts: Option<u16>,
    /// Maximum number of leases in a row that expire while the worker holds no other. One more makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_lost_leases: Option<u16>,
    /// Timeout of an attempt.
    #[schema(minimum = 1, maximum = 86_400)]
    timeout_seconds: Option<u64>,
    /// Maximum delay after the first failure. It doubles with each failure.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_base_ms: Option<u64>,
    /// Maximum delay after any failure, at least `backoff_base_ms`.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_cap_ms: Option<u64>,
    /// Random part of the delays.
    jitter: Option<JitterName>,
}

/// Random part of a delay.
#[derive(Clone, Copy, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum JitterName {
    /// From 0 to the maximum delay.
    Full,
    /// From half of the maximum delay to the maximum.
    Equal,
    /// No random part.
    None,
}

/// Limits and retries of a job.
#[derive(Serialize, ToSchema)]
pub(crate) struct PolicyView {
    /// Maximum number of failed attempts.
    max_attempts: u16,
    /// Maximum number of expired leases.
    max_lost_leases: u16,
    /// Timeout of an attempt.
    timeout_seconds: f64,
    /// Maximum delay after the first failure.
    backoff_base_ms: u64,
    /// Maximum delay after any failure.
    backoff_cap_ms: u64,
    jitter: JitterName,
}

impl PolicyInput {
    pub(super) fn policy(&self) -> Policy {
        let default = Policy::default();
        let ms = |given: Option<u64>, default| given.map_or(default, Duration::from_millis);
        let jitter = match self.jitter {
            None => default.backoff.jitter,
            Some(JitterName::Full) => Jitter::Full,
            Some(JitterName::Equal) => Jitter::Equal,
            Some(JitterName::None) => Jitter::None,
        };
        let cap = ms(self.backoff_cap_ms, default.backoff.cap);
        Policy {
            max_attempts: self.max_attempts.unwrap_or(default.max_attempts),
            max_lost_leases: self.max_lost_leases.unwrap_or(default.max_lost_leases),
            timeout: self
                .timeout_seconds
                .map_or(default.timeout, Duration::from_secs),
            backoff: Backoff {
                base: ms(self.backoff_base_ms, default.backoff.base.min(cap)),
                cap,
                jitter,
            },
        }
    }
}

impl From<&Policy> for PolicyView {
    fn from(policy: &Policy) -> Self {
        let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        Self {
            max_attempts: policy.max_attempts,
            max_lost_leases: policy.max_lost_leases,
            timeout_seconds: policy.timeout.as_secs_f64(),
            backoff_base_ms: ms(policy.backoff.base),
            backoff_cap_ms: ms(policy.backoff.cap),
            jitter: match policy.backoff.jitter {
                Jitter::Full => JitterName::Full,
                Jitter::Equal => JitterName::Equal,
                Jitter::None => JitterName::None,
            },
        }
    }
}
