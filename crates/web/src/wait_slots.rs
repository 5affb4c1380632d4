//! Bound on the waiting requests of a long poll.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::caller::{Caller, Identity};
use crate::problem::{Problem, ProblemKind};

/// Number of slots that a caller may have for each one that stays free.
const SLOTS_PER_FREE_SLOT: usize = 3;

/// Slots for requests that wait. A caller gets at most three quarters of the slots that the others
/// leave, so that a fleet can share one key and other keys still find room.
pub struct WaitSlots {
    max: usize,
    taken: Mutex<HashMap<Identity, usize>>,
}

/// Slot of one request. It is released on drop.
pub struct WaitSlot<'a>(&'a WaitSlots, Identity);

impl WaitSlots {
    /// Creates `max` slots.
    pub fn new(max: usize) -> Self {
        let taken = Mutex::default();
        Self { max, taken }
    }

    /// Takes a slot.
    ///
    /// # Errors
    /// `overloaded`.
    pub fn take(&self, caller: &Caller) -> Result<WaitSlot<'_>, Problem> {
        let mut taken = self.lock();
        let own = taken.get(&caller.identity).copied().unwrap_or_default();
        let why = match self.max - taken.values().sum::<usize>() {
            0 => "the server has reached the maximum number of waiting requests",
            free if own >= (SLOTS_PER_FREE_SLOT * (free - 1)).max(1) => {
                "these credentials have reached the maximum number of waiting requests"
            }
            _ => {
                taken.insert(caller.identity.clone(), own + 1);
                return Ok(WaitSlot(self, caller.identity.clone()));
            }
        };
        Err(Problem::new(ProblemKind::OVERLOADED).detail(why))
    }

    /// Returns the number of waiting requests.
    pub fn waiting(&self) -> usize {
        self.lock().values().sum()
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Identity, usize>> {
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for WaitSlot<'_> {
    fn drop(&mut self) {
        let mut taken = self.0.lock();
        if let Some(own @ 2..) = taken.remove(&self.1) {
            taken.insert(self.1.clone(), own - 1);
        }
    }
}
