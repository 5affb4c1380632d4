use futures_util::future::join_all;

use super::feed::{changes, tail};
use super::{Subject, amend, is_short, refusal, reserve, reserve_from};
use crate::{Amend, Configure, Level, Refusal, Reserve, TOPIC};

async fn keep_back(subject: &Subject, sku: &str, units: i64) {
    let configure = Configure {
        sku: sku.to_owned(),
        safety_stock: Some(units),
        ..Configure::default()
    };
    subject.stock.configure(configure, None).await.expect("set");
}

pub(super) async fn a_cart_takes_the_safety_stock_only_on_request(subject: Subject) {
    subject.receive("A", 10).await;
    keep_back(&subject, "A", 3).await;
    let mut tail = tail(&subject).await;
    let Refusal::Insufficient { lines } =
        refusal(subject.stock.reserve(reserve(&[("A", 8)]), None).await)
    else {
        panic!("only seven units are on offer");
    };
    assert_eq!(lines[0].available, 7);
    let cart = subject.hold(&[("A", 7)]).await.id;
    let levels: Vec<_> = changes(&mut tail, TOPIC)
        .await
        .iter()
        .map(Level::of_change)
        .collect();
    assert_eq!(levels, [Level::SoldOut]);

    assert!(is_short(
        &subject.stock.amend(cart, amend(&[("A", 8)]), None).await
    ));
    let larger = Amend {
        use_safety_stock: true,
        ..amend(&[("A", 9)])
    };
    subject
        .stock
        .amend(cart, larger, None)
        .await
        .expect("amended");
    // A cart keeps what it holds without asking again.
    subject.amend(cart, &[("A", 8)]).await;
    let at_till = |quantity| Reserve {
        use_safety_stock: true,
        ..reserve(&[("A", quantity)])
    };
    assert!(is_short(&subject.stock.reserve(at_till(3), None).await));
    subject.reserve(at_till(2)).await;
    let row = subject.row("A").await;
    assert_eq!(
        (row.available(), row.offerable(), row.shortage()),
        (0, 0, 0)
    );
}

pub(super) async fn concurrent_carts_on_two_servers_leave_the_safety_stock(subject: Subject) {
    subject.receive("A", 10).await;
    keep_back(&subject, "A", 3).await;
    let calls = (0..12).map(|n| {
        let stock = subject.server(n);
        tokio::spawn(async move { stock.reserve(reserve(&[("A", 1)]), None).await })
    });
    for call in join_all(calls).await {
        let result = call.expect("a call");
        assert!(result.is_ok() || is_short(&result), "{result:?}");
    }
    assert_eq!(subject.counts("A").await, (10, 7));
}

pub(super) async fn every_payment_may_use_the_safety_stock(subject: Subject) {
    subject.receive("A", 3).await;
    subject.receive("~A", 1).await;
    let uncounted = subject.hold(&[("A", 1)]).await.id;
    subject.receive("~A", -1).await;
    let held = subject.hold(&[("A", 1)]).await.id;
    let expired = subject.abandon(&[("A", 1)]).await;
    keep_back(&subject, "A", 3).await;
    for cart in [uncounted, held, expired] {
        subject.pay(cart).await;
    }
    assert_eq!(subject.row("A").await.confirmed, 3);
}

pub(super) async fn the_safety_stock_is_kept_from_the_total_unless_backorders_are_allowed(
    subject: Subject,
) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 3).await;
    subject.receive_at("A", "berlin", 2).await;
    keep_back(&subject, "A", 2).await;
    subject.bundle("KIT", &[("A", 2)]).await.expect("a bundle");
    subject
        .reserve(reserve_from(&["berlin"], &[("A", 2)]))
        .await;
    assert_eq!(subject.row("A").await.offerable_at("default"), 1);
    assert!(subject.is_sold_out("KIT").await);

    subject.allow_backorders("A", 1).await;
    assert_eq!(subject.row("A").await.offerable(), 4);
    assert_eq!(subject.hold(&[("A", 4)]).await.lines[0].backordered, 1);
}
