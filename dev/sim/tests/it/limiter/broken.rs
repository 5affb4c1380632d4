use stanchion_sim::limiter::{Simulation, Wrong, check};

use crate::seeds::known_first;

/// Number of seeds within which the oracle must detect each defect. One seed in 65 shows the
/// rarest, `NeverFenced`.
const SEEDS: u64 = 300;

/// Returns a seed that shows a defect.
fn known_seed(defect: Wrong) -> u64 {
    match defect {
        Wrong::NeverFenced => 155,
        Wrong::CreditsEndedLeases => 18,
        Wrong::ReturnsTwice => 92,
        Wrong::FillsBesideLeases => 12,
        _ => 0,
    }
}

#[test]
fn the_oracle_detects_every_wrong_limiter_within_a_few_seeds() {
    for defect in Wrong::ALL {
        let store = defect.store();
        let wrong = Some(defect);
        let is_detected = |seed| check(&Simulation { seed, store, wrong }.run()).is_err();
        assert!(
            known_first(&[known_seed(defect)], SEEDS).any(is_detected),
            "{defect:?} was not detected with {SEEDS} seeds"
        );
    }
}
