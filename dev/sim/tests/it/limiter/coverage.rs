use std::collections::BTreeSet;

use stanchion_sim::limiter::{Event, Outcome, Store};

use super::seeds::run;

/// Number of seeds within which every listed event must happen.
const SEEDS: u64 = 120;

const EVENTS: [&str; 15] = [
    "admitted",
    "command",
    "crash",
    "denied",
    "failed",
    "lost response",
    "lost request",
    "partition",
    "partition alone",
    "restart",
    "server crashed",
    "server paused",
    "slow",
    "stepped",
    "twice",
];

#[test]
fn the_seeds_cover_all_events() {
    let mut met = BTreeSet::new();
    for seed in 0..SEEDS {
        let store = if seed.is_multiple_of(4) {
            Store::Database
        } else {
            Store::Redis
        };
        for event in &run(seed, store).events {
            met.extend(match event {
                Event::Fault(what) => Some(*what),
                Event::Promoted { why, .. } => Some(*why),
                Event::Stepped { .. } => Some("stepped"),
                Event::Call(call) => Some(match call.outcome {
                    Outcome::Admitted => "admitted",
                    Outcome::Denied => "denied",
                    Outcome::Failed => "failed",
                }),
                Event::Quiet | Event::Demanded { .. } => None,
            });
        }
        if EVENTS.iter().all(|event| met.contains(event)) {
            return;
        }
    }
    let missed: Vec<_> = EVENTS.iter().filter(|one| !met.contains(*one)).collect();
    assert!(missed.is_empty(), "these events never happened: {missed:?}");
}
