//! The ways to decide a command. All of them are safe beside each other, on any number of servers.

pub(crate) mod atomic;
pub(crate) mod attempts;
pub(crate) mod batched;
pub(crate) mod optimistic;
pub(crate) mod pessimistic;

use std::fmt;

use serde::{Deserialize, Serialize};

/// A way to decide commands. All strategies give the same results at different costs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Strategy {
    /// Reads without a lock, writes if the versions are unchanged, and retries after a pause
    /// otherwise.
    Optimistic,
    /// Locks the rows in the order of their SKUs, decides and writes.
    Pessimistic,
    /// Reserves a single line with one conditional statement, and locks the rows for everything
    /// else.
    Atomic,
    /// Decides the commands that arrive during a transaction together in the next one.
    #[default]
    Batched,
}

impl Strategy {
    /// All strategies.
    pub const ALL: [Self; 4] = [
        Self::Optimistic,
        Self::Pessimistic,
        Self::Atomic,
        Self::Batched,
    ];

    /// The name in metrics and benchmarks.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Optimistic => "optimistic",
            Self::Pessimistic => "pessimistic",
            Self::Atomic => "atomic",
            Self::Batched => "batched",
        }
    }
}

impl fmt::Display for Strategy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
