//! Operations on the buckets of a store that servers share, and their results. Pure: `now` is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::backend::{Epoch, LeaseId, LeaseRequest, LendResult, MAX_SETTLED, Settled};
use crate::bucket::{Level, Shape};
use crate::lease::{LeaseRecord, LendingBucket, micros, store_end_us};
use crate::{Check, Decision, Limit, LimiterError, Origin, Start};

/// A bucket of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketRef {
    /// Key in the store.
    pub key: String,
    /// Constants of the limit at present.
    pub shape: Shape,
    /// Content of the bucket if the store does not have it.
    pub origin: Origin,
}

/// An operation on buckets. A store performs it completely or not at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Takes all costs, or none when one bucket is short.
    Check(Vec<(BucketRef, u64)>),
    /// Takes a postpaid cost, below zero if necessary.
    Charge(BucketRef, u64),
    /// Returns tokens.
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
    /// Whether the tokens were taken or lent.
    pub granted: bool,
    /// Whether a quarantine is a reason for the denial.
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
    /// [`LimiterError::InvalidLease`] and [`LimiterError::CostAboveBurst`] when the request is out of bounds.
    pub(crate) fn lend(
        bucket: BucketRef,
        request: &LeaseRequest<'_>,
        drift: f64,
    ) -> Result<Self, LimiterError> {
        request.check()?;
        let (cost, burst) = (request.tokens, bucket.shape.burst());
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
    /// Decisions on the checks of a call; `bound` is [`Decision::bound`] of a limit.
    ///
    /// # Errors
    /// [`LimiterError::Unavailable`] when the result does not fit the checks.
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

    /// Response to a request for a lease.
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

/// Buckets of a store that remembers every spent token, loaded for some operations. A missing bucket is full.
#[derive(Clone, Debug, Default)]
pub struct DurableBuckets {
    loaded: BTreeMap<String, LendingBucket>,
    /// Keys of loaded buckets that the store does not have.
    missing: BTreeSet<String>,
    changed: BTreeSet<String>,
}

/// The only epoch of a store that remembers every spent token.
const EPOCH: &str = "durable";

impl DurableBuckets {
    /// The buckets that the store has, by key.
    #[must_use]
    pub fn new(loaded: BTreeMap<String, LendingBucket>) -> Self {
        Self {
            loaded,
            ..Self::default()
        }
    }

    /// Buckets that must be stored.
    pub fn changed(&self) -> impl Iterator<Item = (&String, &LendingBucket)> {
        let changed = self.changed.iter();
        changed.filter_map(|key| self.loaded.get_key_value(key))
    }

    /// Changed buckets that the store does not have yet.
    #[must_use]
    pub fn created(&self) -> BTreeSet<&String> {
        self.changed.intersection(&self.missing).collect()
    }

    /// Number of buckets that the store does not have and that an operation could create.
    #[must_use]
    pub fn creations(&self, operation: &Operation) -> usize {
        let is_new = |bucket: &&BucketRef| {
            let key = &bucket.key;
            !self.changed.contains(key)
                && (self.missing.contains(key) || !self.loaded.contains_key(key))
        };
        match operation {
            Operation::Check(checks) => {
                let taken = checks.iter().filter(|(_, cost)| *cost > 0);
                taken.map(|(bucket, _)| bucket).filter(is_new).count()
            }
            Operation::Charge(bucket, cost) => usize::from(*cost > 0 && is_new(&bucket)),
            Operation::Lend { bucket, .. } => usize::from(is_new(&bucket)),
            Operation::Refund(..) | Operation::Settle(..) => 0,
        }
    }

    /// Performs an operation at a moment of the store's clock.
    pub fn perform(&mut self, now_us: u64, operation: &Operation) -> Response {
        if !matches!(operation, Operation::Settle(..)) {
            operation
                .buckets()
                .for_each(|bucket| self.follow(now_us, bucket));
        }
        let (granted, levels) = match operation {
            Operation::Check(checks) => self.check(now_us, checks),
            Operation::Charge(bucket, cost) => {
                if *cost > 0 {
                    self.changed.insert(bucket.key.clone());
                }
                let level = self
                    .load(now_us, bucket)
                    .charge(bucket.shape, now_us, *cost);
                (level.holds, vec![level])
            }
            Operation::Refund(bucket, tokens) => {
                if let Some(known) = self.known(bucket) {
                    known.refund(bucket.shape, now_us, *tokens);
                }
                (true, Vec::new())
            }
            Operation::Lend {
                bucket,
                id,
                tokens,
                lifetime,
                settled,
            } => {
                self.settle(now_us, bucket, settled);
                let lease = LeaseRecord {
                    id: *id,
                    tokens: *tokens,
                    ends_us: now_us.saturating_add(micros(*lifetime)),
                };
                let lending = self.load(now_us, bucket);
                let level = lending.lend(bucket.shape, now_us, lease);
                if level.holds {
                    self.changed.insert(bucket.key.clone());
                }
                (level.holds, vec![level])
            }
            Operation::Settle(bucket, settled) => {
                self.settle(now_us, bucket, settled);
                (true, Vec::new())
            }
        };
        let epoch = Epoch(EPOCH.into());
        Response {
            granted,
            is_quarantined: false,
            levels,
            epoch,
        }
    }

    /// Applies the changes of a limit. They are stored also for a denied call, because the row of a lowered limit must live longer.
    fn follow(&mut self, now_us: u64, bucket: &BucketRef) {
        if let Some(known) = self.loaded.get_mut(&bucket.key)
            && known.follow(bucket.shape, &bucket.origin, Start::default(), now_us)
        {
            self.changed.insert(bucket.key.clone());
        }
    }

    fn check(&mut self, now_us: u64, checks: &[(BucketRef, u64)]) -> (bool, Vec<Level>) {
        let peek = |(bucket, cost): &(BucketRef, u64)| {
            let lending = self.load(now_us, bucket);
            lending.peek(bucket.shape, now_us, *cost)
        };
        let levels: Vec<_> = checks.iter().map(peek).collect();
        if !levels.iter().all(|level| level.holds) {
            return (false, levels);
        }
        let take = |((bucket, cost), level): (&(BucketRef, u64), Level)| match cost {
            0 => level,
            cost => {
                self.changed.insert(bucket.key.clone());
                let lending = self.load(now_us, bucket);
                lending.take(bucket.shape, now_us, *cost)
            }
        };
        (true, checks.iter().zip(levels).map(take).collect())
    }

    fn settle(&mut self, now_us: u64, bucket: &BucketRef, settled: &[Settled]) {
        for settled in settled.iter().filter(|settled| &*settled.epoch.0 == EPOCH) {
            if let Some(known) = self.known(bucket) {
                known.settle(now_us, settled.id, settled.unspent);
            }
        }
    }

    /// A stored bucket, which is about to change. A missing one has no missing tokens and no leases.
    fn known(&mut self, bucket: &BucketRef) -> Option<&mut LendingBucket> {
        let known = self.loaded.get_mut(&bucket.key)?;
        self.changed.insert(bucket.key.clone());
        Some(known)
    }

    fn load(&mut self, now_us: u64, bucket: &BucketRef) -> &mut LendingBucket {
        self.loaded.entry(bucket.key.clone()).or_insert_with(|| {
            self.missing.insert(bucket.key.clone());
            LendingBucket::new(
                bucket.origin.durable_bucket(bucket.shape, now_us),
                bucket.shape,
            )
        })
    }
}

/// The bucket of a key.
pub(crate) fn bucket_of(limit: &Limit, key: &str) -> BucketRef {
    BucketRef {
        // The name of a limit has no colon.
        key: format!("{}:{key}", limit.name()),
        shape: limit.shape(),
        origin: limit.origin().clone(),
    }
}

/// The operation that runs these checks.
pub(crate) fn check_of(checks: &[Check<'_>]) -> Operation {
    let checks = checks.iter();
    Operation::Check(
        checks
            .map(|check| (bucket_of(check.limit(), check.key()), check.cost()))
            .collect(),
    )
}
