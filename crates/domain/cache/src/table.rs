//! The entries of a cache and its loads in progress.
//!
//! The problem is a slow load. A request misses and reads a price of 10 from the database. Before
//! it can store the value, a merchant changes the price to 12, and the change evicts the key, which
//! has no entry yet. If the load now stored its 10, every later request would get the old price.
//!
//! So a load is registered under its key before it reads, and only a load that is still registered
//! may store its result. An eviction ends the registration. The same registration prevents a cache
//! stampede, because further requests join the load instead of starting their own. Evicting
//! everything only starts a new *epoch*, which outdates all earlier entries and loads at once.
//!
//! A lock makes each step atomic, and no step waits. `table/interleavings.rs` checks every order of
//! these steps.

#[cfg(test)]
mod interleavings;

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use tokio::sync::watch;

use crate::{Cached, Source};

/// Minimum size of a shard in bytes. A shard cannot store a larger entry.
const MIN_SHARD_BYTES: u64 = 4 << 20;
const MAX_SHARDS: u64 = 64;
/// Approximate size of an entry without its key and value.
const ENTRY_BYTES: u64 = 128;
/// Expected size of an entry, and largest number of entries for which memory is allocated at the
/// start.
const EXPECTED_BYTES: u64 = 1024;
const MAX_EXPECTED: u64 = 1_000_000;
/// Changes within this time share a record of their time, so that [`MAX_ENDS`] records cover at
/// least five minutes.
const END_PRECISION: Duration = Duration::from_millis(10);
const MAX_ENDS: usize = 1 << 15;

/// Result of a load; `None` while it is in progress.
pub(crate) type Outcome<V, E> = Option<Result<Cached<V>, Arc<E>>>;

#[derive(Clone, Debug)]
pub(crate) struct Entry<V> {
    pub(crate) value: V,
    /// Number of [`Table::forget_all`] calls before the load.
    pub(crate) epoch: u64,
    /// Start of the load.
    pub(crate) loaded_at: Duration,
    pub(crate) expires_at: Duration,
    /// Duration of the load.
    pub(crate) took: Duration,
    /// Earliest time of an early refresh, in microseconds.
    pub(crate) refresh_from_us: u64,
}

/// A load in progress. Only the load that is registered under its key can store an entry.
#[derive(Debug)]
pub(crate) struct Load<V, E> {
    id: u64,
    pub(crate) epoch: u64,
    pub(crate) outcome: watch::Sender<Outcome<V, E>>,
}

/// Result of [`Table::begin`].
pub(crate) enum Begun<V, E> {
    /// Another caller has stored a usable entry in the meantime.
    Found(Entry<V>, Source),
    /// Another caller loads the value.
    Joined(watch::Receiver<Outcome<V, E>>),
    /// The caller must load the value.
    Registered(Arc<Load<V, E>>),
}

pub(crate) struct Table<K, V, E> {
    entries: Cache<K, Entry<V>, Weigh<K, V>>,
    loads: Mutex<Loads<K, V, E>>,
    epoch: AtomicU64,
    /// Entries and loads of earlier epochs have no grace period.
    grace_from: AtomicU64,
    /// Recent epochs with the time of their end, in ascending order. It has its own lock, because
    /// [`Table::begin`] reads it.
    ends: Mutex<VecDeque<(u64, Duration)>>,
}

struct Loads<K, V, E> {
    by_key: HashMap<K, Arc<Load<V, E>>>,
    last_id: u64,
}

impl<K: Clone + Eq + Hash, V: Clone, E> Table<K, V, E> {
    pub(crate) fn new(max_bytes: u64, bytes: fn(&K, &V) -> usize) -> Self {
        let shards = (max_bytes / MIN_SHARD_BYTES).clamp(1, MAX_SHARDS);
        let expected = (max_bytes / EXPECTED_BYTES).min(MAX_EXPECTED);
        let options = OptionsBuilder::new()
            .shards(usize::try_from(shards).unwrap_or(1))
            .estimated_items_capacity(usize::try_from(expected).unwrap_or(usize::MAX))
            .weight_capacity(max_bytes)
            .build()
            .expect("all required options are set");
        let hasher = DefaultHashBuilder::default();
        let lifecycle = DefaultLifecycle::default();
        Self {
            entries: Cache::with_options(options, Weigh(bytes), hasher, lifecycle),
            loads: Mutex::new(Loads {
                by_key: HashMap::new(),
                last_id: 0,
            }),
            epoch: AtomicU64::new(0),
            grace_from: AtomicU64::new(0),
            ends: Mutex::default(),
        }
    }

    pub(crate) fn get(&self, key: &K) -> Option<Entry<V>> {
        self.entries.get(key)
    }

    /// Number of [`Table::forget_all`] calls. Entries with a lower number are outdated.
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// Time of the change that outdated the entries and loads of an epoch, or an earlier time;
    /// `None` for the current epoch.
    pub(crate) fn outdated_at(&self, epoch: u64) -> Option<Duration> {
        (epoch != self.epoch()).then(|| {
            let ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
            let after = ends.partition_point(|(ended, _)| *ended <= epoch);
            after.checked_sub(1).map_or(Duration::ZERO, |at| ends[at].1)
        })
    }

    /// Whether the outdated entries and loads of an epoch have a grace period.
    pub(crate) fn has_grace(&self, epoch: u64) -> bool {
        epoch >= self.grace_from.load(Ordering::Acquire)
    }

    /// Number of entries, and their size in bytes.
    pub(crate) fn size(&self) -> (usize, u64) {
        (self.entries.len(), self.entries.weight())
    }

