use stanchion_sim::stock::{Simulation, check};

use crate::seeds::{on_each, seeds};

/// Number of seeds in a test run. `.ci/release` runs 1,000.
const SEEDS: u64 = 200;

#[test]
fn every_response_matches_the_oracle_with_every_seed() {
    on_each(seeds(SEEDS), |seed| {
        let history = Simulation { seed, wrong: None }.run();
        if let Err(breach) = check(&history) {
            panic!("{breach}\nSTANCHION_SIM_SEED={seed} runs only this seed");
        }
    });
}

#[test]
fn the_same_seed_has_the_same_history() {
    for seed in 0..20 {
        let run = || Simulation { seed, wrong: None }.run();
        let (first, second) = (run(), run());
        assert_eq!(first.tail(usize::MAX), second.tail(usize::MAX));
        assert_eq!(first.digest(), second.digest());
    }
}

#[test]
fn another_seed_has_another_history() {
    let digest = |seed| Simulation { seed, wrong: None }.run().digest();
    assert_ne!(digest(1), digest(2));
}
