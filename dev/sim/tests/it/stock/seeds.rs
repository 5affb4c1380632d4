use stanchion_sim::stock::{Simulation, check};

use crate::seeds::{assert_no_breach, assert_reproducible, on_each, seeds};

/// Number of seeds in a test run. `.ci/release` runs 1,000.
const SEEDS: u64 = 100;

#[test]
fn every_response_matches_the_oracle_with_every_seed() {
    on_each(seeds(SEEDS), |seed| {
        assert_no_breach(check(&Simulation { seed, wrong: None }.run()));
    });
}

#[test]
fn the_same_seed_has_the_same_history() {
    assert_reproducible(0..5, |seed| Simulation { seed, wrong: None }.run());
}
