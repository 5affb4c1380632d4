use std::collections::BTreeSet;

use serde_json::json;
use stanchion_kernel::Uuid;
use stanchion_store::feed::Kind;

use super::{Subject, changes, product_in_sizes};
use crate::model::{ImageEdit, ImageList, ImageState, ListedImage, Original, Product, Rendition};
use crate::{CatalogError, IMAGE_TOPIC, LockedImages, TOPIC};

pub(super) fn id(n: u8) -> Uuid {
    Uuid::from_u128(n.into())
}

fn original(n: u8) -> Original {
    Original {
        content_hash: [n; 32],
        media_type: "image/jpeg".to_owned(),
        bytes: 1_000,
        width: 40,
        height: 30,
        source: None,
    }
}

/// Changes the images of a product in one transaction, and returns the product afterwards.
async fn change(
    subject: &Subject,
    product: Uuid,
    apply: impl FnOnce(&mut LockedImages),
) -> Product {
    let catalog = &subject.catalog;
    let mut tx = subject.store.begin().await.expect("begun");
    let mut locked = catalog.lock_images(&mut tx, product).await.expect("locked");
    apply(&mut locked);
    catalog.save_images(&mut tx, locked).await.expect("saved");
    tx.commit().await.expect("committed");
    subject.read(product).await.expect("a product")
}

pub(super) async fn add(subject: &Subject, n: u8, product: Uuid) -> Product {
    change(subject, product, |locked| {
        locked.add(id(n), original(n), false);
    })
    .await
}

pub(super) async fn settle(subject: &Subject, n: u8, product: Uuid, state: ImageState) -> Product {
    change(subject, product, |locked| {
        locked.get_mut(id(n)).expect("an image").state = state;
    })
    .await
}

pub(super) async fn images_are_part_of_their_product(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    add(&subject, 1, made.id).await;
    let two = add(&subject, 2, made.id).await;
    assert_eq!((two.revision.version, two.edited), (3, made.edited));
    let positions: Vec<_> = two.images.iter().map(|image| image.position).collect();
    assert_eq!(positions, [0, 1]);
    let rendition = Rendition {
        width: 20,
        height: 15,
        format: "webp".to_owned(),
        bytes: 99,
        url: "/media/x".to_owned(),
    };
    let settled = change(&subject, made.id, |locked| {
        let image = locked.get_mut(id(1)).expect("an image");
        image.state = ImageState::Ready;
        image.renditions = vec![rendition.clone()];
    })
    .await;
    assert_eq!(settled.images[0].state, ImageState::Ready);
    assert_eq!(settled.images[0].renditions, [rendition]);
    assert_eq!(settled.images[0].url.as_deref(), Some("/media/x"));
    assert_eq!(settled.images[1].url, None);
    let public = catalog.clone().with_public_url("https://cdn.example.com/");
    let published = public.product_of_image(id(1)).await.expect("read");
    assert_eq!(
        published.expect("a product").images[0].url.as_deref(),
        Some("https://cdn.example.com/media/x")
    );
    let stored = public.stored_images(made.id).await.expect("read");
    assert_eq!(stored[0].renditions[0].url, "/media/x");
    assert_eq!(subject.page(&super::active()).await.items, [settled]);
    let left = change(&subject, made.id, |locked| locked.remove(id(1))).await;
    assert_eq!((left.revision.version, left.images.len()), (5, 1));
    let mut tx = subject.store.begin().await.expect("begun");
    for unknown in [
        catalog.lock_images_with(&mut tx, id(1)).await,
        catalog.lock_images(&mut tx, id(77)).await,
    ] {
        assert!(matches!(unknown, Err(CatalogError::NotFound)));
    }
}

pub(super) async fn a_product_has_each_image_once(subject: Subject) {
    let made = subject.add("A-1", "Thing").await;
    let other = subject.add("A-2", "Other").await;
    let first = add(&subject, 1, made.id).await;
    let again = change(&subject, made.id, |locked| {
        assert_eq!(locked.add(id(2), original(1), false).id, id(1));
    });
    assert_eq!(again.await, first, "the same bytes are the same image");
    let elsewhere = change(&subject, other.id, |locked| {
        locked.add(id(3), original(1), false);
    });
    assert_eq!(elsewhere.await.images[0].id, id(3));
    let found = subject.catalog.product_of_image(id(1)).await.expect("read");
    assert_eq!(found, Some(first));
}

pub(super) async fn pending_images_are_listed_until_they_are_ready(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    for n in [3, 1, 2] {
        add(&subject, n, made.id).await;
    }
    let pending = |after, limit| catalog.pending_images(after, limit);
    assert_eq!(pending(None, 2).await.expect("a page"), [id(1), id(2)]);
    assert_eq!(
        pending(Some(id(1)), 9).await.expect("a page"),
        [id(2), id(3)]
    );
    settle(&subject, 2, made.id, ImageState::Failed).await;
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
    let orphaned = async || catalog.orphaned_images(None, 9).await.expect("a page");
    assert!(orphaned().await.is_empty());
    subject.delete(made.id).await;
    assert_eq!(orphaned().await, [id(1), id(2)]);
    let pending = catalog.pending_images(None, 9).await.expect("a page");
    assert!(pending.is_empty(), "{pending:?}");
    assert_eq!(catalog.product_of_image(id(1)).await.expect("read"), None);
    let mut tx = subject.store.begin().await.expect("begun");
    let late = catalog.lock_images_with(&mut tx, id(1)).await;
    assert!(matches!(late, Err(CatalogError::NotFound)));
    let forgotten = catalog.forget_image(&mut tx, id(1)).await;
    forgotten.expect("forgotten");
    tx.commit().await.expect("committed");
    assert_eq!(orphaned().await, [id(2)]);
}

