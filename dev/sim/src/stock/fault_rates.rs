use std::sync::atomic::{AtomicBool, Ordering};

use crate::random::Random;

/// The rates of faults, in permille. Some seeds have no faults, and some have many.
#[derive(Debug, Default)]
pub(crate) struct FaultRates {
    is_stopped: AtomicBool,
    pub(crate) slow: u64,
    pub(crate) unreachable: u64,
    pub(crate) conflict: u64,
    pub(crate) busy: u64,
    pub(crate) lost_request: u64,
    pub(crate) lost_response: u64,
    pub(crate) late_commit: u64,
    pub(crate) client_loses: u64,
    pub(crate) crashes: bool,
    /// Longest row lock of another client, in milliseconds.
    pub(crate) row_lock_ms: u64,
}

impl FaultRates {
    pub(crate) fn of(random: &Random) -> Self {
        let severity = *random.pick(&[0, 1, 1, 2, 4]);
        let rate = || severity * *random.pick(&[0, 5, 15, 40]);
        Self {
            is_stopped: AtomicBool::new(false),
            slow: rate(),
            unreachable: rate(),
            conflict: rate(),
            busy: rate() / 4,
            lost_request: rate(),
            lost_response: rate(),
            late_commit: rate(),
            client_loses: rate(),
            crashes: severity > 0 && random.permille(600),
            row_lock_ms: severity * *random.pick(&[0, 100, 700]),
        }
    }

    /// Stops all faults.
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::SeqCst);
    }

    /// Whether a fault with this rate happens now.
    pub(crate) fn happens(&self, random: &Random, permille: u64) -> bool {
        random.permille(permille) && !self.is_stopped.load(Ordering::SeqCst)
    }
}
