use std::fmt;
use std::hash::Hash;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use stanchion_store::Store;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tracing::Instrument as _;

use crate::observe::Observed;
use crate::shared::Shared;
use crate::table::{Begun, Entry, Load, Outcome, Table};
use crate::{CacheConfig, Cached, Codec, FeedAge, FeedState, Need, Redis, Source};

/// Largest possible value of `-ln(x)` for the random numbers of early refreshes.
const MAX_HEAD_START: u32 = 23;
/// A value stays in Redis for this part (1/n) of its time to live, and then in the memory of a
/// server for the same time.
const SHARED_PART: u32 = 2;
/// Distance from a deadline at which the precise clock is used. It is ten times the error of
/// [`Clock::coarse_us`].
const MARGIN_US: u64 = 100_000;

/// An in-process cache that is invalidated by the database's change feed. Cheap to clone.
///
/// Concurrent requests for the same key share one load, which prevents a cache stampede. Cached
/// values are used only while an [`Invalidator`](crate::Invalidator) follows the feed. Otherwise
/// every call loads its value.
pub struct Cache<K, V, E>(Arc<Inner<K, V, E>>);

struct Inner<K, V, E> {
    table: Table<K, V, E>,
    config: CacheConfig,
    feed: Arc<FeedAge>,
    clock: Clock,
    entropy: Entropy,
    permits: Arc<Semaphore>,
    observed: Observed,
    shared: OnceLock<Shared<K, V>>,
}

impl<K, V, E> Clone for Cache<K, V, E> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K, V, E> fmt::Debug for Cache<K, V, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cache")
            .field("config", &self.0.config)
            .finish_non_exhaustive()
    }
}

