use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stanchion_kernel::Clock;

/// Time for which the search for an unknown key is remembered.
const REMEMBERED: Duration = Duration::from_secs(10);
/// Largest number of networks. The map is cleared when it is full.
const CAPACITY: usize = 10_000;

/// Networks that have recently sent an unknown API key.
///
/// Without them, anonymous requests could use up the limit of an address and so block the first
/// request of a valid key.
#[derive(Clone, Debug)]
pub(super) struct Guesses {
    clock: Clock,
    networks: Arc<Mutex<HashMap<String, Duration>>>,
}

impl Guesses {
    pub(super) fn new(clock: Clock) -> Self {
        Self {
            clock,
            networks: Arc::default(),
        }
    }

    pub(super) fn add(&self, network: String) {
        let now = self.clock.monotonic();
        let mut networks = self.networks.lock().unwrap_or_else(PoisonError::into_inner);
        if networks.len() >= CAPACITY {
            networks.clear();
        }
        networks.insert(network, now);
    }

    pub(super) fn were_sent_by(&self, network: &str) -> bool {
        let now = self.clock.monotonic();
        let networks = self.networks.lock().unwrap_or_else(PoisonError::into_inner);
        let last = networks.get(network);
        last.is_some_and(|last| now.saturating_sub(*last) < REMEMBERED)
    }
}
