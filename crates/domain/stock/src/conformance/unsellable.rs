use super::{Subject, adjust, count, from, move_to, refusal, reserve_from, transfer};
use crate::{Adjust, Counted, Locations, Refusal, StockError};

/// Other systems have sold from a quarantine location.
pub(super) async fn units_at_an_unsellable_location_back_no_promise(subject: Subject) {
    let stock = &subject.stock;
    subject
        .set_sellable("damaged", false)
        .await
        .expect("created");
    subject.receive("A", 3).await;
    let sold = subject.sell(&[("A", 2)]).await;
    let order = subject.order(&[("A", 1)]).await;
    subject
        .take_back(sold, &[("A", 2)], Some("damaged"))
        .await
        .expect("returned");
    let row = subject.row("A").await;
    assert_eq!((row.on_hand, row.on_hand_at("damaged")), (1, 2));
    assert!(subject.is_sold_out("A").await);
    for refused in [
        stock
            .reserve(reserve_from(&["damaged"], &[("A", 1)]), None)
            .await,
        stock.amend(order, move_to(&["damaged"]), None).await,
        subject.fulfill(order, from("damaged")).await,
    ] {
        let codes = vec!["damaged".to_owned()];
        assert_eq!(refusal(refused), Refusal::UnsellableLocations { codes });
    }
    // The location makes no count ambiguous, and its units follow a new SKU.
    assert_eq!(
        subject.count(count("A", None, 1)).await,
        Counted::Unchanged(row)
    );
    subject.rename("A", Some("B")).await.expect("renamed");
    subject.find("B", Some("damaged"), 5).await;
    let repaired = stock
        .transfer(transfer("B", "damaged", "default", 1), None)
        .await;
    let row = repaired.expect("transferred");
    assert_eq!((row.available(), row.on_hand_at("damaged")), (1, 4));
}

pub(super) async fn only_an_empty_location_changes_whether_it_is_sellable(subject: Subject) {
    let is_in_use =
        |result: Result<bool, _>| matches!(result, Err(StockError::LocationInUse { .. }));
    assert!(is_in_use(subject.set_sellable("default", false).await));
    for sellable in [true, false, true] {
        subject
            .set_sellable("dock", sellable)
            .await
            .expect("switched");
        subject.receive_at("A", "dock", 1).await;
        assert_eq!(subject.row("A").await.available(), i64::from(sellable));
        assert!(is_in_use(subject.set_sellable("dock", !sellable).await));
        assert!(is_in_use(
            Locations::new(&subject.store).delete("dock").await
        ));
        assert_eq!(subject.stock.audit(10).await.expect("an audit"), []);
        subject.find("A", Some("dock"), 0).await;
    }
}

pub(super) async fn a_delivery_during_a_switch_follows_the_flag_that_stays(subject: Subject) {
    let locations = Locations::new(&subject.store);
    for round in 0..12 {
        let code = format!("store-{round}");
        subject.open(&[&code]).await;
        let delivery = Adjust {
            location: Some(code.clone()),
            ..adjust(&code, 1)
        };
        let deliver = async {
            // Each round delivers a little later.
            for _ in 0..round {
                locations.list().await.expect("a list");
            }
            subject
                .other
                .adjust(delivery, None)
                .await
                .expect("received")
        };
        match tokio::join!(deliver, subject.set_sellable(&code, false)) {
            (row, Ok(_)) => assert_eq!(row.available(), 0),
            (row, Err(StockError::LocationInUse { .. })) => assert_eq!(row.available(), 1),
            other => panic!("{other:?}"),
        }
    }
}
