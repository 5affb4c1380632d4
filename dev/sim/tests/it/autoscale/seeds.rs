use stanchion_sim::autoscale::{History, Profile, Simulation, Wrong, check};

use crate::seeds::{assert_reproducible, seeds};

pub(super) fn run(seed: u64, profile: Profile, wrong: Option<Wrong>) -> History {
    Simulation {
        seed,
        profile,
        wrong,
    }
    .run()
}

#[test]
fn the_workers_follow_every_load_without_overshoot_or_oscillation() {
    for seed in seeds(2, 10) {
        for profile in Profile::ALL {
            if let Err(breach) = check(&run(seed, profile, None)) {
                panic!("{profile:?} {breach}\nSTANCHION_SIM_SEED={seed} runs it alone");
            }
        }
    }
}

#[test]
fn the_same_seed_has_the_same_workers() {
    for profile in Profile::ALL {
        assert_reproducible(1..3, |seed| run(seed, profile, None));
    }
}
