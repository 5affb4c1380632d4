use stanchion_sim::limiter::{Simulation, Wrong, check};

/// Number of seeds within which the oracle must detect each defect. One seed in 65 shows the rarest, `NeverFenced`.
const SEEDS: u64 = 300;

#[test]
fn the_oracle_detects_every_wrong_limiter_within_a_few_seeds() {
    for defect in Wrong::ALL {
        let mut seeds = 0..SEEDS;
        let is_detected = seeds.any(|seed| {
            let simulation = Simulation {
                seed,
                store: defect.store(),
                wrong: Some(defect),
            };
            check(&simulation.run()).is_err()
        });
        assert!(
            is_detected,
            "{defect:?} was not detected with {SEEDS} seeds"
        );
    }
}
