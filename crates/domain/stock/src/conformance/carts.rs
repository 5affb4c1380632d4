use std::time::Duration;

use futures_util::future::join_all;

use super::{Subject, amend, is_short, key, paid, parcel, refusal, reserve_for, reserve_with};
use crate::{
    Amend, Confirm, Fulfill, Refusal, Release, ReservationFilter, State, Stock, StockError,
};

pub(super) async fn a_line_follows_its_record_when_the_switch_changes(subject: Subject) {
    subject.receive("A", 5).await;
    let [counted, grown] = [
        subject.hold(&[("A", 2)]).await.id,
        subject.hold(&[("A", 1)]).await.id,
    ];
    subject.receive("~A", 1).await;
    subject.receive("~ROWLESS", 1).await;
    let free = subject.hold(&[("A", 1)]).await.id;
    let both = subject.hold(&[("A", 70), ("ROWLESS", 9)]).await.id;
    let brief = reserve_for(&[("ROWLESS", 1)], Duration::from_micros(1));
    subject
        .passes(subject.reserve(brief).await.expires_at)
        .await;
    assert_eq!(subject.stock.expire_due(9).await.expect("ended"), 1);
    assert!(subject.amend(counted, &[("A", 1)]).await.lines[0].counted);
    assert!(!subject.amend(grown, &[("A", 50)]).await.lines[0].counted);
    assert_eq!(subject.counts("A").await, (5, 1));
    subject.ship(counted).await;
    subject.receive("~A", -1).await;
    assert!(is_short(
        &subject.stock.amend(free, amend(&[("A", 5)]), None).await
    ));
    subject.amend(free, &[("A", 4)]).await;
    subject.release(grown).await;
    // Only the payment needs the units of a line that was not counted.
    let pay = || subject.confirm(both, paid(&[("A", 60), ("ROWLESS", 9)]));
    assert!(is_short(&pay().await));
    assert_eq!(subject.counts("A").await, (4, 4));
    subject.receive("A", 60).await;
    assert!(pay().await.expect("sold").lines[0].counted);
    assert_eq!(subject.counts("A").await, (64, 64));
    assert_eq!(subject.stock.row("ROWLESS").await.expect("a result"), None);
}

pub(super) async fn orders_get_their_units_when_counting_starts(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("~A", 1).await;
    subject.receive("~B", 1).await;
    subject
        .bundle("KIT", &[("A", 2), ("B", 1)])
        .await
        .expect("a bundle");
    let kit = subject.order(&[("KIT", 1)]).await;
    let canceled = subject.order(&[("A", 1)]).await;
    let begun = subject.order(&[("A", 3)]).await;
    subject
        .fulfill(begun, parcel(&[("A", 1)]))
        .await
        .expect("shipped");
    subject.sell(&[("A", 7)]).await;

    subject.receive("~A", -1).await;
    let skus = ["A".to_owned()];
    for _ in 0..2 {
        let mut tx = subject.store.begin().await.expect("a transaction");
        subject
            .stock
            .start_counting(&skus, &mut tx)
            .await
            .expect("counted");
        tx.commit().await.expect("committed");
        assert_eq!(subject.counts("A").await, (0, 5));
    }
    assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
    let with_sku = ReservationFilter {
        sku: Some("A".to_owned()),
        ..ReservationFilter::default()
    };
    assert_eq!(subject.list(with_sku).await, [begun, canceled, kit]);

    subject.find("A", Some("berlin"), 5).await;
    assert!(subject.is_sold_out("A").await);
    subject.release(canceled).await;
    for order in [kit, begun] {
        assert_eq!(subject.ship(order).await.state, State::Fulfilled);
    }
    assert_eq!(subject.counts("A").await, (1, 0));
    assert_eq!(subject.counts("B").await, (0, 0));
}

pub(super) async fn backorders_ship_without_stock_when_counting_stops(subject: Subject) {
    subject.receive("A", 2).await;
    let allocated = subject.order(&[("A", 1)]).await;
    subject.receive("~A", 1).await;
    let waiting = subject.order(&[("A", 4)]).await;
    subject.receive("~A", -1).await;
    let mut tx = subject.store.begin().await.expect("a transaction");
    subject
        .stock
        .start_counting(&["A".to_owned()], &mut tx)
        .await
        .expect("counted");
    tx.commit().await.expect("committed");
    let ship_two = || subject.fulfill(waiting, parcel(&[("A", 2)]));
    assert!(is_short(&ship_two().await));

    subject.receive("~A", 1).await;
    ship_two().await.expect("shipped");
    // The parcel took the free unit, but not that of the other order.
    assert_eq!(subject.counts("A").await, (1, 3));
    for order in [waiting, allocated] {
        assert_eq!(subject.ship(order).await.state, State::Fulfilled);
    }
    assert_eq!(subject.counts("A").await, (0, 0));
    assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
}

