use std::collections::{BTreeMap, BTreeSet};

use super::{BucketRef, Operation, ReceiptRecord, Response, Row, Usage, namespace};
use crate::backend::{Epoch, Settled};
use crate::bucket::{Bucket, Level, Shape};
use crate::lease::{LeaseRecord, LendingBucket, micros};
use crate::model::MAX_COST;
use crate::{Quota, RECEIPT_LIFETIME, Start};

/// An in-memory copy of some rows of a database, on which a batch of operations is performed before
/// the changes are written back.
///
/// A database never forgets a spent token, so a bucket without a row normally starts full. If its
/// key has been sharing an overflow bucket, it starts as a copy of that one. A quota has a
/// [`Usage`] instead of a bucket, and follows the same rules.
#[derive(Clone, Debug, Default)]
pub struct DurableBuckets {
    loaded: BTreeMap<String, Row>,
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
    /// Starts from those of the operations' [rows](BucketRef::rows) that exist in the store, by
    /// key.
    #[must_use]
    pub fn new(loaded: BTreeMap<String, Row>) -> Self {
        Self {
            loaded,
            ..Self::default()
        }
    }

    /// Sets how many more buckets each limit may create. `room` is indexed by the part of a store
    /// key before its colon. Any further keys share overflow buckets.
    #[must_use]
    pub fn with_room(self, room: BTreeMap<String, usize>) -> Self {
        Self { room, ..self }
    }

    /// Buckets that must be stored.
    pub fn changed(&self) -> impl Iterator<Item = (&String, &Row)> {
        let changed = self.changed.iter();
        changed.filter_map(|key| self.loaded.get_key_value(key))
    }

    /// Changed buckets that the store does not have yet.
    #[must_use]
    pub fn created(&self) -> &BTreeSet<String> {
        &self.created
    }

    /// Keys that had no row and did not get one. If another server has created one of these rows in
    /// the meantime, the changes must not be stored.
    pub fn assumed_missing(&self) -> impl Iterator<Item = &String> {
        self.assumed_missing.difference(&self.created)
    }

    /// Whether there is room for the retry markers and receipts that an operation would create.
    #[must_use]
    pub fn may_perform(&self, operation: &Operation) -> bool {
        let records = operation.buckets().flat_map(|bucket| match operation {
            Operation::Check(_) => &bucket.receipt,
            _ => &bucket.marker,
        });
        let mut new = records.filter(|key| !self.loaded.contains_key(*key));
        new.all(|key| self.has_room(key))
    }

