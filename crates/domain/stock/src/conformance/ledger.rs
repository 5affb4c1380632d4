use futures_util::future::join_all;

use super::{Subject, adjust, refusal};
use crate::model::{MAX_ON_HAND, Refusal};
use crate::{Adjust, Configure, Count, Counted, Invalid, StockError};

fn adjust_at(version: i64, sku: &str, delta: i64) -> Adjust {
    Adjust {
        if_version: Some(version),
        ..adjust(sku, delta)
    }
}

pub(super) async fn every_change_bumps_the_version(subject: Subject) {
    assert_eq!(subject.receive("A", 10).await.version, 1);
    let reserved = subject.hold(&[("A", 2)]).await;
    assert_eq!(subject.row("A").await.version, 2);
    subject.pay(reserved.id).await;
    assert_eq!(subject.row("A").await.version, 3);
    let reserved = subject.hold(&[("A", 2)]).await;
    subject.release(reserved.id).await;
    assert_eq!(subject.row("A").await.version, 5);
    let low = Configure {
        sku: "A".to_owned(),
        low_stock: Some(3),
        ..Configure::default()
    };
    let row = subject.stock.configure(low.clone(), None).await;
    let row = row.expect("set");
    assert_eq!((row.version, row.low_stock), (6, 3));
    let same = subject.other.configure(low, None).await.expect("set");
    assert_eq!(same.version, 6);
    let row = subject.adjust(adjust("A", -1)).await;
    assert_eq!((row.version, row.on_hand), (7, 9));
    assert_eq!(subject.row("A").await, row);
}

pub(super) async fn no_adjustment_is_lost_between_two_servers(subject: Subject) {
    subject.receive("A", 1).await;
    let calls = (0..24).map(|n| {
        let stock = subject.server(n);
        tokio::spawn(async move { stock.adjust(adjust("A", 1), None).await })
    });
    let rows = join_all(calls).await.into_iter();
    let versions = rows.map(|call| call.expect("a call").expect("received").version);
    let mut versions: Vec<i64> = versions.collect();
    versions.sort_unstable();
    assert_eq!(versions, (2..=25).collect::<Vec<_>>());
    assert_eq!(subject.counts("A").await, (25, 0));
}

pub(super) async fn a_version_detects_changes_that_restore_the_quantity(subject: Subject) {
    let seen = subject.receive("A", 10).await;
    subject.receive("A", 5).await;
    let current = subject.adjust(adjust("A", -5)).await;
    assert_eq!(current.on_hand, seen.on_hand);
    let stale = adjust_at(seen.version, "A", 1);
    let stale = refusal(subject.other.adjust(stale, None).await);
    let version = current.version;
    assert_eq!(stale, Refusal::VersionConflict { current });
    let row = subject.adjust(adjust_at(version, "A", 1)).await;
    assert_eq!(row.on_hand, 11);
}

pub(super) async fn stock_stays_within_its_bounds(subject: Subject) {
    subject.receive("A", 10).await;
    subject.hold(&[("A", 8)]).await;
    let current = subject.row("A").await;
    for delta in [MAX_ON_HAND - 9, MAX_ON_HAND] {
        let refused = refusal(subject.stock.adjust(adjust("A", delta), None).await);
        let current = current.clone();
        assert_eq!(
            refused,
            Refusal::OutOfBounds {
                current,
                location: "default".to_owned()
            }
        );
    }
    for delta in [0, i64::MIN, i64::MAX] {
        let invalid = subject.stock.adjust(adjust("A", delta), None).await;
        let is_invalid = matches!(invalid, Err(StockError::Invalid(Invalid::Delta)));
        assert!(is_invalid, "{invalid:?}");
    }
    assert_eq!(subject.row("A").await, current);
    let emptied = subject.adjust(adjust("A", -MAX_ON_HAND)).await;
    assert_eq!((emptied.on_hand, emptied.shortage()), (0, 8));
}

pub(super) async fn a_new_sku_is_created_once(subject: Subject) {
    for round in 0..4 {
        let sku = format!("NEW-{round}");
        let calls = (0..6).map(|n| {
            let stock = subject.server(n);
            let first = adjust_at(0, &sku, 7);
            tokio::spawn(async move { stock.adjust(first, None).await })
        });
        let responses = join_all(calls).await.into_iter();
        let responses = responses.map(|call| call.expect("a call"));
        let (first, others): (Vec<_>, Vec<_>) = responses.partition(Result::is_ok);
        assert_eq!((first.len(), others.len()), (1, 5), "{others:?}");
        for other in others {
            assert!(matches!(refusal(other), Refusal::VersionConflict { .. }));
        }
        assert_eq!(subject.counts(&sku).await, (7, 0));
    }
}

pub(super) async fn each_count_has_its_own_result(subject: Subject) {
    subject.receive("A", 5).await;
    subject.hold(&[("A", 3)]).await;
    let counts = [
        ("A", 9, Some(4)),
        ("A", 3, Some(5)),
        ("A", 3, None),
        ("A", MAX_ON_HAND + 1, None),
        ("B", 7, Some(0)),
    ];
    let counts = counts.map(|(sku, on_hand, expected)| Count {
        sku: sku.to_owned(),
        on_hand,
        expected,
        ..Count::default()
    });
    let before = subject.row("A").await;
    let mut tx = subject.store.begin().await.expect("begun");
    subject
        .stock
        .count(&counts, None, Some(&mut tx))
        .await
        .expect("counted");
    tx.rollback().await.expect("rolled back");
    let results = subject.stock.count(&counts, Some("count"), None).await;
    let after = subject.row("A").await;
    assert_eq!((after.on_hand, after.version), (3, before.version + 1));
    let expected = [
        Counted::Conflict(before),
        Counted::Changed(after.clone()),
        Counted::Unchanged(after.clone()),
        Counted::Invalid(Invalid::Count),
        Counted::Changed(subject.row("B").await),
    ];
    assert_eq!(results.expect("counted"), expected);
}
