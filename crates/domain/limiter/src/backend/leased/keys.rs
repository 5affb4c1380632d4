use std::hash::BuildHasher as _;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

use crate::lease::{LeaseManager, LeasedTokens, Terms};
use crate::{Check, Decision, Limit, observe};

/// Leases of one key under one version of a limit. A changed limit starts without leases and
/// without a cached denial.
#[derive(Debug)]
pub(super) struct LeasedKey {
    pub(super) leased: LeasedTokens,
    /// Remaining tokens in the last response from the store.
    remaining: AtomicU64,
    /// Bound in the last response from the store.
    bound: AtomicU64,
    pub(super) limit: Limit,
    pub(super) key: Box<str>,
    hash: u64,
    /// Order in which a call locks the `turn` of several keys.
    pub(super) number: u64,
    manager: Mutex<LeaseManager>,
    /// Held by the call that talks to the store about this key.
    pub(super) turn: Arc<tokio::sync::Mutex<()>>,
}

impl LeasedKey {
    fn is_of(&self, check: &Check<'_>) -> bool {
        *self.key == *check.key() && self.limit == *check.limit()
    }

    /// Locks the lease manager and updates the metrics.
    pub(super) fn manage<T>(&self, act: impl FnOnce(&mut LeaseManager, &LeasedTokens) -> T) -> T {
        let mut manager = self.manager.lock().unwrap_or_else(PoisonError::into_inner);
        let before = manager.held();
        let done = act(&mut manager, &self.leased);
        let after = manager.held();
        drop(manager);
        if before != after {
            observe::leased(before, after);
            observe::checks("lease", self.leased.take_check_count());
        }
        done
    }

    /// Remembers the last response from the store, for estimates.
    pub(super) fn answered(&self, decision: &Decision) {
        self.remaining.store(decision.remaining, Ordering::Relaxed);
        self.bound.store(decision.bound, Ordering::Relaxed);
    }

    /// Decision on tokens of a lease. The remaining tokens are those of the lease and of the last
    /// response from the store: an estimate, because time and other servers change the bucket.
    pub(super) fn local(&self, check: &Check<'_>, left: u64, allowed: bool) -> Decision {
        let remaining = left.saturating_add(self.remaining.load(Ordering::Relaxed));
        Decision {
            allowed,
            ..self.decision(check, remaining, Duration::ZERO)
        }
    }

    /// A denial without a request to the store.
    pub(super) fn denial(
        &self,
        check: &Check<'_>,
        remaining: u64,
        retry_after: Duration,
    ) -> Decision {
        observe::checks("lease", 1);
        self.decision(check, remaining, retry_after)
    }

    fn decision(&self, check: &Check<'_>, remaining: u64, retry_after: Duration) -> Decision {
        let limit = check.limit();
        let remaining = remaining.min(limit.burst());
        Decision {
            allowed: false,
            burst: limit.burst(),
            remaining,
            debt: 0,
            retry_after,
            reset_after: limit.shape().time_for(limit.burst(), remaining),
            bound: self.bound.load(Ordering::Relaxed),
            has_receipt: false,
            is_shadow_denial: false,
        }
    }
}

/// All keys with leases.
#[derive(Debug)]
pub(super) struct LeasedKeys {
    shards: Box<[PaddedShard]>,
    hasher: RandomState,
    /// Largest number of keys in a shard.
    room: usize,
    created: AtomicU64,
}

/// A shard on separate cache lines. Each reader changes the lock's counter, which must not slow the
/// other shards.
#[derive(Debug, Default)]
#[repr(align(128))]
struct PaddedShard(RwLock<Shard>);

#[derive(Debug, Default)]
struct Shard {
    table: HashTable<Arc<LeasedKey>>,
    /// Next moment at which a full shard is searched for idle keys.
    next_search_us: u64,
}

/// Interval between searches, because a search blocks the shard.
const SEARCH_EVERY_US: u64 = 100_000;

impl LeasedKeys {
    pub(super) fn new(keys: usize, shards: usize) -> Self {
        let shards = shards.max(1);
        Self {
            room: keys.div_ceil(shards).max(1),
            shards: (0..shards).map(|_| PaddedShard::default()).collect(),
            hasher: RandomState::default(),
            created: AtomicU64::new(0),
        }
    }

    pub(super) fn hash(&self, check: &Check<'_>) -> u64 {
        let name = check.limit().name();
        let since_us = check.limit().origin().since_us();
        self.hasher.hash_one((name, since_us, check.key()))
    }

    fn shard(&self, hash: u64) -> &RwLock<Shard> {
        // The hash table uses the highest and the lowest bits.
        let middle = usize::try_from((hash >> 24) & 0xffff_ffff).unwrap_or_default();
        &self.shards[middle % self.shards.len()].0
    }

    /// Reads a known key. It waits only while another call adds a key.
    pub(super) fn find<T>(
        &self,
        check: &Check<'_>,
        look: impl FnOnce(&Arc<LeasedKey>) -> T,
    ) -> Option<T> {
        let hash = self.hash(check);
        let shard = self.shard(hash).read();
        let shard = shard.unwrap_or_else(PoisonError::into_inner);
        shard.table.find(hash, |key| key.is_of(check)).map(look)
    }

    /// Finds or adds a key; `None` when there is no room.
    pub(super) fn get(
        &self,
        check: &Check<'_>,
        terms: &Terms,
        now_us: u64,
    ) -> Option<Arc<LeasedKey>> {
        if let Some(key) = self.find(check, Arc::clone) {
            return Some(key);
        }
        let hash = self.hash(check);
        let shard = self.shard(hash).write();
        let mut shard = shard.unwrap_or_else(PoisonError::into_inner);
        if let Some(key) = shard.table.find(hash, |key| key.is_of(check)) {
            return Some(Arc::clone(key));
        }
        if shard.table.len() >= self.room && !shard.make_room(terms, now_us) {
            return None;
        }
        let leased_key = Arc::new(LeasedKey {
            leased: LeasedTokens::default(),
            remaining: AtomicU64::new(0),
            bound: AtomicU64::new(0),
            limit: check.limit().clone(),
            key: check.key().into(),
            hash,
            number: self.created.fetch_add(1, Ordering::Relaxed),
            manager: Mutex::new(LeaseManager::new(now_us)),
            turn: Arc::default(),
        });
        let kept = Arc::clone(&leased_key);
        shard.table.insert_unique(hash, kept, |key| key.hash);
        Some(leased_key)
    }

    /// All keys, the oldest first.
    pub(super) fn all(&self) -> Vec<Arc<LeasedKey>> {
        let read = |PaddedShard(shard): &PaddedShard| {
            let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
            shard.table.iter().map(Arc::clone).collect::<Vec<_>>()
        };
        let mut keys: Vec<_> = self.shards.iter().flat_map(read).collect();
        keys.sort_unstable_by_key(|key| key.number);
        keys
    }
}

impl Shard {
    /// Removes idle keys; `false` when there is none.
    fn make_room(&mut self, terms: &Terms, now_us: u64) -> bool {
        if now_us < self.next_search_us {
            return false;
        }
        self.next_search_us = now_us.saturating_add(SEARCH_EVERY_US);
        let before = self.table.len();
        self.table.retain(|key| {
            // The shard is locked, so a single reference is that of the table.
            Arc::strong_count(key) > 1
                || !key.manage(|manager, leased| manager.is_idle(leased, terms, now_us))
        });
        self.table.len() < before
    }
}
