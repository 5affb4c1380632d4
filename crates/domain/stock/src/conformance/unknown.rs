use std::sync::atomic::AtomicU32;

use stanchion_store::StoreError;

use super::{Fault, Faulty, Subject, adjust, config, key, over, parcel, reserve, reserve_with};
use crate::{Adjust, Configure, Stock, StockConfig, StockError};

/// Makes each kind of change once, each behind a new fault. The resulting figures show whether each
/// happened once.
async fn every_change_once(subject: &Subject, fault: fn(AtomicU32) -> Fault) {
    // The same subject with a new fault in front of its first server.
    let faulty = || {
        let backend = Faulty::new(subject.stock.backend(), fault(AtomicU32::new(1)));
        let stock = over(backend, subject.stock.config().clone());
        Subject {
            stock,
            ..subject.clone()
        }
    };
    assert_eq!(faulty().receive("A", 20).await.on_hand, 20);
    faulty().receive("B", 20).await;
    let low = Configure {
        sku: "A".to_owned(),
        low_stock: Some(1),
        ..Configure::default()
    };
    let set = faulty().stock.configure(low, None).await;
    set.expect("set");
    let one = faulty().hold(&[("A", 2)]).await;
    let request = reserve_with(key("order", 1), &[("A", 3)]);
    let keyed = faulty().reserve(request.clone()).await;
    let again = subject.other.reserve(request, None).await;
    assert_eq!(again.expect("the first result"), keyed);
    let many = faulty().hold(&[("A", 4), ("B", 5)]).await;
    assert_eq!(subject.counts("A").await, (20, 9));
    assert_eq!(subject.counts("B").await, (20, 5));
    faulty().ship(one.id).await;
    faulty().pay(many.id).await;
    let half = parcel(&[("A", 2)]);
    faulty().fulfill(many.id, half).await.expect("shipped");
    let returned = faulty()
        .take_back(one.id, &[("A", 1)], Some("default"))
        .await;
    returned.expect("returned");
    faulty().release(keyed.id).await;
    assert_eq!(subject.counts("A").await, (17, 2));
    assert_eq!(subject.row("B").await.confirmed, 5);
    assert_eq!(subject.row("A").await.version, 11);
    subject.receive("~FREE", 1).await;
    let free = faulty().hold(&[("FREE", 1)]).await.id;
    assert_eq!(faulty().amend(free, &[("A", 1)]).await.version, 2);
}

pub(super) async fn an_unknown_commit_is_looked_up_and_not_repeated(subject: Subject) {
    every_change_once(&subject, Fault::LosesResponses).await;
}

pub(super) async fn a_commit_that_did_not_happen_is_repeated(subject: Subject) {
    every_change_once(&subject, Fault::LosesRequests).await;
}

/// The stock behind a fault, with one attempt for each call.
fn once(subject: &Subject, fault: Fault) -> Stock {
    let single = StockConfig {
        attempts: 1,
        ..config(subject.stock.config().strategy)
    };
    over(Faulty::new(subject.stock.backend(), fault), single)
}

fn assert_unknown<T: std::fmt::Debug>(response: &Result<T, StockError>) {
    let is_unknown = matches!(
        response,
        Err(StockError::Store(StoreError::CommitUnknown(_)))
    );
    assert!(is_unknown, "{response:?}");
}

pub(super) async fn the_last_attempt_reports_an_unknown_commit(subject: Subject) {
    subject.receive("A", 5).await;
    let stock = once(&subject, Fault::LosesResponses(AtomicU32::new(9)));
    let request = reserve_with(key("order", 1), &[("A", 2)]);
    assert_unknown(&stock.reserve(request.clone(), None).await);
    // The commit happened, and a retry with the same key finds it.
    assert_eq!(subject.counts("A").await, (5, 2));
    subject.reserve(request).await;
    assert_eq!(subject.counts("A").await, (5, 2));
}

pub(super) async fn a_single_attempt_finds_the_outcome_of_a_known_key(subject: Subject) {
    subject.receive("A", 5).await;
    let stock = once(&subject, Fault::LosesResponses(AtomicU32::new(0)));
    let request = reserve_with(key("order", 1), &[("A", 4)]);
    let receipt = Adjust {
        key: key("receipt", 1),
        ..adjust("A", 2)
    };
    let made = stock.reserve(request.clone(), None).await;
    let row = stock.adjust(receipt.clone(), None).await;
    let same = stock.reserve(request, None).await;
    assert_eq!(same.expect("the first result"), made.expect("reserved"));
    let same = stock.adjust(receipt, None).await;
    assert_eq!(same.expect("the first result"), row.expect("received"));
    assert_eq!(subject.counts("A").await, (7, 4));
}

pub(super) async fn contention_is_not_reported_if_the_effect_exists(subject: Subject) {
    subject.receive("A", 9).await;
    let stock = once(&subject, Fault::ConflictsAfterCommit);
    let keyed = reserve_with(key("order", 1), &[("A", 2)]);
    for request in [keyed, reserve(&[("A", 3)])] {
        assert_unknown(&stock.reserve(request, None).await);
    }
    assert_unknown(&stock.adjust(adjust("A", 1), None).await);
    assert_eq!(subject.counts("A").await, (10, 5));
}
