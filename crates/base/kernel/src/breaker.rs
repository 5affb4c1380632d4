//! Circuit breaker: calls of a failing or slow dependency are rejected immediately, except for a
//! few trials.
//!
//! ```
//! use std::time::Duration;
//! use stanchion_kernel::breaker::{Breaker, BreakerConfig};
//! use stanchion_kernel::{Clock, Entropy, Timestamp};
//!
//! let (clock, time) = Clock::manual(Timestamp::default());
//! let config = BreakerConfig::for_timeout(Duration::from_secs(5));
//! let breaker = Breaker::new(config, clock, Entropy::seeded(1), |_event| {});
//! while let Ok(permit) = breaker.acquire() {
//!     permit.finish(false);
//! }
//! time.advance(Duration::from_secs(1));
//! assert!(breaker.acquire().is_ok());
//! ```

#[cfg(test)]
mod interleavings;
mod model;

use std::fmt;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;
#[cfg(not(test))]
use std::sync::{Mutex, MutexGuard, atomic::AtomicU64};
use std::time::Duration;

#[cfg(test)]
use loom::sync::{Mutex, MutexGuard, atomic::AtomicU64};

use crate::{Clock, Entropy};

pub use model::{BreakerConfig, Event, Reason, Rejected, State};

/// A circuit breaker. Calls of a healthy dependency take no lock.
pub struct Breaker {
    config: BreakerConfig,
    clock: Clock,
    entropy: Entropy,
    observe: Box<dyn Fn(Event) + Send + Sync>,
    /// The generation while the breaker is closed and its window has only good calls; otherwise 0.
    healthy: AtomicU64,
    machine: Mutex<Machine>,
}

#[derive(Debug)]
struct Machine {
    state: State,
    /// Number of the current state, from 1. Results of earlier generations are ignored.
    generation: u64,
    /// Closed: one bit for each call in the window, with the newest call in the lowest bit.
    failed: u64,
    slow: u64,
    /// Half-open: number of trials in progress.
    trials: u32,
    /// Open: end of this state. Half-open: deadline of the newest trial.
    until: Duration,
    /// Number of times that the breaker has opened since it was closed.
    openings: u32,
    reason: Reason,
}

/// Permission for one call. Dropping it cancels the call, which then counts only if it was slow.
#[derive(Debug)]
#[must_use]
pub struct Permit<'a> {
    breaker: &'a Breaker,
    generation: u64,
    began_us: u64,
    is_success: Option<bool>,
}

impl Breaker {
    /// Creates a closed breaker. `observe` gets all events in order, and must not call the breaker.
    pub fn new(
        config: BreakerConfig,
        clock: Clock,
        entropy: Entropy,
        observe: impl Fn(Event) + Send + Sync + 'static,
    ) -> Self {
        observe(Event::Entered(State::Closed));
        Self {
            config,
            clock,
            entropy,
            observe: Box::new(observe),
            healthy: AtomicU64::new(1),
            machine: Mutex::new(Machine {
                state: State::Closed,
                generation: 1,
                failed: 0,
                slow: 0,
                trials: 0,
                until: Duration::ZERO,
                openings: 0,
                reason: Reason::Errors,
            }),
        }
    }

    /// Returns the state. An open breaker becomes half-open with the first call after its open
    /// time.
    pub fn state(&self) -> State {
        self.lock().state
    }

