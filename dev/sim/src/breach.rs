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
pub(crate) const TAIL: usize = 40;
