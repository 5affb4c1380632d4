use stanchion_sim::stock::{Simulation, check};

use crate::seeds::{assert_no_breach, assert_reproducible, on_each, seeds};

#[test]
fn every_response_matches_the_oracle_with_every_seed() {
    on_each(seeds(20, 100), |seed| {
        assert_no_breach(check(&Simulation { seed, wrong: None }.run()));
    });
}

#[test]
fn a_failed_precondition_can_overtake_a_refusal_with_the_same_key() {
    let seed = 230;
    assert_no_breach(check(&Simulation { seed, wrong: None }.run()));
}

#[test]
fn the_same_seed_has_the_same_history() {
    assert_reproducible(0..5, |seed| Simulation { seed, wrong: None }.run());
}
