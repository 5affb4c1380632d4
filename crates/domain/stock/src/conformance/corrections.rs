use stanchion_kernel::Uuid;

use super::{Subject, adjust, from, lines, parcel, refusal};
use crate::{
    Adjust, Confirm, Expire, Fulfill, Locations, Refusal, Reservation, State, StockError, Unfulfill,
};

/// Takes back these lines, or everything if there are none.
pub(super) async fn unfulfill(
    subject: &Subject,
    id: Uuid,
    named: &[(&str, i64)],
) -> Result<Reservation, StockError> {
    let request = Unfulfill {
        lines: (!named.is_empty()).then(|| lines(named)),
        ..Unfulfill::default()
    };
    subject.stock.unfulfill(id, request, None).await
}

pub(super) async fn giving_up_a_cart_never_touches_an_order(subject: Subject) {
    subject.receive("A", 2).await;
    let id = subject.hold(&[("A", 1)]).await.id;
    let give_up = |if_version| {
        subject.stock.expire(
            id,
            Expire {
                if_version,
                key: None,
            },
            None,
        )
    };
    let if_version = Some(subject.amend(id, &[("A", 2)]).await.version);
    assert!(matches!(
        refusal(give_up(Some(1)).await),
        Refusal::ReservationChanged { .. }
    ));
    let cart = give_up(if_version).await.expect("expired");
    assert_eq!(cart.state, State::Expired);
    assert!(cart.expires_at < subject.moment().await);
    assert_eq!(subject.counts("A").await, (2, 0));
    assert_eq!(give_up(None).await.expect("repeated"), cart);

    let order = subject
        .confirm(
            id,
            Confirm {
                if_version,
                ..Confirm::default()
            },
        )
        .await
        .expect("paid in a second session");
    for version in [None, Some(1), Some(order.version)] {
        assert_eq!(give_up(version).await.expect("ignored"), order);
    }
    assert_eq!(subject.counts("A").await, (2, 2));
}

pub(super) async fn a_payment_beside_giving_up_its_cart_is_always_an_order(subject: Subject) {
    subject.receive("A", 10).await;
    for _ in 0..10 {
        let id = subject.hold(&[("A", 1)]).await.id;
        let (_, given_up) = tokio::join!(
            subject.pay(id),
            subject.other.expire(id, Expire::default(), None)
        );
        given_up.expect("accepted");
    }
    assert_eq!(subject.row("A").await.confirmed, 10);
}

pub(super) async fn a_shipment_that_is_taken_back_is_confirmed_again(subject: Subject) {
    subject.receive("A", 6).await;
    subject.bundle("KIT", &[("A", 2)]).await.expect("a bundle");
    let id = subject.sell(&[("KIT", 3)]).await;
    subject
        .take_back(id, &[("KIT", 1)], None)
        .await
        .expect("returned");
    subject.rename("A", Some("B")).await.expect("renamed");
    assert!(matches!(
        refusal(unfulfill(&subject, id, &[("KIT", 3)]).await),
        Refusal::MoreThanShipped { .. }
    ));
    for _ in 0..2 {
        let order = unfulfill(&subject, id, &[]).await.expect("taken back");
        assert_eq!(
            (order.state, order.lines[0].fulfilled),
            (State::Confirmed, 1)
        );
        assert_eq!(subject.counts("B").await, (4, 4));
        assert_eq!(
            refusal(unfulfill(&subject, id, &[]).await),
            Refusal::NothingShipped
        );
        let webhook = Confirm {
            if_version: Some(1),
            ..Confirm::default()
        };
        assert_eq!(subject.confirm(id, webhook).await.expect("repeated"), order);
        subject
            .fulfill(id, parcel(&[("KIT", 1)]))
            .await
            .expect("shipped");
    }
    subject.release(id).await;
    assert!(matches!(
        refusal(unfulfill(&subject, id, &[]).await),
        Refusal::Settled { .. }
    ));
}

pub(super) async fn the_latest_shipment_is_taken_back_first_and_a_counted_one_adds_nothing(
    subject: Subject,
) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 2).await;
    let id = subject.order(&[("A", 2)]).await;
    subject
        .fulfill(id, parcel(&[("A", 1)]))
        .await
        .expect("shipped");
    // The count finds the unit that never left, and another customer buys it.
    subject.find("A", None, 2).await;
    subject.receive_at("A", "berlin", 1).await;
    subject.moment().await;
    subject.fulfill(id, from("berlin")).await.expect("shipped");
    subject.order(&[("A", 2)]).await;
    for levels in ["default 2/2, berlin 1/1", "default 2/3, berlin 1/1"] {
        unfulfill(&subject, id, &[("A", 1)])
            .await
            .expect("taken back");
        assert_eq!(subject.levels("A").await, levels);
    }
    assert_eq!(subject.row("A").await.shortage(), 1);
}

pub(super) async fn taking_back_restores_only_what_the_shipment_took(subject: Subject) {
    subject.receive("A", 3).await;
    subject.receive("~FREE", 1).await;
    let all = [("A", 3), ("FREE", 1)];
    let id = subject.order(&all).await;
    subject.find("A", None, 1).await;
    let shipment = Fulfill {
        occurred_at: Some(subject.moment().await),
        ..parcel(&all)
    };
    subject.fulfill(id, shipment).await.expect("shipped");
    // Counting is turned on while the order has nothing to ship.
    subject.adjust(adjust("~FREE", -1)).await;
    unfulfill(&subject, id, &[]).await.expect("taken back");
    assert_eq!(
        [subject.counts("A").await, subject.counts("FREE").await],
        [(1, 3), (0, 1)]
    );
}

pub(super) async fn taking_back_a_shipment_does_not_restore_a_unit_that_was_lost_before(
    subject: Subject,
) {
    subject.receive("A", 1).await;
    let write_off = Adjust {
        occurred_at: Some(subject.moment().await),
        ..adjust("A", -1)
    };
    subject.moment().await;
    let order = subject.sell(&[("A", 1)]).await;
    // It stops at 0, because the mistaken shipment has taken the unit.
    subject.adjust(write_off).await;
    unfulfill(&subject, order, &[]).await.expect("taken back");
    assert_eq!(subject.counts("A").await, (0, 1));
}

pub(super) async fn a_shipment_is_not_taken_back_to_a_deleted_location_or_product(
    subject: Subject,
) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 1).await;
    subject.receive_at("B", "berlin", 1).await;
    let id = subject.sell(&[("A", 1), ("B", 1)]).await;
    Locations::new(&subject.store)
        .delete("berlin")
        .await
        .expect("deleted");
    assert!(matches!(
        refusal(unfulfill(&subject, id, &[]).await),
        Refusal::UnknownLocations { .. }
    ));
    assert_eq!(subject.counts("A").await, (0, 0));
    subject.open(&["berlin"]).await;
    subject.rename("A", None).await.expect("deleted");
    assert!(matches!(
        refusal(unfulfill(&subject, id, &[]).await),
        Refusal::NotRestockable { .. }
    ));
    unfulfill(&subject, id, &[("B", 1)])
        .await
        .expect("taken back");
    assert_eq!(subject.levels("B").await, "berlin 1/1");
}
