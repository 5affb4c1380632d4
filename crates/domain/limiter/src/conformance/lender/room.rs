use std::time::Duration;

use super::{LONG, left, lend, refund};
use crate::conformance::subject::{LenderSubject, check, slow};
use crate::{Limit, Rate};

pub(crate) async fn a_bucket_does_not_fill_in_place_of_lent_tokens(subject: LenderSubject) {
    let lender = &*subject.lender;
    let limit = Limit::new("beside", Rate::per_second(10_000), 1000).expect("a limit");
    assert!(lend(lender, &limit, 1, 600, LONG).await.is_some());
    (subject.pass)(Duration::from_millis(500)).await;
    assert_eq!(left(lender, &limit).await, 400);
    assert!(check(lender, &limit, "k", 400).await.allowed);
    (subject.pass)(Duration::from_millis(500)).await;
    assert_eq!(left(lender, &limit).await, 400);
}

pub(crate) async fn a_refund_does_not_replace_lent_tokens(subject: LenderSubject) {
    let lender = &*subject.lender;
    let limit = slow("put-back", 1000);
    assert!(lend(lender, &limit, 1, 600, LONG).await.is_some());
    refund(lender, &limit, 500).await;
    assert_eq!(left(lender, &limit).await, 400);
    assert!(check(lender, &limit, "k", 100).await.allowed);
    refund(lender, &limit, 100).await;
    assert_eq!(left(lender, &limit).await, 400);
}

pub(crate) async fn a_changed_limit_still_counts_lent_tokens(subject: LenderSubject) {
    let lender = &*subject.lender;
    let limit = slow("changed", 1000);
    assert!(lend(lender, &limit, 1, 600, LONG).await.is_some());
    let smaller = Limit::new("changed", Rate::per_second(10_000), 700).expect("a limit");
    assert_eq!(left(lender, &smaller).await, 100);
    // A burst below the lent tokens leaves no room.
    let least = Limit::new("changed", Rate::per_second(10_000), 500).expect("a limit");
    assert!(check(lender, &least, "k", 0).await.remaining == 0);
    assert!(!check(lender, &least, "k", 1).await.allowed);
    let larger = Limit::new("changed", Rate::per_second(10_000), 900).expect("a limit");
    assert!(!check(lender, &larger, "k", 900).await.allowed);
    (subject.pass)(Duration::from_millis(500)).await;
    assert_eq!(left(lender, &larger).await, 300);
}

pub(crate) async fn a_call_after_the_end_of_a_lease_is_allowed(subject: LenderSubject) {
    let lender = &*subject.lender;
    let limit = Limit::new("waits", Rate::per_second(10_000), 1000).expect("a limit");
    let lifetime = Duration::from_millis(500);
    assert!(lend(lender, &limit, 1, 600, lifetime).await.is_some());
    let refused = check(lender, &limit, "k", 900).await;
    assert!(!refused.allowed && refused.is_violated(), "{refused:?}");
    (subject.pass)(refused.retry_after).await;
    let asked = check(lender, &limit, "k", 900).await;
    assert!(asked.allowed, "after {:?}: {asked:?}", refused.retry_after);
}
