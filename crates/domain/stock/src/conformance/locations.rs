use futures_util::future::join_all;

use super::{
    Subject, adjust, amend, is_short, move_to, paid, refusal, reserve, reserve_from, transfer,
};
use crate::{
    Adjust, Count, Counted, Invalid, Location, LocationEdit, Locations, MAX_LOCATIONS,
    MovementKind, Refusal, Reservation, StockError,
};

/// The allocations of all lines, as in `A berlin 2, A paris 1`.
pub(super) fn allocated(reservation: &Reservation) -> String {
    let all = reservation.parts().flat_map(|part| {
        let allocations = part.allocations.iter();
        allocations.map(|allocation| {
            format!(
                "{} {} {}",
                part.sku, allocation.location, allocation.quantity
            )
        })
    });
    all.collect::<Vec<_>>().join(", ")
}

/// Other systems have checked the sum of all locations, and then reserved everything at the first
/// one.
pub(super) async fn a_cart_prefers_one_location_and_is_split_otherwise(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    for (sku, location, units) in [("A", "berlin", 3), ("A", "paris", 2), ("B", "paris", 1)] {
        subject.receive_at(sku, location, units).await;
    }
    let parcel = subject.hold(&[("A", 1), ("B", 1)]).await;
    assert_eq!(allocated(&parcel), "A paris 1, B paris 1");
    let first = subject.hold(&[("A", 1)]).await;
    assert_eq!(allocated(&first), "A berlin 1");
    assert!(is_short(
        &subject
            .stock
            .reserve(reserve_from(&["berlin"], &[("A", 3)]), None)
            .await
    ));
    let split = subject
        .reserve(reserve_from(&["paris", "berlin"], &[("A", 3)]))
        .await;
    assert_eq!(allocated(&split), "A paris 1, A berlin 2");
    assert_eq!(subject.reservation(split.id).await, Some(split));
    assert_eq!(subject.levels("A").await, "berlin 3/3, paris 2/2");
    assert!(is_short(
        &subject.stock.reserve(reserve(&[("A", 1)]), None).await
    ));
}

/// Other systems have taken the sold units from another location than the hold.
pub(super) async fn a_reservation_ends_at_its_recorded_locations(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive_at("A", "berlin", 2).await;
    subject.receive_at("A", "paris", 3).await;
    let split = subject.hold(&[("A", 4)]).await;
    let other = subject.hold(&[("A", 1)]).await;
    subject.receive("A", 9).await;
    subject.open(&["paris", "berlin"]).await;
    let sold = subject.confirm(split.id, paid(&[("A", 3)])).await;
    sold.expect("confirmed");
    let sold = subject.ship(split.id).await.lines.remove(0).allocations;
    assert_eq!([sold[0].fulfilled, sold[1].fulfilled], [2, 1]);
    assert_eq!(subject.levels("A").await, "default 9/0, paris 2/1");
    subject.release(other.id).await;
    assert_eq!(subject.levels("A").await, "default 9/0, paris 2/0");
}

/// Other systems have moved a hold to another location without a check.
pub(super) async fn a_changed_cart_keeps_its_allocations_and_its_list(subject: Subject) {
    subject.open(&["berlin", "paris"]).await;
    subject.receive("A", 9).await;
    subject.receive_at("A", "paris", 2).await;
    let id = subject
        .reserve(reserve_from(&["berlin", "paris"], &[("A", 1)]))
        .await
        .id;
    subject.receive_at("A", "berlin", 2).await;
    assert_eq!(
        allocated(&subject.amend(id, &[("A", 2)]).await),
        "A paris 2"
    );
    assert_eq!(
        allocated(&subject.amend(id, &[("A", 4)]).await),
        "A paris 2, A berlin 2"
    );
    assert!(is_short(
        &subject.stock.amend(id, amend(&[("A", 5)]), None).await
    ));
    assert_eq!(
        allocated(&subject.amend(id, &[("A", 3)]).await),
        "A paris 2, A berlin 1"
    );
    assert_eq!(
        subject.levels("A").await,
        "default 9/0, berlin 2/1, paris 2/2"
    );
    assert!(is_short(
        &subject.stock.amend(id, move_to(&["berlin"]), None).await
    ));
    assert_eq!(
        subject.levels("A").await,
        "default 9/0, berlin 2/1, paris 2/2"
    );
    let moved = subject.stock.amend(id, move_to(&["default"]), None).await;
    assert_eq!(allocated(&moved.expect("moved")), "A default 3");
}

pub(super) async fn a_transfer_moves_only_units_on_the_shelf(subject: Subject) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 5).await;
    subject.hold(&[("A", 2)]).await;
    let send = async |from, to, units| {
        subject
            .stock
            .transfer(transfer("A", from, to, units), None)
            .await
    };
    let before = subject.row("A").await;
    assert!(matches!(
        refusal(send("default", "berlin", 6).await),
        Refusal::OutOfBounds { .. }
    ));
    let codes = vec!["rome".to_owned()];
    assert_eq!(
        refusal(send("default", "rome", 1).await),
        Refusal::UnknownLocations { codes }
    );
    let same = send("berlin", "berlin", 1).await;
    assert!(matches!(
        same,
        Err(StockError::Invalid(Invalid::SameLocation))
    ));
    assert_eq!(subject.row("A").await, before);
    send("default", "berlin", 3).await.expect("transferred");
    assert_eq!(subject.levels("A").await, "default 2/2, berlin 3/0");
    let ledger = subject
        .stock
        .movements("A", None, 2)
        .await
        .expect("a page")
        .items;
    let ledger: Vec<_> = ledger
        .iter()
        .map(|movement| {
            (
                movement.kind,
                movement.location.as_deref(),
                movement.on_hand_delta,
            )
        })
        .collect();
    let kind = MovementKind::Transferred;
    assert_eq!(
        ledger,
        [(kind, Some("berlin"), 3), (kind, Some("default"), -3)]
    );
    assert_eq!(
        send("default", "berlin", 2)
            .await
            .expect("transferred")
            .shortage(),
        2
    );
}