impl<K, V, E> Cache<K, V, E>
where
    K: Clone + Eq + Hash + Send + Sync + 'static,
    V: Clone + Send + Sync + 'static,
    E: Send + Sync + 'static,
{
    /// Creates an empty cache. `bytes` returns the size of a key and its value. `entropy`
    /// randomizes when entries are reloaded, and need not be secure.
    pub fn new(
        config: CacheConfig,
        bytes: fn(&K, &V) -> usize,
        feed: Arc<FeedAge>,
        clock: Clock,
        entropy: Entropy,
    ) -> Self {
        Self(Arc::new(Inner {
            table: Table::new(config.max_bytes, bytes),
            feed,
            clock,
            entropy,
            permits: Arc::new(Semaphore::new(config.max_loads.max(1))),
            observed: Observed::new(config.name),
            config,
            shared: OnceLock::new(),
        }))
    }

    /// Shares values with other servers through Redis. The invalidator must be created with
    /// [`Invalidator::sharing`](crate::Invalidator::sharing).
    #[must_use]
    pub fn share(self, store: &Store, redis: Redis, codec: Codec<K, V>) -> Self {
        let name = self.0.config.name;
        self.0
            .shared
            .get_or_init(|| Shared::new(name, store, redis, codec));
        self
    }

    /// Returns the value of a key, and calls `load` if there is no usable entry.
    ///
    /// The load runs in its own task, and continues even if all its callers are canceled.
    ///
    /// # Errors
    /// The error of `load`, which all waiting callers share. [`Cache::get_stale`] may have a value
    /// to return instead.
    pub async fn get<F>(
        &self,
        key: &K,
        need: Need,
        load: impl Fn() -> F,
    ) -> Result<Cached<V>, Arc<E>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        if let Some(cached) = self.try_get(key, need, &load) {
            return Ok(cached);
        }
        let cached = self.load(key, need, &load).await?;
        self.0.observed.read(cached.source);
        Ok(cached)
    }

    /// Like [`Cache::get`], but falls back to a stale value if the load takes longer than
    /// `max_wait`. The load continues for later callers.
    ///
    /// `stale` says which stale values are acceptable, as for [`Cache::get_stale`]. If there is
    /// none, the call waits for the load.
    pub async fn get_or_stale<F>(
        &self,
        key: &K,
        need: Need,
        stale: Need,
        max_wait: Duration,
        load: impl Fn() -> F,
    ) -> Result<Cached<V>, Arc<E>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        if let Some(cached) = self.try_get(key, need, &load) {
            return Ok(cached);
        }
        let inner = &*self.0;
        let now = inner.clock.monotonic();
        let entry = inner.table.get(key);
        if entry.is_some_and(|entry| inner.stale(&entry, now, stale).is_some()) {
            let fresh = async {
                // A replaced load is not stored. If each caller replaced a slow one, the stale
                // value would stay, and loads would pile up.
                if let Some(outcome) = inner.table.outdated_load(key, inner.tolerates(need, now)) {
                    let _too_old_for_this_caller = finished(outcome).await;
                }
                self.get(key, need, &load).await
            };
            if let Ok(result) = tokio::time::timeout(max_wait, fresh).await {
                return result;
            }
            if let Some(cached) = self.get_stale(key, stale) {
                return Ok(cached);
            }
        }
        self.get(key, need, &load).await
    }

    /// Like [`Cache::get`], but returns `None` instead of waiting for a load. `load` is only used
    /// for a refresh in the background.
    #[inline]
    pub fn try_get<F>(&self, key: &K, need: Need, load: impl Fn() -> F) -> Option<Cached<V>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let inner = &*self.0;
        // The feed is checked first, because it is confirmed after its changes have removed their
        // entries.
        let soon_us = inner.clock.coarse_us() + MARGIN_US;
        let is_hit = |entry: &Entry<V>| {
            soon_us < entry.refresh_from_us && entry.epoch == inner.table.epoch()
        };
        if inner.feed.is_current(soon_us)
            && let Some(entry) = inner.table.get(key).filter(is_hit)
        {
            inner.observed.read(Source::Hit);
            return Some(cached(entry, Source::Hit));
        }
        self.find(key, need, &load)
    }

    /// Returns a key's entry as [`Source::Stale`], for use after a load has failed.
    ///
    /// The entry may be past its TTL. Unless `need` is [`Need::Current`], it may also be outdated
    /// by a known change. It is never further behind the database than the `stale_for` of
    /// [`FeedAge::new`].
    pub fn get_stale(&self, key: &K, need: Need) -> Option<Cached<V>> {
        let inner = &*self.0;
        let entry = inner.table.get(key)?;
        let source = inner.stale(&entry, inner.clock.monotonic(), need)?;
        inner.observed.read(source);
        Some(cached(entry, source))
    }

    /// Caches the result of a pure function, such as a page converted to another currency. It
    /// counts toward the same memory limit as the loaded values.
    ///
    /// The key must identify all inputs of `compute`, because the result never expires and the
    /// change feed does not invalidate it. It is never stored in Redis.
    pub fn memoize(&self, key: K, compute: impl FnOnce() -> Result<V, E>) -> Result<V, E> {
        let inner = &*self.0;
        if let Some(entry) = inner.table.get(&key) {
            return Ok(entry.value);
        }
        let value = compute()?;
        let now = inner.clock.monotonic();
        let entry = inner.entry(value.clone(), inner.table.epoch(), now, inner.config.ttl);
        inner.table.insert(key, entry);
        inner.observed.size(inner.table.size());
        Ok(value)
    }

    /// Runs a load without caching its value. It counts toward [`CacheConfig::max_loads`] and, like
    /// every load, continues if its caller is canceled.
    pub async fn bypass<F>(&self, load: F) -> Result<Cached<V>, Arc<E>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let permit = Arc::clone(&self.0.permits).acquire_owned().await;
        let load = stanchion_kernel::calls::inherit(async move {
            let _permit = permit;
            load.await
        });
        let value = match tokio::spawn(load.in_current_span()).await {
            Ok(loaded) => loaded.map_err(Arc::new)?,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // Only the shutdown of the runtime cancels the task, and it cancels the caller too.
            Err(_) => std::future::pending().await,
        };
        let source = Source::Bypassed;
        Ok(Cached { value, source })
    }

    /// Loads a key's value ahead of time, unless it is cached already. Unlike [`Cache::get`], this
    /// does not count as a read in the metrics.
    pub async fn warm<F>(&self, key: &K, load: impl Fn() -> F) -> Result<(), Arc<E>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        self.load(key, Need::Current, &load).await.map(drop)
    }

    /// Loads a value in the background, unless the key is being loaded or too many loads are in
    /// progress. Does nothing before the first complete read of the feed, because the value could
    /// not be used.
    pub fn refresh<F>(&self, key: &K, load: impl Fn() -> F)
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        if !self.0.feed.is_followed() {
            return;
        }
        let Ok(permit) = Arc::clone(&self.0.permits).try_acquire_owned() else {
            return;
        };
        if let Some(registered) = self.0.table.begin_refresh(key) {
            self.start(key, registered, Some(permit), load());
        }
    }

    /// Removes a key that the database transaction with this number has changed. Call it for each
    /// change that the feed delivers.
    ///
    /// A load of the key that is in progress may have read the old value, so its result is not
    /// stored.
    pub fn forget(&self, key: &K, transaction: u64) {
        if let Some(shared) = self.0.shared.get() {
            shared.record(Some(key), transaction, &self.0.feed);
        }
        self.0.table.forget(key);
    }

    /// Marks all entries as outdated, after a transaction that may have changed any value.
    ///
    /// Callers with [`Need::Recent`] still get them for a grace period while they are reloaded.
    /// Loads that are in progress count as outdated too.
    pub fn forget_all_after(&self, transaction: u64) {
        if let Some(shared) = self.0.shared.get() {
            shared.record(None, transaction, &self.0.feed);
        }
        self.outdate_entries();
    }

    /// Like [`Cache::forget_all_after`], for a change that the feed has not delivered yet. Redis is
    /// bypassed until the feed has been read again, as after [`Cache::evict`].
    pub fn outdate(&self) {
        self.distrust_shared();
        self.outdate_entries();
    }

    fn outdate_entries(&self) {
        let now = self.0.clock.monotonic();
        self.0.table.forget_all(match self.0.feed.state(now) {
            FeedState::Current => now,
            // The change can be as old as the outage of the feed.
            _ => self.0.feed.read_at().unwrap_or_default(),
        });
    }

    /// Like [`Cache::forget_all_after`], but removes the entries, so that they cannot even be
    /// returned as [`Source::Stale`].
    pub fn remove_all_after(&self, transaction: u64) {
        self.forget_all_after(transaction);
        self.0.table.clear();
        self.0.observed.size(self.0.table.size());
    }

    /// Like [`Cache::forget`], for a change that the feed has not delivered yet.
    ///
    /// Without the change's transaction number, the cache cannot tell which values in Redis are
    /// outdated. So it bypasses Redis until the feed has been read again.
    pub fn evict(&self, key: &K) {
        self.distrust_shared();
        self.0.table.forget(key);
    }

    /// Like [`Cache::outdate`], but without a grace period: from now on, the entries are returned
    /// only as [`Source::Stale`].
    pub fn make_stale(&self) {
        self.distrust_shared();
        let table = &self.0.table;
        // The change is not older than the last read of the feed.
        table.forget_all(self.0.feed.read_at().unwrap_or_default());
        table.end_grace();
    }

    /// Removes all entries, when it is unknown what has changed. This is [`Cache::evict`] for every
    /// key, so there is no grace period.
    pub fn forget_all(&self) {
        self.distrust_shared();
        self.0.table.clear();
        self.0.observed.size(self.0.table.size());
    }

    fn distrust_shared(&self) {
        if let Some(shared) = self.0.shared.get() {
            shared.record_unknown(&self.0.clock);
        }
    }

    /// Returns a key's cached value if no known change has outdated it. It never starts a load.
    pub fn peek(&self, key: &K) -> Option<V> {
        let inner = &*self.0;
        let now = inner.clock.monotonic();
        let entry = inner.table.get(key)?;
        let source = inner.source(&entry, now, inner.feed.state(now), Need::Current);
        source.map(|_| entry.value)
    }

    /// Whether a request for this key is certain to need a new load: the key has no entry (not even
    /// a stale one) and no load in progress, and the cache does not use Redis.
    pub fn must_load(&self, key: &K) -> bool {
        let table = &self.0.table;
        self.0.shared.get().is_none() && table.get(key).is_none() && !table.is_loading(key)
    }

    /// Whether the cache has entries that it can return while the database is unavailable.
    pub fn can_serve(&self) -> bool {
        self.0.feed.state(self.0.clock.monotonic()) != FeedState::Unknown
            && self.0.table.size().0 > 0
    }

    /// Decides about an entry by the precise clock, and refreshes it if necessary.
    #[cold]
    fn find<F>(&self, key: &K, need: Need, load: &impl Fn() -> F) -> Option<Cached<V>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let inner = &*self.0;
        let now = inner.clock.monotonic();
        let state = inner.feed.state(now);
        let entry = inner.table.get(key)?;
        let source = inner.source(&entry, now, state, need)?;
        if (source == Source::Outdated && need == Need::Recent) || inner.is_due(&entry, now, state)
        {
            self.refresh(key, load);
        }
        inner.observed.read(source);
        Some(cached(entry, source))
    }

    /// Waits for the load of a key, unless it has a current entry.
    async fn load<F>(&self, key: &K, need: Need, load: &impl Fn() -> F) -> Result<Cached<V>, Arc<E>>
    where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let inner = &*self.0;
        let now = inner.clock.monotonic();
        let state = inner.feed.state(now);
        if state == FeedState::Unknown {
            return self.bypass(load()).await;
        }
        let source = |entry: &Entry<V>| inner.source(entry, now, state, Need::Current);
        let outcome = match inner.table.begin(key, source, inner.tolerates(need, now)) {
            Begun::Found(entry, source) => return Ok(cached(entry, source)),
            Begun::Joined(outcome) => outcome,
            Begun::Registered(registered) => {
                let outcome = registered.outcome.subscribe();
                self.start(key, registered, None, load());
                outcome
            }
        };
        match finished(outcome).await {
            Some(result) => result,
            // The load panicked.
            None => self.bypass(load()).await,
        }
    }

    /// Runs a load in a task of its own, so that it does not end with the request that began it.
    fn start<F>(
        &self,
        key: &K,
        load: Arc<Load<V, E>>,
        permit: Option<OwnedSemaphorePermit>,
        loading: F,
    ) where
        F: Future<Output = Result<V, E>> + Send + 'static,
    {
        let running = Running {
            cache: self.clone(),
            key: key.clone(),
            load,
        };
        let load = stanchion_kernel::calls::inherit(running.run(permit, loading));
        tokio::spawn(load.in_current_span());
    }
}

