use stanchion_kernel::Timestamp;

use super::feed::{changes, tail};
use super::{Subject, adjust, count, key, parcel, transfer};
use crate::{Adjust, Configure, Fulfill, SHORTAGE_TOPIC, Unfulfill};

async fn allot(subject: &Subject, sku: &str, units: i64) {
    let configure = Configure {
        sku: sku.to_owned(),
        backorder_limit: Some(units),
        preorder: Some(true),
        ..Configure::default()
    };
    subject.stock.configure(configure, None).await.expect("set");
}

/// Books a late delivery of `A`, and returns the units on hand and the allotment afterwards.
async fn deliver_at(subject: &Subject, units: i64, at: Timestamp) -> (i64, i64) {
    let delivery = Adjust {
        occurred_at: Some(at),
        ..adjust("A", units)
    };
    let row = subject.adjust(delivery).await;
    assert_eq!(row, subject.row("A").await);
    (row.on_hand, row.backorder_limit)
}

pub(super) async fn the_delivery_of_preordered_units_puts_no_more_on_sale(subject: Subject) {
    allot(&subject, "A", 20).await;
    let order = subject.order(&[("A", 19)]).await;
    let cart = subject.hold(&[("A", 1)]).await.id;
    let mut tail = tail(&subject).await;
    let delivery = Adjust {
        key: key("delivery", 1),
        ..adjust("A", 12)
    };
    for _ in 0..2 {
        let reported = subject.adjust(delivery.clone()).await;
        assert_eq!(reported.backorder_limit, 8);
        assert_eq!(reported, subject.row("A").await);
    }
    assert!(subject.is_sold_out("A").await);
    let row = subject.receive("A", 9).await;
    assert_eq!((row.backorder_limit, row.offerable()), (0, 1));
    subject.ship(order).await;
    subject.ship(cart).await;
    assert_eq!(subject.counts("A").await, (1, 0));
    assert_eq!(changes(&mut tail, SHORTAGE_TOPIC).await, []);
}

pub(super) async fn only_a_rise_of_the_sellable_total_lowers_an_allotment(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.set_sellable("dock", false).await.expect("stored");
    allot(&subject, "A", 20).await;
    subject.receive_at("A", "dock", 5).await;
    assert_eq!(subject.row("A").await.backorder_limit, 20);
    for (from, to) in [("dock", "default"), ("default", "berlin")] {
        subject
            .stock
            .transfer(transfer("A", from, to, 5), None)
            .await
            .expect("moved");
        assert_eq!(subject.row("A").await.backorder_limit, 15);
    }
    subject.find("A", Some("berlin"), 7).await;
    subject.receive_at("A", "berlin", -1).await;
    let order = subject.sell(&[("A", 2)]).await;
    assert_eq!(subject.row("A").await.backorder_limit, 13);
    subject
        .take_back(order, &[("A", 1)], Some("default"))
        .await
        .expect("returned");
    let mistaken = subject.sell(&[("A", 1)]).await;
    subject
        .stock
        .unfulfill(mistaken, Unfulfill::default(), None)
        .await
        .expect("taken back");
    subject.rename("A", Some("B")).await.expect("renamed");
    assert_eq!(subject.row("B").await.backorder_limit, 12);
    assert_eq!(subject.receive("B", 1).await.backorder_limit, 11);
    assert!(!subject.row("A").await.preorder);
}

pub(super) async fn a_late_delivery_lowers_an_allotment_by_its_units_once(subject: Subject) {
    allot(&subject, "A", 20).await;
    subject.order(&[("A", 20)]).await;
    // Two deliveries of 5 arrive, and 4 units are gone before the count.
    let morning = subject.moment().await;
    subject.find("A", None, 6).await;
    assert_eq!(deliver_at(&subject, 5, morning).await, (6, 14));
    assert_eq!(deliver_at(&subject, 5, morning).await, (6, 10));
    // A write-off overtakes the third one, and stops at 0.
    let noon = subject.moment().await;
    subject.receive("A", -7).await;
    assert_eq!(deliver_at(&subject, 5, noon).await, (4, 5));
}

pub(super) async fn a_late_shipment_reveals_only_the_delivery_that_a_count_has_hidden(
    subject: Subject,
) {
    allot(&subject, "A", 20).await;
    let order = subject.order(&[("A", 20)]).await;
    subject.receive("A", 10).await;
    // Four units leave before each count. Only the second time, as many have arrived.
    for allotment in [10, 6] {
        let morning = subject.moment().await;
        subject.count(count("A", None, 6)).await;
        let shipment = Fulfill {
            occurred_at: Some(morning),
            ..parcel(&[("A", 4)])
        };
        subject.fulfill(order, shipment).await.expect("shipped");
        let row = subject.row("A").await;
        assert_eq!(
            (row.backorder_limit, row.offerable(), row.shortage()),
            (allotment, 0, 0)
        );
    }
    assert_eq!(deliver_at(&subject, 4, Timestamp::default()).await, (6, 6));
}

pub(super) async fn a_count_under_an_earlier_allotment_does_not_spare_the_next_one(
    subject: Subject,
) {
    allot(&subject, "A", 5).await;
    subject.find("A", None, 5).await;
    allot(&subject, "A", 20).await;
    // Three units arrive, and two are gone before the count.
    let morning = subject.moment().await;
    subject.find("A", None, 6).await;
    assert_eq!(deliver_at(&subject, 3, morning).await, (6, 17));
}

pub(super) async fn a_delivery_does_not_announce_a_short_allotment_again(subject: Subject) {
    allot(&subject, "A", 20).await;
    subject.order(&[("A", 20)]).await;
    allot(&subject, "A", 15).await;
    let mut tail = tail(&subject).await;
    assert_eq!(subject.receive("A", 10).await.shortage(), 5);
    assert_eq!(subject.receive("A", 10).await.shortage(), 0);
    assert_eq!(changes(&mut tail, SHORTAGE_TOPIC).await, []);
}
