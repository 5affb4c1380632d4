//! The operations that a shared store performs on its buckets, and their results. The module does
//! no I/O, and takes the time as an argument.

mod durable;
mod row;
mod usage;

use std::time::Duration;

use crate::backend::{Epoch, LeaseId, LeaseRequest, LendResult, MAX_SETTLED, Settled};
use crate::bucket::{Level, Shape};
use crate::lease::store_end_us;
use crate::{Check, Decision, Limit, LimiterError, Origin, Quota, overflow};

pub use durable::DurableBuckets;
pub use row::{ReceiptRecord, Row};
pub use usage::Usage;

/// End of the namespace of overflow buckets.
pub(crate) const OVERFLOW: &str = "#overflow";

/// Everything that a store needs to find or create one bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketRef {
    /// Key in the store.
    pub key: String,
    /// The limit's current rate and burst.
    pub shape: Shape,
    /// Decides how many tokens the bucket starts with if the store has no record of it.
    pub origin: Origin,
    /// Store key of the *marker* that makes a postpaid cost or a refund safe to retry. The first
    /// attempt creates the marker, and while it exists, a retry changes nothing.
    pub marker: Option<String>,
    /// Store key of a marker that also shows a retry, but is never created.
    pub former_marker: Option<String>,
    /// Period and time zone, if the limit is a quota. A database then counts the tokens used in
    /// each period, up to the burst.
    pub quota: Option<Quota>,
    /// Store key of a receipt. A check records its cost under it, and a refund gives back that
    /// recorded cost.
    pub receipt: Option<String>,
}

impl BucketRef {
    /// Key of the overflow bucket in a database.
    fn overflow_key(&self) -> String {
        let (namespace, key) = self.key.split_once(':').unwrap_or_default();
        format!("{namespace}{OVERFLOW}:{}", overflow::slot(key))
    }

    /// Keys of all rows of a database on which an operation on this bucket depends.
    pub fn rows(&self) -> impl Iterator<Item = String> {
        let own = [self.key.clone(), self.overflow_key()];
        own.into_iter()
            .chain(self.marker.clone())
            .chain(self.former_marker.clone())
            .chain(self.receipt.clone())
    }
}

/// The part of a key in a database that names its limit. Each one has its own bound.
pub(crate) fn namespace(key: &str) -> &str {
    key.split_once(':').unwrap_or_default().0
}

/// An atomic operation on one or more buckets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Takes each cost from its bucket, or nothing if any bucket has too few tokens.
    Check(Vec<(BucketRef, u64)>),
    /// Takes a postpaid cost, below zero if necessary.
    Charge(BucketRef, u64),
    /// Puts tokens back. An amount of 2^53 or more resets the bucket to full, even if the store has
    /// no record of it.
    Refund(BucketRef, u64),
    /// Settles earlier leases and then grants a new one.
    Lend {
        /// Bucket of the lease.
        bucket: BucketRef,
        /// Identity of the new lease.
        id: LeaseId,
        /// Number of tokens.
        tokens: u64,
        /// Lifetime on the store's clock.
        lifetime: Duration,
        /// Earlier leases of the same bucket.
        settled: Vec<Settled>,
    },
    /// Settles leases.
    Settle(BucketRef, Vec<Settled>),
}

/// Result of an operation in a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// Whether the tokens were taken or lent. A refund is granted unless its receipt is invalid.
    pub granted: bool,
    /// Whether the call was denied during the quarantine that keeps buckets empty after a failover.
    pub is_quarantined: bool,
    /// Level of each bucket of a check, or of the bucket of a lease.
    pub levels: Vec<Level>,
    /// Epoch of the store.
    pub epoch: Epoch,
}

impl Operation {
    /// Buckets of the operation.
    pub fn buckets(&self) -> impl Iterator<Item = &BucketRef> {
        let (several, one) = match self {
            Self::Check(checks) => (checks.as_slice(), None),
            Self::Charge(bucket, _)
            | Self::Refund(bucket, _)
            | Self::Settle(bucket, _)
            | Self::Lend { bucket, .. } => (&[][..], Some(bucket)),
        };
        several.iter().map(|(bucket, _)| bucket).chain(one)
    }

