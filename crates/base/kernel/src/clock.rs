use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::Timestamp;

/// Wall, monotonic and boot time of the machine, or a manual clock for tests.
///
/// Cheap to clone. All clones of a manual clock show the same time.
#[derive(Clone, Debug)]
pub struct Clock(Source);

#[derive(Clone, Debug)]
enum Source {
    System {
        origin: Instant,
        /// The same moment by the clock of [`last_tick_us`].
        origin_us: u64,
    },
    Manual(Arc<Times>),
}

#[derive(Debug)]
struct Times {
    wall_us: AtomicI64,
    monotonic_us: AtomicU64,
    suspended_us: AtomicU64,
}

/// Controls a manual [`Clock`].
#[derive(Clone, Debug)]
pub struct ManualClock(Arc<Times>);

impl Clock {
    /// Returns the clock of the machine.
    #[expect(clippy::disallowed_methods, reason = "this type replaces them")]
    pub fn system() -> Self {
        let origin = Instant::now();
        let origin_us = last_tick_us(origin);
        Self(Source::System { origin, origin_us })
    }

    /// Creates a clock that starts at `start` and changes only through its [`ManualClock`].
    pub fn manual(start: Timestamp) -> (Self, ManualClock) {
        let times = Arc::new(Times {
            wall_us: AtomicI64::new(start.as_micros()),
            monotonic_us: AtomicU64::new(0),
            suspended_us: AtomicU64::new(0),
        });
        (Self(Source::Manual(Arc::clone(&times))), ManualClock(times))
    }

    /// Returns the wall time in UTC. It can jump back, so that it cannot measure durations.
    #[expect(clippy::disallowed_methods, reason = "this type replaces them")]
    pub fn now(&self) -> Timestamp {
        match &self.0 {
            Source::System { .. } => {
                let since = SystemTime::now()
                    .duration_since(UNIX_EPOCH)
                    .unwrap_or_default();
                Timestamp::from_micros(i64::try_from(since.as_micros()).unwrap_or(i64::MAX))
            }
            Source::Manual(times) => Timestamp::from_micros(times.wall_us.load(Ordering::SeqCst)),
        }
    }

    /// Returns the time since an arbitrary fixed moment. It never goes back.
    pub fn monotonic(&self) -> Duration {
        match &self.0 {
            Source::System { origin, .. } => origin.elapsed(),
            Source::Manual(times) => {
                Duration::from_micros(times.monotonic_us.load(Ordering::SeqCst))
            }
        }
    }

    /// Returns [`Clock::monotonic`] in microseconds, with an error of one timer interrupt: 10 ms at
    /// most. It is several times faster.
    #[inline]
    pub fn coarse_us(&self) -> u64 {
        match &self.0 {
            Source::System { origin, origin_us } => last_tick_us(*origin) - origin_us,
            Source::Manual(times) => times.monotonic_us.load(Ordering::SeqCst),
        }
    }

    /// Like [`Clock::monotonic`], but includes the time during which the machine is suspended. On
    /// systems without such a clock, this is the monotonic time.
    pub fn boot(&self) -> Duration {
        match &self.0 {
            Source::System { origin, .. } => since_boot(*origin),
            Source::Manual(times) => {
                let awake = Duration::from_micros(times.monotonic_us.load(Ordering::SeqCst));
                awake + Duration::from_micros(times.suspended_us.load(Ordering::SeqCst))
            }
        }
    }
}

#[cfg(target_os = "linux")]
#[inline]
fn last_tick_us(_origin: Instant) -> u64 {
    let at = rustix::time::clock_gettime(rustix::time::ClockId::MonotonicCoarse);
    at.tv_sec as u64 * 1_000_000 + at.tv_nsec as u64 / 1_000
}

#[cfg(not(target_os = "linux"))]
fn last_tick_us(origin: Instant) -> u64 {
    u64::try_from(origin.elapsed().as_micros()).unwrap_or(u64::MAX)
}

#[cfg(target_os = "linux")]
fn since_boot(_origin: Instant) -> Duration {
    let at = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    Duration::new(
        u64::try_from(at.tv_sec).unwrap_or_default(),
        u32::try_from(at.tv_nsec).unwrap_or_default(),
    )
}

#[cfg(not(target_os = "linux"))]
fn since_boot(origin: Instant) -> Duration {
    origin.elapsed()
}

impl ManualClock {
    /// Advances wall, monotonic and boot time.
    pub fn advance(&self, by: Duration) {
        let us = u64::try_from(by.as_micros()).unwrap_or(u64::MAX);
        self.0.monotonic_us.fetch_add(us, Ordering::SeqCst);
        self.0
            .wall_us
            .fetch_add(i64::try_from(us).unwrap_or(i64::MAX), Ordering::SeqCst);
    }

    /// Simulates a suspended machine: advances wall and boot time, but not monotonic time.
    pub fn suspend(&self, by: Duration) {
        let us = u64::try_from(by.as_micros()).unwrap_or(u64::MAX);
        self.0.suspended_us.fetch_add(us, Ordering::SeqCst);
        self.0
            .wall_us
            .fetch_add(i64::try_from(us).unwrap_or(i64::MAX), Ordering::SeqCst);
    }

    /// Sets only the wall time, like an administrator or NTP. It can go back.
    pub fn step_wall(&self, to: Timestamp) {
        self.0.wall_us.store(to.as_micros(), Ordering::SeqCst);
    }
}
