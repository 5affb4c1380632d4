//! Stored limits that a server applies to its own requests.
//!
//! A *placement* says which requests a limit covers. Only the server knows its routes and callers,
//! so the registry stores the placement as a text that it never reads, and hands it back after each
//! reload.

use std::fmt;
use std::sync::Arc;

use crate::{Limit, LimitName};

/// A limit of the [`Limiter`](crate::Limiter), with its placement.
pub type Placed = (Arc<Limit>, String);

type IsLocal = dyn Fn(&LimitName, &str) -> bool + Send + Sync;

/// How a server applies stored limits to its own requests.
///
/// Such a limit has a *placement*, which says which requests it covers. Only the server knows its
/// routes and callers, so the registry stores the placement as opaque text.
pub struct Placing {
    /// Largest number of stored limits with a placement.
    pub max: usize,
    /// Decides from its name and placement whether each server
    /// [keeps the buckets](Limit::kept_locally) of such a limit for itself.
    pub is_local: Box<IsLocal>,
    /// Receives all such limits after each reload, sorted by name.
    pub apply: Box<dyn Fn(Vec<Placed>) + Send + Sync>,
}

/// Allows no placements.
impl Default for Placing {
    fn default() -> Self {
        Self {
            max: 0,
            is_local: Box::new(|_, _| false),
            apply: Box::new(drop),
        }
    }
}

impl fmt::Debug for Placing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Placing");
        fields.field("max", &self.max).finish_non_exhaustive()
    }
}
