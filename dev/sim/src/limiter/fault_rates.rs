use std::sync::atomic::{AtomicBool, Ordering};

use crate::random::Random;

/// Probabilities of faults in permille. Some seeds have no faults, and some have many.
#[derive(Debug)]
pub(super) struct FaultRates {
    calm: AtomicBool,
    pub(super) slow: u64,
    pub(super) lost_request: u64,
    pub(super) lost_response: u64,
    pub(super) twice: u64,
    pub(super) failovers: bool,
    pub(super) pauses: bool,
    pub(super) crashes: bool,
    pub(super) steps: bool,
}

impl FaultRates {
    pub(super) fn of(random: &Random) -> Self {
        let storm = *random.pick(&[0, 1, 1, 2, 4]);
        let rate = || storm * *random.pick(&[0, 5, 25, 60]);
        let comes = |chance| storm > 0 && random.permille(chance);
        Self {
            calm: AtomicBool::new(storm == 0),
            slow: storm * *random.pick(&[0, 5, 25, 60]),
            lost_request: rate(),
            lost_response: rate(),
            twice: rate(),
            failovers: comes(700),
            pauses: comes(400),
            crashes: comes(400),
            steps: comes(300),
        }
    }

    /// Ends all faults.
    pub(super) fn calm_down(&self) {
        self.calm.store(true, Ordering::SeqCst);
    }

    pub(super) fn is_calm(&self) -> bool {
        self.calm.load(Ordering::SeqCst)
    }

    /// Whether a fault with this probability happens.
    pub(super) fn happens(&self, random: &Random, permille: u64) -> bool {
        random.permille(permille) && !self.is_calm()
    }
}
