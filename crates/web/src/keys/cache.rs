use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use stanchion_kernel::{Clock, Uuid};
use subtle::ConstantTimeEq as _;

use super::{KeyRecord, OUTAGE_SCOPES};

/// Largest number of valid keys, and of other ids. Each map is cleared when it is full.
const CAPACITY: usize = 10_000;
/// Largest age of an entry.
const MAX_AGE: Duration = Duration::from_secs(60);
/// Time after the last poll of the feed during which the cache is valid. It limits the delay of a
/// revocation. It is less than the promised second, which also includes the next read.
const VALIDITY: Duration = Duration::from_millis(900);
/// Time after the last poll of the feed from which all keys are read again. With the pause between
/// two reads it is below a second.
const STALLED: Duration = Duration::from_millis(600);

/// Cache of API keys, and of ids without a valid key. An entry is stored only if no key changed
/// while it was read, so that a slow read cannot restore a revoked key.
#[derive(Clone, Debug)]
pub(super) struct Cache {
    clock: Clock,
    state: Arc<RwLock<State>>,
}

#[derive(Debug, Default)]
struct State {
    valid: HashMap<Uuid, Valid>,
    /// Ids without a valid key. They have a map of their own, so that guesses cannot displace valid
    /// keys.
    invalid: HashMap<Uuid, Duration>,
    generation: u64,
    /// Start of the last successful poll of the feed.
    polled_at: Option<Duration>,
}

/// A valid key.
#[derive(Debug)]
struct Valid {
    record: Arc<KeyRecord>,
    /// Time at which the key is read again.
    until: Duration,
    expires_at: Option<Duration>,
}

impl State {
    /// Whether the last successful poll of the feed began less than `validity` ago.
    fn is_valid(&self, now: Duration, validity: Duration) -> bool {
        self.polled_at
            .is_some_and(|polled_at| now < polled_at + validity)
    }
}

impl Cache {
    pub(super) fn new(clock: Clock) -> Self {
        Self {
            clock,
            state: Arc::default(),
        }
    }

    /// Calls `read` with the valid key of this id, or with `None` if there is no such key. Returns
    /// `None` if the id is not cached.
    pub(super) fn get<T>(
        &self,
        id: Uuid,
        read: impl FnOnce(Option<&Arc<KeyRecord>>) -> T,
    ) -> Option<T> {
        let now = self.clock.monotonic();
        let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
        if !state.is_valid(now, VALIDITY) {
            return None;
        }
        if let Some(key) = state.valid.get(&id) {
            return (now < key.until).then(|| read(Some(&key.record)));
        }
        let until = state.invalid.get(&id)?;
        (now < *until).then(|| read(None))
    }

    /// Returns a key that was valid at the last successful poll of the feed and has not expired
    /// since. The poll must be younger than `validity`.
    pub(super) fn get_in_outage(&self, id: Uuid, validity: Duration) -> Option<Arc<KeyRecord>> {
        let now = self.clock.monotonic();
        let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
        let key = state.valid.get(&id)?;
        let is_expired = key.expires_at.is_some_and(|expires_at| now >= expires_at);
        let is_valid = state.is_valid(now, validity) && !is_expired;
        is_valid.then(|| key.record.clone())
    }

    /// Whether the id is cached, or an outdated entry has this hash.
    pub(super) fn is_known(&self, id: Uuid, hash: impl Fn() -> [u8; 32]) -> bool {
        let has_hash = |record: &KeyRecord| bool::from(record.hash.ct_eq(&hash()));
        self.get(id, |_| ()).is_some() || {
            let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
            let outdated = state.valid.get(&id);
            outdated.is_some_and(|key| has_hash(&key.record))
        }
    }

    /// Returns the keys that must be read again: the old ones, or all while the feed may hide a
    /// revocation.
    pub(super) fn outdated(&self) -> Vec<Uuid> {
        let now = self.clock.monotonic();
        let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
        let is_stalled = !state.is_valid(now, STALLED);
        let keys = state.valid.iter();
        let outdated = keys.filter(|(_, key)| is_stalled || now >= key.until);
        outdated.map(|(id, _)| *id).collect()
    }

    /// Counter of removals. Read it before the database, and pass it to [`Cache::put`].
    pub(super) fn generation(&self) -> u64 {
        self.state
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .generation
    }

    /// Stores a valid key with its remaining lifetime.
    pub(super) fn put(&self, generation: u64, record: Arc<KeyRecord>, remaining: Option<Duration>) {
        let now = self.clock.monotonic();
        let key = Valid {
            until: now + remaining.unwrap_or(MAX_AGE).min(MAX_AGE),
            expires_at: remaining.map(|remaining| now.saturating_add(remaining)),
            record,
        };
        self.change(generation, |state| {
            if state.valid.len() >= CAPACITY {
                // Operators need their keys during an outage.
                state.valid.retain(|_, key| {
                    key.record
                        .scopes
                        .iter()
                        .any(|scope| OUTAGE_SCOPES.contains(&scope.as_str()))
                });
            }
            insert(&mut state.valid, key.record.id, key);
        });
    }

    /// Stores that no valid key has this id.
    pub(super) fn put_invalid(&self, generation: u64, id: Uuid) {
        let until = self.clock.monotonic() + MAX_AGE;
        self.change(generation, |state| {
            state.valid.remove(&id);
            insert(&mut state.invalid, id, until);
        });
    }

