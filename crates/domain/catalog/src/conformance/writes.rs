use serde_json::json;
use stanchion_kernel::Uuid;
use stanchion_store::feed::Kind;

use super::{Subject, attributes, product, product_with, replacement};
use crate::CatalogError;
use crate::backend::{CATEGORY_TOPIC, Edit, Precondition, TOPIC};
use crate::model::Status;

pub(super) async fn a_product_is_read_as_it_was_written(subject: Subject) {
    let new = product_with("A-1", "Ünïcode ☂ 'quoted' \"twice\"", |input| {
        input.description = "Line one.\nLine two; DROP TABLE products; --\t%_\\".to_owned();
        input.regular_price = 1_000_000_000_000_000;
        input.attributes = attributes(json!({
            "text": "a'b\"c\\",
            "whole": i64::MIN,
            "large": 1e300,
            "small": 0.1,
            "truth": false,
            "empty": [],
            "many": [1, "é"],
        }));
        input.status = Status::Draft;
    });
    let created = subject.create(new.clone()).await;
    assert_eq!(created.to_input().expect("attributes"), *new);
    assert_eq!(
        (created.version, created.created_at),
        (1, created.updated_at)
    );
    assert_eq!(subject.read(created.id).await, Some(created));
    assert_eq!(subject.read(Uuid::from_u128(1)).await, None);
}

pub(super) async fn a_sku_belongs_to_one_live_product(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    let second = subject.add("A-2", "Second").await;
    let again = subject.catalog.create(None, product("A-1", "Again")).await;
    assert!(
        matches!(again, Err(CatalogError::SkuTaken { sku, id }) if sku == "A-1" && id == Some(first.id))
    );
    let edit = replacement("A-1", "Second");
    let moved = subject.edit(second.id, edit).await;
    assert!(
        matches!(moved, Err(CatalogError::SkuTaken { id, .. }) if id == Some(first.id)),
        "{moved:?}"
    );
    assert_eq!(subject.read(first.id).await, Some(first));
    assert_eq!(subject.read(second.id).await, Some(second));
}

pub(super) async fn every_change_increases_version_and_time(subject: Subject) {
    let mut last = subject.add("A-1", "Name 0").await;
    for n in 1..=5 {
        let edit = replacement("A-1", &format!("Name {n}"));
        let precondition = Precondition::OneOf(vec![last.revision()]);
        let next = subject
            .catalog
            .update(None, last.id, &precondition, edit)
            .await
            .expect("changed");
        assert_eq!(next.version, last.version + 1);
        assert!(next.updated_at > last.updated_at);
        assert_eq!(next.created_at, last.created_at);
        last = next;
    }
}

pub(super) async fn an_edit_without_effect_keeps_the_version(subject: Subject) {
    let created = subject.add("A-1", "Same").await;
    for edit in [replacement("A-1", "Same"), Edit::Patch(json!({}))] {
        let same = subject.edit(created.id, edit).await;
        assert_eq!(same.expect("accepted"), created);
    }
}

pub(super) async fn a_stale_precondition_changes_nothing(subject: Subject) {
    let first = subject.add("A-1", "One").await;
    let edit = |name: &str| replacement("A-1", name);
    let stale = Precondition::OneOf(vec![first.revision()]);
    let second = subject
        .catalog
        .update(None, first.id, &stale, edit("Two"))
        .await
        .expect("fresh");
    let refused = subject
        .catalog
        .update(None, first.id, &stale, edit("Three"))
        .await;
    assert!(
        matches!(refused, Err(CatalogError::RevisionConflict { current }) if *current == second)
    );
    let refused = subject.catalog.delete(None, first.id, &stale).await;
    assert!(
        matches!(refused, Err(CatalogError::RevisionConflict { current }) if *current == second)
    );
    assert_eq!(subject.read(first.id).await, Some(second));
}

pub(super) async fn one_of_several_concurrent_edits_succeeds(subject: Subject) {
    let first = subject.add("A-1", "One").await;
    let edits = (0..8).map(|n| {
        let catalog = subject.catalog.clone();
        let precondition = Precondition::OneOf(vec![first.revision()]);
        let edit = replacement("A-1", &format!("By {n}"));
        tokio::spawn(async move { catalog.update(None, first.id, &precondition, edit).await })
    });
    let mut won = 0;
    for edit in edits.collect::<Vec<_>>() {
        match edit.await.expect("no panic") {
            Ok(_) => won += 1,
            Err(CatalogError::RevisionConflict { current }) => assert_eq!(current.version, 2),
            Err(other) => panic!("{other}"),
        }
    }
    assert_eq!(won, 1);
}