impl<K, V, E> Inner<K, V, E>
where
    K: Clone + Eq + Hash,
    V: Clone,
{
    /// Source of an entry; `None` if the entry cannot be used.
    fn source(
        &self,
        entry: &Entry<V>,
        now: Duration,
        state: FeedState,
        need: Need,
    ) -> Option<Source> {
        match (state, self.outdated_for(entry, now)) {
            (FeedState::Unknown, _) => None,
            (FeedState::Stale(age), None) => Some(Source::Stale(age)),
            (FeedState::Stale(_), Some(_)) => self.stale(entry, now, need),
            (FeedState::Current, _) if now >= entry.expires_at => None,
            (FeedState::Current, None) => Some(Source::Hit),
            (FeedState::Current, Some(age)) => {
                let is_in_grace = age < self.grace(need) && self.table.has_grace(entry.epoch);
                is_in_grace.then_some(Source::Outdated)
            }
        }
    }

    /// Source of an entry that replaces an error; `None` if the entry cannot be used.
    fn stale(&self, entry: &Entry<V>, now: Duration, need: Need) -> Option<Source> {
        let unread = now.saturating_sub(self.feed.read_at()?);
        let age = match self.outdated_for(entry, now) {
            None => unread,
            Some(_) if need == Need::Current => return None,
            Some(age) => age.max(unread),
        };
        (age < self.feed.stale_for()).then_some(Source::Stale(age))
    }

    /// Time since the change that outdated an entry; `None` without one.
    fn outdated_for(&self, entry: &Entry<V>, now: Duration) -> Option<Duration> {
        let changed_at = self.table.outdated_at(entry.epoch)?;
        // The entry contains all changes from before its load.
        Some(now.saturating_sub(changed_at.max(entry.loaded_at)))
    }

    /// Time after a change in which a caller accepts the old value.
    fn grace(&self, need: Need) -> Duration {
        match need {
            Need::Current => Duration::ZERO,
            Need::Recent => self.config.max_outdated,
            Need::Within(grace) => grace,
        }
    }

    /// Whether a caller joins a load that a change at some time has outdated. Otherwise frequent
    /// changes would replace each slow load with another one, and none would be stored.
    fn tolerates(&self, need: Need, now: Duration) -> impl Fn(Duration) -> bool + use<K, V, E> {
        let grace = self.grace(need);
        move |changed_at| now.saturating_sub(changed_at) < grace
    }

    /// Whether an entry is loaded again before it expires. The probability increases towards the
    /// expiry, and with the duration of the load (XFetch), so that a few callers load popular
    /// entries early and none has to wait.
    fn is_due(&self, entry: &Entry<V>, now: Duration, state: FeedState) -> bool {
        let left = entry.expires_at.saturating_sub(now);
        if state != FeedState::Current || now.as_micros() < entry.refresh_from_us.into() {
            return false;
        }
        // A number in (0, 1].
        let bits = u32::try_from(self.entropy.below(1 << 32)).unwrap_or_default();
        let random = (f64::from(bits) + 1.0) / 4_294_967_296.0;
        entry.took.as_secs_f64() * -random.ln() >= left.as_secs_f64()
    }

    fn entry(&self, value: V, epoch: u64, loaded_at: Duration, ttl: Duration) -> Entry<V> {
        let tenth = u64::try_from(ttl.as_micros() / 10).unwrap_or(u64::MAX);
        let jitter = Duration::from_micros(self.entropy.below(tenth));
        let expires_at = loaded_at + ttl.saturating_sub(jitter);
        let took = self.clock.monotonic().saturating_sub(loaded_at);
        let refresh_from = expires_at.saturating_sub(took.saturating_mul(MAX_HEAD_START));
        Entry {
            value,
            epoch,
            loaded_at,
            expires_at,
            took,
            refresh_from_us: u64::try_from(refresh_from.as_micros()).unwrap_or(u64::MAX),
        }
    }
}