    /// Joins the load of a key, or registers a new one, unless `source` accepts the entry. An
    /// outdated load is replaced, unless `tolerates` accepts the time of the change.
    pub(crate) fn begin(
        &self,
        key: &K,
        source: impl Fn(&Entry<V>) -> Option<Source>,
        tolerates: impl Fn(Duration) -> bool,
    ) -> Begun<V, E> {
        let mut loads = self.loads();
        if let Some(entry) = self.entries.get(key)
            && let Some(source) = source(&entry)
        {
            return Begun::Found(entry, source);
        }
        match loads.by_key.get(key) {
            Some(load) if self.can_join(load, tolerates) => Begun::Joined(load.outcome.subscribe()),
            _ => Begun::Registered(loads.register(key, self.epoch())),
        }
    }

    pub(crate) fn is_loading(&self, key: &K) -> bool {
        self.loads().by_key.contains_key(key)
    }

    /// Returns the outcome of the load that [`Table::begin`] would replace.
    pub(crate) fn outdated_load(
        &self,
        key: &K,
        tolerates: impl Fn(Duration) -> bool,
    ) -> Option<watch::Receiver<Outcome<V, E>>> {
        let loads = self.loads();
        let load = loads.by_key.get(key)?;
        (!self.can_join(load, tolerates)).then(|| load.outcome.subscribe())
    }

    fn can_join(&self, load: &Load<V, E>, tolerates: impl Fn(Duration) -> bool) -> bool {
        self.has_grace(load.epoch) && self.outdated_at(load.epoch).is_none_or(tolerates)
    }

    /// Registers a load to replace an entry; `None` if the key is being loaded.
    pub(crate) fn begin_refresh(&self, key: &K) -> Option<Arc<Load<V, E>>> {
        let mut loads = self.loads();
        let is_loading = loads.by_key.contains_key(key);
        (!is_loading).then(|| loads.register(key, self.epoch()))
    }

    /// Stores the entry of a load, unless the load was detached. Returns whether it was stored.
    pub(crate) fn store(&self, key: &K, load: &Load<V, E>, entry: Entry<V>) -> bool {
        let mut loads = self.loads();
        let is_registered = loads.remove(key, load);
        if is_registered {
            self.entries.insert(key.clone(), entry);
        }
        is_registered
    }

    /// Stores an entry that no change can outdate, and that therefore needs no registered load.
    pub(crate) fn insert(&self, key: K, entry: Entry<V>) {
        self.entries.insert(key, entry);
    }

    /// Ends a load without an entry.
    pub(crate) fn end(&self, key: &K, load: &Load<V, E>) {
        self.loads().remove(key, load);
    }

    /// Ends a load that has not begun to read, unless a caller waits for it. Returns whether it has
    /// ended.
    pub(crate) fn end_unwanted(&self, key: &K, load: &Load<V, E>) -> bool {
        let mut loads = self.loads();
        let is_unwanted = load.outcome.receiver_count() == 0;
        if is_unwanted {
            loads.remove(key, load);
        }
        is_unwanted
    }

    /// Removes an entry and detaches the load of its key. Callers that already wait get the result
    /// of this load, later ones do not.
    pub(crate) fn forget(&self, key: &K) {
        let mut loads = self.loads();
        loads.by_key.remove(key);
        self.entries.remove(key);
    }

    /// Outdates all entries and all loads in progress, because of a change at this time.
    pub(crate) fn forget_all(&self, at: Duration) {
        let _loads = self.loads();
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        if ends
            .back()
            .is_none_or(|(_, last)| at >= *last + END_PRECISION)
        {
            if ends.len() == MAX_ENDS {
                ends.pop_front();
            }
            ends.push_back((self.epoch(), at));
        }
        self.epoch.fetch_add(1, Ordering::AcqRel);
    }

    /// Ends the grace period of all entries and loads that are outdated now.
    pub(crate) fn end_grace(&self) {
        self.grace_from.fetch_max(self.epoch(), Ordering::AcqRel);
    }

    /// Removes all entries and detaches all loads.
    pub(crate) fn clear(&self) {
        let mut loads = self.loads();
        loads.by_key.clear();
        self.entries.clear();
    }

    fn loads(&self) -> MutexGuard<'_, Loads<K, V, E>> {
        self.loads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<K: Clone + Eq + Hash, V, E> Loads<K, V, E> {
    fn register(&mut self, key: &K, epoch: u64) -> Arc<Load<V, E>> {
        self.last_id += 1;
        let load = Arc::new(Load {
            id: self.last_id,
            epoch,
            outcome: watch::Sender::new(None),
        });
        self.by_key.insert(key.clone(), Arc::clone(&load));
        load
    }

    /// Removes a load; `false` if it was detached.
    fn remove(&mut self, key: &K, load: &Load<V, E>) -> bool {
        let registered = self.by_key.get(key);
        let is_registered = registered.is_some_and(|registered| registered.id == load.id);
        if is_registered {
            self.by_key.remove(key);
        }
        is_registered
    }
}

/// Function for the size of a key and its value in bytes.
struct Weigh<K, V>(fn(&K, &V) -> usize);

impl<K, V> Clone for Weigh<K, V> {
    fn clone(&self) -> Self {
        Self(self.0)
    }
}

impl<K, V> Weighter<K, Entry<V>> for Weigh<K, V> {
    fn weight(&self, key: &K, entry: &Entry<V>) -> u64 {
        ENTRY_BYTES + u64::try_from((self.0)(key, &entry.value)).unwrap_or(u64::MAX >> 8)
    }
}
