use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};

use super::{Subject, adjust, count, is_short, key, lines, parcel, refusal, transfer};
use crate::{Adjust, Count, Counted, Fulfill, Refusal, Return, State, Transfer};

/// Reports an adjustment, and returns the units on hand afterwards.
async fn adjust_at(subject: &Subject, sku: &str, delta: i64, at: Timestamp) -> i64 {
    subject
        .adjust(Adjust {
            occurred_at: Some(at),
            ..adjust(sku, delta)
        })
        .await
        .on_hand
}

async fn count_at(subject: &Subject, sku: &str, on_hand: i64, at: Timestamp) -> Counted {
    subject
        .count(Count {
            counted_at: Some(at),
            ..count(sku, None, on_hand)
        })
        .await
}

async fn return_at(subject: &Subject, order: Uuid, at: Timestamp) {
    let returned = Return {
        lines: lines(&[("A", 1)]),
        location: Some("default".to_owned()),
        occurred_at: Some(at),
        if_version: None,
        key: None,
    };
    subject
        .stock
        .take_return(order, returned, None)
        .await
        .expect("returned");
}

/// Returns the hours of a day that has just ended.
async fn yesterday(subject: &Subject) -> impl Fn(u64) -> Timestamp + use<> {
    let now = subject.moment().await;
    move |hour| now.saturating_sub(Duration::from_hours(24 - hour))
}

pub(super) async fn a_report_that_a_count_has_seen_changes_only_the_order_and_the_history(
    subject: Subject,
) {
    subject.receive("A", 2).await;
    let order = subject.sell(&[("A", 2)]).await;
    let noon = subject.moment().await;
    count_at(&subject, "A", 1, noon).await;
    return_at(&subject, order, noon).await;
    assert_eq!(subject.counts("A").await, (1, 0));
    let ledger = subject.stock.movements("A", None, 1).await.expect("a page");
    let entry = &ledger.items[0];
    assert_eq!(
        (
            entry.on_hand_delta,
            entry.unapplied_delta,
            entry.occurred_at
        ),
        (0, Some(1), Some(noon))
    );
    for delta in [5, -5] {
        assert_eq!(
            adjust_at(&subject, "A", delta, Timestamp::default()).await,
            1
        );
    }
    return_at(&subject, order, subject.moment().await).await;
    assert_eq!(subject.counts("A").await, (2, 0));
    assert_eq!(
        subject.reservation(order).await.expect("an order").lines[0].returned,
        2
    );

    // Neither a stop at 0 nor a new SKU hides the count.
    subject.adjust(adjust("A", -3)).await;
    subject.rename("A", Some("B")).await.expect("renamed");
    assert_eq!(adjust_at(&subject, "B", 5, noon).await, 0);
}

pub(super) async fn a_late_count_applies_what_occurred_after_it_once(subject: Subject) {
    let hour = yesterday(&subject).await;
    adjust_at(&subject, "A", 10, hour(8)).await;
    adjust_at(&subject, "A", 4, hour(12)).await;
    count_at(&subject, "A", 7, hour(10)).await;
    assert_eq!(subject.counts("A").await, (11, 0));
    // The warehouse's clock runs ahead, so this is recorded before the time of the count that
    // precedes it.
    let soon = hour(24).saturating_add(Duration::from_secs(3));
    adjust_at(
        &subject,
        "A",
        -2,
        soon.saturating_add(Duration::from_secs(1)),
    )
    .await;
    count_at(&subject, "A", 11, soon).await;
    assert_eq!(subject.counts("A").await, (9, 0));
}

pub(super) async fn a_stop_at_zero_takes_its_units_only_from_earlier_deliveries(subject: Subject) {
    let hour = yesterday(&subject).await;
    assert_eq!(adjust_at(&subject, "A", -1, hour(10)).await, 0);
    assert_eq!(adjust_at(&subject, "A", 5, hour(11)).await, 5);
    assert_eq!(
        count_at(&subject, "A", 7, hour(9)).await,
        Counted::Superseded
    );
    subject.rename("A", Some("B")).await.expect("renamed");
    assert_eq!(adjust_at(&subject, "B", 10, hour(8)).await, 5 + 9);
    assert_eq!(adjust_at(&subject, "B", 10, hour(7)).await, 5 + 9 + 10);
    // The stop is explained, so it no longer stands in the way of a count.
    count_at(&subject, "B", 7, hour(9)).await;
    assert_eq!(subject.counts("B").await, (7 - 1 + 5, 0));
}

