//! Backends, which store the token buckets.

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

/// Storage for token buckets, such as memory, Redis or a database.
///
/// In any time window, measured by the backend's clock, a bucket admits at most its burst plus the
/// tokens that its rate adds in that window. With a burst of 3 and one token a minute, that is 13
/// tokens in ten minutes.
///
/// A restart does not grant the burst again: a backend either remembers the spent tokens, or starts
/// with empty buckets. If a call fails, any tokens that it may have taken count as spent.
/// [`Initial::Full`](crate::Initial::Full) and postpaid costs weaken this guarantee, and
/// [`Decision::bound`] says by how many tokens.
#[async_trait]
pub trait Backend: Send + Sync + fmt::Debug {
    /// Takes the tokens for all checks, or for none if any limit denies the call. Returns one
    /// decision for each check, in the same order.
    ///
    /// # Errors
    /// [`LimiterError::DuplicateBucket`] when two checks name the same bucket; errors of the
    /// backend.
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError>;

    /// Charges for work that is already done, even if that takes the bucket below zero. The call is
    /// allowed if the bucket had at least one whole token before the charge.
    ///
    /// The debt is capped at one burst, or at the tokens that the rate adds in
    /// [`MAX_DEBT`](crate::MAX_DEBT) if those are more. Retrying a charge
    /// [with the same id](Check::with_id) takes no further tokens.
    ///
    /// # Errors
    /// Errors of the backend; [`LimiterError::Config`] if it does not implement this method.
    async fn charge(&self, _ask: Check<'_>) -> Result<Decision, LimiterError> {
        Err(LimiterError::Config(
            "postpaid costs are not supported".to_owned(),
        ))
    }

    /// Puts the tokens of a check back into its bucket.
    ///
    /// They repay any debt first, and then fill the bucket up to its burst, minus any tokens that
    /// are out on lease. To refund more than the burst, pass a [postpaid](Check::postpaid) check.
    /// To refill the bucket completely, pass [`Check::reset`].
    ///
    /// The bucket may have refilled since the check. A time window that contains the refund but not
    /// the check can therefore exceed the limit by the refunded tokens.
    ///
    /// # Errors
    /// Errors of the backend.
    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError>;

    /// Runs a single check like [`Backend::check`] if it can be decided without waiting. Otherwise
    /// returns `None` and takes no tokens.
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
