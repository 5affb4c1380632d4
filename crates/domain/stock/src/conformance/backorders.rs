use futures_util::future::join_all;

use super::locations::allocated;
use super::{
    Subject, count, from, is_short, move_to, paid, parcel, refusal, reserve, reserve_from,
};
use crate::{Confirm, Count, Counted, Fulfill, Level, Refusal, State};

pub(super) async fn backorders_are_counted_up_to_their_limit(subject: Subject) {
    subject.receive("A", 3).await;
    subject.allow_backorders("A", 4).await;
    let order = subject.hold(&[("A", 5)]).await;
    assert_eq!(
        (order.lines[0].backordered, allocated(&order)),
        (2, "A default 3".to_owned())
    );
    assert_eq!(subject.row("A").await.level(), Level::Backorder);
    subject.pay(order.id).await;
    assert_eq!(subject.counts("A").await, (3, 5));
    let Refusal::Insufficient { lines } =
        refusal(subject.stock.reserve(reserve(&[("A", 3)]), None).await)
    else {
        panic!("the limit leaves two units");
    };
    assert_eq!(lines[0].available, 2);
    subject.hold(&[("A", 2)]).await;
    assert_eq!(subject.row("A").await.level(), Level::SoldOut);
    assert_eq!(subject.row("A").await.shortage(), 0);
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
    assert_eq!(subject.levels("A").await, "default 2/2, berlin 3/3");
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
    let order = subject.order(&[("A", 3)]).await;
    subject.receive_at("A", "berlin", 5).await;
    let cart = subject.hold(&[("A", 3)]).await;
    assert_eq!(
        (cart.lines[0].backordered, &*allocated(&cart)),
        (1, "A berlin 2")
    );
    assert_eq!(allocated(&subject.ship(order).await), "A berlin 3");
    assert_eq!(subject.levels("A").await, "berlin 2/2");
}

pub(super) async fn a_cart_that_moves_leaves_enough_units_for_the_confirmed_backorders(
    subject: Subject,
) {
    subject.open(&["berlin"]).await;
    subject.allow_backorders("A", 9).await;
    subject.bundle("KIT", &[("A", 1)]).await.expect("a bundle");
    let first = subject.order(&[("A", 1)]).await;
    let second = subject.order(&[("A", 1)]).await;
    let cart = subject.hold(&[("A", 1), ("KIT", 1)]).await.id;
    let pick_up = async |id| subject.stock.amend(id, move_to(&["berlin"]), None).await;

    // Orders do not wait for each other.
    subject.receive_at("A", "berlin", 1).await;
    pick_up(second).await.expect("moved");
    // Only one of these units is spare, and the lines of the cart cannot both have it.
    subject.receive_at("A", "berlin", 2).await;
    let Refusal::Insufficient { lines } = refusal(pick_up(cart).await) else {
        panic!("the first order needs a unit");
    };
    assert_eq!((lines.len(), lines[0].available), (1, 0));
    assert_eq!(subject.levels("A").await, "berlin 3/1");

    // A backorder can ship from any location.
    subject.receive("A", 1).await;
    pick_up(cart).await.expect("moved");
    assert_eq!(allocated(&subject.ship(first).await), "A default 1");

    // A unit that has gone missing is no better than a backorder.
    subject.receive("B", 1).await;
    subject.allow_backorders("B", 9).await;
    let cart = subject.hold(&[("B", 1)]).await.id;
    subject.order(&[("B", 1)]).await;
    subject.find("B", None, 0).await;
    subject.receive_at("B", "berlin", 1).await;
    assert!(is_short(&pick_up(cart).await));
    subject.receive_at("B", "berlin", 1).await;
    pick_up(cart).await.expect("moved");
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
        (1, "A default 1, A berlin 2")
    );
    let sold = subject.confirm(id, paid(&[("A", 3)])).await;
    assert_eq!(sold.expect("confirmed").lines[0].backordered, 0);
    assert_eq!(subject.levels("A").await, "default 1/1, berlin 2/2");
}

pub(super) async fn a_lower_limit_keeps_orders_and_stops_carts(subject: Subject) {
    subject.allow_backorders("A", 5).await;
    let order = subject.order(&[("A", 3)]).await;
    let cart = subject.hold(&[("A", 2)]).await.id;
    subject.allow_backorders("A", 0).await;
    assert_eq!(subject.row("A").await.shortage(), 5);
    assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
    subject.amend(cart, &[("A", 1)]).await;
    assert!(subject.is_sold_out("A").await);
    assert!(is_short(&subject.confirm(cart, Confirm::default()).await));
    subject.receive("A", 4).await;
    subject.pay(cart).await;
    assert_eq!(subject.ship(order).await.state, State::Fulfilled);
    assert_eq!(subject.counts("A").await, (1, 1));
}

pub(super) async fn nightly_counts_of_zero_do_not_renew_the_backorder_limit(subject: Subject) {
    subject.allow_backorders("A", 2).await;
    subject.order(&[("A", 2)]).await;
    let report = Count {
        expected: Some(0),
        ..count("A", None, 0)
    };
    assert!(matches!(subject.count(report).await, Counted::Unchanged(_)));
    assert!(subject.is_sold_out("A").await);
}

pub(super) async fn backorders_get_their_location_when_they_ship(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.allow_backorders("A", 3).await;
    let early = subject.order(&[("A", 1)]).await;
    let urgent = subject.order(&[("A", 2)]).await;
    assert!(is_short(&subject.fulfill(urgent, Fulfill::default()).await));
    assert!(is_short(
        &subject.fulfill(urgent, parcel(&[("A", 1)])).await
    ));
    // The merchant chooses who is served first.
    subject.receive_at("A", "berlin", 2).await;
    assert!(is_short(&subject.fulfill(urgent, from("default")).await));
    let shipped = subject.ship(urgent).await;
    assert_eq!(
        (
            shipped.state,
            shipped.lines[0].backordered,
            &*allocated(&shipped)
        ),
        (State::Fulfilled, 0, "A berlin 2")
    );
    assert!(is_short(&subject.fulfill(early, Fulfill::default()).await));
    subject.receive_at("A", "berlin", 9).await;
    subject.ship(early).await;
    let counted = subject.count(count("A", Some("berlin"), 8)).await;
    assert!(matches!(counted, Counted::Unchanged(row) if row.available() == 8));
}

pub(super) async fn backorders_follow_a_new_sku(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.allow_backorders("A", 5).await;
    let order = subject.order(&[("A", 4)]).await;
    subject.receive_at("A", "berlin", 1).await;
    subject.allow_backorders("A", 2).await;
    assert!(matches!(
        refusal(subject.rename("A", None).await),
        Refusal::Unshipped { .. }
    ));
    // The first name gets a row that exists already.
    for (from, to) in [("A", "B"), ("B", "A")] {
        subject.rename(from, Some(to)).await.expect("renamed");
        let [old, new] = [subject.row(from).await, subject.row(to).await];
        assert_eq!((old.has_units(), old.backorder_limit), (false, 0));
        assert_eq!(
            (
                new.on_hand,
                new.backorders.confirmed,
                new.backorder_limit,
                new.shortage()
            ),
            (1, 4, 2, 1)
        );
        assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
    }
    subject.release(order).await;
    subject.rename("A", None).await.expect("written off");
    assert_eq!(subject.levels("A").await, "");
}
