use std::time::Duration;

use stanchion_store::feed::{Change, Kind, Start, Tail};

use super::corrections::unfulfill;
use super::{Subject, count, key, move_to, parcel, refusal, reserve, reserve_for};
use crate::{Configure, Count, Fulfill, ORDER_TOPIC, RESERVATION_TOPIC, Release, TOPIC};

/// The announced changes of a topic.
pub(super) async fn changes(tail: &mut Tail, topic: &str) -> Vec<Change> {
    let mut changes = Vec::new();
    for _ in 0..5 {
        let polled = tail.poll().await.expect("polled");
        let polled = polled.entries.into_iter().map(|entry| entry.change);
        changes.extend(polled.filter(|change| change.topic == topic));
    }
    changes
}

/// The announced versions and kinds of a SKU.
async fn announced(tail: &mut Tail, sku: &str) -> Vec<(i64, Kind)> {
    let changes = changes(tail, TOPIC).await.into_iter();
    let of_sku = changes.filter(|change| change.key == sku);
    of_sku.map(|change| (change.version, change.kind)).collect()
}

pub(super) async fn tail(subject: &Subject) -> Tail {
    let tail = subject.store.tail("conformance", Start::Now).await;
    tail.expect("a tail")
}

pub(super) async fn adjustments_and_levels_are_announced_once(subject: Subject) {
    let mut tail = tail(&subject).await;
    subject.receive("A", 10).await;
    let low = Configure {
        sku: "A".to_owned(),
        low_stock: Some(4),
        ..Configure::default()
    };
    subject.stock.configure(low, None).await.expect("set");
    assert_eq!(announced(&mut tail, "A").await, [(1, Kind::Created)]);
    // Available units: 10, 8 and 5 are enough, 4 and 3 are low, 0 is sold out.
    subject.hold(&[("A", 2)]).await;
    subject.hold(&[("A", 3)]).await;
    assert_eq!(announced(&mut tail, "A").await, []);
    let fourth = subject.hold(&[("A", 1)]).await;
    subject.hold(&[("A", 1)]).await;
    assert_eq!(announced(&mut tail, "A").await, [(5, Kind::Updated)]);
    let last = subject.hold(&[("A", 3)]).await;
    assert_eq!(announced(&mut tail, "A").await, [(7, Kind::Updated)]);
    // Released units: 3 and 4 are low. A receipt is always announced.
    subject.release(last.id).await;
    subject.release(fourth.id).await;
    assert_eq!(announced(&mut tail, "A").await, [(8, Kind::Updated)]);
    subject.receive("A", 5).await;
    assert_eq!(announced(&mut tail, "A").await, [(10, Kind::Updated)]);
}

pub(super) async fn a_level_is_announced_in_the_transaction_that_reaches_it(subject: Subject) {
    subject.receive("A", 2).await;
    let mut tail = tail(&subject).await;
    let stock = &subject.stock;
    let all = reserve(&[("A", 2)]);
    let mut tx = subject.store.begin().await.expect("begun");
    let reserved = stock.reserve(all.clone(), Some(&mut tx)).await;
    reserved.expect("reserved");
    tx.rollback().await.expect("rolled back");
    assert_eq!(announced(&mut tail, "A").await, []);
    let mut tx = subject.store.begin().await.expect("begun");
    let reserved = stock.reserve(all, Some(&mut tx)).await;
    reserved.expect("reserved");
    tx.commit().await.expect("committed");
    assert_eq!(announced(&mut tail, "A").await, [(2, Kind::Updated)]);
}

pub(super) async fn only_expired_reservations_are_announced(subject: Subject) {
    subject.receive("A", 10).await;
    let mut tail = tail(&subject).await;
    let released = subject.hold(&[("A", 1)]).await;
    subject.release(released.id).await;
    let short = reserve_for(&[("A", 1)], Duration::from_micros(1));
    let expired = subject.reserve(short).await;
    subject.passes(expired.expires_at).await;
    assert_eq!(subject.stock.expire_due(4).await.expect("ended"), 1);
    let announced = changes(&mut tail, RESERVATION_TOPIC).await;
    let expected = Change {
        topic: RESERVATION_TOPIC.into(),
        key: expired.id.to_string(),
        version: 2,
        kind: Kind::Updated,
        state: None,
    };
    assert_eq!(announced, [expected]);
}

/// The announced steps of orders, each with its version.
async fn order_steps(tail: &mut Tail) -> Vec<String> {
    let changes = changes(tail, ORDER_TOPIC).await.into_iter();
    changes
        .map(|change| format!("{} {}", change.state.expect("a step"), change.version))
        .collect()
}

pub(super) async fn each_step_of_an_order_is_announced_once(subject: Subject) {
    subject.receive("A", 10).await;
    let mut tail = tail(&subject).await;
    let id = subject.order(&[("A", 6)]).await;
    subject.pay(id).await;
    subject.amend(id, &[("A", 5)]).await;
    // This changes only the version.
    subject.amend(id, &[("A", 5)]).await;
    for name in ["first", "first", "second"] {
        let shipment = Fulfill {
            key: key(name, 1),
            ..parcel(&[("A", 2)])
        };
        subject.fulfill(id, shipment).await.expect("shipped");
    }
    refusal(subject.fulfill(id, parcel(&[("A", 2)])).await);
    let corrected = unfulfill(&subject, id, &[("A", 1)]).await;
    corrected.expect("taken back");
    let moved = subject.stock.amend(id, move_to(&["default"]), None).await;
    moved.expect("moved");
    let returned = subject.take_back(id, &[("A", 1)], None).await;
    returned.expect("returned");
    let mut tx = subject.store.begin().await.expect("begun");
    let released = subject.stock.release(id, Release::default(), Some(&mut tx));
    released.await.expect("released");
    tx.rollback().await.expect("rolled back");
    subject.release(id).await;
    subject.release(id).await;
    let expected = [
        "confirmed 2",
        "canceled 3",
        "fulfilled 5",
        "fulfilled 6",
        "updated 7",
        "updated 8",
        "returned 9",
        "canceled 10",
    ];
    assert_eq!(order_steps(&mut tail).await, expected);
    subject.sell(&[("A", 1)]).await;
    assert_eq!(order_steps(&mut tail).await, ["confirmed 2", "fulfilled 2"]);
}

pub(super) async fn carts_and_imports_are_not_announced_as_orders(subject: Subject) {
    subject.receive("A", 10).await;
    let mut tail = tail(&subject).await;
    let cart = subject.hold(&[("A", 2)]).await.id;
    subject.amend(cart, &[("A", 1)]).await;
    subject.release(cart).await;
    subject.abandon(&[("A", 1)]).await;
    assert_eq!(subject.stock.expire_due(4).await.expect("ended"), 1);
    for unshipped in [3, 1, 0] {
        let import = Count {
            unshipped: Some(unshipped),
            ..count("A", Some("default"), 10)
        };
        subject.count(import).await;
    }
    assert_eq!(changes(&mut tail, ORDER_TOPIC).await, []);
}
