//! Load shedding by class.

mod backlog;
mod class_queue;

use std::hash::{BuildHasher as _, Hash};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, PoisonError};
#[cfg(not(test))]
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use foldhash::quality::RandomState;
use metrics::{Counter, counter};
use stanchion_kernel::Clock;

use crate::last_minute::LastMinute;
use crate::{Class, GradientConfig, Overloaded};
use backlog::Waits;
use class_queue::{ClassQueue, Ticket};

/// Time after a rejection in which a class counts as overloaded.
const OVERLOADED_US: u64 = 1_000_000;
/// Time without rejections after which the next one is logged.
const QUIET_US: u64 = 60_000_000;
/// Duration from which a cancelled request counts as a timeout.
const CANCELLED_AS_TIMEOUT: Duration = Duration::from_secs(1);

/// Settings of a [`Shedder`].
#[derive(Clone, Debug)]
pub struct ShedderConfig {
    /// Whether requests are limited.
    pub enabled: bool,
    /// Upper bound of the server for open requests. The caller enforces it with
    /// [`Class::share_of`].
    pub max_in_flight: usize,
    /// Highest limit for lists. It should be lower than the number of database connections, so that
    /// sales find a free one.
    pub max_lists: usize,
    /// Longest wait of a list during an overload. Writes wait four times as long, and reads six
    /// times.
    pub max_wait: Duration,
    /// Longest wait of any request of a burst. A queue whose wait stays above `max_wait` is
    /// overloaded after half of this time at the earliest.
    pub burst_wait: Duration,
}

impl Default for ShedderConfig {
    fn default() -> Self {
        Self {
            enabled: true,
            max_in_flight: 1_024,
            max_lists: 5,
            max_wait: Duration::from_millis(250),
            burst_wait: Duration::from_secs(10),
        }
    }
}

/// Hash that identifies a client within this process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClientId(pub(crate) u64, bool);

impl ClientId {
    /// Hashes an address, a credential or both. The client counts as anonymous.
    pub fn of(client: impl Hash) -> Self {
        static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::default);
        Self(HASHER.hash_one(client), false)
    }

    /// Marks a client whose credentials are valid, which gives it a larger share.
    #[must_use]
    pub fn verified(self) -> Self {
        Self(self.0, true)
    }

    /// Index of the backlog in which the client waits.
    fn backlog(self) -> usize {
        usize::from(self.1)
    }
}

/// Current load of a class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClassLoad {
    /// Adaptive limit; `None` for a class without one.
    pub limit: Option<usize>,
    /// Number of requests with a slot of this limit.
    pub running: usize,
    /// Number of requests that wait for a slot.
    pub waiting: usize,
    /// Number of requests that were rejected in the last 60 seconds.
    pub rejected: u64,
}

/// Admits requests by their class.
///
/// * Reads, writes and lists each have an adaptive limit and a queue. A hanging class therefore
///   takes no slots from the others.
/// * A burst waits. If the measured wait stays long, late requests are rejected.
/// * Clients take turns, and verified clients get three of four turns.
/// * A full queue rejects a request of the client with the most open requests.
/// * While a class is overloaded, lower classes do not queue, and bulk requests are rejected.
/// * Control requests and sales are always admitted.
#[derive(Debug)]
pub struct Shedder {
    classes: [ClassState; Class::ALL.len()],
    is_enabled: bool,
    clock: Clock,
}

#[derive(Debug)]
struct ClassState {
    queue: Option<Arc<Mutex<ClassQueue>>>,
    /// 0 before the first rejection.
    overloaded_until_us: AtomicU64,
    rejected: LastMinute,
    rejected_total: Counter,
}

/// Permission for the work of one request. It is released on drop, so move it into work that can
/// outlive the request.
#[derive(Debug)]
#[must_use]
pub struct Slot {
    /// `None` for a class without a limit.
    queue: Option<Arc<Mutex<ClassQueue>>>,
    clock: Clock,
    client: ClientId,
    /// Place in the queue, until the request begins.
    ticket: Option<Ticket>,
    began: Duration,
    is_success: Option<bool>,
}

impl Shedder {
    /// Creates a shedder. Install the metrics recorder before.
    pub fn new(config: &ShedderConfig, clock: Clock) -> Self {
        // More searches than CPUs would interrupt each other, which only lengthens the slowest
        // ones.
        let searches = std::thread::available_parallelism().map_or(1, usize::from);
        let queue = |class: Class| {
            // The queue must be full before the upper bound is reached, because only the queue
            // distinguishes clients.
            let percent = if class == Class::Lists { 90 } else { 75 };
            let max_open = (class.share_of(config.max_in_flight) * percent).div_ceil(100);
            // Concurrent reads share a query, and concurrent writes share a commit. Low limits
            // would slow them down.
            let (min, initial, max, factor) = match class {
                Class::Reads => (64, 256, max_open, 6),
                Class::Writes => (64, 256, max_open, 4),
                Class::Lists => (2, 20, max_open.min(config.max_lists), 1),
                Class::Searches => (searches, searches, searches, 1),
                Class::Control | Class::Sales | Class::Bulk => return None,
            };
            let bounds = GradientConfig { min, initial, max };
            let waits = Waits {
                target: config.burst_wait.min(config.max_wait * factor),
                burst: config.burst_wait,
            };
            Some(Arc::new(Mutex::new(ClassQueue::new(
                class, bounds, max_open, waits,
            ))))
        };
        let classes = Class::ALL.map(|class| ClassState {
            queue: config.enabled.then(|| queue(class)).flatten(),
            overloaded_until_us: AtomicU64::new(0),
            rejected: LastMinute::default(),
            rejected_total: counter!("stanchion_guard_rejected_total", "class" => class.as_str()),
        });
        Self {
            classes,
            is_enabled: config.enabled,
            clock,
        }
    }

