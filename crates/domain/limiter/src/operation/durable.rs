use std::collections::{BTreeMap, BTreeSet};

use super::{BucketRef, Operation, Response, namespace};
use crate::Start;
use crate::backend::{Epoch, Settled};
use crate::bucket::{Bucket, Level, Shape};
use crate::lease::{LeaseRecord, LendingBucket, micros};
use crate::model::MAX_COST;

/// Buckets of a store that remembers every spent token, loaded for some operations. A missing bucket is a copy of its overflow
/// bucket, or else full.
#[derive(Clone, Debug, Default)]
pub struct DurableBuckets {
    loaded: BTreeMap<String, LendingBucket>,
    changed: BTreeSet<String>,
    created: BTreeSet<String>,
    /// Keys that were missing when a change relied on that.
    assumed_missing: BTreeSet<String>,
    /// Number of buckets that each namespace may still create. Others have no bound.
    room: BTreeMap<String, usize>,
}

/// The only epoch of a store that remembers every spent token.
const EPOCH: &str = "durable";

impl DurableBuckets {
    /// The [rows](BucketRef::rows) that the store has, by key.
    #[must_use]
    pub fn new(loaded: BTreeMap<String, LendingBucket>) -> Self {
        Self {
            loaded,
            ..Self::default()
        }
    }

    /// Bounds the number of new buckets for each name before the colon of a key. Further keys share overflow buckets.
    #[must_use]
    pub fn with_room(self, room: BTreeMap<String, usize>) -> Self {
        Self { room, ..self }
    }

    /// Buckets that must be stored.
    pub fn changed(&self) -> impl Iterator<Item = (&String, &LendingBucket)> {
        let changed = self.changed.iter();
        changed.filter_map(|key| self.loaded.get_key_value(key))
    }

    /// Changed buckets that the store does not have yet.
    #[must_use]
    pub fn created(&self) -> &BTreeSet<String> {
        &self.created
    }

    /// Other buckets that the store did not have. The changes are invalid if another server has created one of them.
    pub fn assumed_missing(&self) -> impl Iterator<Item = &String> {
        self.assumed_missing.difference(&self.created)
    }

    /// Whether there is room for the marker of an operation, or it needs none.
    #[must_use]
    pub fn may_perform(&self, operation: &Operation) -> bool {
        let mut markers = operation.buckets().flat_map(|bucket| &bucket.marker);
        markers.all(|key| self.loaded.contains_key(key) || self.has_room(key))
    }

