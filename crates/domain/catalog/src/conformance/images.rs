use serde_json::json;
use stanchion_kernel::Uuid;
use stanchion_store::feed::Kind;

use super::Subject;
use crate::CatalogError;
use crate::backend::IMAGE_TOPIC;
use crate::model::{AddedImage, ImageEdit, ImageState, NewImage, Rendition};

fn image(n: u8, product_id: Uuid) -> NewImage {
    NewImage {
        id: Uuid::from_u128(n.into()),
        product_id,
        content_hash: [n; 32],
        media_type: "image/jpeg".to_owned(),
        bytes: 1_000,
        width: 40,
        height: 30,
        ..NewImage::default()
    }
}

async fn add(subject: &Subject, n: u8, product_id: Uuid) -> AddedImage {
    let added = subject.catalog.add_image(None, image(n, product_id)).await;
    added.expect("added")
}

pub(super) async fn images_are_part_of_their_product(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    add(&subject, 1, made.id).await;
    let two = add(&subject, 2, made.id).await.product;
    assert_eq!(two.version, 3);
    assert_eq!(
        two.images
            .iter()
            .map(|image| image.position)
            .collect::<Vec<_>>(),
        [0, 1]
    );
    let rendition = Rendition {
        width: 20,
        height: 15,
        format: "webp".to_owned(),
        bytes: 99,
        url: "/media/x".to_owned(),
    };
    let settled = catalog
        .settle_image(
            None,
            Uuid::from_u128(1),
            ImageState::Ready,
            vec![rendition.clone()],
        )
        .await
        .expect("settled");
    assert_eq!(settled.images[0].state, ImageState::Ready);
    assert_eq!(settled.images[0].renditions, [rendition]);
    assert_eq!(subject.page(&super::active()).await.items, [settled]);
    let mut tx = subject.store.begin().await.expect("begun");
    let left = catalog
        .remove_image(Some(&mut tx), Uuid::from_u128(1))
        .await
        .expect("removed");
    assert_eq!((left.version, left.images.len()), (5, 1));
    tx.commit().await.expect("committed");
    for unknown in [
        catalog.remove_image(None, Uuid::from_u128(1)).await,
        catalog
            .add_image(None, image(3, Uuid::from_u128(77)))
            .await
            .map(|added| added.product),
    ] {
        assert!(matches!(unknown, Err(CatalogError::NotFound)));
    }
}

pub(super) async fn a_product_has_each_image_once(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    let other = subject.add("A-2", "Other").await;
    let first = add(&subject, 1, made.id).await;
    let again = NewImage {
        id: Uuid::from_u128(2),
        ..image(1, made.id)
    };
    let again = catalog.add_image(None, again).await.expect("a result");
    assert_eq!(again, first, "the same bytes are the same image");
    let elsewhere = NewImage {
        id: Uuid::from_u128(3),
        ..image(1, other.id)
    };
    let elsewhere = catalog.add_image(None, elsewhere).await.expect("added");
    assert_eq!(elsewhere.id, Uuid::from_u128(3));
    let found = catalog.product_of_image(first.id).await.expect("read");
    assert_eq!(found, Some(first.product));
}

pub(super) async fn pending_images_are_listed_until_they_are_ready(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    for n in [3, 1, 2] {
        add(&subject, n, made.id).await;
    }
    let id = Uuid::from_u128;
    let pending = |after, limit| catalog.pending_images(after, limit);
    assert_eq!(pending(None, 2).await.expect("a page"), [id(1), id(2)]);
    assert_eq!(
        pending(Some(id(1)), 9).await.expect("a page"),
        [id(2), id(3)]
    );
    let mut tx = subject.store.begin().await.expect("begun");
    let locked = catalog.lock_image(&mut tx, id(2)).await.expect("locked");
    assert_eq!((locked.id, locked.state), (id(2), ImageState::Pending));
    let failed = ImageState::Failed;
    let settled = catalog.settle_image(Some(&mut tx), id(2), failed, Vec::new());
    settled.await.expect("settled");
    tx.commit().await.expect("committed");
    assert_eq!(pending(None, 9).await.expect("a page"), [id(1), id(3)]);
}