    /// Rejects a request early if [`Shedder::admit`] would reject it. Clients with few open
    /// requests pass a full queue. Takes no lock while the class is not overloaded.
    pub fn check(&self, class: Class, client: ClientId) -> Result<(), Overloaded> {
        let is_rejected = match &self.classes[class as usize].queue {
            Some(queue) => {
                self.is_overloaded(class) && lock(queue).rejects(client, self.may_wait(class))
            }
            None => self.is_enabled && class == Class::Bulk && !self.may_wait(class),
        };
        if is_rejected {
            Err(self.reject(class))
        } else {
            Ok(())
        }
    }

    /// Waits for a slot. The wait can be cancelled.
    ///
    /// # Errors
    /// If the queue is full, another client takes the place, or the wait is too long.
    pub async fn admit(&self, class: Class, client: ClientId) -> Result<Slot, Overloaded> {
        let mut slot = self.enter(class, client)?;
        if let Some(ticket) = &mut slot.ticket {
            let Ok(Ok(())) = tokio::time::timeout(ticket.timeout, &mut ticket.granted).await else {
                return Err(self.reject(class));
            };
            slot.ticket = None;
            slot.began = self.clock.monotonic();
        }
        Ok(slot)
    }

    /// Returns the current load of a class.
    pub fn load(&self, class: Class) -> ClassLoad {
        let state = &self.classes[class as usize];
        let load = state.queue.as_ref().map(|queue| lock(queue).load());
        ClassLoad {
            rejected: state.rejected.above(0, self.clock.coarse_us()),
            ..load.unwrap_or_default()
        }
    }

    /// Takes a slot, or a place in the queue.
    fn enter(&self, class: Class, client: ClientId) -> Result<Slot, Overloaded> {
        let queue = self.classes[class as usize].queue.clone();
        let now = self.clock.monotonic();
        let ticket = match &queue {
            Some(queue) => {
                let entered = lock(queue).enter(client, now, || self.may_wait(class));
                entered.map_err(|Overloaded| self.reject(class))?
            }
            None => self.check(class, client).map(|()| None)?,
        };
        Ok(Slot {
            queue,
            clock: self.clock.clone(),
            client,
            ticket,
            began: now,
            is_success: None,
        })
    }

    /// Counts a rejection, and marks the class as overloaded. Call it for requests that exceed the
    /// upper bound of the server.
    pub fn reject(&self, class: Class) -> Overloaded {
        let state = &self.classes[class as usize];
        let now_us = self.clock.coarse_us();
        state.rejected.add(now_us);
        state.rejected_total.increment(1);
        let until_us = &state.overloaded_until_us;
        let before_us = until_us.swap(now_us + OVERLOADED_US, Ordering::Relaxed);
        if before_us == 0 || now_us > before_us + QUIET_US {
            tracing::warn!(class = class.as_str(), "load shedding has begun");
        }
        Overloaded
    }

    /// Whether a request of this class was rejected within the last second.
    pub fn is_overloaded(&self, class: Class) -> bool {
        let until_us = self.classes[class as usize]
            .overloaded_until_us
            .load(Ordering::Relaxed);
        until_us != 0 && self.clock.coarse_us() < until_us
    }

    /// Whether no higher class is overloaded. Searches do not yield, because they must go on while
    /// the database is overloaded.
    fn may_wait(&self, class: Class) -> bool {
        class == Class::Searches
            || !Class::ALL[..class as usize]
                .iter()
                .any(|higher| self.is_overloaded(*higher))
    }
}

impl Slot {
    /// Whether the class of this slot has a limit.
    pub fn is_limited(&self) -> bool {
        self.queue.is_some()
    }

    /// Ends a request with its result: `false` for a timeout or an error of a dependency. Drop the
    /// slot of an invalid request instead, because its latency does not show the load.
    pub fn finish(mut self, is_success: bool) {
        self.is_success = Some(is_success);
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let Some(queue) = &self.queue else { return };
        let now = self.clock.monotonic();
        if let Some(ticket) = self.ticket.take() {
            return lock(queue).cancel(self.client, now, ticket);
        }
        let took = now.saturating_sub(self.began);
        let mut queue = lock(queue);
        if self.is_success.is_some() || took >= CANCELLED_AS_TIMEOUT {
            queue.record(now, (self.is_success == Some(true)).then_some(took));
        }
        queue.release(self.client, now);
    }
}

fn lock(queue: &Mutex<ClassQueue>) -> MutexGuard<'_, ClassQueue> {
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
use loom::sync::{Mutex, MutexGuard};

#[cfg(test)]
mod interleavings;
