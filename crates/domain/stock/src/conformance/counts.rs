use std::time::Duration;

use stanchion_kernel::Timestamp;

use super::{Subject, adjust, count, parcel, transfer};
use crate::{Count, Counted, MAX_COUNT_AGE, Refusal};

async fn report(subject: &Subject, sku: &str, on_hand: i64, at: Timestamp) -> Counted {
    subject
        .count(Count {
            counted_at: Some(at),
            ..count(sku, Some("default"), on_hand)
        })
        .await
}

/// Other systems have put unshipped orders back on sale with each synchronization.
pub(super) async fn a_count_includes_the_units_of_unshipped_orders(subject: Subject) {
    subject.receive("A", 5).await;
    let order = subject.order(&[("A", 5)]).await;
    assert!(matches!(
        subject.count(count("A", None, 5)).await,
        Counted::Unchanged(_)
    ));
    assert!(subject.is_sold_out("A").await);
    subject.ship(order).await;
    assert_eq!(subject.counts("A").await, (0, 0));
}

pub(super) async fn a_late_count_gets_the_movements_since_then_at_its_location(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 20).await;
    let earlier = subject.moment().await;
    let counted_at = subject.moment().await;
    let sold = subject.sell(&[("A", 5)]).await;
    subject
        .take_back(sold, &[("A", 1)], Some("default"))
        .await
        .expect("returned");
    subject.receive("A", 30).await;
    subject.adjust(adjust("A", -2)).await;
    subject
        .stock
        .transfer(transfer("A", "default", "berlin", 3), None)
        .await
        .expect("transferred");
    subject.receive_at("A", "berlin", 100).await;
    subject.order(&[("A", 4)]).await;
    // The correction of the first report is no movement of units, so the second one ignores it.
    for (at, on_hand) in [(earlier, 15), (counted_at, 12)] {
        report(&subject, "A", on_hand, at).await;
        assert_eq!(
            subject.row("A").await.on_hand_at("default"),
            on_hand - 5 + 1 + 30 - 2 - 3
        );
    }
    let before_loss = subject.moment().await;
    subject.adjust(adjust("A", -9)).await;
    report(&subject, "A", 1, before_loss).await;
    assert_eq!(subject.row("A").await.on_hand_at("default"), 0);
}

pub(super) async fn a_count_that_is_not_newer_than_the_last_one_is_superseded(subject: Subject) {
    subject.receive("A", 12).await;
    let older = subject.moment().await;
    let counted_at = subject.moment().await;
    assert!(matches!(
        report(&subject, "A", 12, counted_at).await,
        Counted::Unchanged(_)
    ));
    subject.sell(&[("A", 5)]).await;
    for at in [counted_at, older] {
        assert_eq!(report(&subject, "A", 20, at).await, Counted::Superseded);
    }
    assert_eq!(subject.counts("A").await, (7, 0));
    let before_arrival = subject.moment().await;
    subject.find("A", None, -3).await;
    assert_eq!(
        report(&subject, "A", 20, before_arrival).await,
        Counted::Superseded
    );
    assert_eq!(subject.counts("A").await, (0, 0));

    // The same holds within one call, and for a SKU without a row.
    let counts = [(0, counted_at), (9, older)].map(|(on_hand, at)| Count {
        counted_at: Some(at),
        ..count("B", None, on_hand)
    });
    let results = subject
        .stock
        .count(&counts, None, None)
        .await
        .expect("counted");
    assert_eq!(results[1], Counted::Superseded);
    assert_eq!(report(&subject, "B", 9, older).await, Counted::Superseded);
}

pub(super) async fn a_count_from_the_future_or_the_distant_past_is_refused(subject: Subject) {
    let before = subject.receive("A", 3).await;
    let now = subject.moment().await;
    for at in [
        now.saturating_add(Duration::from_hours(1)),
        now.saturating_sub(MAX_COUNT_AGE),
    ] {
        assert_eq!(
            report(&subject, "A", 9, at).await,
            Counted::Refused(Refusal::CountTime)
        );
    }
    assert_eq!(subject.row("A").await, before);
    assert!(matches!(
        report(&subject, "A", 9, now).await,
        Counted::Changed(_)
    ));
}

pub(super) async fn a_late_count_follows_its_product_through_renames(subject: Subject) {
    subject.receive("A", 20).await;
    let older = subject.moment().await;
    subject.find("A", None, 19).await;
    let counted_at = subject.moment().await;
    for (from, to) in [("A", "B"), ("B", "C")] {
        subject.sell(&[(from, 2)]).await;
        subject.rename(from, Some(to)).await.expect("renamed");
    }
    // Another product takes the first SKU, and must not get the units that were counted for the
    // first one.
    let taken_at = subject.moment().await;
    subject.receive("A", 50).await;
    assert_eq!(
        report(&subject, "A", 12, counted_at).await,
        Counted::Superseded
    );
    report(&subject, "A", 1, taken_at).await;
    assert_eq!(subject.counts("A").await, (51, 0));
    assert_eq!(report(&subject, "C", 99, older).await, Counted::Superseded);
    report(&subject, "C", 12, counted_at).await;
    assert_eq!(subject.counts("C").await, (8, 0));
}

pub(super) async fn losing_or_shipping_more_than_there_is_ranks_as_a_count_of_zero(
    subject: Subject,
) {
    subject.receive("LOST", 2).await;
    subject.receive("SHIPPED", 2).await;
    let order = subject.order(&[("SHIPPED", 2)]).await;
    // The count has missed a unit that was packed already.
    subject.find("SHIPPED", None, 1).await;
    let counted_at = subject.moment().await;
    subject.adjust(adjust("LOST", -5)).await;
    subject
        .fulfill(order, parcel(&[("SHIPPED", 2)]))
        .await
        .expect("shipped");
    for sku in ["LOST", "SHIPPED"] {
        assert_eq!(
            report(&subject, sku, 5, counted_at).await,
            Counted::Superseded
        );
        assert_eq!(subject.counts(sku).await, (0, 0));
    }
}
