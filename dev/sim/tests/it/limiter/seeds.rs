use std::ops::Range;

use stanchion_sim::limiter::{History, Simulation, Store, check};

use crate::seeds::{assert_no_breach, assert_reproducible, on_each, seeds};

pub(super) fn run(seed: u64, store: Store) -> History {
    let wrong = None;
    Simulation { seed, store, wrong }.run()
}

fn keeps_the_limit(store: Store, seeds: Range<u64>) {
    on_each(seeds, |seed| {
        assert_no_breach(check(&run(seed, store)));
    });
}

#[test]
fn no_seed_admits_more_than_the_limits_or_loses_what_they_give() {
    keeps_the_limit(Store::Redis, seeds(12, 60));
}

#[test]
fn no_seed_breaks_the_promise_of_buckets_in_a_database() {
    keeps_the_limit(Store::Database, seeds(6, 30));
}

#[test]
fn the_same_seed_has_the_same_history() {
    assert_reproducible(0..5, |seed| run(seed, Store::Redis));
}
