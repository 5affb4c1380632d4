use std::time::Duration;

use super::{Check, Limit};
use crate::bucket::Level;

/// One limit's answer to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Whether the call is allowed. If it has several limits, either all of them allow it or none
    /// does.
    pub allowed: bool,
    /// Tokens of a full bucket.
    pub burst: u64,
    /// Remaining whole tokens.
    pub remaining: u64,
    /// Number of tokens by which the bucket is below zero, rounded up.
    pub debt: u64,
    /// Time until the next attempt can succeed; zero when this limit did not deny the call.
    pub retry_after: Duration,
    /// Time until the bucket is full. For a quota, it is the time until the period ends.
    pub reset_after: Duration,
    /// The most tokens that the backend could currently admit beyond the limit; 0 if it enforces
    /// the limit exactly.
    ///
    /// This includes the debt from postpaid costs. It does not include tokens that a database lost
    /// in a failover to an asynchronous standby, or the excess from an outage that has already
    /// ended.
    pub bound: u64,
    /// Whether the store has recorded the check's [receipt](Check::with_receipt).
    pub has_receipt: bool,
    /// Whether this limit would have denied the call, were it not in shadow mode.
    pub is_shadow_denial: bool,
}

impl Decision {
    /// Creates a decision from the state of a bucket.
    #[must_use]
    pub fn new(limit: &Limit, level: Level, allowed: bool, bound: u64) -> Self {
        Self {
            allowed,
            burst: limit.burst(),
            remaining: level.tokens,
            debt: level.owed,
            retry_after: level.until_held,
            reset_after: level.until_full,
            bound: bound.saturating_add(level.owed),
            has_receipt: false,
            is_shadow_denial: false,
        }
    }

    /// The decision of a limit that was not checked, because another one denied the call.
    #[must_use]
    pub fn not_asked(check: &Check<'_>) -> Self {
        Self {
            allowed: false,
            burst: check.limit().burst(),
            remaining: 0,
            debt: 0,
            retry_after: Duration::ZERO,
            reset_after: Duration::ZERO,
            bound: 0,
            has_receipt: false,
            is_shadow_denial: false,
        }
    }

    /// Whether this limit denied the call.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        !self.retry_after.is_zero()
    }
}