    /// Requests a lease from a bucket of a store whose clock may drift.
    ///
    /// # Errors
    /// [`LimiterError::InvalidLease`] and [`LimiterError::CostAboveBurst`] when the request is out
    /// of bounds, and [`LimiterError::Config`] for a quota.
    pub(crate) fn lend(
        bucket: BucketRef,
        request: &LeaseRequest<'_>,
        drift: f64,
    ) -> Result<Self, LimiterError> {
        request.check()?;
        if bucket.quota.is_some() {
            return Err(LimiterError::Config("a quota has no leases".to_owned()));
        }
        let cost = request.tokens;
        let burst = bucket.shape.burst();
        if cost > burst {
            return Err(LimiterError::CostAboveBurst { cost, burst });
        }
        Ok(Self::Lend {
            bucket,
            id: request.id,
            tokens: request.tokens,
            lifetime: Duration::from_micros(store_end_us(0, request.lifetime, drift)),
            settled: request.settled.to_vec(),
        })
    }

    /// Settles leases.
    ///
    /// # Errors
    /// [`LimiterError::InvalidLease`] when there are too many.
    pub(crate) fn settle(bucket: BucketRef, settled: &[Settled]) -> Result<Self, LimiterError> {
        if settled.len() > MAX_SETTLED {
            return Err(LimiterError::InvalidLease);
        }
        Ok(Self::Settle(bucket, settled.to_vec()))
    }
}

impl Response {
    /// Converts the response into one decision for each check. `bound` returns the
    /// [`Decision::bound`] of a limit.
    ///
    /// # Errors
    /// [`LimiterError::Unavailable`] when the response does not match the checks.
    pub fn decisions(
        &self,
        limits: &[&Limit],
        bound: impl Fn(&Limit) -> u64,
    ) -> Result<Vec<Decision>, LimiterError> {
        if self.levels.len() != limits.len() {
            let invalid = "the store sent an invalid response".to_owned();
            return Err(LimiterError::Unavailable(invalid));
        }
        let decide = |(limit, level): (&&Limit, &Level)| {
            Decision::new(limit, *level, self.granted, bound(limit))
        };
        Ok(limits.iter().zip(&self.levels).map(decide).collect())
    }

    /// Converts the response to a lease request into its result.
    ///
    /// # Errors
    /// As for [`Response::decisions`].
    pub fn lent(self, limit: &Limit, bound: u64) -> Result<LendResult, LimiterError> {
        let decision = self.decisions(&[limit], |_| bound)?[0];
        Ok(if self.granted {
            let epoch = self.epoch;
            LendResult::Granted { epoch, decision }
        } else {
            LendResult::Refused { decision }
        })
    }
}

/// The bucket of a key.
pub(crate) fn bucket_of(limit: &Limit, key: &str) -> BucketRef {
    // The label is part of the stored key, so without it every quota would start again.
    let label = limit.quota().map_or("", |_| "#quota");
    BucketRef {
        // The name of a limit has no colon.
        key: format!("{}{label}:{key}", limit.namespace()),
        shape: limit.shape(),
        origin: limit.origin().clone(),
        marker: None,
        former_marker: None,
        quota: limit.quota().cloned(),
        receipt: None,
    }
}

/// The bucket of a check, with its receipt. The receipt's key names the bucket, so that no other
/// one can use it.
fn bucket_with_receipt(check: &Check<'_>) -> BucketRef {
    let namespace = check.limit().namespace();
    let receipt = |receipt| format!("{namespace}#receipts:{receipt}:{}", check.key());
    BucketRef {
        receipt: check.receipt().map(receipt),
        ..bucket_of(check.limit(), check.key())
    }
}

/// The bucket of a postpaid cost or a refund, with its marker.
pub(crate) fn bucket_with_marker(check: &Check<'_>) -> BucketRef {
    let marker = |id| bucket_of(&check.limit().markers(), id).key;
    BucketRef {
        marker: check.id().map(marker),
        former_marker: check.former_id().map(marker),
        ..bucket_with_receipt(check)
    }
}

/// The operation that runs these checks.
pub(crate) fn check_of(checks: &[Check<'_>]) -> Operation {
    let checks = checks.iter();
    Operation::Check(
        checks
            .map(|check| (bucket_with_receipt(check), check.cost()))
            .collect(),
    )
}
