use futures_util::future::join_all;

use super::locations::allocated;
use super::{Subject, adjust, is_short, key, paid, refusal, reserve, reserve_with};
use crate::{Invalid, MAX_COMPONENTS, MAX_QUANTITY, Refusal, Short, StockError};

/// Other systems have checked each line alone.
pub(super) async fn lines_that_share_a_component_are_checked_together(subject: Subject) {
    subject.receive("PART", 3).await;
    subject
        .bundle("KIT", &[("PART", 2)])
        .await
        .expect("a bundle");
    subject
        .bundle("SET", &[("PART", 2)])
        .await
        .expect("a bundle");
    for (cart, short) in [
        ([("KIT", 1), ("PART", 2)], "KIT"),
        ([("KIT", 1), ("SET", 1)], "SET"),
    ] {
        let lines = vec![Short {
            sku: short.to_owned(),
            requested: 1,
            available: 0,
            component: Some("PART".to_owned()),
        }];
        assert_eq!(
            refusal(subject.other.reserve(reserve(&cart), None).await),
            Refusal::Insufficient { lines }
        );
    }
    let request = reserve_with(key("order", 1), &[("KIT", 1), ("PART", 1)]);
    let order = subject.reserve(request.clone()).await;
    assert_eq!(
        (&*order.lines[0].sku, &*allocated(&order)),
        ("KIT", "PART default 2, PART default 1")
    );
    assert_eq!(subject.reserve(request).await, order);
    let sold = subject.confirm(order.id, paid(&[("KIT", 1)])).await;
    sold.expect("confirmed");
    subject.ship(order.id).await;
    assert_eq!(subject.counts("PART").await, (1, 0));
}

pub(super) async fn the_last_units_are_sold_once_alone_or_in_bundles(subject: Subject) {
    subject.receive("A", 5).await;
    subject.receive("Z", 99).await;
    subject
        .bundle("KIT", &[("A", 1), ("Z", 1)])
        .await
        .expect("a bundle");
    let calls = (0..16).map(|n| {
        let stock = subject.server(n);
        let sku = ["A", "KIT"][n / 2 % 2];
        tokio::spawn(async move { stock.reserve(reserve(&[(sku, 1)]), None).await })
    });
    let results: Vec<_> = join_all(calls)
        .await
        .into_iter()
        .map(|call| call.expect("a call"))
        .collect();
    assert_eq!(
        results.iter().filter(|result| is_short(result)).count(),
        11,
        "{results:?}"
    );
    assert_eq!(subject.counts("A").await, (5, 5));
}

pub(super) async fn a_reservation_keeps_the_components_that_it_was_made_with(subject: Subject) {
    subject.receive("A", 9).await;
    subject.receive("B", 9).await;
    subject.bundle("KIT", &[("A", 2)]).await.expect("a bundle");
    let kept = subject.hold(&[("KIT", 2)]).await.id;
    let grown = subject.hold(&[("KIT", 1)]).await.id;
    subject
        .bundle("KIT", &[("A", 1), ("B", 3)])
        .await
        .expect("changed");
    assert_eq!(
        allocated(&subject.amend(kept, &[("KIT", 1)]).await),
        "A default 2"
    );
    assert_eq!(
        allocated(&subject.amend(grown, &[("KIT", 3)]).await),
        "A default 3, B default 9"
    );
    subject.bundle("KIT", &[]).await.expect("a single product");
    subject.ship(kept).await;
    assert_eq!(
        [subject.counts("A").await, subject.counts("B").await],
        [(7, 3), (9, 9)]
    );
    // The customer replaces the kits with their part, of which no other unit is left.
    assert_eq!(
        allocated(&subject.amend(grown, &[("B", 9)]).await),
        "B default 9"
    );
    assert_eq!(subject.counts("A").await, (7, 0));
    subject.receive("KIT", 1).await;
    assert_eq!(
        allocated(&subject.hold(&[("KIT", 1)]).await),
        "KIT default 1"
    );
}

pub(super) async fn each_component_follows_its_own_settings(subject: Subject) {
    for sku in ["~KIT", "~FREE", "A"] {
        subject.receive(sku, 3).await;
    }
    subject.allow_backorders("A", 4).await;
    subject
        .bundle("KIT", &[("A", 2), ("FREE", 1)])
        .await
        .expect("a bundle");
    let mut tx = subject.store.begin().await.expect("begun");
    let order = subject
        .other
        .reserve(reserve(&[("KIT", 3)]), Some(&mut tx))
        .await;
    tx.commit().await.expect("committed");
    let line = order.expect("reserved").lines.remove(0);
    let parts: Vec<_> = line
        .components
        .iter()
        .map(|component| (component.counted, component.backordered))
        .collect();
    assert_eq!(
        (line.counted, line.backordered, parts),
        (true, 2, vec![(true, 3), (false, 0)])
    );
    assert!(is_short(
        &subject.stock.reserve(reserve(&[("KIT", 1)]), None).await
    ));
}

