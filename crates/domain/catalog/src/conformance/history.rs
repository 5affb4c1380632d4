use std::collections::HashSet;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion_kernel::{Author, Clock, Entropy, Ids, Uuid};
use stanchion_store::StoreError;
use stanchion_store::feed::Kind;

use super::retention::delete_days_ago;
use super::{Subject, changes, images};
use crate::ImageState;
use crate::history::{Action, ActionFilter, ActionKind, Planned, Selection, SkipReason, Step};

fn ada() -> Author {
    Author {
        id: "person:ada".to_owned(),
        name: "Ada".to_owned(),
    }
}

/// Returns a subject that records its writes, and the id of their action.
fn acting(subject: &Subject, days_ago: u64) -> (Subject, Uuid) {
    let age = Duration::from_hours(24 * days_ago);
    let (clock, _hand) = Clock::manual(subject.store.clock().now().saturating_sub(age));
    let id = Ids::new(clock, Entropy::system()).next();
    let catalog = subject.catalog.acting(Action {
        id,
        kind: ActionKind::Edit,
        author: ada(),
    });
    let store = subject.store.clone();
    (Subject { store, catalog }, id)
}

async fn action_ids(subject: &Subject) -> Vec<Uuid> {
    let page = subject
        .catalog
        .actions(ActionFilter::default(), None, 9)
        .await
        .expect("a page");
    page.items.iter().map(|action| action.id).collect()
}

async fn plan(subject: &Subject, operation: Value, product: Uuid) -> (Selection, Planned) {
    let input = json!({"operation": operation, "product_ids": [product]});
    let input = serde_json::from_value(input).expect("an input");
    let selection = subject.catalog.select(input, false).await.expect("valid");
    let batch = subject
        .catalog
        .load_batch(&selection.task, &[product])
        .await;
    (
        selection,
        batch.expect("loaded").plan(&HashSet::new()).remove(0),
    )
}

pub(super) async fn a_change_is_recorded_only_with_its_write(subject: Subject) {
    let catalog = &subject.catalog;
    let lamp = subject.add("A-1", "Lamp").await;
    let (editor, action) = acting(&subject, 0);
    let write = editor.prepare(&lamp, json!({"regular_price": 5}));
    let mut tx = subject.store.begin().await.expect("begun");
    catalog
        .write(Some(&mut tx), [write.clone()].into())
        .await
        .expect("written");
    tx.rollback().await.expect("rolled back");
    assert!(action_ids(&subject).await.is_empty());

    let stale = acting(&subject, 0)
        .0
        .prepare(&lamp, json!({"name": "Late"}));
    catalog
        .write(None, [write, stale].into())
        .await
        .expect("written");
    assert_eq!(action_ids(&subject).await, [action]);
}

pub(super) async fn a_run_moves_from_each_position_once(subject: Subject) {
    let catalog = &subject.catalog;
    let lamp = subject.add("A-1", "Lamp").await;
    let (selection, planned) = plan(&subject, json!({"type": "end_sale"}), lamp.id).await;
    let mut tx = subject.store.begin().await.expect("begun");
    catalog
        .start_run(&mut tx, ada(), &selection)
        .await
        .expect("started");
    tx.commit().await.expect("committed");
    let run = catalog.unfinished_runs().await.expect("runs").remove(0);
    let products = [planned];

    let mut crashed = subject.store.begin().await.expect("begun");
    catalog
        .advance_run(&mut crashed, &run, &products)
        .await
        .expect("advanced");
    crashed.rollback().await.expect("rolled back");
    let mut tx = subject.store.begin().await.expect("begun");
    catalog
        .advance_run(&mut tx, &run, &products)
        .await
        .expect("advanced");
    tx.commit().await.expect("committed");
    let mut tx = subject.store.begin().await.expect("begun");
    let late = catalog.advance_run(&mut tx, &run, &products).await;
    assert!(matches!(late, Err(StoreError::Conflict(_))), "{late:?}");
}

pub(super) async fn actions_expire_after_90_days(subject: Subject) {
    let (old, _) = acting(&subject, 92);
    for sku in ["A-1", "A-2", "A-3"] {
        old.add(sku, sku).await;
    }
    let (recent, kept) = acting(&subject, 89);
    recent.add("B-1", "Lamp").await;
    // The action and two changes, and then the third change.
    for rows in [3, 1, 0] {
        assert_eq!(
            subject.catalog.prune_history(2).await.expect("pruned"),
            rows
        );
    }
    assert_eq!(action_ids(&subject).await, [kept]);
}

pub(super) async fn a_restore_brings_back_only_the_ready_images(subject: Subject) {
    let id = subject.add("A-1", "Lamp").await.id;
    images::add(&subject, 1, id).await;
    let ready = images::settle(&subject, 1, id, ImageState::Ready).await;
    images::add(&subject, 2, id).await;
    let (editor, action) = acting(&subject, 0);
    editor.delete(id).await;
    let mut tail = subject.tail().await;
    changes(&mut tail).await;

    let (_, undo) = plan(&subject, json!({"type": "undo", "action_id": action}), id).await;
    let Some(Step::Write { write, .. }) = undo.step else {
        panic!("not restored: {:?}", undo.skips);
    };
    let saved = subject.catalog.write(None, [*write].into()).await;
    saved.expect("restored");
    let restored = subject.read(id).await.expect("a product");
    assert_eq!(restored.images, ready.images);
    let entries = changes(&mut tail).await;
    assert_eq!(entries.len(), 2, "{entries:?}");
    assert_eq!(entries[0].kind, Kind::Created);
    assert_eq!(entries[1].key, images::id(1).to_string());
    assert_eq!(entries[1].state.as_deref(), Some("ready"));
    assert_eq!(entries[1].version, restored.revision.version);
}

pub(super) async fn a_deleted_product_keeps_its_images_for_as_long_as_it_can_be_restored(
    subject: Subject,
) {
    let catalog = &subject.catalog;
    let (editor, action) = acting(&subject, 0);
    let mut deleted = Vec::new();
    for (n, days) in [(1, 29), (2, 31)] {
        let id = subject.add(&format!("A-{n}"), "Lamp").await.id;
        images::add(&subject, n, id).await;
        images::settle(&subject, n, id, ImageState::Ready).await;
        let linked = subject.edit(
            id,
            json!({"variants": [{"sku": format!("A-{n}"), "image_ids": [images::id(n)]}]}),
        );
        deleted.push(linked.await.expect("linked"));
        delete_days_ago(&editor, id, days).await;
    }
    assert_eq!(catalog.orphan_expired_images(9).await.expect("pruned"), 1);
    assert_eq!(
        catalog.orphaned_images(None, 9).await.expect("a page"),
        [images::id(2)]
    );

    let undo = json!({"type": "undo", "action_id": action});
    let (_, expired) = plan(&subject, undo.clone(), deleted[1].id).await;
    assert_eq!(expired.skips[0].reason, SkipReason::Expired);
    let (_, recent) = plan(&subject, undo, deleted[0].id).await;
    let Some(Step::Write { write, .. }) = recent.step else {
        panic!("not restored: {:?}", recent.skips);
    };
    catalog
        .write(None, [*write].into())
        .await
        .expect("restored");
    let restored = subject.read(deleted[0].id).await.expect("a product");
    assert_eq!(restored.images, deleted[0].images);
    assert_eq!(restored.fields, deleted[0].fields);
    assert_eq!(restored.variants[0].id, deleted[0].variants[0].id);
    assert_eq!(restored.variants[0].fields, deleted[0].variants[0].fields);
}
