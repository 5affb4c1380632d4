use stanchion_sim::autoscale::{Profile, Simulation, check};

use crate::seeds::seeds;

/// Number of seeds for each profile.
const SEEDS: u64 = 40;

#[test]
fn the_workers_follow_every_load_without_overshoot_or_oscillation() {
    for seed in seeds(SEEDS) {
        for profile in Profile::ALL {
            let history = Simulation {
                seed,
                profile,
                wrong: None,
            }
            .run();
            if let Err(breach) = check(&history) {
                panic!("{profile:?} {breach}\nSTANCHION_SIM_SEED={seed} runs it alone");
            }
        }
    }
}

#[test]
fn the_same_seed_has_the_same_workers() {
    for profile in Profile::ALL {
        let run = |seed| {
            Simulation {
                seed,
                profile,
                wrong: None,
            }
            .run()
            .digest()
        };
        assert_eq!(run(1), run(1));
        assert_ne!(run(1), run(2));
    }
}
