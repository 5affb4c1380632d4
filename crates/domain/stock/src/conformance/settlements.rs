use std::time::Duration;

use stanchion_kernel::Uuid;

use super::{Subject, is_short, paid, refusal, reserve_for};
use crate::{Confirm, Refusal, Release, Short, State};

fn paid_for(version: i64) -> Confirm {
    Confirm {
        if_version: Some(version),
        ..Confirm::default()
    }
}

pub(super) async fn a_confirmation_keeps_units_on_hand_and_a_release_frees_them(subject: Subject) {
    subject.receive("A", 10).await;
    let sold = subject.hold(&[("A", 3)]).await;
    let returned = subject.hold(&[("A", 4)]).await;
    let sold = subject
        .other
        .confirm(sold.id, Confirm::default(), None)
        .await;
    let sold = sold.expect("confirmed");
    assert_eq!((sold.state, sold.settled_at), (State::Confirmed, None));
    assert!(sold.confirmed_at.is_some());
    assert_eq!(subject.reservation(sold.id).await, Some(sold));
    let row = subject.row("A").await;
    assert_eq!((row.on_hand, row.held(), row.confirmed), (10, 4, 3));
    assert_eq!(subject.release(returned.id).await.state, State::Released);
    assert_eq!(subject.counts("A").await, (10, 3));
    let id = Uuid::from_u128(1);
    let missing = subject.confirm(id, Confirm::default()).await;
    assert_eq!(refusal(missing), Refusal::NoReservation { id });
}

pub(super) async fn a_partial_confirmation_releases_the_rest(subject: Subject) {
    subject.receive("A", 10).await;
    subject.receive("B", 10).await;
    let id = subject.hold(&[("A", 5), ("B", 2)]).await.id;
    let order = subject
        .confirm(id, paid(&[("A", 3)]))
        .await
        .expect("confirmed");
    let quantities: Vec<_> = order.lines.iter().map(|line| line.quantity).collect();
    assert_eq!(quantities, [3]);
    assert_eq!(subject.counts("A").await, (10, 3));
    assert_eq!(subject.counts("B").await, (10, 0));
    assert_eq!(
        subject.confirm(id, paid(&[("A", 3)])).await.ok(),
        Some(order)
    );
}

pub(super) async fn a_confirmation_cannot_exceed_the_reservation(subject: Subject) {
    subject.receive("A", 10).await;
    let reserved = subject.hold(&[("A", 5)]).await;
    let refused = subject
        .confirm(reserved.id, paid(&[("A", 6), ("B", 1)]))
        .await;
    let short = |sku: &str, requested, available| Short {
        sku: sku.to_owned(),
        requested,
        available,
        component: None,
    };
    let lines = vec![short("A", 6, 5), short("B", 1, 0)];
    assert_eq!(refusal(refused), Refusal::MoreThanReserved { lines });
    assert_eq!(subject.counts("A").await, (10, 5));
}

pub(super) async fn a_repeated_confirmation_or_release_gets_the_same_result(subject: Subject) {
    subject.receive("A", 10).await;
    let other = &subject.other;
    let first = subject.hold(&[("A", 2)]).await.id;
    let second = subject.hold(&[("A", 2)]).await.id;
    let order = subject.pay(first).await;
    let again = other.confirm(first, Confirm::default(), None).await;
    assert_eq!(again.expect("confirmed"), order);
    let other_lines = subject.confirm(first, paid(&[("A", 1)])).await;
    assert_eq!(
        refusal(other_lines),
        Refusal::Settled { reservation: order }
    );
    subject.ship(first).await;
    let same_lines = subject.confirm(first, paid(&[("A", 2)])).await;
    let shipped = same_lines.expect("confirmed");
    let more_units = subject.confirm(first, paid(&[("A", 3)])).await;
    assert_eq!(
        refusal(more_units),
        Refusal::Settled {
            reservation: shipped
        }
    );
    let released = subject.release(second).await;
    let again = other.release(second, Release::default(), None).await;
    assert_eq!(again.expect("released"), released);
    let too_late = subject.confirm(second, Confirm::default()).await;
    assert_eq!(
        refusal(too_late),
        Refusal::Settled {
            reservation: released
        }
    );
    assert_eq!(subject.counts("A").await, (8, 0));
}

