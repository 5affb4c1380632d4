//! Properties of the counters, which make the order and the number of messages irrelevant.

use std::time::Duration;

use proptest::prelude::*;
use stanchion_limiter::Rate;
use stanchion_limiter::bucket::Shape;
use stanchion_limiter::gossip::{Account, Counter, Spent, extra};

type Merge = fn(&Counter<u8>, &Counter<u8>) -> Counter<u8>;

fn merge(one: &Counter<u8>, other: &Counter<u8>) -> Counter<u8> {
    let mut merged = one.clone();
    merged.merge(other);
    merged
}

fn spent(era: u64, taken: u64, returned: u64) -> Spent {
    Spent {
        era,
        taken,
        returned,
    }
}

/// A wrong merge, which adds the counters.
fn add(one: &Counter<u8>, other: &Counter<u8>) -> Counter<u8> {
    let mut sum = one.clone();
    for node in 0..3 {
        let a = one.of(&node);
        let b = other.of(&node);
        let both = spent(a.era.max(b.era), a.taken + b.taken, a.returned + b.returned);
        sum.update(node, both);
    }
    sum
}

fn is_commutative(merge: Merge, a: &Counter<u8>, b: &Counter<u8>) -> bool {
    merge(a, b) == merge(b, a)
}

fn is_associative(merge: Merge, a: &Counter<u8>, b: &Counter<u8>, c: &Counter<u8>) -> bool {
    merge(&merge(a, b), c) == merge(a, &merge(b, c))
}

fn is_idempotent(merge: Merge, a: &Counter<u8>, b: &Counter<u8>) -> bool {
    let once = merge(a, b);
    merge(&once, b) == once && merge(a, a) == *a
}

fn message() -> impl Strategy<Value = (u8, Spent)> {
    (0u8..3, 1u64..4, 0u64..9, 0u64..9)
        .prop_map(|(node, era, taken, returned)| (node, spent(era, taken, returned)))
}

fn counters() -> impl Strategy<Value = Counter<u8>> {
    proptest::collection::vec(message(), 0..8).prop_map(|messages| {
        let mut counter = Counter::default();
        for (node, spent) in messages {
            counter.update(node, spent);
        }
        counter
    })
}

proptest! {
    #[test]
    fn merging_is_commutative_associative_and_idempotent(a in counters(), b in counters(), c in counters()) {
        prop_assert!(is_commutative(merge, &a, &b));
        prop_assert!(is_associative(merge, &a, &b, &c));
        prop_assert!(is_idempotent(merge, &a, &b));
    }

    #[test]
    fn repeated_and_reordered_updates_count_once(
        steps in proptest::collection::vec((0u64..5, 0u64..5), 1..20), order in any::<prop::sample::Index>()
    ) {
        // The counter of a node grows. Its messages arrive in any order, and repeatedly.
        let mut spent = Spent { era: 1, ..Spent::default() };
        let mut messages = Vec::new();
        for (taken, returned) in steps {
            spent.taken += taken;
            spent.returned += returned;
            messages.push(spent);
        }
        let at = order.index(messages.len());
        messages.rotate_left(at);
        let mut counter = Counter::default();
        let mut taken = 0;
        let mut returned = 0;
        for spent in messages.iter().chain(&messages) {
            let change = counter.update(0u8, *spent);
            taken += change.0;
            returned += change.1;
        }
        prop_assert_eq!((taken, returned), (spent.taken, spent.returned));
    }
}

#[test]
fn a_merge_that_adds_is_rejected() {
    let mut counter = Counter::default();
    counter.update(1, spent(1, 5, 0));
    assert!(is_idempotent(merge, &counter, &counter));
    assert!(!is_idempotent(add, &counter, &counter));
}

#[test]
fn excess_admissions_of_other_nodes_are_a_bounded_debt() {
    let shape = Shape::new(Rate::per_second(1), 10).unwrap();
    let second_us = 1_000_000;
    let mut account = Account::empty(shape, 15, 0).unwrap();
    let full_us = 10 * second_us;
    assert!(account.is_full(full_us) && account.peek(full_us, 0).tokens == 10);
    account.debit(full_us, 18, true);
    let level = account.peek(full_us, 1);
    assert!(!level.holds && level.tokens == 0);
    assert_eq!(level.until_held, Duration::from_secs(9));
    assert!(account.peek(full_us, 0).holds);
    account.debit(full_us, 100, true);
    assert_eq!(account.peek(full_us, 1).until_held, Duration::from_secs(16));
    // Admissions before the node knew the other one cause no debt.
    let mut joined = Account::empty(shape, 15, 0).unwrap();
    joined.debit(4 * second_us, 100, false);
    assert_eq!(
        joined.peek(4 * second_us, 1).until_held,
        Duration::from_secs(1)
    );
    // A changed limit keeps the debt.
    let wider = Shape::new(Rate::per_second(1), 20).unwrap();
    let account = account.in_shape(wider, 30, full_us).unwrap();
    assert_eq!(account.peek(full_us, 1).until_held, Duration::from_secs(16));
}

#[test]
fn the_bound_is_the_minimum_of_allowed_and_requested_tokens() {
    let shape = Shape::new(Rate::per_second(100), 30).unwrap();
    assert_eq!(extra(shape, 2, Duration::from_millis(200), u64::MAX), 100);
    assert_eq!(extra(shape, 2, Duration::from_millis(200), 7), 14);
    assert_eq!(extra(shape, 0, Duration::from_millis(200), 7), 0);
}
