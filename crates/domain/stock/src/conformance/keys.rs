use std::time::Duration;

use futures_util::future::join_all;

use super::{Subject, adjust, config, key, over, parcel, refusal, reserve_with};
use crate::model::Refusal;
use crate::{Adjust, Fulfill, StockConfig};

pub(super) async fn a_retried_key_gets_the_first_result_and_changes_nothing(subject: Subject) {
    let receipt = Adjust {
        key: key("receipt", 1),
        ..adjust("A", 10)
    };
    let row = subject.adjust(receipt.clone()).await;
    let request = reserve_with(key("order", 1), &[("A", 4)]);
    let reserved = subject.reserve(request.clone()).await;
    let sale = || Fulfill {
        key: key("sale", 1),
        ..parcel(&[("A", 2)])
    };
    let sold = subject.stock.fulfill(reserved.id, sale(), None).await;
    let sold = sold.expect("shipped");
    for stock in [&subject.other, &subject.stock] {
        let again = stock.adjust(receipt.clone(), None).await;
        assert_eq!(again.expect("the first result"), row);
        let again = stock.reserve(request.clone(), None).await;
        assert_eq!(again.expect("the first result"), reserved);
        let again = stock.fulfill(reserved.id, sale(), None).await;
        assert_eq!(again.expect("the first result"), sold);
    }
    assert_eq!(subject.counts("A").await, (8, 2));
}

pub(super) async fn a_key_with_another_request_is_refused(subject: Subject) {
    subject.receive("A", 10).await;
    let request = |units, body| reserve_with(key("order", body), &[("A", units)]);
    subject.reserve(request(1, 1)).await;
    let other = subject.stock.reserve(request(2, 2), None).await;
    assert_eq!(refusal(other), Refusal::KeyReused);
    assert_eq!(subject.counts("A").await, (10, 1));
    // Each caller has keys of its own.
    let mut theirs = request(3, 3);
    theirs.key.as_mut().expect("a key").caller = "warehouse".to_owned();
    subject.reserve(theirs).await;
}

pub(super) async fn concurrent_calls_with_one_key_have_one_effect(subject: Subject) {
    subject.receive("A", 100).await;
    subject.receive("B", 100).await;
    for round in 0..4 {
        let calls = (0..8).map(|n| {
            let stock = subject.server(n);
            let request = reserve_with(key(&format!("order {round}"), 1), &[("A", 1), ("B", 2)]);
            tokio::spawn(async move { stock.reserve(request, None).await })
        });
        let responses = join_all(calls).await.into_iter();
        let mut reserved = responses.map(|call| call.expect("a call").expect("reserved"));
        let first = reserved.next().expect("a result");
        assert!(reserved.all(|other| other == first));
    }
    assert_eq!(subject.counts("A").await, (100, 4));
    assert_eq!(subject.counts("B").await, (100, 8));
}

pub(super) async fn a_refusal_is_stored_with_its_key(subject: Subject) {
    subject.receive("A", 1).await;
    let request = |name| reserve_with(key(name, 1), &[("A", 2)]);
    let refused = refusal(subject.stock.reserve(request("order"), None).await);
    subject.receive("A", 10).await;
    let again = refusal(subject.other.reserve(request("order"), None).await);
    assert_eq!(again, refused);
    subject.reserve(request("another order")).await;
}

pub(super) async fn a_failed_precondition_is_not_stored_with_its_key(subject: Subject) {
    let seen = subject.receive("A", 10).await.version;
    let receipt = |version, body| Adjust {
        if_version: Some(version),
        key: key("receipt", body),
        ..adjust("A", 5)
    };
    let stale = refusal(subject.stock.adjust(receipt(seen - 1, 1), None).await);
    assert!(matches!(stale, Refusal::VersionConflict { .. }));
    let row = subject.adjust(receipt(seen, 2)).await;
    let again = subject.other.adjust(receipt(seen, 2), None).await;
    assert_eq!(again.expect("the first result"), row);

    let cart = subject.hold(&[("A", 4)]).await;
    let shipment = |version, body| Fulfill {
        if_version: Some(version),
        key: key("shipment", body),
        ..parcel(&[("A", 1)])
    };
    let stale = subject.stock.fulfill(cart.id, shipment(0, 1), None).await;
    assert!(matches!(refusal(stale), Refusal::ReservationChanged { .. }));
    for stock in [&subject.stock, &subject.other] {
        let shipped = stock.fulfill(cart.id, shipment(cart.version, 2), None);
        shipped.await.expect("shipped");
    }
    assert_eq!(subject.counts("A").await, (14, 3));
}

pub(super) async fn an_expired_key_can_be_used_again(subject: Subject) {
    subject.receive("A", 10).await;
    let keep = Duration::from_micros(1);
    let short = StockConfig {
        keep_outcomes: keep,
        ..config(subject.stock.config().strategy)
    };
    let stock = over(subject.stock.backend(), short);
    let request = |body| reserve_with(key("order", body), &[("A", 1)]);
    let first = stock.reserve(request(1), None).await.expect("reserved");
    subject.passes(first.created_at.saturating_add(keep)).await;
    let second = stock.reserve(request(2), None).await.expect("reserved");
    assert_ne!(first.id, second.id);
    assert_eq!(subject.counts("A").await, (10, 2));
    subject.passes(second.created_at.saturating_add(keep)).await;
    assert_eq!(stock.prune_requests().await.expect("pruned"), 1);
}
