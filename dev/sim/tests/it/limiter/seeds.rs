use stanchion_sim::limiter::{History, Simulation, Store, check};

use crate::seeds::{on_each, seeds};

/// Number of seeds in a test run. `.ci/release` runs 1,000.
const SEEDS: u64 = 200;

fn run(seed: u64, store: Store) -> History {
    let wrong = None;
    Simulation { seed, store, wrong }.run()
}

fn keeps_the_limit(store: Store, count: u64) {
    on_each(seeds(count), |seed| {
        if let Err(breach) = check(&run(seed, store)) {
            panic!("{breach}\nSTANCHION_SIM_SEED={seed} runs only this seed");
        }
    });
}

#[test]
fn no_seed_admits_more_than_the_limits_or_loses_what_they_give() {
    keeps_the_limit(Store::Redis, SEEDS);
}

#[test]
fn no_seed_breaks_the_promise_of_buckets_in_a_database() {
    keeps_the_limit(Store::Database, SEEDS / 2);
}

#[test]
fn the_same_seed_has_the_same_history() {
    for seed in 0..20 {
        let (first, second) = (run(seed, Store::Redis), run(seed, Store::Redis));
        let all = usize::MAX;
        assert_eq!(first.until(all, all), second.until(all, all));
        assert_eq!(first.digest(), second.digest());
    }
}

#[test]
fn another_seed_has_another_history() {
    let digest = |seed| run(seed, Store::Redis).digest();
    assert_ne!(digest(1), digest(2));
}