pub(super) async fn an_amendment_moves_only_the_difference_or_nothing(subject: Subject) {
    let stock = &subject.stock;
    subject.receive("A", 3).await;
    subject.receive("B", 3).await;
    let mut request = reserve_with(key("cart", 1), &[("A", 2)]);
    request.reference = Some("cart-7".to_owned());
    let first = subject.reserve(request.clone()).await;
    let refused = refusal(
        stock
            .amend(first.id, amend(&[("A", 4), ("B", 1)]), None)
            .await,
    );
    assert_eq!(
        refused.to_string(),
        "not enough units: A: 4 requested, 3 available"
    );
    assert_eq!(subject.reservation(first.id).await.as_ref(), Some(&first));
    let key = key("more", 1);
    let ttl = Some(stock.config().longest_ttl);
    let more = Amend {
        key,
        ttl,
        ..amend(&[("A", 3)])
    };
    let second = stock
        .amend(first.id, more.clone(), None)
        .await
        .expect("amended");
    assert_eq!(subject.counts("A").await, (3, 3));
    assert_eq!(
        ttl.map(|ttl| first.created_at.saturating_add(ttl)),
        Some(second.expires_at)
    );
    let third = subject.amend(first.id, &[("B", 2)]).await;
    assert_eq!((third.version, third.expires_at), (3, second.expires_at));
    // Retries get their first results, and change nothing.
    assert_eq!(subject.reserve(request).await, first);
    assert_eq!(stock.amend(first.id, more, None).await.ok(), Some(second));
    subject.hold(&[("B", 1)]).await;
    let filter = ReservationFilter {
        state: Some(State::Held),
        reference: Some("cart-7".to_owned()),
        ..ReservationFilter::default()
    };
    let found = stock.reservations(&filter, None, 9);
    assert_eq!(found.await.expect("a page").items, [third]);
    let ttl = Some(Duration::from_micros(1));
    let brief = stock.amend(
        first.id,
        Amend {
            ttl,
            ..Amend::default()
        },
        None,
    );
    subject
        .passes(brief.await.expect("amended").expires_at)
        .await;
    let late = refusal(stock.amend(first.id, amend(&[("A", 1)]), None).await);
    assert_eq!(late.to_string(), "the reservation is already expired");
    assert_eq!(
        [subject.counts("A").await, subject.counts("B").await],
        [(3, 0), (3, 1)]
    );
}

/// The reservations begin without a stock row that could order their changes. The audit after the
/// case checks the movements.
pub(super) async fn only_one_of_the_changes_that_require_a_version_succeeds(subject: Subject) {
    subject.receive("A", 100).await;
    let stock = &subject.stock;
    for confirm_at in 1..=4 {
        let id = subject.hold(&[("A", 1)]).await.id;
        // Each change is sent twice, like a retry that overtakes the first request.
        let results = join_all([1, 2, 3, 4, 1, 2, 3, 4].map(|number: u8| async move {
            if number == confirm_at {
                let confirm = Confirm {
                    if_version: Some(1),
                    ..Confirm::default()
                };
                return stock.confirm(id, confirm, None).await;
            }
            let change = Amend {
                if_version: Some(1),
                key: Some(Stock::implicit_key(id.to_string(), [number; 32])),
                ..amend(&[("A", i64::from(number) + 1)])
            };
            stock.amend(id, change, None).await
        }))
        .await;
        let current = subject.reservation(id).await.expect("a reservation");
        assert_eq!(current.version, 2);
        let (won, lost): (Vec<_>, Vec<_>) = results.into_iter().partition(Result::is_ok);
        let won: Vec<_> = won.into_iter().flatten().collect();
        assert_eq!(won, [current.clone(), current.clone()]);
        let expected = Refusal::ReservationChanged {
            reservation: current,
        };
        for result in lost {
            assert_eq!(refusal(result), expected);
        }
    }
}

pub(super) async fn concurrent_amendments_and_ends_keep_the_ledger_exact(subject: Subject) {
    for sku in ["A", "B", "~FREE"] {
        subject.receive(sku, 1_000).await;
    }
    for _ in 0..5 {
        let id = subject.hold(&[("FREE", 1)]).await.id;
        let calls = (0..8).map(|n| {
            let stock = subject.server(n);
            tokio::spawn(async move {
                match n {
                    6 => stock.fulfill(id, Fulfill::default(), None).await,
                    7 => stock.release(id, Release::default(), None).await,
                    _ => {
                        stock
                            .amend(id, amend(&[(["A", "B", "FREE"][n % 3], 2)]), None)
                            .await
                    }
                }
            })
        });
        let mut versions = Vec::new();
        for result in join_all(calls).await {
            match result.expect("no panic") {
                Err(StockError::Refused(Refusal::Settled { .. })) => {}
                changed => versions.push(changed.expect("changed").version),
            }
        }
        versions.sort_unstable();
        let last = subject.reservation(id).await.expect("a reservation");
        assert_eq!(versions, (2..=last.version).collect::<Vec<_>>());
        assert_eq!(
            (
                subject.row("A").await.reserved,
                subject.row("B").await.reserved
            ),
            (0, 0)
        );
    }
}
