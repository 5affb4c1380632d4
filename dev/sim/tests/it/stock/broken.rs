use stanchion_sim::stock::{Simulation, Wrong, check};

/// Number of seeds within which the oracle must detect each fault.
const SEEDS: u64 = 40;

#[test]
fn the_oracle_detects_every_wrong_database_within_a_few_seeds() {
    for wrong in Wrong::ALL {
        let mut seeds = 0..SEEDS;
        let is_detected = seeds.any(|seed| {
            let wrong = Some(wrong);
            check(&Simulation { seed, wrong }.run()).is_err()
        });
        assert!(is_detected, "{wrong:?} was not detected with {SEEDS} seeds");
    }
}
