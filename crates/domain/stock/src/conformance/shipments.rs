use futures_util::future::join_all;

use super::locations::allocated;
use super::{Subject, from, is_short, parcel, refusal, reserve_from};
use crate::{Fulfill, Refusal, State};

pub(super) async fn an_order_ships_in_parts(subject: Subject) {
    subject.receive("A", 5).await;
    subject.receive("~FREE", 1).await;
    let id = subject.order(&[("A", 3), ("FREE", 2)]).await;
    let part = subject
        .fulfill(id, parcel(&[("A", 2)]))
        .await
        .expect("shipped");
    assert_eq!(
        (part.state, part.lines[0].fulfilled, part.lines[1].fulfilled),
        (State::Confirmed, 2, 0)
    );
    assert_eq!(subject.reservation(id).await, Some(part));
    let row = subject.row("A").await;
    assert_eq!((row.on_hand, row.confirmed, row.available()), (3, 1, 2));
    for more in [("A", 2), ("B", 1)] {
        let refused = refusal(subject.fulfill(id, parcel(&[more])).await);
        assert!(matches!(refused, Refusal::MoreThanReserved { .. }));
    }
    let all = subject.ship(id).await;
    assert_eq!(
        (all.state, all.settled_at.is_some()),
        (State::Fulfilled, true)
    );
    let again = subject.fulfill(id, Fulfill::default()).await;
    assert_eq!(refusal(again), Refusal::Settled { reservation: all });
    assert_eq!(subject.counts("A").await, (2, 0));
}

pub(super) async fn only_whole_bundles_on_the_shelf_ship_without_named_lines(subject: Subject) {
    subject.receive("A", 7).await;
    subject.receive("B", 3).await;
    subject
        .bundle("KIT", &[("A", 2), ("B", 1)])
        .await
        .expect("a bundle");
    let id = subject.order(&[("A", 1), ("KIT", 3)]).await;
    subject.find("A", None, 4).await;
    let order = subject.ship(id).await;
    assert_eq!([order.lines[0].fulfilled, order.lines[1].fulfilled], [1, 1]);
    assert_eq!(
        [subject.counts("A").await, subject.counts("B").await],
        [(1, 4), (2, 2)]
    );
    assert!(is_short(&subject.fulfill(id, Fulfill::default()).await));
}

pub(super) async fn a_cart_is_confirmed_and_shipped_together_or_not_at_all(subject: Subject) {
    subject.receive("A", 2).await;
    subject.allow_backorders("B", 1).await;
    let cart = subject.hold(&[("A", 1), ("B", 1)]).await;
    let before = [subject.row("A").await, subject.row("B").await];
    assert!(is_short(
        &subject
            .fulfill(cart.id, parcel(&[("A", 1), ("B", 1)]))
            .await
    ));
    let changed = Fulfill {
        if_version: Some(2),
        ..Fulfill::default()
    };
    assert!(matches!(
        refusal(subject.fulfill(cart.id, changed).await),
        Refusal::ReservationChanged { .. }
    ));
    assert_eq!([subject.row("A").await, subject.row("B").await], before);
    assert_eq!(subject.reservation(cart.id).await.as_ref(), Some(&cart));
    assert_eq!(subject.ship(cart.id).await.state, State::Confirmed);
    assert_eq!(subject.row("B").await.confirmed, 1);
    let late = subject.abandon(&[("A", 1)]).await;
    assert_eq!(subject.ship(late).await.state, State::Fulfilled);
    assert_eq!(subject.counts("A").await, (0, 0));
}

/// Other systems have shipped the units of another order, or have tied an order to a warehouse that
/// lacks them.
pub(super) async fn another_location_ships_only_its_unallocated_units(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 2).await;
    subject.receive_at("A", "paris", 2).await;
    let id = subject.order(&[("A", 2)]).await;
    let rival = subject.order(&[("A", 1)]).await;
    subject.find("A", Some("berlin"), 0).await;
    let both = Fulfill {
        location: Some("paris".to_owned()),
        ..parcel(&[("A", 2)])
    };
    assert!(is_short(&subject.fulfill(id, both).await));
    assert!(matches!(
        refusal(subject.fulfill(id, from("rome")).await),
        Refusal::UnknownLocations { .. }
    ));
    let order = subject.fulfill(id, from("paris")).await.expect("shipped");
    assert_eq!(allocated(&order), "A berlin 1, A paris 1");
    assert!(is_short(&subject.fulfill(id, from("paris")).await));
    assert_eq!(subject.levels("A").await, "berlin 0/1, paris 1/1");
    subject.ship(rival).await;
}

pub(super) async fn a_parcel_without_a_location_puts_no_unit_on_sale(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 3).await;
    let cart = subject
        .reserve(reserve_from(&["berlin"], &[("A", 3)]))
        .await;
    let id = subject.pay(cart.id).await.id;
    // Two of the units turn up in Paris, as after a transfer.
    subject.find("A", Some("berlin"), 0).await;
    subject.receive_at("A", "paris", 2).await;
    let from_berlin = Fulfill {
        location: Some("berlin".to_owned()),
        ..parcel(&[("A", 1)])
    };
    subject.fulfill(id, from_berlin).await.expect("shipped");
    assert_eq!(subject.row("A").await.on_hand, 2);
    let rest = subject.fulfill(id, parcel(&[("A", 2)])).await;
    assert_eq!(allocated(&rest.expect("shipped")), "A berlin 1, A paris 2");
    assert_eq!(subject.counts("A").await, (0, 0));
}

pub(super) async fn backorders_get_free_units_before_missing_ones_do(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 1).await;
    subject.allow_backorders("A", 1).await;
    subject.bundle("KIT", &[("A", 1)]).await.expect("a bundle");
    let id = subject.order(&[("A", 1), ("KIT", 1)]).await;
    subject.find("A", Some("berlin"), 0).await;
    subject.receive_at("A", "paris", 1).await;
    let order = subject.fulfill(id, parcel(&[("A", 1), ("KIT", 1)])).await;
    assert_eq!(order.expect("shipped").state, State::Fulfilled);
    assert_eq!(subject.counts("A").await, (0, 0));
}

pub(super) async fn concurrent_shipments_and_returns_stay_within_their_order(subject: Subject) {
    subject.receive("A", 20).await;
    subject.order(&[("A", 10)]).await;
    let id = subject.order(&[("A", 3)]).await;
    let servers = [0, 1].map(|n| Subject {
        stock: subject.server(n),
        ..subject.clone()
    });
    let shipments = (0..8).map(|n| servers[n % 2].fulfill(id, parcel(&[("A", 1)])));
    assert_eq!(join_all(shipments).await.iter().flatten().count(), 3);
    assert_eq!(subject.counts("A").await, (17, 10));
    let returns = (0..8).map(|n| servers[n % 2].take_back(id, &[("A", 1)], Some("default")));
    assert_eq!(join_all(returns).await.iter().flatten().count(), 3);
    assert_eq!(subject.counts("A").await, (20, 10));
}