pub(super) async fn every_change_of_an_image_appears_once_in_the_feed(subject: Subject) {
    let made = subject.add("A-1", "Thing").await;
    let mut tail = subject.tail().await;
    for n in [1, 2] {
        add(&subject, n, made.id).await;
    }
    settle(&subject, 1, made.id, ImageState::Ready).await;
    let edit = ImageEdit::from_json(&json!({"alt": "Back"})).expect("an edit");
    change(&subject, made.id, |locked| {
        locked.remove(id(1));
        locked.edit(id(2), &edit).expect("edited");
        locked.add(id(3), original(3), false).state = ImageState::Ready;
        locked.link(made.variants[0].id, id(3));
    })
    .await;
    change(&subject, made.id, |locked| locked.remove(id(3))).await;
    subject.delete(made.id).await;
    let changes = changes(&mut tail).await;
    let of_product = changes.iter().filter(|change| change.topic == TOPIC);
    let versions: Vec<_> = of_product.map(|change| change.version).collect();
    assert_eq!(versions, [2, 3, 4, 5, 6, 7]);
    let of_images: Vec<_> = changes
        .into_iter()
        .filter(|change| change.topic == IMAGE_TOPIC)
        .map(|change| (change.key, change.version, change.kind))
        .collect();
    let entry = |image, version, kind| (id(image).to_string(), version, kind);
    assert_eq!(
        of_images,
        [
            entry(1, 4, Kind::Updated),
            entry(1, 5, Kind::Deleted),
            entry(2, 5, Kind::Updated),
            entry(3, 5, Kind::Updated),
            entry(3, 6, Kind::Deleted),
            entry(2, 7, Kind::Deleted),
        ]
    );
}

pub(super) async fn a_moved_image_displaces_the_others(subject: Subject) {
    let made = subject.add("A-1", "Thing").await;
    for n in [1, 2, 3] {
        add(&subject, n, made.id).await;
    }
    let edit = async |n: u8, fields: serde_json::Value| {
        let edit = ImageEdit::from_json(&fields).expect("an edit");
        change(&subject, made.id, |locked| {
            locked.edit(id(n), &edit).expect("edited");
        })
        .await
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
    assert_eq!(described.revision.version, 8);
    assert_eq!(edit(3, json!({"position": 1})).await, described);
    assert_eq!(edit(3, json!({"alt": null})).await.images[0].alt, None);
}

pub(super) async fn a_link_to_an_image_edits_only_its_variant(subject: Subject) {
    let made = subject
        .create(product_in_sizes("Tee", &["S", "M", "L"]))
        .await;
    let [small, medium] = [0, 1].map(|index| made.variants[index].id);
    let linked = change(&subject, made.id, |locked| {
        locked.add(id(1), original(1), false);
        locked.link(small, id(1));
        locked.link(medium, id(1));
    })
    .await;
    assert_eq!((linked.revision.version, linked.edited), (2, made.edited));
    for variant in &linked.variants[..2] {
        assert_eq!(variant.fields.image_ids, [id(1)]);
        assert_eq!(variant.edited, linked.revision);
    }
    assert_eq!(linked.variants[2], made.variants[2]);
    let again = change(&subject, made.id, |locked| locked.link(small, id(1))).await;
    assert_eq!(again, linked);
    let unlinked = change(&subject, made.id, |locked| locked.unlink(small, id(1))).await;
    assert!(unlinked.variants[0].fields.image_ids.is_empty());
    assert_eq!(unlinked.variants[1], linked.variants[1]);
    let removed = change(&subject, made.id, |locked| locked.remove(id(1))).await;
    assert!(removed.variants[1].fields.image_ids.is_empty());
}

pub(super) async fn a_new_image_list_keeps_what_jobs_have_applied(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.add("A-1", "Thing").await;
    let product = add(&subject, 1, made.id).await;
    let variant = product.variants[0].id;
    let mut list = ImageList::empty(made.id);
    list.images.insert(id(1), false);
    list.applied.downloaded.insert("front".to_owned(), id(1));
    list.applied.links.insert((variant, id(1)));
    list.listed.push(ListedImage {
        source: "front".to_owned(),
        alt: Some("Grün".to_owned()),
        variants: BTreeSet::from([variant]),
        job: None,
        is_initial: true,
    });
    let mut tx = subject.store.begin().await.expect("begun");
    let empty = [ImageList::empty(made.id)];
    catalog.put_image_lists(&mut tx, &empty).await.expect("put");
    catalog.put_applied(&mut tx, &list).await.expect("put");
    let new = [ImageList {
        listed: list.listed.clone(),
        ..ImageList::empty(made.id)
    }];
    catalog.put_image_lists(&mut tx, &new).await.expect("put");
    tx.commit().await.expect("committed");
    let lists = catalog.image_lists(None, &[made.id, id(77)]).await;
    assert_eq!(lists.expect("lists"), [list]);
    assert_eq!(subject.read(made.id).await, Some(product));
}