    /// Performs an operation at a moment of the store's clock.
    pub fn perform(&mut self, now_us: u64, operation: &Operation) -> Response {
        let (granted, levels) = match operation {
            Operation::Check(checks) => self.check(now_us, checks),
            Operation::Charge(bucket, cost) => {
                let cost = self.once(now_us, bucket, *cost);
                let (key, mut lending) = self.open(now_us, bucket);
                let level = lending.charge(bucket.shape, now_us, cost);
                if cost > 0 {
                    self.keep(bucket, key, lending);
                }
                (level.holds, vec![level])
            }
            Operation::Refund(bucket, tokens) => {
                let tokens = self.once(now_us, bucket, *tokens);
                // An overflow bucket gets no refund, because other keys could spend it.
                if tokens >= MAX_COST || self.loaded.contains_key(&bucket.key) {
                    let mut lending = self.state(now_us, bucket);
                    lending.refund(bucket.shape, now_us, tokens);
                    self.keep(bucket, bucket.key.clone(), lending);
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
                self.follow(now_us, bucket, &bucket.key);
                self.settle(now_us, bucket, settled);
                let lease = LeaseRecord {
                    id: *id,
                    tokens: *tokens,
                    ends_us: now_us.saturating_add(micros(*lifetime)),
                };
                let (key, mut lending) = self.open(now_us, bucket);
                let level = lending.lend(bucket.shape, now_us, lease);
                if level.holds {
                    self.keep(bucket, key, lending);
                }
                (level.holds, vec![level])
            }
            Operation::Settle(bucket, settled) => {
                self.settle(now_us, bucket, settled);
                (true, Vec::new())
            }
        };
        Response {
            granted,
            is_quarantined: false,
            levels,
            epoch: Epoch(EPOCH.into()),
        }
    }

    fn check(&mut self, now_us: u64, checks: &[(BucketRef, u64)]) -> (bool, Vec<Level>) {
        let peek = |(bucket, cost): &(BucketRef, u64)| {
            self.state(now_us, bucket).peek(bucket.shape, now_us, *cost)
        };
        let mut levels: Vec<_> = checks.iter().map(peek).collect();
        if !levels.iter().all(|level| level.holds) {
            return (false, levels);
        }
        for ((bucket, cost), level) in checks.iter().zip(&mut levels) {
            if *cost > 0 {
                let (key, mut lending) = self.open(now_us, bucket);
                *level = lending.debit(bucket.shape, now_us, *cost);
                self.keep(bucket, key, lending);
            }
        }
        (true, levels)
    }

    /// Settles leases of a key. Those in an overflow bucket expire without a credit.
    fn settle(&mut self, now_us: u64, bucket: &BucketRef, settled: &[Settled]) {
        for settled in settled.iter().filter(|settled| &*settled.epoch.0 == EPOCH) {
            if let Some(known) = self.loaded.get_mut(&bucket.key) {
                known.step_back(now_us);
                known.settle(now_us, settled.id, settled.unspent);
                self.changed.insert(bucket.key.clone());
            }
        }
    }

    /// Stores the marker of a cost and returns the cost, or returns 0 for a retry.
    fn once(&mut self, now_us: u64, bucket: &BucketRef, cost: u64) -> u64 {
        let Some(key) = &bucket.marker else {
            return cost;
        };
        if self
            .loaded
            .get_mut(key)
            .is_some_and(|marker| !marker.is_full(now_us))
        {
            return 0;
        }
        let marker = LendingBucket::new(Bucket::empty(now_us), Shape::MARKER);
        self.insert(key.clone(), marker);
        cost
    }

    /// Applies the changes of the clock and of the limit. They are stored also for a denied call: a bucket does not fill while its
    /// time is in the future, and the row of a lowered limit must live longer.
    fn follow(&mut self, now_us: u64, bucket: &BucketRef, key: &str) {
        let Some(known) = self.loaded.get_mut(key) else {
            return;
        };
        let has_stepped_back = known.step_back(now_us);
        let has_new_shape = known.follow(bucket.shape, &bucket.origin, Start::default(), now_us);
        if has_stepped_back || has_new_shape {
            self.changed.insert(key.to_owned());
        }
    }

    /// Returns a copy of the present content for a key.
    fn state(&mut self, now_us: u64, bucket: &BucketRef) -> LendingBucket {
        self.follow(now_us, bucket, &bucket.key);
        if let Some(known) = self.loaded.get(&bucket.key) {
            return known.clone();
        }
        let shape = bucket.shape;
        let origin = &bucket.origin;
        let overflow = bucket.overflow_key();
        if !origin.is_override {
            self.follow(now_us, bucket, &overflow);
        }
        let shared = self.loaded.get(&overflow);
        let shared =
            shared.and_then(|shared| shared.inherit(shape, origin, Start::default(), now_us));
        let mut unknown = shared
            .unwrap_or_else(|| LendingBucket::new(origin.durable_bucket(shape, now_us), shape));
        if origin.is_ahead(Start::default(), now_us) && unknown.step_back(now_us) {
            self.keep(bucket, self.paying_row(bucket), unknown.clone());
        }
        unknown
    }

    /// Returns the key of the row that pays for a bucket, and a copy of its content.
    fn open(&mut self, now_us: u64, bucket: &BucketRef) -> (String, LendingBucket) {
        (self.paying_row(bucket), self.state(now_us, bucket))
    }

    fn paying_row(&self, bucket: &BucketRef) -> String {
        let is_own = self.loaded.contains_key(&bucket.key)
            || bucket.origin.is_override
            || self.has_room(&bucket.key);
        if is_own {
            bucket.key.clone()
        } else {
            bucket.overflow_key()
        }
    }

    fn has_room(&self, key: &str) -> bool {
        self.room.get(namespace(key)) != Some(&0)
    }

    fn keep(&mut self, bucket: &BucketRef, key: String, lending: LendingBucket) {
        if !self.loaded.contains_key(&bucket.key) {
            let missing = bucket.rows().filter(|key| !self.loaded.contains_key(key));
            self.assumed_missing.extend(missing);
        }
        self.insert(key, lending);
    }

    fn insert(&mut self, key: String, lending: LendingBucket) {
        if self.loaded.insert(key.clone(), lending).is_none() {
            if let Some(room) = self.room.get_mut(namespace(&key)) {
                *room = room.saturating_sub(1);
            }
            self.created.insert(key.clone());
        }
        self.changed.insert(key);
    }
}
