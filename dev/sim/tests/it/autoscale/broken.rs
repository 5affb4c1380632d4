use stanchion_sim::autoscale::{Profile, Simulation, Wrong, check};

/// Number of seeds within which each fault must be found.
const SEEDS: u64 = 5;

#[test]
fn a_wrong_autoscaler_is_found_within_a_few_seeds() {
    for wrong in Wrong::ALL {
        let is_found = (0..SEEDS).any(|seed| {
            Profile::ALL.iter().any(|profile| {
                let simulation = Simulation {
                    seed,
                    profile: *profile,
                    wrong: Some(wrong),
                };
                check(&simulation.run()).is_err()
            })
        });
        assert!(is_found, "{wrong:?} was not found with {SEEDS} seeds");
    }
}
