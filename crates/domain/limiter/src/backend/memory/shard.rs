use std::collections::HashMap;

use crate::backend::Settled;
use crate::bucket::{Level, Shape};
use crate::lease::{LeaseRecord, LendingBucket};
use crate::origin::Start;
use crate::{Check, LimitName, LimiterError};

/// A part of the buckets.
#[derive(Debug)]
pub(super) struct Shard {
    limits: HashMap<LimitName, HashMap<Box<str>, LendingBucket>>,
    /// Number of buckets of all limits.
    count: usize,
    /// Number of buckets at which full ones are removed.
    clean_at: usize,
    room: usize,
    /// Next moment at which a crowded shard is searched for full buckets.
    next_search_us: u64,
    start: Start,
}

/// Smallest number of buckets at which full ones are searched.
const LEAST_TO_CLEAN: usize = 64;
/// Interval between searches, because a search blocks the shard.
const SEARCH_EVERY_US: u64 = 100_000;

impl Shard {
    pub(super) fn new(start: Start, room: usize) -> Self {
        Self {
            limits: HashMap::new(),
            count: 0,
            clean_at: LEAST_TO_CLEAN.min(room),
            room,
            next_search_us: 0,
            start,
        }
    }

    /// The stored bucket of a check, after the changes of its limit.
    fn known(&mut self, check: &Check<'_>, now_us: u64) -> Option<&mut LendingBucket> {
        let limit = check.limit();
        let bucket = self.limits.get_mut(limit.name())?.get_mut(check.key())?;
        bucket.follow(limit.shape(), limit.origin(), self.start, now_us);
        Some(bucket)
    }

    /// A bucket that this process has not used.
    fn unknown(&self, check: &Check<'_>) -> LendingBucket {
        let shape = check.limit().shape();
        LendingBucket::new(check.limit().origin().bucket(shape, self.start), shape)
    }

    pub(super) fn peek(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        let shape = check.limit().shape();
        match self.known(check, now_us) {
            Some(bucket) => bucket.peek(shape, now_us, check.cost()),
            None => self.unknown(check).peek(shape, now_us, check.cost()),
        }
    }

    /// Takes the cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn take(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        self.debit(check, now_us, LendingBucket::take)
    }

    /// Takes a postpaid cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn charge(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        self.debit(check, now_us, LendingBucket::charge)
    }

    fn debit(
        &mut self,
        check: &Check<'_>,
        now_us: u64,
        take: impl FnOnce(&mut LendingBucket, Shape, u64, u64) -> Level,
    ) -> Level {
        let shape = check.limit().shape();
        if let Some(bucket) = self.known(check, now_us) {
            return take(bucket, shape, now_us, check.cost());
        }
        let mut bucket = self.unknown(check);
        let level = take(&mut bucket, shape, now_us, check.cost());
        if check.cost() > 0 {
            self.keep(check, bucket);
        }
        level
    }

    /// Lends the cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn lend(&mut self, check: &Check<'_>, now_us: u64, lease: LeaseRecord) -> Level {
        let shape = check.limit().shape();
        if let Some(bucket) = self.known(check, now_us) {
            return bucket.lend(shape, now_us, lease);
        }
        let mut bucket = self.unknown(check);
        let level = bucket.lend(shape, now_us, lease);
        if level.holds {
            self.keep(check, bucket);
        }
        level
    }

    pub(super) fn settle(&mut self, check: &Check<'_>, now_us: u64, settled: &Settled) {
        let keys = self.limits.get_mut(check.limit().name());
        if let Some(bucket) = keys.and_then(|keys| keys.get_mut(check.key())) {
            bucket.settle(now_us, settled.id, settled.unspent);
        }
    }

    pub(super) fn refund(&mut self, check: &Check<'_>, now_us: u64) {
        // An unknown bucket has no missing tokens.
        if let Some(bucket) = self.known(check, now_us) {
            bucket.refund(check.limit().shape(), now_us, check.cost());
        }
    }

    /// Ensures that the bucket of a check can be stored. The checks of one call can exceed the limit slightly.
    pub(super) fn make_room(&mut self, check: &Check<'_>, now_us: u64) -> Result<(), LimiterError> {
        let known = self.limits.get(check.limit().name());
        if check.cost() == 0
            || self.count < self.clean_at
            || known.is_some_and(|keys| keys.contains_key(check.key()))
        {
            return Ok(());
        }
        if now_us >= self.next_search_us {
            self.remove_full(now_us);
            // The next search happens when the number has doubled, so the cost per new bucket is constant.
            self.clean_at = (2 * self.count).clamp(LEAST_TO_CLEAN.min(self.room), self.room);
            if self.count < self.room {
                return Ok(());
            }
            self.next_search_us = now_us.saturating_add(SEARCH_EVERY_US);
        }
        Err(LimiterError::TooManyBuckets)
    }

    fn keep(&mut self, check: &Check<'_>, bucket: LendingBucket) {
        let name = check.limit().name();
        if !self.limits.contains_key(name) {
            self.limits.insert(name.clone(), HashMap::new());
        }
        if let Some(keys) = self.limits.get_mut(name) {
            keys.insert(check.key().into(), bucket);
            self.count += 1;
        }
    }

    fn remove_full(&mut self, now_us: u64) {
        self.limits.retain(|_, keys| {
            keys.retain(|_, bucket| !bucket.is_full(now_us));
            !keys.is_empty()
        });
        self.count = self.limits.values().map(HashMap::len).sum();
    }
}
