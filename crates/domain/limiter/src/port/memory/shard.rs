use std::collections::HashMap;

use crate::bucket::{Level, Shape};
use crate::lease::{LeaseRecord, LendingBucket};
use crate::origin::Start;
use crate::port::Settled;
use crate::{Ask, LimitName, LimiterError};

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

    /// The stored bucket of a question, after the changes of its limit.
    fn known(&mut self, ask: &Ask<'_>, now_us: u64) -> Option<&mut LendingBucket> {
        let limit = ask.limit();
        let bucket = self.limits.get_mut(limit.name())?.get_mut(ask.key())?;
        bucket.follow(limit.shape(), limit.origin(), self.start, now_us);
        Some(bucket)
    }

    /// A bucket that this process has not used.
    fn unknown(&self, ask: &Ask<'_>) -> LendingBucket {
        let shape = ask.limit().shape();
        LendingBucket::new(ask.limit().origin().bucket(shape, self.start), shape)
    }

    pub(super) fn peek(&mut self, ask: &Ask<'_>, now_us: u64) -> Level {
        let shape = ask.limit().shape();
        match self.known(ask, now_us) {
            Some(bucket) => bucket.peek(shape, now_us, ask.cost()),
            None => self.unknown(ask).peek(shape, now_us, ask.cost()),
        }
    }

    /// Takes the cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn take(&mut self, ask: &Ask<'_>, now_us: u64) -> Level {
        self.debit(ask, now_us, LendingBucket::take)
    }

    /// Takes a postpaid cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn charge(&mut self, ask: &Ask<'_>, now_us: u64) -> Level {
        self.debit(ask, now_us, LendingBucket::charge)
    }

    fn debit(
        &mut self,
        ask: &Ask<'_>,
        now_us: u64,
        take: impl FnOnce(&mut LendingBucket, Shape, u64, u64) -> Level,
    ) -> Level {
        let shape = ask.limit().shape();
        if let Some(bucket) = self.known(ask, now_us) {
            return take(bucket, shape, now_us, ask.cost());
        }
        let mut bucket = self.unknown(ask);
        let level = take(&mut bucket, shape, now_us, ask.cost());
        if ask.cost() > 0 {
            self.keep(ask, bucket);
        }
        level
    }

    /// Lends the cost. Requires [`make_room`](Shard::make_room) under the same lock.
    pub(super) fn lend(&mut self, ask: &Ask<'_>, now_us: u64, lease: LeaseRecord) -> Level {
        let shape = ask.limit().shape();
        if let Some(bucket) = self.known(ask, now_us) {
            return bucket.lend(shape, now_us, lease);
        }
        let mut bucket = self.unknown(ask);
        let level = bucket.lend(shape, now_us, lease);
        if level.holds {
            self.keep(ask, bucket);
        }
        level
    }

    pub(super) fn settle(&mut self, ask: &Ask<'_>, now_us: u64, settled: &Settled) {
        let keys = self.limits.get_mut(ask.limit().name());
        if let Some(bucket) = keys.and_then(|keys| keys.get_mut(ask.key())) {
            bucket.settle(now_us, settled.id, settled.unspent);
        }
    }

    pub(super) fn refund(&mut self, ask: &Ask<'_>, now_us: u64) {
        // An unknown bucket has no missing tokens.
        if let Some(bucket) = self.known(ask, now_us) {
            bucket.refund(ask.limit().shape(), now_us, ask.cost());
        }
    }

    /// Ensures that the bucket of a question can be stored. The questions of one call can exceed the limit slightly.
    pub(super) fn make_room(&mut self, ask: &Ask<'_>, now_us: u64) -> Result<(), LimiterError> {
        let known = self.limits.get(ask.limit().name());
        if ask.cost() == 0
            || self.count < self.clean_at
            || known.is_some_and(|keys| keys.contains_key(ask.key()))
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

    fn keep(&mut self, ask: &Ask<'_>, bucket: LendingBucket) {
        let name = ask.limit().name();
        if !self.limits.contains_key(name) {
            self.limits.insert(name.clone(), HashMap::new());
        }
        if let Some(keys) = self.limits.get_mut(name) {
            keys.insert(ask.key().into(), bucket);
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
