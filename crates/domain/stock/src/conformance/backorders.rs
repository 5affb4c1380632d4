use futures_util::future::join_all;

use super::locations::allocated;
use super::{Subject, adjust, is_short, lines, refusal, reserve, reserve_from, transfer};
use crate::{Count, Counted, Level, Refusal};

pub(super) async fn backorders_are_counted_up_to_their_limit(subject: Subject) {
    subject.receive("A", 3).await;
    subject.allow_backorders("A", 4).await;
    let order = subject.hold(&[("A", 5)]).await;
    assert_eq!(
        (order.lines[0].backordered, allocated(&order)),
        (2, "A default 5".to_owned())
    );
    assert_eq!(subject.row("A").await.level(), Level::Backorder);
    subject.commit(order.id).await;
    assert_eq!(subject.counts("A").await, (-2, 0));
    let Refusal::Insufficient { lines } =
        refusal(subject.stock.reserve(reserve(&[("A", 3)]), None).await)
    else {
        panic!("the limit leaves two units");
    };
    assert_eq!(lines[0].available, 2);
    subject.hold(&[("A", 2)]).await;
    assert_eq!(subject.row("A").await.level(), Level::SoldOut);
    // A loss is no backorder, and a delivery is welcome however small it is.
    assert_eq!(subject.receive("A", 1).await.shortfall(), 3);
    assert!(matches!(
        refusal(subject.stock.adjust(adjust("A", -1), None).await),
        Refusal::OutOfBounds { .. }
    ));
}

pub(super) async fn concurrent_backorders_on_two_servers_stay_within_the_limit(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 2).await;
    subject.receive_at("A", "berlin", 3).await;
    subject.allow_backorders("A", 4).await;
    let calls = (0..16).map(|n| {
        let stock = subject.server(n);
        tokio::spawn(async move { stock.reserve(reserve(&[("A", 1)]), None).await })
    });
    let results: Vec<_> = join_all(calls)
        .await
        .into_iter()
        .map(|call| call.expect("a call"))
        .collect();
    assert_eq!(
        results.iter().filter(|result| is_short(result)).count(),
        7,
        "{results:?}"
    );
    assert_eq!(
        results
            .iter()
            .flatten()
            .map(|reservation| reservation.lines[0].backordered)
            .sum::<i64>(),
        4
    );
    assert_eq!(subject.levels("A").await, "default 2/6, berlin 3/3");
}

pub(super) async fn units_that_are_owed_are_not_sold_again_elsewhere(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.allow_backorders("A", 3).await;
    assert!(is_short(
        &subject
            .stock
            .reserve(reserve_from(&["berlin"], &[("A", 1)]), None)
            .await
    ));
    subject.commit(subject.hold(&[("A", 3)]).await.id).await;
    subject.receive_at("A", "berlin", 5).await;
    assert!(is_short(
        &subject.stock.reserve(reserve(&[("A", 3)]), None).await
    ));
    assert_eq!(allocated(&subject.hold(&[("A", 2)]).await), "A berlin 2");
    let settled = subject
        .stock
        .transfer(transfer("A", "berlin", "default", 3), None)
        .await;
    assert_eq!(settled.expect("transferred").shortfall(), 0);
}

pub(super) async fn backordered_units_are_given_up_first(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 1).await;
    subject.receive_at("A", "berlin", 2).await;
    subject.allow_backorders("A", 9).await;
    let id = subject.hold(&[("A", 6)]).await.id;
    let reduced = subject.amend(id, &[("A", 4)]).await;
    assert_eq!(
        (reduced.lines[0].backordered, &*allocated(&reduced)),
        (1, "A default 2, A berlin 2")
    );
    let sold = subject
        .stock
        .commit(id, Some(lines(&[("A", 3)])), None, None)
        .await;
    sold.expect("committed");
    assert_eq!(subject.levels("A").await, "");
}

pub(super) async fn a_lower_limit_stops_only_new_backorders(subject: Subject) {
    subject.allow_backorders("A", 5).await;
    let first = subject.hold(&[("A", 3)]).await;
    let second = subject.hold(&[("A", 2)]).await;
    subject.allow_backorders("A", 0).await;
    assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
    subject.amend(second.id, &[("A", 1)]).await;
    assert!(is_short(
        &subject.stock.reserve(reserve(&[("A", 1)]), None).await
    ));
    subject.commit(first.id).await;
    subject.release(second.id).await;
    assert_eq!(subject.counts("A").await, (-3, 0));
}

pub(super) async fn owed_units_survive_counts_and_a_new_sku(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.allow_backorders("A", 5).await;
    let count = |on_hand, expected, may_owe| Count {
        sku: "A".to_owned(),
        on_hand,
        expected,
        may_owe,
        ..Count::default()
    };
    assert!(matches!(
        subject.count(count(-6, None, true)).await,
        Counted::BelowReserved(_)
    ));
    assert!(matches!(
        subject.count(count(-4, None, true)).await,
        Counted::Changed(_)
    ));
    assert!(matches!(
        subject.count(count(0, None, false)).await,
        Counted::Refused(Refusal::Owed { .. })
    ));
    subject.receive_at("A", "berlin", 1).await;
    subject.allow_backorders("A", 2).await;
    assert!(matches!(
        refusal(subject.rename("A", None).await),
        Refusal::Owed { .. }
    ));
    // The first name gets a row that exists already.
    for (from, to) in [("A", "B"), ("B", "A")] {
        subject.rename(from, Some(to)).await.expect("renamed");
        assert_eq!(
            [subject.levels(from).await, subject.levels(to).await],
            ["", "default -4/0, berlin 1/0"]
        );
        assert_eq!(
            [
                subject.row(from).await.backorder_limit,
                subject.row(to).await.backorder_limit
            ],
            [0, 2]
        );
    }
    let confirmed = Count {
        location: Some("default".to_owned()),
        ..count(0, Some(-4), false)
    };
    assert!(matches!(
        subject.count(confirmed).await,
        Counted::Changed(_)
    ));
    subject.rename("A", None).await.expect("written off");
    assert_eq!(subject.levels("A").await, "");
}
