use super::locations::allocated;
use super::{Subject, count, parcel};
use crate::{Count, Counted, Refusal, Reservation, ReservationFilter, State};

async fn import(
    subject: &Subject,
    sku: &str,
    location: Option<&str>,
    on_hand: i64,
    unshipped: i64,
) -> Counted {
    subject
        .count(Count {
            unshipped: Some(unshipped),
            ..count(sku, location, on_hand)
        })
        .await
}

/// The only imported reservation with unshipped units.
async fn imported(subject: &Subject) -> Reservation {
    let filter = ReservationFilter {
        state: Some(State::Confirmed),
        only_imported: true,
        ..ReservationFilter::default()
    };
    let ids = subject.list(filter).await;
    assert_eq!(ids.len(), 1);
    subject.reservation(ids[0]).await.expect("a reservation")
}

pub(super) async fn an_imported_order_is_listed_once_after_a_rename(subject: Subject) {
    import(&subject, "A", None, 0, 2).await;
    subject.rename("A", Some("B")).await.expect("renamed");
    subject.moment().await;
    import(&subject, "B", None, 0, 3).await;
    let filter = ReservationFilter {
        sku: Some("B".to_owned()),
        ..ReservationFilter::default()
    };
    assert_eq!(subject.list(filter).await, [imported(&subject).await.id]);
}

pub(super) async fn a_later_import_replaces_the_unshipped_orders_of_another_shop(subject: Subject) {
    subject.open(&["berlin"]).await;
    let both = [("default", 5, 2), ("berlin", 1, 3)].map(|(location, on_hand, unshipped)| Count {
        unshipped: Some(unshipped),
        ..count("A", Some(location), on_hand)
    });
    for _ in 0..2 {
        subject
            .stock
            .count(&both, None, None)
            .await
            .expect("counted");
        assert_eq!(
            allocated(&imported(&subject).await),
            "A default 2, A berlin 3"
        );
        assert_eq!(subject.row("A").await.shortage(), 2);
    }
    subject.order(&[("A", 1)]).await;
    let id = imported(&subject).await.id;
    subject
        .fulfill(id, parcel(&[("A", 1)]))
        .await
        .expect("shipped");
    subject.rename("A", Some("B")).await.expect("renamed");
    import(&subject, "B", Some("berlin"), 1, 0).await;
    assert_eq!(subject.levels("B").await, "default 4/2, berlin 1/0");
    assert_eq!(subject.ship(id).await.state, State::Fulfilled);
    import(&subject, "B", Some("berlin"), 1, 1).await;
    assert_ne!(imported(&subject).await.id, id);
    import(&subject, "B", Some("berlin"), 1, 0).await;
    assert_eq!(subject.levels("B").await, "default 3/1, berlin 1/0");
    subject
        .set_sellable("damaged", false)
        .await
        .expect("created");
    let refused = import(&subject, "B", Some("damaged"), 1, 1).await;
    assert!(matches!(
        refused,
        Counted::Refused(Refusal::UnsellableLocations { .. })
    ));
}

pub(super) async fn two_files_with_the_same_orders_do_not_double_them(subject: Subject) {
    // A product file has the quantity -3, and the inventory file has 1 unit on hand with 4
    // committed ones.
    import(&subject, "A", None, 0, 3).await;
    assert_eq!(imported(&subject).await.lines[0].backordered, 3);
    import(&subject, "A", Some("default"), 1, 4).await;
    let row = subject.row("A").await;
    assert_eq!((row.available(), row.backorders.reserved), (-3, 0));
    let product_file = Count {
        unshipped: Some(3),
        excludes_confirmed: true,
        ..count("A", None, 0)
    };
    subject.count(product_file).await;
    let row = subject.row("A").await;
    assert_eq!((row.on_hand, row.confirmed), (1, 4));
}

pub(super) async fn an_available_quantity_gets_the_confirmed_units_but_not_the_held_ones(
    subject: Subject,
) {
    subject.receive("A", 10).await;
    subject.order(&[("A", 3)]).await;
    subject.hold(&[("A", 2)]).await;
    for _ in 0..2 {
        subject
            .count(Count {
                excludes_confirmed: true,
                ..count("A", None, 4)
            })
            .await;
        assert_eq!(subject.counts("A").await, (7, 5));
    }
}