    fn change(&self, generation: u64, change: impl FnOnce(&mut State)) {
        let mut state = self.state.write().unwrap_or_else(PoisonError::into_inner);
        if state.generation == generation {
            change(&mut state);
        }
    }

    pub(super) fn remove(&self, ids: &[Uuid]) {
        if ids.is_empty() {
            return;
        }
        let mut state = self.state.write().unwrap_or_else(PoisonError::into_inner);
        state.generation += 1;
        for id in ids {
            state.valid.remove(id);
            state.invalid.remove(id);
        }
    }

    pub(super) fn clear(&self) {
        let mut state = self.state.write().unwrap_or_else(PoisonError::into_inner);
        state.generation += 1;
        state.valid.clear();
        state.invalid.clear();
    }

    /// Confirms that the cache contains all changes before `polled_at`.
    pub(super) fn confirm(&self, polled_at: Duration) {
        self.state
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .polled_at = Some(polled_at);
    }
}

fn insert<T>(entries: &mut HashMap<Uuid, T>, id: Uuid, entry: T) {
    if entries.len() >= CAPACITY {
        entries.clear();
    }
    entries.insert(id, entry);
}

#[cfg(test)]
mod tests {
    use super::*;
    use stanchion_kernel::Timestamp;

    fn record(id: Uuid) -> Arc<KeyRecord> {
        Arc::new(KeyRecord {
            id,
            name: "till".to_owned(),
            hash: [0; 32],
            scopes: Vec::new(),
            queues: crate::auth::NameSet::default(),
            limits: crate::auth::NameSet::default(),
            created_at: Timestamp::default(),
            expires_at: None,
            revoked_at: None,
            created_by: None,
            session_of: None,
        })
    }

    fn is_valid(cache: &Cache, id: Uuid) -> bool {
        cache.get(id, |key| key.is_some()) == Some(true)
    }

    #[test]
    fn the_cache_is_invalid_without_the_feed() {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        let id = Uuid::from_u128(1);
        cache.put(cache.generation(), record(id), None);
        assert!(!is_valid(&cache, id), "never confirmed");
        cache.confirm(clock.monotonic());
        assert!(is_valid(&cache, id));
        hand.advance(VALIDITY);
        assert!(!is_valid(&cache, id), "confirmed too long ago");
    }

    #[test]
    fn a_key_is_valid_for_some_minutes_of_an_outage_until_it_expires() {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        let [long, short, revoked] = [1, 2, 3].map(Uuid::from_u128);
        cache.put(cache.generation(), record(long), None);
        let two_minutes = Duration::from_mins(2);
        cache.put(cache.generation(), record(short), Some(two_minutes));
        cache.put(cache.generation(), record(revoked), None);
        cache.remove(&[revoked]);
        cache.confirm(clock.monotonic());
        let is_valid = |id| cache.get_in_outage(id, Duration::from_mins(5)).is_some();
        assert_eq!([long, short, revoked].map(is_valid), [true, true, false]);
        hand.advance(two_minutes);
        assert_eq!([long, short].map(is_valid), [true, false]);
        hand.advance(Duration::from_mins(3));
        assert!(!is_valid(long));
    }

    #[test]
    fn a_slow_read_does_not_restore_a_revoked_key() {
        let (clock, _hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        cache.confirm(clock.monotonic());
        let id = Uuid::from_u128(1);
        let before = cache.generation();
        cache.remove(&[id]);
        cache.put(before, record(id), None);
        assert!(!is_valid(&cache, id));
    }

    #[test]
    fn an_entry_expires_with_its_key() {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        let id = Uuid::from_u128(1);
        cache.put(
            cache.generation(),
            record(id),
            Some(Duration::from_millis(10)),
        );
        cache.confirm(clock.monotonic());
        assert!(is_valid(&cache, id));
        hand.advance(Duration::from_millis(10));
        assert!(!is_valid(&cache, id));
    }

    #[test]
    fn the_cache_is_bounded_and_guesses_do_not_displace_valid_keys() {
        let (clock, _hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        cache.confirm(clock.monotonic());
        let valid = record(Uuid::from_u128(7));
        cache.put(cache.generation(), valid.clone(), None);
        for n in 0..=CAPACITY as u128 {
            cache.put_invalid(cache.generation(), Uuid::from_u128(1_000 + n));
        }
        assert!(is_valid(&cache, valid.id));
        let last = Uuid::from_u128(1_000 + CAPACITY as u128);
        assert_eq!(cache.get(last, |key| key.is_none()), Some(true));
        for n in 0..=CAPACITY as u128 {
            cache.put(cache.generation(), record(Uuid::from_u128(n)), None);
        }
        let state = cache.state.read().unwrap();
        assert!(state.valid.len() <= CAPACITY && state.invalid.len() <= CAPACITY);
    }

    #[test]
    fn a_new_key_replaces_an_invalid_id() {
        let (clock, _hand) = Clock::manual(Timestamp::default());
        let cache = Cache::new(clock.clone());
        cache.confirm(clock.monotonic());
        let id = Uuid::from_u128(1);
        cache.put_invalid(cache.generation(), id);
        cache.remove(&[id]);
        assert_eq!(cache.get(id, |_| ()), None);
    }
}
