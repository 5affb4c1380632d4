use std::collections::BTreeSet;

use stanchion_sim::stock::Month;

use crate::seeds::{assert_no_breach, on_each, seeds};

/// Number of seeds in a test run. `.ci/release` runs 1,000.
const SEEDS: u64 = 10;

fn month(seed: u64) -> Month {
    Month {
        seed,
        ships_on_confirmation: false,
    }
}

#[test]
fn a_month_of_a_shop_matches_its_shelves() {
    on_each(seeds(SEEDS), |seed| {
        assert_no_breach(month(seed).run().map(drop));
    });
}

#[test]
fn a_shop_that_ships_on_confirmation_sells_units_that_do_not_exist() {
    for seed in 0..SEEDS {
        let faulty = Month {
            seed,
            ships_on_confirmation: true,
        };
        let breach = faulty.run().expect_err("the month oversells");
        assert!(breach.what.contains("confirmed without a unit"), "{breach}");
    }
}

#[test]
fn the_months_cover_all_events() {
    let mut missed = BTreeSet::from([
        "backorder",
        "breakage",
        "cancellation",
        "late count",
        "refund",
        "return",
        "shortage",
        "slow payment",
        "sold out",
        "theft",
        "till",
        "write-off",
    ]);
    let is_covered = (0..SEEDS).any(|seed| {
        missed = &missed - &month(seed).run().expect("a correct month");
        missed.is_empty()
    });
    assert!(is_covered, "these events never happened: {missed:?}");
}
