use crate::MAX_KEY;
use crate::backend::{MAX_CHECKS, MAX_LIFETIME, MAX_SETTLED, MIN_LIFETIME};

/// Reason why limits were not checked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LimiterError {
    /// The key is empty or too long.
    #[error("a bucket key must have 1 to {MAX_KEY} bytes")]
    InvalidKey,
    /// The cost is higher than the burst.
    #[error(
        "the cost of {cost} tokens exceeds the burst of {burst}, so this call can never be allowed"
    )]
    CostAboveBurst {
        /// Requested tokens.
        cost: u64,
        /// Tokens of a full bucket.
        burst: u64,
    },
    /// Two checks of one call name the same bucket.
    #[error("two checks in the same call refer to the same bucket")]
    DuplicateBucket,
    /// A call has too many checks.
    #[error("a call can check at most {MAX_CHECKS} limits")]
    TooManyChecks,
    /// A [`LeaseRequest`](crate::backend::LeaseRequest) has a value that is out of bounds.
    #[error(
        "a lease must have at least 1 token, last from {MIN_LIFETIME:?} to {MAX_LIFETIME:?}, and settle at most \
         {MAX_SETTLED} other leases"
    )]
    InvalidLease,
    /// The backend cannot be reached. Any tokens that the call may have taken count as spent.
    #[error("the buckets cannot be reached: {0}")]
    Unavailable(String),
    /// The backend is not configured correctly.
    #[error("the rate limit backend is misconfigured: {0}")]
    Config(String),
    /// The backend does not support [`Check::with_id`](crate::Check::with_id).
    #[error(
        "gossip cannot recognize a retry; send no idempotency key, or keep the buckets in the database or in Redis"
    )]
    IdsUnsupported,
    /// The backend has no room to record another retry id or receipt or, with gossip, another
    /// bucket.
    #[error("too many buckets are in use")]
    TooManyBuckets,
    /// The receipt was not issued for this bucket, or is too old.
    #[error(
        "the receipt is more than a minute old, or was not issued for this limit and bucket key"
    )]
    InvalidReceipt,
}

impl LimiterError {
    /// Whether the error lies with the backend, such as an outage, and not with the check itself.
    #[must_use]
    pub fn is_unavailable(&self) -> bool {
        matches!(
            self,
            Self::Unavailable(_) | Self::Config(_) | Self::TooManyBuckets
        )
    }
}
