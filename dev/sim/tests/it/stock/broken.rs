use stanchion_sim::stock::{Simulation, Wrong, check};

use crate::seeds::known_first;

/// Number of seeds within which the oracle must detect each fault.
const SEEDS: u64 = 80;

/// Returns a seed that shows a fault.
fn known_seed(wrong: Wrong) -> u64 {
    match wrong {
        Wrong::CountsAsOfArrival => 1,
        Wrong::SettlesStaleLines => 3,
        Wrong::MovesHoldsUnchecked | Wrong::ShipsFromAnotherLocation => 8,
        Wrong::ChecksEachLineAlone => 17,
        Wrong::ConfirmsMissingUnits => 52,
        _ => 0,
    }
}

#[test]
fn the_oracle_detects_every_wrong_database_within_a_few_seeds() {
    for wrong in Wrong::ALL {
        let mut seeds = known_first(&[known_seed(wrong)], SEEDS);
        let is_detected = seeds.any(|seed| {
            let wrong = Some(wrong);
            check(&Simulation { seed, wrong }.run()).is_err()
        });
        assert!(is_detected, "{wrong:?} was not detected with {SEEDS} seeds");
    }
}
