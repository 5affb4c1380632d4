use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::model::{InputHash, Policy, Priority, UniqueScope};

/// A kind of job with its arguments and settings. Producers need only this; workers also need a
/// [`Handler`](crate::Handler).
pub trait Job: Send + Sync + 'static {
    /// Name of the kind: 1 to 64 of `a`–`z`, `0`–`9`, `-`, `_` and `.`, starting with a letter. It
    /// is stored with each job.
    const KIND: &'static str;
    /// Arguments, stored as JSON. A changed type must still be able to read the arguments of
    /// waiting jobs.
    type Args: Serialize + DeserializeOwned + Send + 'static;

    /// Name of the queue.
    #[must_use]
    fn queue() -> &'static str {
        "default"
    }

    /// Priority within the queue.
    #[must_use]
    fn priority() -> Priority {
        Priority::NORMAL
    }

    /// Limits and backoff, stored with each job.
    #[must_use]
    fn policy() -> Policy {
        Policy::default()
    }

    /// Resources that a running job needs.
    #[must_use]
    fn weight() -> Weight {
        Weight::default()
    }

    /// Hash of the input, such as the hash of a file. Jobs with the same hash are quarantined
    /// together. By default a quarantine affects one job only.
    #[must_use]
    fn input(_args: &Self::Args) -> Option<InputHash> {
        None
    }

    /// Unique key within the kind, and the states in which it blocks duplicates.
    #[must_use]
    fn unique(_args: &Self::Args) -> Option<(Vec<u8>, UniqueScope)> {
        None
    }

    /// Key within the queue, and how many jobs with that key may run at the same time. See
    /// [`Concurrency`](crate::Concurrency).
    #[must_use]
    fn concurrency(_args: &Self::Args) -> Option<(String, u16)> {
        None
    }
}

/// Resources that a running job needs, or that a worker has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Weight {
    /// CPU time in thousandths of a core.
    pub cpu_millis: u32,
    /// Memory in bytes.
    pub memory_bytes: u64,
}

impl Default for Weight {
    /// A hundredth of a core and 8 MB, for a job that mostly waits for other services.
    fn default() -> Self {
        Self {
            cpu_millis: 10,
            memory_bytes: 8 << 20,
        }
    }
}