pub(super) async fn a_late_or_repeated_payment_names_the_version_of_its_cart(subject: Subject) {
    subject.receive("A", 1).await;
    let id = subject.abandon(&[("A", 1)]).await;
    assert_eq!(subject.stock.expire_due(1).await.expect("ended"), 1);
    let only_held = Confirm {
        only_held: true,
        ..paid_for(1)
    };
    assert!(matches!(
        refusal(subject.confirm(id, only_held).await),
        Refusal::Expired { .. }
    ));
    let order = subject.confirm(id, paid_for(1)).await.expect("confirmed");
    assert_eq!(
        (order.state, order.version, order.settled_at),
        (State::Confirmed, 3, None)
    );
    assert_eq!(subject.stock.expire_due(1).await.expect("ended"), 0);
    // The shop's timeout for the cart must not cancel the order.
    let give_up = Release {
        if_version: Some(1),
        key: None,
    };
    let refused = refusal(subject.stock.release(id, give_up, None).await);
    assert!(matches!(refused, Refusal::ReservationChanged { .. }));
    let shipped = subject.ship(id).await;
    assert_eq!(subject.confirm(id, paid_for(1)).await.ok(), Some(shipped));
    assert_eq!(subject.counts("A").await, (0, 0));

    subject.receive("A", 2).await;
    let changed = subject.hold(&[("A", 1)]).await.id;
    subject.amend(changed, &[("A", 2)]).await;
    let refused = refusal(subject.confirm(changed, paid_for(1)).await);
    assert!(matches!(refused, Refusal::ReservationChanged { .. }));
}

pub(super) async fn an_expired_cart_is_confirmed_completely_or_not_at_all(subject: Subject) {
    subject.receive("A", 1).await;
    subject.receive("B", 1).await;
    subject.bundle("KIT", &[("B", 1)]).await.expect("a bundle");
    let id = subject.abandon(&[("A", 1), ("KIT", 1)]).await;
    subject.stock.expire_due(1).await.expect("ended");
    let rival = subject.hold(&[("B", 1)]).await.id;
    let before = (subject.row("A").await, subject.reservation(id).await);
    assert!(is_short(&subject.confirm(id, Confirm::default()).await));
    assert_eq!(
        (subject.row("A").await, subject.reservation(id).await),
        before
    );
    subject.release(rival).await;
    // This server has not seen the bundle yet.
    subject
        .other
        .confirm(id, Confirm::default(), None)
        .await
        .expect("confirmed");
    assert_eq!(
        [
            subject.row("A").await.confirmed,
            subject.row("B").await.confirmed
        ],
        [1, 1]
    );
}

pub(super) async fn an_expired_cart_does_not_get_another_product_with_its_sku(subject: Subject) {
    subject.receive("A", 1).await;
    let id = subject.abandon(&[("A", 1)]).await;
    subject.stock.expire_due(1).await.expect("ended");
    subject.rename("A", None).await.expect("deleted");
    subject.receive("A", 5).await;
    assert!(is_short(&subject.confirm(id, Confirm::default()).await));
    assert_eq!(subject.release(id).await.state, State::Released);
    let of_new_product = subject.abandon(&[("A", 1)]).await;
    subject.pay(of_new_product).await;
    assert_eq!(subject.counts("A").await, (5, 1));
}

pub(super) async fn exactly_one_of_a_payment_and_the_release_of_its_cart_wins(subject: Subject) {
    subject.receive("A", 1_000).await;
    // Without this reservation the database would reject a second release, because less than
    // nothing would be reserved.
    subject.hold(&[("A", 100)]).await;
    let mut sold = 0;
    for round in 0..12 {
        let ttl = Duration::from_millis(round % 4).max(Duration::from_micros(1));
        let reserved = subject.reserve(reserve_for(&[("A", 2)], ttl)).await;
        let id = reserved.id;
        let give_up = Release {
            if_version: Some(1),
            key: None,
        };
        let (confirmed, released, expired) = tokio::join!(
            subject.confirm(id, paid_for(1)),
            subject.other.release(id, give_up, None),
            subject.other.expire_due(10),
        );
        subject.passes(reserved.expires_at).await;
        expired.expect("ended");
        subject.stock.expire_due(10).await.expect("ended");
        let late = subject.confirm(id, paid_for(1)).await;
        let state = subject.reservation(id).await.expect("found").state;
        let is_sold = state == State::Confirmed;
        assert_eq!(confirmed.is_ok(), is_sold, "{confirmed:?}");
        assert_eq!(released.is_ok(), !is_sold, "{released:?}");
        assert_eq!(late.is_ok(), is_sold, "{late:?}");
        sold += if is_sold { 2 } else { 0 };
    }
    assert_eq!(subject.counts("A").await, (1_000, 100 + sold));
}

pub(super) async fn an_expired_reservation_is_ended_once(subject: Subject) {
    subject.receive("A", 100).await;
    let mut last = subject.hold(&[("A", 1)]).await.created_at;
    for _ in 0..5 {
        let short = reserve_for(&[("A", 3)], Duration::from_micros(1));
        last = last.max(subject.reserve(short).await.expires_at);
    }
    subject.passes(last).await;
    let (here, there) = tokio::join!(subject.stock.expire_due(4), subject.other.expire_due(4));
    let rest = subject.stock.expire_due(4).await.expect("ended");
    assert_eq!(here.expect("ended") + there.expect("ended") + rest, 5);
    assert_eq!(subject.counts("A").await, (100, 1));
    assert_eq!(subject.stock.expire_due(4).await.expect("ended"), 0);
}
