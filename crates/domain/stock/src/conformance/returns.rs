use super::{Subject, parcel, refusal};
use crate::Refusal;

pub(super) async fn a_return_cannot_exceed_the_shipped_units(subject: Subject) {
    subject.receive("A", 5).await;
    let id = subject.order(&[("A", 4)]).await;
    let is_too_many = async |quantity| {
        let refused = refusal(
            subject
                .take_back(id, &[("A", quantity)], Some("default"))
                .await,
        );
        matches!(refused, Refusal::MoreThanShipped { .. })
    };
    assert!(is_too_many(1).await);
    subject
        .fulfill(id, parcel(&[("A", 3)]))
        .await
        .expect("shipped");
    let nowhere = subject.take_back(id, &[("A", 1)], Some("rome")).await;
    assert!(matches!(refusal(nowhere), Refusal::UnknownLocations { .. }));
    subject
        .take_back(id, &[("A", 1)], None)
        .await
        .expect("returned");
    assert_eq!(subject.counts("A").await, (2, 1));
    assert!(is_too_many(3).await);
    let order = subject.take_back(id, &[("A", 2)], Some("default")).await;
    assert_eq!(order.expect("returned").lines[0].returned, 3);
    assert!(is_too_many(1).await);
    assert_eq!(subject.counts("A").await, (4, 1));
}

pub(super) async fn a_bundle_comes_back_with_the_components_that_it_was_sold_with(
    subject: Subject,
) {
    subject.open(&["berlin"]).await;
    subject.receive("A", 4).await;
    subject.receive("~FREE", 1).await;
    subject
        .bundle("KIT", &[("A", 2), ("FREE", 1)])
        .await
        .expect("a bundle");
    let id = subject.sell(&[("KIT", 2)]).await;
    subject.bundle("KIT", &[("B", 1)]).await.expect("changed");
    let order = subject.take_back(id, &[("KIT", 1)], Some("berlin")).await;
    let kits = order.expect("returned").lines.remove(0);
    assert_eq!([kits.returned, kits.components[0].returned], [1, 2]);
    assert_eq!(
        [
            subject.levels("A").await,
            subject.levels("B").await,
            subject.levels("FREE").await
        ],
        ["berlin 2/0", "", ""]
    );
}

pub(super) async fn a_return_reaches_a_renamed_product_but_not_its_successor(subject: Subject) {
    subject.receive("A", 3).await;
    subject.receive("KEPT", 1).await;
    let id = subject.sell(&[("A", 3), ("KEPT", 1)]).await;
    subject.rename("A", Some("Z")).await.expect("renamed");
    subject
        .take_back(id, &[("Z", 1)], Some("default"))
        .await
        .expect("returned");
    assert_eq!(
        [subject.counts("A").await, subject.counts("Z").await],
        [(0, 0), (1, 0)]
    );
    subject.rename("Z", None).await.expect("deleted");
    subject.receive("Z", 7).await;
    let both = [("KEPT", 1), ("Z", 1)];
    let sku = "Z".to_owned();
    assert_eq!(
        refusal(subject.take_back(id, &both, Some("default")).await),
        Refusal::NotRestockable { sku }
    );
    subject.take_back(id, &both, None).await.expect("returned");
    assert_eq!(
        [subject.counts("KEPT").await, subject.counts("Z").await],
        [(0, 0), (7, 0)]
    );
}
