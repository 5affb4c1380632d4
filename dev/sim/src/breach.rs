use std::fmt::Debug;

/// A broken promise.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed}: {what}\n{tail}")]
pub struct Breach {
    /// Seed of the simulation.
    pub seed: u64,
    /// Description of the failure.
    pub what: String,
    /// Last events before the failure.
    pub tail: String,
}

/// Number of events in [`Breach::tail`].
const TAIL: usize = 40;

impl Breach {
    /// Describes a failure that is visible after the first `end` events.
    pub(crate) fn after(seed: u64, what: String, events: &[impl Debug], end: usize) -> Self {
        let end = end.min(events.len());
        let line = |at: usize| format!("{at:4} {:?}\n", events[at]);
        let tail = (end.saturating_sub(TAIL)..end).map(line).collect();
        Self { seed, what, tail }
    }
}
