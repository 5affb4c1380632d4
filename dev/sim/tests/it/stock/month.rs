use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use stanchion_sim::Breach;
use stanchion_sim::stock::{Month, ShopFault};
use stanchion_testkit::month::Summary;
use stanchion_testkit::small_or_large;

use crate::seeds::{assert_no_breach, known_first, on_each, seeds};

/// Number of seeds in a large run, and within which a search must succeed.
const SEEDS: u64 = 10;

/// Runs a month for each seed, and prints the totals.
fn run_months(fault: Option<ShopFault>) -> BTreeMap<u64, Summary> {
    let months = Mutex::new(BTreeMap::new());
    on_each(seeds(2, SEEDS), |seed| {
        let summary = Month { seed, fault }.run();
        months.lock().expect("a lock").insert(seed, summary);
    });
    let months = months.into_inner().expect("a lock");
    let total = |number: fn(&Summary) -> i64| months.values().map(number).sum::<i64>();
    eprintln!(
        "fault {fault:?}: {} of {} months failed, {} of {} sold units were missing, {} checks found stranded units",
        total(|month| month.failure.is_some().into()),
        months.len(),
        total(|month| month.missing),
        total(|month| month.sold),
        total(|month| month.strandings),
    );
    months
}

#[test]
fn a_month_of_a_shop_matches_its_shelves() {
    for (seed, month) in run_months(None) {
        let breach = month.failure.map(|failure| Breach {
            seed,
            what: failure.what,
            tail: failure.diary,
        });
        assert_no_breach(breach.map_or(Ok(()), Err));
    }
}

#[test]
fn a_shop_that_ships_on_confirmation_sells_units_that_do_not_exist() {
    let fault = Some(ShopFault::ShipsOnConfirmation);
    for seed in 0..small_or_large(1, SEEDS) {
        assert!(Month { seed, fault }.run().missing > 0, "seed {seed}");
    }
}

#[test]
fn a_shop_that_omits_occurred_at_sells_missing_units_and_strands_others() {
    let months = run_months(Some(ShopFault::OmitsOccurredAt));
    assert!(months.values().any(|month| month.missing > 0));
    assert!(months.values().any(|month| month.strandings > 0));
}

#[test]
fn a_plain_backorder_limit_takes_more_preorders_than_the_supplier_delivers() {
    let fault = Some(ShopFault::OmitsPreorder);
    assert!((0..SEEDS).any(|seed| Month { seed, fault }.run().missing > 0));
}

#[test]
fn the_months_cover_all_events() {
    let mut missed = BTreeSet::from([
        "abandoned cart",
        "abandoned session of an order",
        "backorder",
        "breakage",
        "cancellation",
        "check without a count",
        "late breakage",
        "late breakage after a count",
        "late correction",
        "late correction after a count",
        "late count",
        "late delivery",
        "late delivery after a count",
        "late return",
        "late return after a count",
        "late shipment",
        "late shipment after a count",
        "late write-off",
        "late write-off after a count",
        "marketplace order",
        "marketplace order too late",
        "preorder",
        "refund",
        "return",
        "shortage",
        "slow payment",
        "sold out",
        "theft",
        "till",
        "write-off",
    ]);
    let is_covered = known_first(&[5], SEEDS).any(|seed| {
        let month = Month { seed, fault: None }.run();
        missed.retain(|event| !month.happened.contains(*event));
        missed.is_empty()
    });
    assert!(is_covered, "these events never happened: {missed:?}");
}
