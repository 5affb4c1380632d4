use stanchion_sim::autoscale::{Profile, Wrong, check};

use super::seeds::run;

/// Number of seeds within which each fault must be found.
const SEEDS: u64 = 5;

#[test]
fn a_wrong_autoscaler_is_found_within_a_few_seeds() {
    for wrong in Wrong::ALL {
        let shows = |seed, profile| check(&run(seed, profile, Some(wrong))).is_err();
        let is_found =
            (0..SEEDS).any(|seed| Profile::ALL.iter().any(|profile| shows(seed, *profile)));
        assert!(is_found, "{wrong:?} was not found with {SEEDS} seeds");
    }
}
