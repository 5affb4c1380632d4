use std::collections::HashMap;

use crate::backend::Settled;
use crate::bucket::Level;
use crate::lease::{LeaseRecord, LendingBucket};
use crate::model::MAX_COST;
use crate::origin::Start;
use crate::{Check, LimitName, LimiterError, overflow};

/// A part of the buckets.
#[derive(Debug)]
pub(super) struct Shard {
    limits: HashMap<LimitName, Buckets>,
    /// Number of buckets of all limits.
    count: usize,
    /// Number of buckets at which full ones are removed.
    clean_at: usize,
    /// Largest number of buckets of one limit.
    room: usize,
    /// Next moment at which a crowded limit is searched for full buckets.
    next_search_us: u64,
    start: Start,
}

/// The buckets of one limit in a shard.
#[derive(Debug, Default)]
struct Buckets {
    keys: HashMap<Box<str>, LendingBucket>,
    overflow: HashMap<u8, LendingBucket>,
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
            clean_at: LEAST_TO_CLEAN,
            room,
            next_search_us: 0,
            start,
        }
    }

    /// The stored bucket of a check, after the changes of its limit.
    fn known(&mut self, check: &Check<'_>, now_us: u64) -> Option<&mut LendingBucket> {
        let limit = check.limit();
        let buckets = self.limits.get_mut(limit.namespace())?;
        let bucket = buckets.keys.get_mut(check.key())?;
        bucket.follow(limit.shape(), limit.origin(), self.start, now_us);
        Some(bucket)
    }

    /// The content for a key without its own bucket.
    fn unknown(&self, check: &Check<'_>, now_us: u64) -> LendingBucket {
        let shape = check.limit().shape();
        let origin = check.limit().origin();
        let buckets = self.limits.get(check.limit().namespace());
        let buckets = buckets.filter(|buckets| !buckets.overflow.is_empty());
        let shared = buckets.and_then(|buckets| buckets.overflow.get(&overflow::slot(check.key())));
        let shared = shared.and_then(|shared| shared.inherit(shape, origin, self.start, now_us));
        shared.unwrap_or_else(|| LendingBucket::new(origin.bucket(shape, self.start), shape))
    }

    pub(super) fn peek(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        let shape = check.limit().shape();
        let cost = check.cost();
        self.change(check, now_us, |bucket| {
            (bucket.peek(shape, now_us, cost), false)
        })
    }

    /// Takes a cost that [`peek`](Shard::peek) has admitted under the same lock.
    pub(super) fn take(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        let shape = check.limit().shape();
        let cost = check.cost();
        self.change(check, now_us, |bucket| {
            (bucket.debit(shape, now_us, cost), cost > 0)
        })
    }

    /// Takes a postpaid cost.
    pub(super) fn charge(&mut self, check: &Check<'_>, now_us: u64) -> Level {
        let shape = check.limit().shape();
        let cost = check.cost();
        self.change(check, now_us, |bucket| {
            (bucket.charge(shape, now_us, cost), cost > 0)
        })
    }

    /// Lends the cost.
    pub(super) fn lend(&mut self, check: &Check<'_>, now_us: u64, lease: LeaseRecord) -> Level {
        self.change(check, now_us, |bucket| {
            let level = bucket.lend(check.limit().shape(), now_us, lease);
            (level, level.holds)
        })
    }

    /// Applies an operation, which returns a level and whether it has changed the bucket.
    fn change(
        &mut self,
        check: &Check<'_>,
        now_us: u64,
        operation: impl FnOnce(&mut LendingBucket) -> (Level, bool),
    ) -> Level {
        if let Some(bucket) = self.known(check, now_us) {
            return operation(bucket).0;
        }
        let mut bucket = self.unknown(check, now_us);
        let has_stepped_back =
            check.limit().origin().is_ahead(self.start, now_us) && bucket.step_back(now_us);
        let (level, has_changed) = operation(&mut bucket);
        if has_changed || has_stepped_back {
            let is_own = self.make_room(check, now_us) || check.limit().origin().is_override;
            self.keep(check, bucket, is_own);
        }
        level
    }

    pub(super) fn settle(&mut self, check: &Check<'_>, now_us: u64, settled: &Settled) {
        let buckets = self.limits.get_mut(check.limit().namespace());
        if let Some(bucket) = buckets.and_then(|buckets| buckets.keys.get_mut(check.key())) {
            bucket.settle(now_us, settled.id, settled.unspent);
        }
    }

    /// Returns a cost. An overflow bucket gets no refund, because other keys could spend it.
    pub(super) fn refund(&mut self, check: &Check<'_>, now_us: u64) {
        if check.cost() == MAX_COST && self.known(check, now_us).is_none() {
            self.keep(check, self.unknown(check, now_us), true);
        }
        if let Some(bucket) = self.known(check, now_us) {
            bucket.refund(check.limit().shape(), now_us, check.cost());
        }
    }

    /// Stores the marker of a cost with an id. Returns the check, with a cost of 0 if it is a
    /// retry.
    pub(super) fn once<'a>(
        &mut self,
        check: Check<'a>,
        now_us: u64,
    ) -> Result<Check<'a>, LimiterError> {
        let Some(id) = check.id() else {
            return Ok(check);
        };
        let markers = check.limit().markers();
        let marker = Check::new(&markers, id, 1)?;
        let former = check.former_id().map(|id| Check::new(&markers, id, 1));
        let former = former.transpose()?;
        let mut known = former.iter().chain([&marker]);
        if known.any(|marker| !self.peek(marker, now_us).holds) {
            return Check::postpaid(check.limit(), check.key(), 0);
        }
        if self.known(&marker, now_us).is_none() && !self.make_room(&marker, now_us) {
            return Err(LimiterError::TooManyBuckets);
        }
        self.take(&marker, now_us);
        Ok(check)
    }

    /// Removes full buckets if that is due, and returns whether the limit of a check has room for
    /// another one.
    fn make_room(&mut self, check: &Check<'_>, now_us: u64) -> bool {
        let has_room = |shard: &Self| {
            let buckets = shard.limits.get(check.limit().namespace());
            buckets.is_none_or(|buckets| buckets.keys.len() < shard.room)
        };
        if self.count >= self.clean_at || (!has_room(self) && now_us >= self.next_search_us) {
            self.remove_full(now_us);
            // The next search happens when the number has doubled, so the cost per new bucket is
            // constant.
            self.clean_at = (2 * self.count).max(LEAST_TO_CLEAN);
            self.next_search_us = now_us.saturating_add(SEARCH_EVERY_US);
        }
        has_room(self)
    }

    /// Stores a bucket for the key alone, or as its overflow bucket.
    fn keep(&mut self, check: &Check<'_>, bucket: LendingBucket, is_own: bool) {
        let name = check.limit().namespace();
        let buckets = self.limits.entry(name.clone()).or_default();
        if is_own {
            buckets.keys.insert(check.key().into(), bucket);
            self.count += 1;
        } else {
            buckets.overflow.insert(overflow::slot(check.key()), bucket);
        }
    }

    fn remove_full(&mut self, now_us: u64) {
        self.limits.retain(|_, buckets| {
            buckets.keys.retain(|_, bucket| !bucket.is_full(now_us));
            buckets.overflow.retain(|_, bucket| !bucket.is_full(now_us));
            !buckets.keys.is_empty() || !buckets.overflow.is_empty()
        });
        self.count = self.limits.values().map(|buckets| buckets.keys.len()).sum();
    }
}
