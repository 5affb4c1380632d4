use std::time::Duration;

use stanchion_store::feed::{Change, Kind, Start, Tail};

use super::{Subject, reserve, reserve_for};
use crate::{Configure, RESERVATION_TOPIC, TOPIC};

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