pub(super) async fn bundles_are_not_nested_and_have_no_stock(subject: Subject) {
    subject.receive("A", 1).await;
    subject.bundle("KIT", &[("B", 1)]).await.expect("a bundle");
    let refused = async |sku, component| refusal(subject.bundle(sku, &[(component, 1)]).await);
    assert!(matches!(refused("A", "C").await, Refusal::HasUnits { .. }));
    assert!(matches!(
        refused("B", "C").await,
        Refusal::IsComponent { .. }
    ));
    assert!(matches!(
        refused("C", "KIT").await,
        Refusal::NestedBundle { .. }
    ));
    let itself = subject.bundle("C", &[("C", 1)]).await;
    assert!(matches!(
        itself,
        Err(StockError::Invalid(Invalid::Components))
    ));
    assert!(matches!(
        refusal(subject.stock.adjust(adjust("KIT", 1), None).await),
        Refusal::IsBundle { .. }
    ));
    assert!(matches!(
        refusal(subject.rename("B", None).await),
        Refusal::IsComponent { .. }
    ));
    assert_eq!(subject.stock.row("C").await.expect("a result"), None);
    subject.rename("KIT", None).await.expect("removed");
    subject.rename("B", None).await.expect("removed");
}

pub(super) async fn only_one_of_two_edits_that_would_nest_bundles_succeeds(subject: Subject) {
    let other = Subject {
        stock: subject.other.clone(),
        ..subject.clone()
    };
    for round in 0..6 {
        let [outer, inner, part] = ["OUTER", "INNER", "PART"].map(|name| format!("{name}-{round}"));
        let with_inner = [(&*inner, 1)];
        let with_part = [(&*part, 1)];
        match tokio::join!(
            subject.bundle(&outer, &with_inner),
            other.bundle(&inner, &with_part)
        ) {
            (Ok(_), Err(StockError::Refused(Refusal::IsComponent { .. })))
            | (Err(StockError::Refused(Refusal::NestedBundle { .. })), Ok(_)) => {}
            both => panic!("{both:?}"),
        }
    }
}

pub(super) async fn a_new_sku_reaches_its_bundles(subject: Subject) {
    subject.receive("A", 4).await;
    subject.receive("B", 4).await;
    subject
        .bundle("KIT", &[("A", 2), ("B", 1)])
        .await
        .expect("a bundle");
    let order = subject.hold(&[("KIT", 1)]).await;
    let held = subject.rename("A", Some("C")).await;
    assert!(
        matches!(held, Err(StockError::Reserved { until, .. }) if until == Some(order.expires_at))
    );
    subject.rename("KIT", Some("SET")).await.expect("renamed");
    subject.ship(order.id).await;
    subject.rename("A", Some("C")).await.expect("renamed");
    assert_eq!(
        allocated(&subject.hold(&[("SET", 1)]).await),
        "B default 1, C default 2"
    );
    assert!(is_short(
        &subject.stock.reserve(reserve(&[("KIT", 1)]), None).await
    ));
}

pub(super) async fn the_expansion_of_a_cart_is_bounded(subject: Subject) {
    subject
        .bundle("PALLET", &[("A", MAX_QUANTITY)])
        .await
        .expect("a bundle");
    let huge = subject
        .stock
        .reserve(reserve(&[("PALLET", MAX_QUANTITY)]), None)
        .await;
    assert!(matches!(refusal(huge), Refusal::TooManyUnits { .. }));
    let kits: Vec<_> = (0..26).map(|n| format!("KIT-{n}")).collect();
    for kit in &kits {
        let parts: Vec<_> = (0..MAX_COMPONENTS).map(|n| format!("{kit}-{n}")).collect();
        let parts: Vec<_> = parts.iter().map(|sku| (&**sku, 1)).collect();
        subject.bundle(kit, &parts).await.expect("a bundle");
    }
    let cart: Vec<_> = kits.iter().map(|sku| (&**sku, 1)).collect();
    assert!(is_short(
        &subject.stock.reserve(reserve(&cart[1..]), None).await
    ));
    assert_eq!(
        refusal(subject.stock.reserve(reserve(&cart), None).await),
        Refusal::TooManySkus
    );
}