pub(super) async fn reports_have_the_same_result_in_every_order(subject: Subject) {
    let hour = yesterday(&subject).await;
    for permutation in 0..24 {
        let sku = &format!("A-{permutation}");
        adjust_at(&subject, sku, 2, hour(1)).await;
        let mut reports = vec![(8, None), (9, Some(-2)), (10, Some(10)), (11, Some(-3))];
        let mut choices = permutation;
        for length in (1..=reports.len()).rev() {
            let (at, delta) = reports.remove(choices % length);
            choices /= length;
            if let Some(delta) = delta {
                adjust_at(&subject, sku, delta, hour(at)).await;
            } else {
                count_at(&subject, sku, 2, hour(at)).await;
            }
        }
        assert_eq!(subject.counts(sku).await, (7, 0), "{sku}");
    }
}

pub(super) async fn each_side_of_a_late_transfer_is_judged_by_its_own_location(subject: Subject) {
    subject.open(&["berlin"]).await;
    for (sku, counted, found) in [("A", "default", 0), ("B", "berlin", 3)] {
        subject.receive(sku, 3).await;
        let late = Transfer {
            occurred_at: Some(subject.moment().await),
            ..transfer(sku, "default", "berlin", 3)
        };
        subject.find(sku, Some(counted), found).await;
        subject
            .stock
            .transfer(late, None)
            .await
            .expect("transferred");
        assert_eq!(subject.levels(sku).await, "berlin 3/0");
    }
}

pub(super) async fn a_shipment_that_a_count_has_seen_needs_no_units(subject: Subject) {
    subject.receive("A", 3).await;
    subject.allow_backorders("A", 2).await;
    let order = subject.order(&[("A", 5)]).await;
    let occurred_at = Some(subject.moment().await);
    let all = Fulfill {
        occurred_at,
        ..Fulfill::default()
    };
    subject.find("A", None, 0).await;
    subject.fulfill(order, all.clone()).await.expect("shipped");
    assert_eq!(subject.counts("A").await, (0, 2));
    // Only the caller knows whether the backorders were in the parcel.
    assert!(is_short(&subject.fulfill(order, all).await));
    subject.receive("A", 1).await;
    let rest = Fulfill {
        occurred_at,
        ..parcel(&[("A", 2)])
    };
    assert_eq!(
        subject.fulfill(order, rest).await.expect("shipped").state,
        State::Fulfilled
    );
    assert_eq!(subject.counts("A").await, (1, 0));
}

pub(super) async fn a_report_from_the_future_changes_nothing_and_can_be_corrected(
    subject: Subject,
) {
    let before = subject.receive("A", 3).await;
    let now = subject.moment().await;
    let report = |at, body| Adjust {
        occurred_at: Some(at),
        key: key("delivery", body),
        ..adjust("A", 1)
    };
    let future = report(now.saturating_add(Duration::from_hours(1)), 1);
    assert_eq!(
        refusal(subject.stock.adjust(future, None).await),
        Refusal::FutureTime
    );
    assert_eq!(subject.row("A").await, before);
    assert_eq!(subject.adjust(report(now, 2)).await.on_hand, 4);
}

/// The count changes no version, so a strategy without locks would not notice it.
pub(super) async fn a_late_report_beside_the_count_that_has_seen_it_adds_nothing(subject: Subject) {
    subject.receive("A", 5).await;
    for _ in 0..20 {
        let at = subject.moment().await;
        let counts = [count("A", None, 5)];
        let (_, counted) = tokio::join!(
            adjust_at(&subject, "A", 1, at),
            subject.other.count(&counts, None, None)
        );
        counted.expect("counted");
        assert_eq!(subject.counts("A").await, (5, 0));
    }
}
