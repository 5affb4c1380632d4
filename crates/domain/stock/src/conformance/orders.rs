use super::locations::allocated;
use super::{Subject, amend, is_short, move_to, parcel, refusal};
use crate::{Confirm, Fulfill, Locations, Refusal, Release, ReservationFilter, State, StockError};

pub(super) fn of_sku(sku: &str) -> ReservationFilter {
    ReservationFilter {
        sku: Some(sku.to_owned()),
        ..ReservationFilter::default()
    }
}

pub(super) async fn an_order_can_lose_only_unshipped_units(subject: Subject) {
    subject.receive("A", 4).await;
    subject.receive("B", 9).await;
    subject.allow_backorders("A", 5).await;
    subject.bundle("KIT", &[("B", 2)]).await.expect("a bundle");
    let id = subject.order(&[("A", 6), ("KIT", 3)]).await;
    subject
        .fulfill(id, parcel(&[("A", 2)]))
        .await
        .expect("shipped");
    let refused = async |lines| refusal(subject.stock.amend(id, amend(lines), None).await);
    assert!(matches!(
        refused(&[("A", 7)]).await,
        Refusal::MoreThanReserved { .. }
    ));
    for lines in [&[("A", 1)], &[("KIT", 1)]] {
        let skus = vec!["A".to_owned()];
        assert_eq!(refused(lines).await, Refusal::AlreadyShipped { skus });
    }
    let reduced = subject.amend(id, &[("A", 3), ("KIT", 1)]).await;
    assert_eq!(
        (reduced.lines[0].backordered, &*allocated(&reduced)),
        (0, "A default 3, B default 2")
    );
    assert_eq!(subject.amend(id, &[("A", 2)]).await.state, State::Fulfilled);
    assert_eq!(
        [subject.counts("A").await, subject.counts("B").await],
        [(2, 0), (9, 0)]
    );
}

pub(super) async fn a_cancellation_frees_only_unshipped_units(subject: Subject) {
    subject.receive("A", 5).await;
    let id = subject.order(&[("A", 3)]).await;
    subject
        .fulfill(id, parcel(&[("A", 1)]))
        .await
        .expect("shipped");
    let canceled = subject.release(id).await;
    assert_eq!(
        (canceled.state, canceled.lines[0].fulfilled),
        (State::Released, 1)
    );
    assert_eq!(subject.counts("A").await, (4, 0));
    let settled = Refusal::Settled {
        reservation: canceled,
    };
    assert_eq!(
        refusal(subject.confirm(id, Confirm::default()).await),
        settled
    );
    assert_eq!(
        refusal(subject.fulfill(id, Fulfill::default()).await),
        settled
    );
    subject
        .take_back(id, &[("A", 1)], Some("default"))
        .await
        .expect("returned");
    let shipped = subject.sell(&[("A", 5)]).await;
    let too_late = subject
        .stock
        .release(shipped, Release::default(), None)
        .await;
    assert!(matches!(refusal(too_late), Refusal::Settled { .. }));
}

pub(super) async fn an_order_moves_only_to_units_that_no_one_else_has(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 3).await;
    let id = subject.order(&[("A", 3)]).await;
    subject
        .fulfill(id, parcel(&[("A", 1)]))
        .await
        .expect("shipped");
    subject.receive_at("A", "paris", 2).await;
    let rival = subject.hold(&[("A", 1)]).await.id;
    assert!(is_short(
        &subject.stock.amend(id, move_to(&["paris"]), None).await
    ));
    assert_eq!(subject.levels("A").await, "berlin 2/2, paris 2/1");
    subject.release(rival).await;
    // The location has no units any more, but the order still needs it.
    subject.find("A", Some("berlin"), 0).await;
    let locations = Locations::new(&subject.store);
    assert!(matches!(
        locations.delete("berlin").await,
        Err(StockError::LocationInUse { .. })
    ));
    let moved = subject.stock.amend(id, move_to(&["paris"]), None).await;
    assert_eq!(allocated(&moved.expect("moved")), "A berlin 1, A paris 2");
    assert_eq!(subject.row("A").await.shortage(), 0);
    assert!(locations.delete("berlin").await.expect("deleted"));
    assert_eq!(subject.ship(id).await.state, State::Fulfilled);
}

pub(super) async fn an_order_follows_its_product_to_a_new_sku(subject: Subject) {
    subject.receive("A", 5).await;
    let id = subject.order(&[("A", 3)]).await;
    assert!(matches!(
        refusal(subject.rename("A", None).await),
        Refusal::Unshipped { .. }
    ));
    subject.rename("A", Some("B")).await.expect("renamed");
    subject
        .fulfill(id, parcel(&[("B", 1)]))
        .await
        .expect("shipped");
    subject.rename("B", Some("C")).await.expect("renamed");
    subject.receive("A", 50).await;
    let later = subject.order(&[("C", 1)]).await;
    assert_eq!(allocated(&subject.ship(id).await), "C default 3");
    assert_eq!(
        [subject.counts("A").await, subject.counts("C").await],
        [(50, 0), (2, 1)]
    );
    let previous = subject.stock.former_skus("C").await.expect("a list");
    assert_eq!(
        previous.iter().map(|name| &name.sku).collect::<Vec<_>>(),
        ["B", "A"]
    );
    assert_eq!(subject.list(of_sku("C")).await, [later, id]);
}

pub(super) async fn unshipped_orders_are_listed_oldest_first(subject: Subject) {
    subject.receive("A", 9).await;
    subject.receive("B", 9).await;
    assert!(
        subject
            .stock
            .oldest_unshipped()
            .await
            .expect("an age")
            .is_zero()
    );
    let paid_last = subject.hold(&[("A", 1)]).await.id;
    let paid_first = subject.order(&[("B", 1)]).await;
    subject.hold(&[("A", 1)]).await;
    subject.sell(&[("A", 1)]).await;
    subject.moment().await;
    subject.pay(paid_last).await;
    let state = Some(State::Confirmed);
    assert_eq!(
        subject
            .list(ReservationFilter {
                state,
                ..ReservationFilter::default()
            })
            .await,
        [paid_first, paid_last]
    );
    assert_eq!(
        subject
            .list(ReservationFilter {
                state,
                ..of_sku("A")
            })
            .await,
        [paid_last]
    );
    assert!(
        !subject
            .stock
            .oldest_unshipped()
            .await
            .expect("an age")
            .is_zero()
    );
}