pub(super) async fn a_merge_patch_changes_only_its_fields(subject: Subject) {
    let created = subject
        .create(product_with("A-1", "Lamp", |input| {
            input.attributes = attributes(json!({"color": "red", "watts": 40}));
        }))
        .await;
    let patch = json!({"regular_price": 7, "attributes": {"watts": null, "new": true}});
    let update = |patch| subject.edit(created.id, Edit::Patch(patch));
    let patched = update(patch).await.expect("patched");
    assert_eq!(
        (patched.price.amount, patched.price.currency.as_str()),
        (7, "EUR")
    );
    let stored = serde_json::to_value(&patched.attributes).expect("a result");
    assert_eq!(stored, json!({"color": "red", "new": true}));
    for bad in [
        json!({"regular_price": null}),
        json!({"price": {"amount": 9}}),
        json!({"version": 9}),
        json!([]),
        json!({"name": 1}),
    ] {
        assert!(matches!(
            update(bad).await,
            Err(CatalogError::InvalidPatch(_) | CatalogError::Invalid(_))
        ));
    }
    assert!(matches!(
        update(json!({"name": ""})).await,
        Err(CatalogError::Invalid(_))
    ));
    assert_eq!(subject.read(created.id).await, Some(patched));
}

pub(super) async fn a_deleted_product_cannot_be_read_and_has_a_new_version(subject: Subject) {
    let created = subject.add("A-1", "Gone").await;
    let deleted = subject.delete(created.id).await;
    assert!(deleted.version > created.version);
    assert_eq!(subject.read(created.id).await, None);
    let state = subject
        .catalog
        .row_state(created.id)
        .await
        .expect("a result")
        .expect("the row stays");
    assert_eq!((state.revision, state.deleted), (deleted, true));
    let again = subject
        .catalog
        .delete(None, created.id, &Precondition::Exists)
        .await;
    assert!(matches!(again, Err(CatalogError::NotFound)));
    assert!(subject.skus(&super::active()).await.is_empty());
}

pub(super) async fn a_deleted_sku_can_be_used_again(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    subject.delete(first.id).await;
    let second = subject.add("A-1", "Second").await;
    assert_ne!(first.id, second.id);
    assert_eq!(subject.skus(&super::active()).await, ["A-1"]);
}

pub(super) async fn a_rollback_undoes_all_writes_of_a_shared_transaction(subject: Subject) {
    let kept = subject.add("A-1", "Kept").await;
    let mut tx = subject.store.begin().await.expect("begun");
    let made = subject
        .catalog
        .create(Some(&mut tx), product("A-2", "Undone"))
        .await
        .expect("made");
    let edit = replacement("A-1", "Undone");
    let update = subject
        .catalog
        .update(Some(&mut tx), kept.id, &Precondition::Exists, edit);
    assert_eq!(update.await.expect("changed").version, 2);
    tx.rollback().await.expect("undone");
    assert_eq!(subject.read(made.id).await, None);
    assert_eq!(subject.read(kept.id).await, Some(kept));
    let mut tx = subject.store.begin().await.expect("begun");
    let made = subject
        .catalog
        .create(Some(&mut tx), product("A-2", "Kept"))
        .await
        .expect("made");
    tx.commit().await.expect("committed");
    assert_eq!(subject.read(made.id).await, Some(made));
}

pub(super) async fn a_rejected_write_leaves_a_shared_transaction_usable(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    let mut tx = subject.store.begin().await.expect("begun");
    let refused = subject
        .catalog
        .create(Some(&mut tx), product("A-1", "Again"))
        .await;
    assert!(matches!(refused, Err(CatalogError::SkuTaken { .. })));
    let second = subject
        .catalog
        .create(Some(&mut tx), product("A-2", "Second"))
        .await
        .expect("made");
    let edit = replacement("A-1", "Second");
    let refused = subject
        .catalog
        .update(Some(&mut tx), second.id, &Precondition::Exists, edit)
        .await;
    assert!(
        matches!(refused, Err(CatalogError::SkuTaken { .. })),
        "{refused:?}"
    );
    tx.commit().await.expect("committed");
    assert_eq!(subject.read(first.id).await, Some(first));
    assert_eq!(subject.read(second.id).await, Some(second));
}

pub(super) async fn every_write_appears_once_in_the_feed(subject: Subject) {
    let mut tail = subject.tail().await;
    let created = subject.add("A-1", "One").await;
    let edit = replacement("A-1", "Two");
    subject.edit(created.id, edit).await.expect("changed");
    let same = vec![product("A-1", "Two"), product("A-2", "Other")];
    subject.catalog.upsert(same).await.expect("upserted");
    subject.delete(created.id).await;
    let mut announced = Vec::new();
    for _ in 0..10 {
        let polled = tail.poll().await.expect("polled");
        announced.extend(polled.entries.into_iter().map(|entry| entry.change));
    }
    let category = announced.remove(0);
    assert_eq!(
        (&*category.topic, category.kind),
        (CATEGORY_TOPIC, Kind::Created)
    );
    assert!(announced.iter().all(|change| change.topic == TOPIC));
    let of_first: Vec<_> = announced
        .iter()
        .filter(|change| change.key == created.id.to_string())
        .map(|change| (change.version, change.kind))
        .collect();
    assert_eq!(
        of_first,
        [(1, Kind::Created), (2, Kind::Updated), (3, Kind::Deleted)]
    );
    assert_eq!(announced.len(), 4);
}
