use std::time::Duration;

use crate::random::Random;

/// Course of the arrivals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// The rate rises to a multiple at once, and falls back later.
    Step,
    /// The rate rises and falls slowly.
    Ramp,
    /// Many jobs arrive at one moment, beside a steady rate.
    Burst,
    /// The rate is steady, and half of the workers die at one moment.
    Crash,
    /// Jobs of several minutes arrive at one moment, one for each worker, and nothing else.
    Long,
}

impl Profile {
    /// All profiles.
    pub const ALL: [Self; 5] = [Self::Step, Self::Ramp, Self::Burst, Self::Crash, Self::Long];
}

/// Times at which the load changes.
pub(super) const CHANGES: [Duration; 2] = [Duration::from_mins(3), Duration::from_mins(10)];
/// Length of a simulation.
pub(super) const END: Duration = Duration::from_mins(17);
/// Time in which a ramp rises or falls.
const RAMP: Duration = Duration::from_mins(4);

/// Arrivals of a simulation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Arrivals {
    profile: Profile,
    low_per_s: f64,
    high_per_s: f64,
    burst: u64,
}

impl Arrivals {
    pub(super) fn new(profile: Profile, random: &Random) -> Self {
        let low_per_s = random.between(10, 100) as f64 / 10.0;
        let times = random.between(20, 60) as f64 / 10.0;
        let (low_per_s, burst) = match profile {
            Profile::Long => (0.0, random.between(60, 90)),
            _ => (low_per_s, random.between(600, 3000)),
        };
        Self {
            profile,
            low_per_s,
            high_per_s: low_per_s * times,
            burst,
        }
    }

    /// Returns the mean number of jobs that arrive per second.
    pub(super) fn per_s(&self, now: Duration) -> f64 {
        let [from, until] = CHANGES;
        let high = match self.profile {
            Profile::Burst | Profile::Long => 0.0,
            Profile::Crash => 1.0,
            Profile::Step => f64::from(u8::from((from..until).contains(&now))),
            Profile::Ramp => {
                let up = now.saturating_sub(from).as_secs_f64() / RAMP.as_secs_f64();
                let down = now.saturating_sub(until).as_secs_f64() / RAMP.as_secs_f64();
                up.min(1.0) - down.min(1.0)
            }
        };
        self.low_per_s + (self.high_per_s - self.low_per_s) * high
    }

    /// Returns the size of the burst that arrives in this tick.
    pub(super) fn burst(&self, now: Duration) -> u64 {
        let is_burst = matches!(self.profile, Profile::Burst | Profile::Long) && now == CHANGES[0];
        if is_burst { self.burst } else { 0 }
    }

    /// Whether half of the workers die in this tick.
    pub(super) fn kills_half(&self, now: Duration) -> bool {
        self.profile == Profile::Crash && now == CHANGES[0]
    }
}