pub(super) async fn images_of_a_deleted_product_are_listed_until_they_are_removed(
    subject: Subject,
) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    for n in [1, 2] {
        add(&subject, n, made.id).await;
    }
    let id = Uuid::from_u128;
    let orphaned = async || catalog.orphaned_images(None, 9).await.expect("a page");
    assert!(orphaned().await.is_empty());
    subject.delete(made.id).await;
    assert_eq!(orphaned().await, [id(1), id(2)]);
    let pending = catalog.pending_images(None, 9).await.expect("a page");
    assert!(pending.is_empty(), "{pending:?}");
    assert_eq!(catalog.product_of_image(id(1)).await.expect("read"), None);
    let mut tx = subject.store.begin().await.expect("begun");
    let late = catalog.settle_image(Some(&mut tx), id(1), ImageState::Ready, Vec::new());
    assert!(matches!(late.await, Err(CatalogError::NotFound)));
    let late = catalog.lock_image(&mut tx, id(1)).await;
    assert!(matches!(late, Err(CatalogError::NotFound)));
    let forgotten = catalog.forget_image(&mut tx, id(1)).await;
    forgotten.expect("forgotten");
    tx.commit().await.expect("committed");
    assert_eq!(orphaned().await, [id(2)]);
}

pub(super) async fn every_change_of_an_image_appears_once_in_the_feed(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    let mut tail = subject.tail().await;
    let id = Uuid::from_u128;
    for n in [1, 2] {
        add(&subject, n, made.id).await;
    }
    let settled = catalog.settle_image(None, id(1), ImageState::Ready, Vec::new());
    settled.await.expect("settled");
    catalog.remove_image(None, id(1)).await.expect("removed");
    subject.delete(made.id).await;
    let mut changes = Vec::new();
    for _ in 0..10 {
        let polled = tail.poll().await.expect("polled");
        let entries = polled.entries.into_iter().map(|entry| entry.change);
        let of_images = entries.filter(|change| change.topic == IMAGE_TOPIC);
        changes.extend(of_images.map(|change| (change.key, change.version, change.kind)));
    }
    let change = |image, version, kind| (id(image).to_string(), version, kind);
    assert_eq!(
        changes,
        [
            change(1, 2, Kind::Created),
            change(2, 3, Kind::Created),
            change(1, 4, Kind::Updated),
            change(1, 5, Kind::Deleted),
            change(2, 6, Kind::Deleted),
        ]
    );
}

pub(super) async fn a_moved_image_displaces_the_others(subject: Subject) {
    let made = subject.add("A-1", "Thing").await;
    for n in [1, 2, 3] {
        add(&subject, n, made.id).await;
    }
    let edit = async |n, fields| {
        let edit = ImageEdit::from_json(&fields).expect("an edit");
        let edited = subject.catalog.edit_image(None, Uuid::from_u128(n), edit);
        edited.await.expect("edited")
    };
    for (n, position, expected) in [
        (3, 0, [(3, 0), (1, 1), (2, 2)]),
        (3, 1, [(1, 0), (3, 1), (2, 2)]),
        (1, 9, [(3, 1), (2, 2), (1, 9)]),
    ] {
        let images = edit(n, json!({"position": position})).await.images;
        let order = images
            .iter()
            .map(|image| (image.id.as_u128(), image.position));
        assert_eq!(order.collect::<Vec<_>>(), expected);
    }
    let described = edit(3, json!({"alt": "Front"})).await;
    assert_eq!(described.images[0].alt.as_deref(), Some("Front"));
    assert_eq!(described.version, 8);
    assert_eq!(edit(3, json!({"position": 1})).await, described);
    assert_eq!(edit(3, json!({"alt": null})).await.images[0].alt, None);
}
