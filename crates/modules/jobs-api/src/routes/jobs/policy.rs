//! JSON representation of a policy.

use std::time::Duration;

use serde::Serialize;
use stanchion_jobs::{Jitter, Policy};
use utoipa::ToSchema;

use crate::intake::JitterName;

/// Limits and retries of a job.
#[derive(Serialize, ToSchema)]
#[schema(as = Policy)]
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
