use super::orders::of_sku;
use super::{Subject, parcel, reserve, reserve_from};
use crate::{ReservationFilter, Reserve, State};

pub(super) async fn bundles_and_uncounted_skus_are_listed_in_every_state(subject: Subject) {
    subject.receive("A", 50).await;
    subject.receive("~CARD", 1).await;
    subject.bundle("KIT", &[("A", 2)]).await.expect("a bundle");
    subject.order(&[("A", 1)]).await;
    for sku in ["KIT", "CARD"] {
        let lines = [(sku, 1)];
        let reference = Some("cart-7".to_owned());
        let cart = Reserve {
            reference: reference.clone(),
            ..reserve(&lines)
        };
        let held = subject.reserve(cart).await.id;
        let released = subject.hold(&lines).await.id;
        let all = [
            (State::Held, held),
            (State::Released, subject.release(released).await.id),
            (State::Confirmed, subject.order(&lines).await),
            (State::Fulfilled, subject.sell(&lines).await),
            (State::Expired, subject.abandon(&lines).await),
        ];
        subject.stock.expire_due(9).await.expect("ended");
        for (state, id) in all {
            let filter = ReservationFilter {
                state: Some(state),
                ..of_sku(sku)
            };
            assert_eq!(subject.list(filter).await, [id], "{sku}, {state:?}");
        }
        assert_eq!(subject.list(of_sku(sku)).await.len(), all.len());
        let filter = ReservationFilter {
            reference,
            ..of_sku(sku)
        };
        assert_eq!(subject.list(filter).await, [held]);
    }
    subject.find("A", None, 0).await;
    let short = ReservationFilter {
        only_short: true,
        ..of_sku("KIT")
    };
    assert_eq!(subject.list(short).await.len(), 2);
    subject.rename("KIT", Some("SET")).await.expect("renamed");
    assert_eq!(subject.list(of_sku("SET")).await.len(), 5);
}

pub(super) async fn a_list_continues_when_its_sku_starts_to_be_counted(subject: Subject) {
    subject.receive("~A", 1).await;
    for _ in 0..3 {
        subject.sell(&[("A", 1)]).await;
    }
    let filter = of_sku("A");
    let first = subject
        .stock
        .reservations(&filter, None, 1)
        .await
        .expect("a page");
    subject.receive("~A", -1).await;
    let rest = subject
        .stock
        .reservations(&filter, first.next, 9)
        .await
        .expect("a page");
    assert_eq!(rest.items.len(), 2);
}

pub(super) async fn a_location_lists_the_orders_that_it_has_to_ship(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 9).await;
    subject.receive_at("B", "berlin", 9).await;
    subject.receive("~CARD", 1).await;
    subject.bundle("KIT", &[("B", 2)]).await.expect("a bundle");
    let split = subject.order(&[("A", 1), ("KIT", 1)]).await;
    subject.order(&[("CARD", 1)]).await;
    let pickup = subject
        .reserve(reserve_from(&["berlin"], &[("CARD", 1)]))
        .await
        .id;
    subject.pay(pickup).await;
    let at = |code: &str| ReservationFilter {
        state: Some(State::Confirmed),
        location: Some(code.to_owned()),
        ..ReservationFilter::default()
    };
    assert_eq!(subject.list(at("berlin")).await, [split, pickup]);

    subject.find("A", Some("default"), 0).await;
    for (code, expected) in [("default", vec![split]), ("berlin", vec![])] {
        let with_sku = ReservationFilter {
            sku: Some("A".to_owned()),
            ..at(code)
        };
        assert_eq!(subject.list(with_sku).await, expected);
        let short = ReservationFilter {
            only_short: true,
            ..at(code)
        };
        assert_eq!(subject.list(short).await, expected);
    }

    subject
        .fulfill(split, parcel(&[("KIT", 1)]))
        .await
        .expect("shipped");
    assert_eq!(subject.list(at("berlin")).await, [pickup]);
    assert_eq!(subject.list(at("default")).await, [split]);
    let history = ReservationFilter {
        state: None,
        ..at("berlin")
    };
    assert!(subject.list(history).await.contains(&split));
}
