//! Simulated time. Tokio's paused time jumps to the next timer, and all simulated clocks follow it.

use std::sync::Mutex;
use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Timestamp};
use tokio::time::Instant;

use crate::lock;

/// Start of each simulation: 2026-01-01.
const START: Timestamp = Timestamp::from_micros(1_767_225_600_000_000);

/// Runs a simulation on one thread. Waiting takes no real time.
pub(crate) fn on_paused_time<T>(simulation: impl Future<Output = T>) -> T {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build();
    runtime
        .expect("a runtime without I/O always starts")
        .block_on(simulation)
}

/// Time of a simulation, with all its clocks.
#[derive(Debug)]
pub(crate) struct Time {
    began: Instant,
    database: Clock,
    clocks: Mutex<Clocks>,
}

#[derive(Debug)]
struct Clocks {
    all: Vec<DriftingClock>,
    /// Simulated time that all clocks show already.
    shown: Duration,
}

/// A clock with its own speed.
#[derive(Debug)]
struct DriftingClock {
    clock: ManualClock,
    /// Picoseconds on this clock for each microsecond.
    speed: u64,
    /// Time on this clock since the start, in picoseconds.
    passed: u64,
}

/// Identifies a clock, so that its wall time can be changed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClockId(usize);

/// Speed of an accurate clock.
pub(crate) const TRUE_SPEED: u64 = 1_000_000;

impl DriftingClock {
    fn new(clock: ManualClock, speed: u64) -> Self {
        Self {
            clock,
            speed,
            passed: 0,
        }
    }

    fn advance(&mut self, by: Duration) {
        let before = self.passed / TRUE_SPEED;
        self.passed += micros(by) * self.speed;
        let more = self.passed / TRUE_SPEED - before;
        self.clock.advance(Duration::from_micros(more));
    }
}

impl Time {
    /// Starts the time of a simulation. The runtime must have paused time.
    #[expect(
        clippy::disallowed_methods,
        reason = "simulated time follows tokio's paused time"
    )]
    pub(crate) fn begin() -> Self {
        let (database, manual) = Clock::manual(START);
        let clocks = Clocks {
            all: vec![DriftingClock::new(manual, TRUE_SPEED)],
            shown: Duration::ZERO,
        };
        Self {
            began: Instant::now(),
            database,
            clocks: Mutex::new(clocks),
        }
    }

    /// Creates a clock with an offset in microseconds and a speed.
    pub(crate) fn clock_at(&self, ahead_us: i64, speed: u64) -> (Clock, ClockId) {
        let start = self.now().as_micros() + ahead_us;
        let (clock, manual) = Clock::manual(Timestamp::from_micros(start));
        let mut clocks = lock(&self.clocks);
        clocks.all.push(DriftingClock::new(manual, speed));
        (clock, ClockId(clocks.all.len() - 1))
    }

    /// Changes the wall time of a clock.
    pub(crate) fn step(&self, clock: &Clock, id: ClockId, by_us: i64) {
        self.catch_up();
        let to = Timestamp::from_micros(clock.now().as_micros() + by_us);
        lock(&self.clocks).all[id.0].clock.step_wall(to);
    }

    /// Time since the start.
    pub(crate) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Time of the database's clock.
    pub(crate) fn now(&self) -> Timestamp {
        self.catch_up();
        self.database.now()
    }

    /// Waits in simulated time.
    pub(crate) async fn pass(&self, duration: Duration) {
        if !duration.is_zero() {
            tokio::time::sleep(duration).await;
        }
        self.catch_up();
    }

    /// Waits until a time since the start.
    pub(crate) async fn pass_until(&self, moment: Duration) {
        self.pass(moment.saturating_sub(self.elapsed())).await;
    }

    /// Advances all clocks to tokio's time.
    pub(crate) fn catch_up(&self) {
        let elapsed = self.began.elapsed();
        let mut clocks = lock(&self.clocks);
        let behind = elapsed.saturating_sub(clocks.shown);
        if !behind.is_zero() {
            clocks.shown = elapsed;
            for clock in &mut clocks.all {
                clock.advance(behind);
            }
        }
    }
}

/// Divides a round trip into the times of the request and the response. They are whole
/// milliseconds, like tokio's timers.
pub(crate) fn both_ways(round_trip_ms: u64) -> (Duration, Duration) {
    let request = Duration::from_millis(round_trip_ms / 2);
    (request, Duration::from_millis(round_trip_ms) - request)
}

pub(crate) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
