use std::time::Duration;

/// State of a simulation at a moment, once per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Moment {
    /// Time since the start.
    pub at: Duration,
    /// Number of workers that the autoscaler asks for.
    pub wanted: u32,
    /// Number of waiting jobs.
    pub backlog: u64,
    /// Number of workers for the true arrival rate and run time; not rounded.
    pub steady: f64,
    /// Number of additional workers that drain the backlog in time; not rounded.
    pub extra: f64,
    /// Number of workers for the running jobs; not rounded.
    pub busy: f64,
    /// Number of workers that were stopped while they ran a job, since the moment before.
    pub interrupted: u64,
}

/// Result of a simulation.
#[derive(Clone, Debug)]
pub struct History {
    /// Seed of the simulation.
    pub seed: u64,
    /// One moment for each second.
    pub moments: Vec<Moment>,
    /// Number of jobs that a worker runs at the same time.
    pub slots: u32,
    /// Time in which a backlog is to be drained.
    pub drain: Duration,
}