pub(super) async fn a_count_needs_its_location_once_there_are_several(subject: Subject) {
    subject.open(&["berlin"]).await;
    let count = async |location: Option<&str>, on_hand, only_first| {
        let sku = "A".to_owned();
        let location = location.map(str::to_owned);
        subject
            .count(Count {
                sku,
                location,
                on_hand,
                only_first,
                ..Count::default()
            })
            .await
    };
    assert!(matches!(
        count(Some("berlin"), 4, true).await,
        Counted::Changed(_)
    ));
    assert!(matches!(
        count(None, 4, false).await,
        Counted::Refused(Refusal::AmbiguousCount { .. })
    ));
    assert!(matches!(
        count(Some("rome"), 4, false).await,
        Counted::Refused(Refusal::UnknownLocations { .. })
    ));
    assert!(matches!(
        count(Some("default"), 1, true).await,
        Counted::Changed(_)
    ));
    // Both locations sell out, and an old file must not fill them again.
    subject.sell(&[("A", 5)]).await;
    for location in ["default", "berlin"] {
        assert!(matches!(
            count(Some(location), 4, true).await,
            Counted::Refused(Refusal::AlreadyStocked { .. })
        ));
    }
    // It may still be the total, or the count of Berlin.
    assert!(matches!(
        count(None, 2, false).await,
        Counted::Refused(Refusal::AmbiguousCount { .. })
    ));
    Locations::new(&subject.store)
        .delete("berlin")
        .await
        .expect("deleted");
    assert!(matches!(count(None, 2, false).await, Counted::Changed(_)));
    assert_eq!(subject.levels("A").await, "default 2/0");
}

pub(super) async fn locations_are_bounded_and_deleted_only_without_units(subject: Subject) {
    let locations = Locations::new(&subject.store);
    let put = async |n: usize| {
        let code = format!("store-{n}");
        let name = "Store".to_owned();
        locations
            .put(&Location {
                code,
                name,
                priority: 0,
                sellable: true,
                public: false,
            })
            .await
    };
    let results = join_all((0..MAX_LOCATIONS + 2).map(put)).await;
    let is_full = |result: &&Result<_, _>| matches!(result, Err(StockError::TooManyLocations));
    assert_eq!(results.iter().filter(is_full).count(), 3, "{results:?}");
    let all = locations.list().await.expect("a list");
    assert_eq!((all.len(), &*all[0].code), (MAX_LOCATIONS, "default"));
    let code = &all[1].code;
    subject.receive_at("A", code, 1).await;
    for (code, expected) in [(&**code, Some("A")), ("default", None)] {
        let refused = locations.delete(code).await;
        assert!(
            matches!(refused, Err(StockError::LocationInUse { sku }) if sku.as_deref() == expected)
        );
    }
    subject.sell(&[("A", 1)]).await;
    assert!(locations.delete(code).await.expect("deleted"));
    assert!(!locations.delete(code).await.expect("a result"));
    let unknown = subject
        .stock
        .reserve(reserve_from(&[code], &[("A", 1)]), None)
        .await;
    assert!(matches!(refusal(unknown), Refusal::UnknownLocations { .. }));
}

pub(super) async fn only_one_of_a_delivery_and_the_deletion_of_its_location_succeeds(
    subject: Subject,
) {
    let locations = Locations::new(&subject.store);
    for round in 0..12 {
        let code = format!("store-{round}");
        subject.open(&[&code]).await;
        let delivery = Adjust {
            location: Some(code.clone()),
            ..adjust("A", 1)
        };
        let deliver = async {
            // Each round delivers a little later.
            for _ in 0..round {
                locations.list().await.expect("a list");
            }
            subject.other.adjust(delivery, None).await
        };
        match tokio::join!(deliver, locations.delete(&code)) {
            (Ok(_), Err(StockError::LocationInUse { .. }))
            | (Err(StockError::Refused(Refusal::UnknownLocations { .. })), Ok(true)) => {}
            other => panic!("{other:?}"),
        }
    }
}

pub(super) async fn concurrent_edits_of_a_location_keep_each_others_fields(subject: Subject) {
    let locations = Locations::new(&subject.store);
    let edits = [(Some(7), None), (None, Some(false)), (None, None)];
    let puts = edits.map(|(priority, sellable)| {
        locations.put(LocationEdit {
            code: "berlin".to_owned(),
            name: "Berlin".to_owned(),
            priority,
            sellable,
            public: None,
        })
    });
    for result in join_all(puts).await {
        result.expect("stored");
    }
    let all = locations.list().await.expect("a list");
    assert_eq!((all[1].priority, all[1].sellable), (7, false));
}
