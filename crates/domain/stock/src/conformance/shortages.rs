use futures_util::future::join_all;

use super::feed::{changes, tail};
use super::locations::allocated;
use super::{Subject, adjust, is_short, paid, refusal, reserve_from};
use crate::{Confirm, Fulfill, Refusal, ReservationFilter, SHORTAGE_TOPIC};

pub(super) async fn a_count_below_the_promises_stops_sales_and_confirmations(subject: Subject) {
    subject.receive("A", 10).await;
    subject.receive("B", 1).await;
    let cart = subject.hold(&[("A", 1), ("B", 1)]).await.id;
    subject.find("A", None, 0).await;
    assert!(subject.is_sold_out("A").await);
    assert!(is_short(&subject.confirm(cart, Confirm::default()).await));
    assert!(is_short(&subject.fulfill(cart, Fulfill::default()).await));
    assert_eq!(subject.row("B").await.confirmed, 0);
    subject.receive("A", 1).await;
    subject.pay(cart).await;
}

pub(super) async fn the_first_customers_to_pay_get_the_remaining_units(subject: Subject) {
    subject.receive("A", 8).await;
    let carts = join_all((0..8).map(|_| subject.hold(&[("A", 1)]))).await;
    subject.find("A", None, 3).await;
    let calls = carts.iter().enumerate().map(|(n, cart)| {
        let stock = subject.server(n);
        let id = cart.id;
        async move { stock.confirm(id, Confirm::default(), None).await }
    });
    let results = join_all(calls).await;
    assert_eq!(
        results.iter().filter(|result| is_short(result)).count(),
        5,
        "{results:?}"
    );
    assert_eq!(subject.row("A").await.confirmed, 3);
}

pub(super) async fn a_short_cart_is_allocated_again_within_its_locations(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 4).await;
    let free = subject.hold(&[("A", 3)]).await.id;
    let tied = subject
        .reserve(reserve_from(&["berlin"], &[("A", 1)]))
        .await
        .id;
    subject.receive_at("A", "paris", 1).await;
    subject.allow_backorders("A", 9).await;
    subject.find("A", Some("berlin"), 1).await;
    let order = subject.pay(free).await;
    assert_eq!(
        (order.lines[0].backordered, &*allocated(&order)),
        (1, "A berlin 1, A paris 1")
    );
    subject.receive_at("A", "paris", 5).await;
    assert!(is_short(&subject.confirm(tied, Confirm::default()).await));
}

pub(super) async fn a_short_cart_can_be_confirmed_with_the_units_that_its_refusal_offers(
    subject: Subject,
) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "paris", 2).await;
    let _rival = subject.hold(&[("A", 1)]).await;
    subject.receive_at("A", "berlin", 1).await;
    let split = subject.hold(&[("A", 2)]).await;
    assert_eq!(allocated(&split), "A berlin 1, A paris 1");
    subject.find("A", Some("berlin"), 0).await;
    subject.find("A", Some("paris"), 1).await;
    let order = subject.confirm(split.id, paid(&[("A", 1)])).await;
    assert_eq!(allocated(&order.expect("confirmed")), "A paris 1");

    subject.receive("B", 4).await;
    subject.bundle("KIT", &[("B", 1)]).await.expect("a bundle");
    let cart = subject.hold(&[("B", 3), ("KIT", 1)]).await.id;
    subject.find("B", None, 2).await;
    let refused = refusal(subject.confirm(cart, Confirm::default()).await);
    let Refusal::Insufficient { lines } = refused else {
        panic!("{refused:?}");
    };
    let offers: Vec<_> = lines
        .iter()
        .map(|line| (&*line.sku, line.available))
        .collect();
    assert_eq!(offers, [("B", 2), ("KIT", 0)]);
    let order = subject.confirm(cart, paid(&[("B", 2)])).await;
    order.expect("confirmed");
}

pub(super) async fn a_shortage_is_announced_when_it_begins_or_grows(subject: Subject) {
    subject.receive("A", 5).await;
    let order = subject.order(&[("A", 4)]).await;
    let mut tail = tail(&subject).await;
    let mut expected = Vec::new();
    for (delta, is_announced) in [(-1, false), (-2, true), (1, false), (-1, true)] {
        let row = subject.adjust(adjust("A", delta)).await;
        expected.extend(is_announced.then_some((row.sku, row.version)));
    }
    subject.amend(order, &[("A", 3)]).await;
    subject.release(order).await;
    let announced = changes(&mut tail, SHORTAGE_TOPIC).await.into_iter();
    assert_eq!(
        announced
            .map(|change| (change.key, change.version))
            .collect::<Vec<_>>(),
        expected
    );
    assert_eq!(subject.row("A").await.shortage_version, 0);
}

pub(super) async fn short_orders_are_listed_newest_first_and_before_carts(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 3).await;
    subject.receive_at("A", "berlin", 1).await;
    let older = subject.order(&[("A", 1)]).await;
    subject.moment().await;
    let newer = subject.order(&[("A", 1)]).await;
    let cart = subject.hold(&[("A", 1)]).await.id;
    let _in_berlin = subject.order(&[("A", 1)]).await;
    let short = ReservationFilter {
        only_short: true,
        ..ReservationFilter::default()
    };
    assert!(subject.list(short.clone()).await.is_empty());
    subject.find("A", Some("default"), 1).await;
    assert_eq!(subject.list(short.clone()).await, [newer, older, cart]);
    subject.release(newer).await;
    // The remaining order can ship, so a merchant must not be told to cancel it.
    assert_eq!(subject.list(short.clone()).await, [cart]);
    subject.release(cart).await;
    assert!(subject.list(short).await.is_empty());
}