    /// Performs an operation at a moment of the store's clock.
    pub fn perform(&mut self, now_us: u64, operation: &Operation) -> Response {
        let (granted, levels) = match operation {
            Operation::Check(checks) => self.check(now_us, checks),
            Operation::Charge(bucket, cost) => {
                let cost = self.once(now_us, bucket, *cost);
                let level = self.charge(now_us, bucket, cost);
                (level.holds, vec![level])
            }
            Operation::Refund(bucket, tokens) => {
                let tokens = match &bucket.receipt {
                    Some(receipt) => self.redeem(now_us, bucket, receipt),
                    None => Some(self.once(now_us, bucket, *tokens)),
                };
                if let Some(tokens) = tokens {
                    self.refund(now_us, bucket, tokens);
                }
                (tokens.is_some(), Vec::new())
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
                let mut lending = self.state(now_us, bucket);
                let level = lending.lend(bucket.shape, now_us, lease);
                if level.holds {
                    self.keep(bucket, self.paying_row(bucket), Row::Bucket(lending));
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
        let peek = |(bucket, cost): &(BucketRef, u64)| match &bucket.quota {
            Some(quota) => {
                self.usage(now_us, bucket, quota)
                    .level(bucket.shape.burst(), now_us, *cost)
            }
            None => self.state(now_us, bucket).peek(bucket.shape, now_us, *cost),
        };
        let mut levels: Vec<_> = checks.iter().map(peek).collect();
        if !levels.iter().all(|level| level.holds) {
            return (false, levels);
        }
        for ((bucket, cost), level) in checks.iter().zip(&mut levels) {
            if *cost > 0 {
                *level = self.debit(now_us, bucket, *cost);
                self.record_receipt(now_us, bucket, *cost);
            }
        }
        (true, levels)
    }

    /// Takes an admitted cost.
    fn debit(&mut self, now_us: u64, bucket: &BucketRef, cost: u64) -> Level {
        let (level, row) = if let Some(quota) = &bucket.quota {
            let mut usage = self.usage(now_us, bucket, quota);
            usage.add(cost);
            (
                usage.level(bucket.shape.burst(), now_us, 0),
                Row::Usage(usage),
            )
        } else {
            let mut lending = self.state(now_us, bucket);
            (
                lending.debit(bucket.shape, now_us, cost),
                Row::Bucket(lending),
            )
        };
        self.keep(bucket, self.paying_row(bucket), row);
        level
    }

    /// Takes a postpaid cost. The level holds if there was a whole token before.
    fn charge(&mut self, now_us: u64, bucket: &BucketRef, cost: u64) -> Level {
        let (level, row) = if let Some(quota) = &bucket.quota {
            let allowance = bucket.shape.burst();
            let mut usage = self.usage(now_us, bucket, quota);
            let was_empty = usage.used >= allowance;
            usage.add(cost);
            (
                usage.level(allowance, now_us, was_empty.into()),
                Row::Usage(usage),
            )
        } else {
            let mut lending = self.state(now_us, bucket);
            (
                lending.charge(bucket.shape, now_us, cost),
                Row::Bucket(lending),
            )
        };
        if cost > 0 {
            self.keep(bucket, self.paying_row(bucket), row);
        }
        level
    }

    fn refund(&mut self, now_us: u64, bucket: &BucketRef, tokens: u64) {
        let is_reset = tokens >= MAX_COST;
        // An overflow bucket gets no refund, because other keys could spend it.
        if !is_reset && !self.loaded.contains_key(&bucket.key) {
            return;
        }
        let row = match &bucket.quota {
            Some(quota) if is_reset => {
                Row::Usage(self.usage(now_us, bucket, quota).reset(now_us, quota))
            }
            Some(_) if tokens == 0 => return,
            Some(quota) => {
                let mut usage = self.usage(now_us, bucket, quota);
                usage.used = usage.used.saturating_sub(tokens);
                Row::Usage(usage)
            }
            None => {
                let mut lending = self.state(now_us, bucket);
                lending.refund(bucket.shape, now_us, tokens);
                Row::Bucket(lending)
            }
        };
        self.keep(bucket, bucket.key.clone(), row);
    }

    fn record_receipt(&mut self, now_us: u64, bucket: &BucketRef, tokens: u64) {
        if let Some(receipt) = &bucket.receipt {
            let record = ReceiptRecord {
                tokens,
                issued_us: now_us,
                period_end_us: self.period_end_us(now_us, bucket),
            };
            self.insert(receipt.clone(), Row::Receipt(record));
        }
    }

    /// Uses up a receipt, and returns the tokens that its bucket gets back; `None` if it is unknown
    /// or too old.
    fn redeem(&mut self, now_us: u64, bucket: &BucketRef, receipt: &str) -> Option<u64> {
        let period_end_us = self.period_end_us(now_us, bucket);
        let Some(Row::Receipt(record)) = self.loaded.get_mut(receipt) else {
            return None;
        };
        // A clock that was set back must not make it last longer.
        if now_us.abs_diff(record.issued_us) >= micros(RECEIPT_LIFETIME) {
            return None;
        }
        let tokens = std::mem::take(&mut record.tokens);
        self.changed.insert(receipt.to_owned());
        Some(if record.period_end_us == period_end_us {
            tokens
        } else {
            0
        })
    }

    /// Returns the end of the period from which a quota's key pays; zero for a token bucket.
    fn period_end_us(&self, now_us: u64, bucket: &BucketRef) -> u64 {
        let quota = bucket.quota.as_ref();
        quota.map_or(0, |quota| self.usage(now_us, bucket, quota).period_end_us)
    }

    /// Returns a copy of what a key has used of its quota.
    fn usage(&self, now_us: u64, bucket: &BucketRef, quota: &Quota) -> Usage {
        let row = self.loaded.get(&bucket.key);
        let stored = match row.or_else(|| self.loaded.get(&bucket.overflow_key())) {
            Some(Row::Usage(usage)) => Some(*usage),
            _ => None,
        };
        Usage::at(now_us, quota, stored)
    }

    fn token_bucket(&mut self, key: &str) -> Option<&mut LendingBucket> {
        match self.loaded.get_mut(key)? {
            Row::Bucket(lending) => Some(lending),
            Row::Usage(_) | Row::Receipt(_) => None,
        }
    }

    /// Settles leases of a key. Those in an overflow bucket expire without a credit.
    fn settle(&mut self, now_us: u64, bucket: &BucketRef, settled: &[Settled]) {
        for settled in settled.iter().filter(|settled| &*settled.epoch.0 == EPOCH) {
            if let Some(known) = self.token_bucket(&bucket.key) {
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
        let mut markers = bucket.former_marker.iter().chain([key]);
        if markers.any(|key| {
            self.token_bucket(key)
                .is_some_and(|marker| !marker.is_full(now_us))
        }) {
            return 0;
        }
        let marker = LendingBucket::new(Bucket::empty(now_us), Shape::MARKER);
        self.insert(key.clone(), Row::Bucket(marker));
        cost
    }

    /// Applies the changes of the clock and of the limit. They are stored also for a denied call: a
    /// bucket does not fill while its time is in the future, and the row of a lowered limit must
    /// live longer.
    fn follow(&mut self, now_us: u64, bucket: &BucketRef, key: &str) {
        let Some(known) = self.token_bucket(key) else {
            return;
        };
        let has_stepped_back = known.step_back(now_us);
        let has_new_shape = known.follow(bucket.shape, &bucket.origin, Start::default(), now_us);
        if has_stepped_back || has_new_shape {
            self.changed.insert(key.to_owned());
        }
    }

    /// Returns a copy of the current content for a key.
    fn state(&mut self, now_us: u64, bucket: &BucketRef) -> LendingBucket {
        self.follow(now_us, bucket, &bucket.key);
        if let Some(known) = self.token_bucket(&bucket.key) {
            return known.clone();
        }
        let shape = bucket.shape;
        let origin = &bucket.origin;
        let overflow = bucket.overflow_key();
        if !origin.is_override {
            self.follow(now_us, bucket, &overflow);
        }
        let shared = self.token_bucket(&overflow);
        let shared =
            shared.and_then(|shared| shared.inherit(shape, origin, Start::default(), now_us));
        let mut unknown = shared
            .unwrap_or_else(|| LendingBucket::new(origin.durable_bucket(shape, now_us), shape));
        if origin.is_ahead(Start::default(), now_us) && unknown.step_back(now_us) {
            self.keep(
                bucket,
                self.paying_row(bucket),
                Row::Bucket(unknown.clone()),
            );
        }
        unknown
    }

    /// Returns the key of the row that pays for a bucket.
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

    fn keep(&mut self, bucket: &BucketRef, key: String, mut row: Row) {
        if !self.loaded.contains_key(&bucket.key) {
            // A copy of an overflow bucket must not bill its key for the others' previous period.
            if let Row::Usage(usage) = &mut row
                && key == bucket.key
            {
                usage.previously_used = 0;
            }
            let missing = bucket.rows().filter(|key| !self.loaded.contains_key(key));
            self.assumed_missing.extend(missing);
        }
        self.insert(key, row);
    }

    fn insert(&mut self, key: String, row: Row) {
        if self.loaded.insert(key.clone(), row).is_none() {
            if let Some(room) = self.room.get_mut(namespace(&key)) {
                *room = room.saturating_sub(1);
            }
            self.created.insert(key.clone());
        }
        self.changed.insert(key);
    }
}
