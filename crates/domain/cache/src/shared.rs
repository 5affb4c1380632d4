//! Values of a cache that servers share through Redis.

mod coverage;

use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use blake3::{Hash, Hasher};
use bytes::Bytes;
use stanchion_kernel::Clock;
use stanchion_store::Store;

use crate::observe::SharedReads;
use crate::{FeedAge, FeedState, Redis};
use coverage::Coverage;

pub(crate) use coverage::ReadRange;

const KEY_CONTEXT: &str = "stanchion 2026-12 keys of shared values";
const CHECK_CONTEXT: &str = "stanchion 2026-12 check of shared values";
/// Number of keys whose last change is known exactly. Keys with the same slot share the last
/// change.
const SLOTS: usize = 1 << 20;
const CHECK: usize = blake3::OUT_LEN;
/// Size of a value without its content: the check, and a transaction.
const HEADER: usize = CHECK + 8;

/// Functions that convert a cache's keys and values for storage in Redis.
pub struct Codec<K, V> {
    /// Encodes a key. Different keys must yield different strings.
    pub key: fn(&K) -> String,
    /// Serializes a value.
    pub write: fn(&V) -> Vec<u8>,
    /// Deserializes a value; `None` if the bytes are invalid.
    pub read: fn(&Bytes) -> Option<V>,
}

/// Values of one cache in Redis.
///
/// Keys and values contain keyed hashes, so that values of another database, of another application
/// and of another cache are not used.
pub(crate) struct Shared<K, V> {
    redis: Redis,
    codec: Codec<K, V>,
    keys: Hasher,
    checks: Hasher,
    slots: RandomState,
    recorded: Mutex<Recorded>,
    reads: SharedReads,
}

/// Changes that this process knows.
struct Recorded {
    coverage: Coverage,
    /// Monotonic time of the last unknown change. Values are refused until a later read of the
    /// feed.
    unknown_at: Option<Duration>,
}

/// Reason why no value was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Miss {
    /// Redis has no value.
    Missing,
    /// The value may not contain all known changes.
    Outdated,
    /// The value is damaged, or another application has written it.
    Invalid,
    /// Redis cannot be reached, or reports an error.
    Unavailable,
}

impl<K: std::hash::Hash, V> Shared<K, V> {
    pub(crate) fn new(
        cache: &'static str,
        store: &Store,
        redis: Redis,
        codec: Codec<K, V>,
    ) -> Self {
        let hasher = |context| Hasher::new_keyed(&store.instance().derive_key(context));
        let mut keys = hasher(KEY_CONTEXT);
        keys.update(blake3::hash(redis.format().as_bytes()).as_bytes());
        keys.update(blake3::hash(cache.as_bytes()).as_bytes());
        Self {
            redis,
            codec,
            keys,
            checks: hasher(CHECK_CONTEXT),
            slots: RandomState::new(),
            recorded: Mutex::new(Recorded {
                coverage: Coverage::new(SLOTS),
                unknown_at: None,
            }),
            reads: SharedReads::new(cache),
        }
    }

    /// Reads a value that contains all changes that this process knows.
    pub(crate) async fn find(&self, key: &K, feed: &FeedAge, clock: &Clock) -> Option<V> {
        let found = self.read(key, feed, clock).await;
        self.reads.count(found.as_ref().err().copied());
        found.ok()
    }

    async fn read(&self, key: &K, feed: &FeedAge, clock: &Clock) -> Result<V, Miss> {
        let incarnation = feed.range().incarnation;
        let name = self.name(key, incarnation);
        let stored = self.redis.get(&name).await.ok_or(Miss::Unavailable)?;
        if stored.is_empty() {
            return Err(Miss::Missing);
        }
        let (finished_before, content) = self.open(&name, stored).ok_or(Miss::Invalid)?;
        let value = (self.codec.read)(&content).ok_or(Miss::Invalid)?;
        let range = feed.range();
        let is_current = range.incarnation == incarnation
            && feed.state(clock.monotonic()) == FeedState::Current
            && self.includes(key, feed, &range, finished_before);
        is_current.then_some(value).ok_or(Miss::Outdated)
    }

    fn includes(&self, key: &K, feed: &FeedAge, range: &ReadRange, finished_before: u64) -> bool {
        let recorded = self.recorded();
        let slot = self.slot(key, &recorded.coverage);
        feed.read_at() > recorded.unknown_at
            && recorded.coverage.includes(range, slot, finished_before)
    }

    /// Stores a value. `range` was read before the value was loaded.
    pub(crate) async fn store(&self, key: &K, value: &V, range: ReadRange, ttl: Duration) {
        let name = self.name(key, range.incarnation);
        let content = (self.codec.write)(value);
        let value = self.seal(&name, range.finished_before, &content);
        self.redis.set(&name, value, ttl).await;
    }

    /// Records a change; without a key, of all values. Call it before the values are forgotten.
    pub(crate) fn record(&self, key: Option<&K>, transaction: u64, feed: &FeedAge) {
        let mut recorded = self.recorded();
        let slot = key.map(|key| self.slot(key, &recorded.coverage));
        recorded
            .coverage
            .record(feed.range().incarnation, slot, transaction);
    }

    /// Refuses all values until a read of the feed that begins after this call. Call it before the
    /// values are forgotten.
    pub(crate) fn record_unknown(&self, clock: &Clock) {
        // The clock is read under the lock, so that a concurrent call cannot store an earlier time.
        let mut recorded = self.recorded();
        recorded.unknown_at = Some(clock.monotonic());
    }

    fn slot(&self, key: &K, coverage: &Coverage) -> usize {
        let slots = u64::try_from(coverage.slots()).unwrap_or(u64::MAX);
        usize::try_from(self.slots.hash_one(key) % slots).unwrap_or_default()
    }

    /// Name of a key in Redis.
    fn name(&self, key: &K, incarnation: u64) -> String {
        let mut hasher = self.keys.clone();
        hasher.update(&incarnation.to_le_bytes());
        hasher.update((self.codec.key)(key).as_bytes());
        let hash = hasher.finalize().to_hex();
        format!("{}:{}", self.redis.prefix(), &hash[..32])
    }

    fn seal(&self, name: &str, finished_before: u64, content: &[u8]) -> Vec<u8> {
        let transaction = finished_before.to_le_bytes();
        let mut value = Vec::with_capacity(HEADER + content.len());
        value.extend_from_slice(self.check(name, &[&transaction, content]).as_bytes());
        value.extend_from_slice(&transaction);
        value.extend_from_slice(content);
        value
    }

    /// Returns the transaction and the content of a stored value; `None` if it is invalid.
    fn open(&self, name: &str, stored: Vec<u8>) -> Option<(u64, Bytes)> {
        let (check, sealed) = stored.split_first_chunk::<CHECK>()?;
        let transaction = *sealed.first_chunk()?;
        // The comparison of BLAKE3 hashes takes constant time.
        let is_valid = self.check(name, &[sealed]) == *check;
        is_valid.then(|| {
            let content = Bytes::from(stored).split_off(HEADER);
            (u64::from_le_bytes(transaction), content)
        })
    }

    fn check(&self, name: &str, parts: &[&[u8]]) -> Hash {
        let mut hasher = self.checks.clone();
        hasher.update(blake3::hash(name.as_bytes()).as_bytes());
        for part in parts {
            hasher.update(part);
        }
        hasher.finalize()
    }

    fn recorded(&self) -> MutexGuard<'_, Recorded> {
        self.recorded.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
