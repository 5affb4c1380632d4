//! Backends, which keep the buckets.

mod bucket_store;
#[cfg(any(feature = "redis", feature = "store"))]
mod calls;
#[cfg(feature = "store")]
mod database;
mod fallback;
#[cfg(feature = "gossip")]
mod gossip;
mod leased;
mod lender;
mod memory;
mod near_cache;
#[cfg(feature = "redis")]
mod redis;
mod shadow;
mod split;

use std::fmt;

use async_trait::async_trait;

use crate::{Check, Decision, LimiterError};

pub use bucket_store::BucketStore;
#[cfg(feature = "store")]
pub use database::{Database, PRUNE_STEP};
pub use fallback::WithFallback;
#[cfg(feature = "gossip")]
pub use gossip::{Gossip, GossipConfig, MAX_MEMBERS, Strictness};
pub use leased::{Leased, LeasedConfig};
pub use lender::{
    DRIFT, Epoch, LeaseId, LeaseRequest, LendResult, Lender, MAX_LEASES, MAX_LIFETIME, MAX_SETTLED,
    MIN_LIFETIME, Settled,
};
pub use memory::{Memory, MemoryConfig};
pub use near_cache::{NearCache, NearCacheConfig};
#[cfg(feature = "redis")]
pub use redis::{FailoverStatus, Promise, Redis, RedisAddress, RedisConfig};
pub use shadow::Shadow;
pub use split::Split;

/// A backend, which keeps buckets.
///
/// For every bucket, and between any two moments of its clock, it admits at most the burst and the tokens of the rate.
/// A restart does not grant a burst again: a backend either remembers spent tokens, or starts with empty buckets. After an
/// error, tokens that the backend may have taken count as spent. [`Initial::Full`](crate::Initial::Full) and postpaid costs
/// promise less, and [`Decision::bound`] states the difference.
#[async_trait]
pub trait Backend: Send + Sync + fmt::Debug {
    /// Takes the costs of all checks, or none. Decisions are in the order of the checks.
    ///
    /// # Errors
    /// [`LimiterError::DuplicateBucket`] when two checks name the same bucket; errors of the backend.
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError>;

    /// Takes a postpaid cost, below zero if necessary. The call is allowed if the bucket had a whole token before.
    ///
    /// A debt is at most one burst or the refill of [`MAX_DEBT`](crate::MAX_DEBT), whichever is more. The retry of a cost
    /// [with an id](Check::with_id) counts as a cost of 0.
    ///
    /// # Errors
    /// Errors of the backend; [`LimiterError::Config`] if it does not implement this method.
    async fn charge(&self, _ask: Check<'_>) -> Result<Decision, LimiterError> {
        Err(LimiterError::Config(
            "postpaid costs are not supported".to_owned(),
        ))
    }

    /// Returns the cost of a check to its bucket. It pays the debt first, and fills up to the burst minus the leased tokens. A
    /// [postpaid](Check::postpaid) cost can exceed the burst, and [`Check::reset`] returns everything.
    ///
    /// The bucket may have refilled since the check. A time window that includes the refund and not the check can
    /// therefore admit the cost in addition to its limit.
    ///
    /// # Errors
    /// Errors of the backend.
    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError>;

    /// Runs a single check like [`Backend::check`] if this needs no waiting. Otherwise returns `None` and takes nothing.
    fn check_now(&self, _ask: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        None
    }
}

/// Largest number of checks in one call.
pub const MAX_CHECKS: usize = 16;

/// Rejects a call with too many checks, or with two checks of one bucket.
fn all_differ(checks: &[Check<'_>]) -> Result<(), LimiterError> {
    if checks.len() > MAX_CHECKS {
        return Err(LimiterError::TooManyChecks);
    }
    let is_same = |one: &Check<'_>, other: &Check<'_>| {
        one.key() == other.key() && one.limit().name() == other.limit().name()
    };
    let mut before = checks.iter().enumerate();
    if before.any(|(n, check)| checks[..n].iter().any(|other| is_same(check, other))) {
        return Err(LimiterError::DuplicateBucket);
    }
    Ok(())
}
