use stanchion_sim::guard::{Case, Wrong, run};

use crate::seeds::{on_each, seeds};

#[test]
fn the_concurrency_limit_keeps_goodput_and_latency_in_every_case() {
    on_each(seeds(6, 30), |seed| {
        for case in Case::ALL {
            run(case, seed, None).unwrap_or_else(|breach| panic!("{breach}"));
        }
    });
}

#[test]
fn wrong_concurrency_limits_are_detected() {
    for (wrong, case, expected) in [
        (Wrong::Fixed, Case::CapacityStep, "goodput"),
        (
            Wrong::TimeoutAsLatency,
            Case::ConstantTimeout,
            "during timeouts",
        ),
        (Wrong::GrowsWithoutLoad, Case::LowTraffic, "without load"),
        (Wrong::LearnsOverload, Case::SlowCreep, "latency"),
        (Wrong::Oscillates, Case::CapacityStep, "oscillates"),
    ] {
        let mut breaches = (0..50).filter_map(|seed| run(case, seed, Some(wrong)).err());
        assert!(
            breaches.any(|breach| breach.what.contains(expected)),
            "{wrong:?}"
        );
    }
}