    /// Acquires the permit for one call.
    ///
    /// # Errors
    /// If the breaker is open, or half-open with all trials in progress.
    #[inline]
    pub fn acquire(&self) -> Result<Permit<'_>, Rejected> {
        let generation = match self.healthy.load(Ordering::Acquire) {
            0 => self.decide()?,
            generation => generation,
        };
        Ok(Permit {
            breaker: self,
            generation,
            began_us: self.clock.coarse_us(),
            is_success: None,
        })
    }

    /// Returns the generation of a permitted call.
    fn decide(&self) -> Result<u64, Rejected> {
        let machine = &mut *self.lock();
        let now = self.clock.monotonic();
        if machine.state == State::Open && now >= machine.until {
            self.enter(machine, State::HalfOpen);
        }
        match machine.state {
            State::Closed => return Ok(machine.generation),
            State::HalfOpen if machine.trials < self.config.trials.max(1) => {
                machine.trials += 1;
                machine.until = now.saturating_add(self.config.trial_deadline);
                return Ok(machine.generation);
            }
            State::HalfOpen if now >= machine.until => self.open(machine, Reason::TrialDeadline),
            State::HalfOpen | State::Open => {}
        }
        (self.observe)(Event::Rejected);
        Err(Rejected(machine.reason))
    }

    fn record(&self, permit: &Permit<'_>, is_slow: bool) {
        let machine = &mut *self.lock();
        if machine.generation != permit.generation {
            return;
        }
        match (machine.state, permit.is_success, is_slow) {
            (State::HalfOpen, Some(false), _) => self.open(machine, Reason::Errors),
            (State::HalfOpen, _, true) => self.open(machine, Reason::SlowCalls),
            (State::HalfOpen, Some(true), false) => {
                machine.openings = 0;
                self.enter(machine, State::Closed);
            }
            (State::HalfOpen, None, false) => machine.trials -= 1,
            (_, None, false) => {}
            (_, is_success, _) => self.count(machine, is_success == Some(false), is_slow),
        }
        let is_healthy = machine.state == State::Closed && machine.failed | machine.slow == 0;
        let healthy = if is_healthy { machine.generation } else { 0 };
        self.healthy.store(healthy, Ordering::Release);
    }

    /// Adds a call to the window of a closed breaker.
    fn count(&self, machine: &mut Machine, is_failed: bool, is_slow: bool) {
        let window = self.config.window.clamp(1, u64::BITS);
        let reaches = |calls: &mut u64, is_bad: bool, percent: u32| {
            *calls = (*calls << 1 | u64::from(is_bad)) & (u64::MAX >> (u64::BITS - window));
            calls.count_ones() * 100 >= window * percent.clamp(1, 100)
        };
        if reaches(&mut machine.failed, is_failed, self.config.error_percent) {
            self.open(machine, Reason::Errors);
        } else if reaches(&mut machine.slow, is_slow, self.config.slow_percent) {
            self.open(machine, Reason::SlowCalls);
        }
    }

    fn open(&self, machine: &mut Machine, reason: Reason) {
        let random = u64::from_le_bytes(self.entropy.bytes());
        let pause = self.config.open_time.pause(machine.openings, random);
        machine.until = self.clock.monotonic().saturating_add(pause);
        machine.openings = machine.openings.saturating_add(1);
        machine.reason = reason;
        let from = machine.state;
        (self.observe)(Event::Opened { from, reason });
        self.enter(machine, State::Open);
    }

    fn enter(&self, machine: &mut Machine, state: State) {
        (self.observe)(Event::Left(machine.state));
        (self.observe)(Event::Entered(state));
        machine.state = state;
        machine.generation += 1;
        machine.failed = 0;
        machine.slow = 0;
        machine.trials = 0;
    }

    fn lock(&self) -> MutexGuard<'_, Machine> {
        self.machine.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Breaker {
    fn drop(&mut self) {
        if let Ok(machine) = self.machine.get_mut() {
            (self.observe)(Event::Left(machine.state));
        }
    }
}

impl fmt::Debug for Breaker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Breaker").field(&self.state()).finish()
    }
}

impl Permit<'_> {
    /// Ends the call. A response such as "not found" is a success, because the dependency works.
    #[inline]
    pub fn finish(mut self, is_success: bool) {
        self.is_success = Some(is_success);
    }
}

impl Drop for Permit<'_> {
    #[inline]
    fn drop(&mut self) {
        let breaker = self.breaker;
        let took_us = breaker.clock.coarse_us().saturating_sub(self.began_us);
        let is_slow = u128::from(took_us) >= breaker.config.slow_call.as_micros();
        let is_bad = is_slow || self.is_success == Some(false);
        if is_bad || breaker.healthy.load(Ordering::Acquire) == 0 {
            breaker.record(self, is_slow);
        }
    }
}
