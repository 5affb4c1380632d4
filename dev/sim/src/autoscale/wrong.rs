use std::time::Duration;

use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::load::Load;

/// Faults of an autoscaler that the checks must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// Follows the demand up and down at once, without averages.
    NoHysteresis,
    /// Adds workers for the same backlog in each measurement, while the first ones are still
    /// starting.
    AddsUp,
    /// Ignores the backlog.
    IgnoresBacklog,
    /// Ignores running jobs.
    IgnoresRunning,
    /// Never stops a worker.
    NeverStops,
}

impl Wrong {
    /// All faults.
    pub const ALL: [Self; 5] = [
        Self::NoHysteresis,
        Self::AddsUp,
        Self::IgnoresBacklog,
        Self::IgnoresRunning,
        Self::NeverStops,
    ];

    pub(super) fn rules(self, mut rules: Rules) -> Rules {
        match self {
            Self::NoHysteresis => {
                rules.smoothing = Duration::ZERO;
                rules.scale_down_after = Duration::ZERO;
                rules.headroom = 0.0;
            }
            Self::NeverStops => rules.scale_down_after = Duration::MAX,
            Self::AddsUp | Self::IgnoresBacklog | Self::IgnoresRunning => {}
        }
        rules
    }

    pub(super) fn load(self, mut load: Load) -> Load {
        match self {
            Self::IgnoresBacklog => load.backlog = 0,
            Self::IgnoresRunning => load.in_flight = 0,
            Self::NoHysteresis | Self::AddsUp | Self::NeverStops => {}
        }
        load
    }

    pub(super) fn wanted(self, said: u32, running: u32, backlog: u64) -> u32 {
        if self == Self::AddsUp && backlog > 50 {
            running.saturating_add(1 + running / 4)
        } else {
            said
        }
    }
}
