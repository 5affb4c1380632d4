use stanchion_sim::quota::{Wrong, run};

use crate::seeds::{assert_no_breach, on_each, seeds};

#[test]
fn no_seed_grants_more_or_less_than_a_quota() {
    on_each(seeds(20, 100), |seed| assert_no_breach(run(seed, None)));
}

#[test]
fn wrong_quota_databases_are_detected() {
    for (wrong, expected) in [
        (Wrong::PrunesAtMidnight, "more than its quota"),
        (Wrong::KeepsReceipts, "more than its quota"),
        (Wrong::ResetsLate, "had tokens left"),
    ] {
        let mut breaches = (0..20).filter_map(|seed| run(seed, Some(wrong)).err());
        assert!(
            breaches.any(|breach| breach.what.contains(expected)),
            "{wrong:?}"
        );
    }
}
