use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use metrics::{Counter, Gauge, counter, gauge};
use stanchion_kernel::Clock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::activity::Activity;
use crate::config::HttpConfig;

/// Connections above the maximum number. Only health checks are served on them, so that a load
/// balancer can distinguish a busy server from a dead one.
const FOR_PROBES: usize = 100;
/// Interval at which a full server looks for a connection that it can close.
const RETRY: Duration = Duration::from_millis(10);
/// Connections that have waited for less time are in use.
const MIN_WAIT: Duration = Duration::from_millis(50);

/// Open connections of a listener, and the memory of their responses. Both are bounded: if a bound
/// is reached, connections that wait for their clients are closed.
pub(super) struct Connections {
    clock: Clock,
    max: usize,
    /// Places for `max` connections and those for health checks.
    places: Arc<Semaphore>,
    open: Mutex<HashMap<u64, Arc<Activity>>>,
    /// Time of the last search that found no connection to close.
    all_in_use: Mutex<Option<Duration>>,
    next_id: AtomicU64,
    max_unread: usize,
    unread: AtomicUsize,
    gauge: Gauge,
    evicted: Counter,
}

impl Connections {
    pub(super) fn new(config: &HttpConfig) -> Self {
        let max = config.max_connections.max(1);
        Self {
            clock: Clock::system(),
            max,
            places: Arc::new(Semaphore::new(max + FOR_PROBES)),
            open: Mutex::default(),
            all_in_use: Mutex::default(),
            next_id: AtomicU64::new(0),
            max_unread: config.max_unread_bytes,
            unread: AtomicUsize::new(0),
            gauge: gauge!("stanchion_http_connections"),
            evicted: counter!("stanchion_http_connections_evicted_total"),
        }
    }

    /// Registers a connection. At the maximum number, it first closes those that have waited
    /// longest for their clients. If all are in use, the new connection serves only health checks.
    pub(super) async fn add(self: &Arc<Self>) -> Open {
        let (only_probes, place) = loop {
            let is_full = self.is_full();
            if let Ok(place) = Arc::clone(&self.places).try_acquire_owned() {
                break (is_full, place);
            }
            tokio::time::sleep(RETRY).await;
        };
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let activity = Arc::new(Activity::new(self.clock.clone(), only_probes));
        self.lock().insert(id, Arc::clone(&activity));
        self.gauge.increment(1.0);
        Open {
            connections: Arc::clone(self),
            activity,
            id,
            _place: place,
        }
    }

    /// Whether the maximum number of connections is in use. Closes others, if there are any.
    fn is_full(&self) -> bool {
        if self.lock().len() < self.max {
            return false;
        }
        let now = self.clock.monotonic();
        let mut all_in_use = self
            .all_in_use
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        // Each search reads the whole list, so searches without a result are rare, and the others
        // close several connections.
        if all_in_use.is_some_and(|searched| now.saturating_sub(searched) < RETRY) {
            return true;
        }
        let left = self.evict_idle(self.max - self.max / 100 - 1);
        *all_in_use = (left >= self.max).then_some(now);
        left >= self.max
    }

    /// Closes up to a tenth of the connections, for a process that has run out of file descriptors
    /// below the maximum number.
    pub(super) fn make_room(&self) {
        let open = self.lock().len();
        self.evict_idle(open * 9 / 10);
    }

    /// Closes the connections that have waited longest for their clients until `max` are left, and
    /// returns the number that is left.
    fn evict_idle(&self, max: usize) -> usize {
        self.evict(max, |activity| {
            let waited = activity.waited().filter(|waited| *waited >= MIN_WAIT);
            let share = usize::from(!activity.only_probes);
            (waited.map(|waited| waited.as_micros()), share)
        })
    }

    /// Closes connections until the shares of the others are at most `max`, and returns their sum.
    /// `measure` returns the rank and the share of a connection; the highest ranks are closed
    /// first, and those without a rank stay open.
    fn evict(&self, max: usize, measure: impl Fn(&Activity) -> (Option<u128>, usize)) -> usize {
        let open = self.lock();
        let mut left = 0;
        let mut ranked = Vec::new();
        for activity in open.values() {
            if activity.evicted.is_cancelled() {
                continue;
            }
            let (rank, share) = measure(activity);
            left += share;
            ranked.extend(rank.map(|rank| (rank, share, activity)));
        }
        ranked.sort_unstable_by_key(|(rank, ..)| std::cmp::Reverse(*rank));
        for (_, share, activity) in ranked {
            if left <= max {
                break;
            }
            left -= share;
            activity.evicted.cancel();
            self.evicted.increment(1);
        }
        left
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<u64, Arc<Activity>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Open connection. It is removed from the list on drop.
pub(super) struct Open {
    pub(super) connections: Arc<Connections>,
    pub(super) activity: Arc<Activity>,
    id: u64,
    _place: OwnedSemaphorePermit,
}

impl Drop for Open {
    fn drop(&mut self) {
        self.connections.lock().remove(&self.id);
        self.connections.gauge.decrement(1.0);
    }
}

/// Memory of a response, until its last part is written to the connection.
pub(super) struct Unread {
    connections: Arc<Connections>,
    activity: Arc<Activity>,
    bytes: usize,
}

impl Unread {
    /// Counts the memory. Above the maximum, it closes the connections that use most memory for
    /// most time.
    pub(super) fn new(
        connections: &Arc<Connections>,
        activity: &Arc<Activity>,
        bytes: usize,
    ) -> Self {
        let unread = Self {
            connections: Arc::clone(connections),
            activity: Arc::clone(activity),
            bytes,
        };
        activity.unread().fetch_add(bytes, Ordering::Relaxed);
        let total = connections.unread.fetch_add(bytes, Ordering::Relaxed) + bytes;
        if total > connections.max_unread {
            // Memory of closed connections is about to be released, so only the share of open ones
            // matters.
            connections.evict(connections.max_unread / 10 * 9, |activity| {
                let bytes = activity.unread().load(Ordering::Relaxed);
                let waited = activity.since_progress().as_micros() + 1;
                ((bytes > 0).then_some(waited * bytes as u128), bytes)
            });
        }
        unread
    }
}

impl Drop for Unread {
    fn drop(&mut self) {
        self.activity
            .unread()
            .fetch_sub(self.bytes, Ordering::Relaxed);
        self.connections
            .unread
            .fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn memory_of_a_closed_connection_closes_no_other_one() {
        let connections = Arc::new(Connections::new(&HttpConfig {
            max_unread_bytes: 1_000,
            ..HttpConfig::default()
        }));
        let large = connections.add().await;
        let small = connections.add().await;
        let response = |open: &Open, bytes: usize| Unread::new(&connections, &open.activity, bytes);
        let _unread = response(&large, 2_000);
        assert!(large.activity.evicted.is_cancelled());
        // The tasks of HTTP/2 responses end after their connection.
        drop(large);
        let _response = response(&small, 10);
        assert!(!small.activity.evicted.is_cancelled());
    }
}
