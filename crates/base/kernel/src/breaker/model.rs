use std::time::Duration;

use crate::{Backoff, Jitter};

/// Settings of a [`Breaker`](super::Breaker).
#[derive(Clone, Copy, Debug)]
pub struct BreakerConfig {
    /// Number of recent calls that are judged, from 1 to 64. A new window is full of good calls.
    pub window: u32,
    /// Share of failed calls at which the breaker opens, from 1 to 100.
    pub error_percent: u32,
    /// Share of slow calls at which the breaker opens, from 1 to 100.
    pub slow_percent: u32,
    /// Duration from which a call is slow. It is measured with an error of up to 10 ms.
    pub slow_call: Duration,
    /// Duration of the open state. It grows with each failed trial.
    pub open_time: Backoff,
    /// Maximum number of concurrent calls in the half-open state, at least 1. The first result
    /// decides.
    pub trials: u32,
    /// Time after which trials without a result open the breaker again.
    pub trial_deadline: Duration,
}

impl BreakerConfig {
    /// Creates the settings for calls with this timeout.
    ///
    /// The breaker opens if 10 of 20 calls fail, or if 16 of 20 take half of the timeout. The open
    /// time grows to a quarter of the timeout, and to one second at most. Longer pauses would only
    /// delay the recovery, because three trials are little load.
    pub fn for_timeout(timeout: Duration) -> Self {
        let cap = (timeout / 4).min(Duration::from_secs(1));
        Self {
            window: 20,
            error_percent: 50,
            slow_percent: 80,
            slow_call: timeout / 2,
            open_time: Backoff {
                base: cap / 8,
                cap,
                jitter: Jitter::Equal,
            },
            trials: 3,
            trial_deadline: timeout.saturating_mul(2),
        }
    }
}

/// State of a breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// All calls are permitted.
    Closed,
    /// All calls are rejected.
    Open,
    /// A few calls are permitted as trials.
    HalfOpen,
}

/// Reason why a breaker has opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Too many calls have failed.
    Errors,
    /// Too many calls were slow.
    SlowCalls,
    /// No trial had a result in time.
    TrialDeadline,
}

/// Event of a breaker, for metrics and logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// Start of a state, also of the first one.
    Entered(State),
    /// End of a state, also when the breaker is dropped.
    Left(State),
    /// The breaker opens.
    Opened {
        /// Previous state.
        from: State,
        /// Reason.
        reason: Reason,
    },
    /// A call was rejected.
    Rejected,
}

/// Error for a call that was not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the circuit breaker is open (reason: {})", .0.as_str())]
pub struct Rejected(pub Reason);

impl State {
    /// All states.
    pub const ALL: [Self; 3] = [Self::Closed, Self::Open, Self::HalfOpen];

    /// Returns the label for metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Closed => "closed",
            Self::Open => "open",
            Self::HalfOpen => "half_open",
        }
    }
}

impl Reason {
    /// All reasons.
    pub const ALL: [Self; 3] = [Self::Errors, Self::SlowCalls, Self::TrialDeadline];

    /// Returns the label for metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Errors => "errors",
            Self::SlowCalls => "slow_calls",
            Self::TrialDeadline => "trial_deadline",
        }
    }
}