/// A registered load. It is unregistered on drop, also after a panic.
struct Running<K, V, E>
where
    K: Clone + Eq + Hash,
    V: Clone,
{
    cache: Cache<K, V, E>,
    key: K,
    load: Arc<Load<V, E>>,
}

impl<K, V, E> Running<K, V, E>
where
    K: Clone + Eq + Hash,
    V: Clone,
{
    async fn run<F>(self, permit: Option<OwnedSemaphorePermit>, loading: F)
    where
        F: Future<Output = Result<V, E>>,
    {
        let inner = &*self.cache.0;
        if self.find_shared().await {
            return;
        }
        let permit = match permit {
            Some(permit) => Some(permit),
            None => self.permit().await,
        };
        let Some(_permit) = permit else { return };
        let range = inner.feed.range();
        let loaded_at = inner.clock.monotonic();
        let loaded = loading.await.map_err(Arc::new);
        let took = inner.clock.monotonic().saturating_sub(loaded_at);
        inner.observed.load(took, loaded.is_ok());
        match loaded {
            Ok(value) => {
                let epoch = self.load.epoch;
                let entry = inner.entry(value.clone(), epoch, loaded_at, inner.config.ttl);
                let is_stored = self.finish(entry, Source::Loaded);
                if is_stored && let Some(shared) = inner.shared.get() {
                    let ttl = inner.config.ttl / SHARED_PART;
                    shared.store(&self.key, &value, range, ttl).await;
                }
            }
            Err(error) => {
                self.load.outcome.send_replace(Some(Err(error)));
            }
        }
    }

    /// Ends the load with a value from Redis, if there is a current one.
    async fn find_shared(&self) -> bool {
        let inner = &*self.cache.0;
        let (Some(shared), Some(read_at)) = (inner.shared.get(), inner.feed.read_at()) else {
            return false;
        };
        let began = inner.clock.monotonic();
        let Some(value) = shared.find(&self.key, &inner.feed, &inner.clock).await else {
            return false;
        };
        let ttl = inner.config.ttl / SHARED_PART;
        let entry = Entry {
            // The value contains all changes that were committed before this time.
            loaded_at: read_at,
            ..inner.entry(value, self.load.epoch, began, ttl)
        };
        self.finish(entry, Source::Shared);
        true
    }

    /// Stores an entry, unless the load was detached, and returns its value to all waiting callers.
    /// Returns whether it was stored.
    fn finish(&self, entry: Entry<V>, source: Source) -> bool {
        let inner = &*self.cache.0;
        let found = cached(entry.clone(), source);
        let is_stored = inner.table.store(&self.key, &self.load, entry);
        inner.observed.size(inner.table.size());
        self.load.outcome.send_replace(Some(Ok(found)));
        is_stored
    }

    /// Waits for a permit; `None` if no caller waits for the load any more.
    async fn permit(&self) -> Option<OwnedSemaphorePermit> {
        let inner = &*self.cache.0;
        let mut acquire = std::pin::pin!(Arc::clone(&inner.permits).acquire_owned());
        loop {
            tokio::select! {
                biased;
                permit = &mut acquire => return permit.ok(),
                () = self.load.outcome.closed() => {
                    if inner.table.end_unwanted(&self.key, &self.load) {
                        return None;
                    }
                }
            }
        }
    }
}

impl<K, V, E> Drop for Running<K, V, E>
where
    K: Clone + Eq + Hash,
    V: Clone,
{
    fn drop(&mut self) {
        self.cache.0.table.end(&self.key, &self.load);
    }
}

fn cached<V>(entry: Entry<V>, source: Source) -> Cached<V> {
    Cached {
        value: entry.value,
        source,
    }
}

/// Waits for the result of a load; `None` if the load ended without one.
async fn finished<V: Clone, E>(mut outcome: watch::Receiver<Outcome<V, E>>) -> Outcome<V, E> {
    let outcome = outcome.wait_for(Option::is_some).await.ok()?;
    outcome.clone()
}
