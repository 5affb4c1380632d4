use std::sync::Arc;

use serde_json::json;
use stanchion_kernel::Uuid;
use stanchion_store::feed::Kind;
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use super::{Subject, active, changes, product, product_changes, product_in_sizes, product_with};
use crate::row::read_revision;
use crate::sql::statement;
use crate::{CATEGORY_TOPIC, CatalogError, Precondition, ProductState, Revision, TOPIC};

static ROW_STATE: Statement = statement(
    "product_row_state",
    "SELECT version, updated_at, deleted_at IS NOT NULL AS deleted FROM stanchion_catalog.products WHERE id = $1",
);

/// Reads the revision of a product's row, and whether the product is deleted.
fn read_row_state(row: &Row<'_>) -> Result<(Revision, bool), StoreError> {
    Ok((read_revision(row)?, row.get("deleted")?))
}

pub(super) async fn a_product_is_read_as_it_was_written(subject: Subject) {
    let fields = json!({
        "slug": "ünïcode",
        "description": "Line one.\nLine two; DROP TABLE products; --\t%_\\",
        "regular_price": 1_000_000_000_000_000_i64,
        "attributes": {
            "text": "a'b\"c\\",
            "whole": i64::MIN,
            "large": 1e300,
            "small": 0.1,
            "truth": false,
            "empty": [],
            "many": [1, "é"],
        },
        "status": "draft",
    });
    let mut new = product_with("A-1", "Ünïcode ☂ 'quoted' \"twice\"", fields);
    new.variants[0].fields.position = Some(1);
    let created = subject.create(new.clone()).await;
    let read = subject.read(created.id).await.expect("a product");
    assert_eq!(read.fields, new.fields);
    assert_eq!(read.variants[0].fields, new.variants[0].fields);
    assert_eq!(
        (read.revision.version, read.created_at),
        (1, read.revision.updated_at)
    );
    assert_eq!(read, created);
    assert_eq!(subject.read(Uuid::from_u128(1)).await, None);
}

pub(super) async fn a_sku_belongs_to_one_live_product(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    let second = subject.add("A-2", "Second").await;
    let added = json!({"variants": [{"sku": "A-3", "regular_price": 1}, {"sku": "A-1", "regular_price": 1}]});
    for taken in [
        subject.try_create(product("A-1", "Again")).await,
        subject.edit(second.id, json!({"sku": "A-1"})).await,
        subject.edit(second.id, added).await,
    ] {
        assert!(
            matches!(&taken, Err(CatalogError::SkuTaken { sku, id }) if sku == "A-1" && *id == Some(first.id)),
            "{taken:?}"
        );
    }
    assert_eq!(subject.page(&active()).await.items, [second, first]);
}

pub(super) async fn every_change_increases_version_and_time(subject: Subject) {
    let mut last = subject.add("A-1", "Name 0").await;
    for n in 1..=3 {
        for patch in [json!({"name": format!("Name {n}")}), json!({"cost": n})] {
            let precondition = Precondition::Read(vec![last.revision]);
            let next = subject.edit_if(last.id, &precondition, patch).await;
            let next = next.expect("changed");
            assert_eq!(next.revision.version, last.revision.version + 1);
            assert!(next.revision.updated_at > last.revision.updated_at);
            assert_eq!(next.created_at, last.created_at);
            assert_eq!(subject.read(last.id).await.as_ref(), Some(&next));
            last = next;
        }
    }
}

pub(super) async fn an_edit_without_effect_keeps_the_version(subject: Subject) {
    let created = subject.add("A-1", "Same").await;
    let same =
        json!({"name": "Same", "categories": ["things"], "sku": "A-1", "regular_price": 100});
    for patch in [same, json!({})] {
        let same = subject.edit(created.id, patch).await;
        assert_eq!(same.expect("accepted"), created);
    }
}

pub(super) async fn a_stale_precondition_changes_nothing(subject: Subject) {
    let first = subject.add("A-1", "One").await;
    let stale = Precondition::Read(vec![first.revision]);
    let rename = |name: &str| subject.edit_if(first.id, &stale, json!({"name": name}));
    let second = rename("Two").await.expect("fresh");
    let refused = rename("Three").await;
    assert!(matches!(refused, Err(CatalogError::Changed { version: 2 })));
    let mut tx = subject.store.begin().await.expect("begun");
    let locked = subject.catalog.lock_product(&mut tx, first.id).await;
    let refused = stale.check_unchanged(&locked.expect("locked"));
    assert!(matches!(refused, Err(CatalogError::Changed { version: 2 })));
    tx.rollback().await.expect("undone");
    assert_eq!(subject.read(first.id).await, Some(second));
}

pub(super) async fn one_of_several_concurrent_edits_succeeds(subject: Subject) {
    let first = subject.add("A-1", "One").await;
    let edits = (0..8).map(|n| {
        let subject = subject.clone();
        let precondition = Precondition::Read(vec![first.revision]);
        let patch = json!({"name": format!("By {n}")});
        tokio::spawn(async move { subject.edit_if(first.id, &precondition, patch).await })
    });
    let mut won = 0;
    for edit in edits.collect::<Vec<_>>() {
        match edit.await.expect("no panic") {
            Ok(_) => won += 1,
            Err(CatalogError::Changed { version }) => assert_eq!(version, 2),
            Err(other) => panic!("{other}"),
        }
    }
    assert_eq!(won, 1);
}

pub(super) async fn a_merge_patch_changes_only_its_fields(subject: Subject) {
    let attributes = json!({"attributes": {"color": "red", "watts": 40}});
    let created = subject
        .create(product_with("A-1", "Lamp", attributes))
        .await;
    let patch = json!({"regular_price": 7, "attributes": {"watts": null, "new": true}});
    let update = |patch| subject.edit(created.id, patch);
    let patched = update(patch).await.expect("patched");
    assert_eq!(
        (patched.variants[0].price.amount, patched.currency()),
        (7, "EUR")
    );
    let expected = json!({"color": "red", "new": true});
    assert_eq!(json!(patched.fields.attributes), expected);
    for bad in [
        json!({"regular_price": null}),
        json!({"price": {"amount": 9}}),
        json!({"version": 9}),
        json!({"name": 1}),
        json!({"name": ""}),
    ] {
        assert!(matches!(update(bad).await, Err(CatalogError::Invalid(_))));
    }
    let list = update(json!([])).await;
    assert!(matches!(list, Err(CatalogError::InvalidPatch(_))));
    assert_eq!(subject.read(created.id).await, Some(patched));
}

pub(super) async fn a_deleted_product_cannot_be_read_and_has_a_new_version(subject: Subject) {
    let catalog = &subject.catalog;
    let created = subject.add("A-1", "Gone").await;
    subject.delete(created.id).await;
    assert_eq!(subject.read(created.id).await, None);
    let variant = catalog.variant(created.variants[0].id).await;
    assert_eq!(variant.expect("a result"), None);
    let query = ROW_STATE.query().bind(created.id);
    let rows = query.read(&catalog.store, read_row_state).await;
    let (revision, is_deleted) = rows.expect("a result").pop().expect("the row stays");
    assert_eq!((revision.version, is_deleted), (2, true));
    assert!(revision.includes(created.revision));
    let again = subject.try_delete(created.id).await;
    assert!(matches!(again, Err(CatalogError::NotFound)));
    assert!(subject.skus(&active()).await.is_empty());
}

pub(super) async fn a_deleted_sku_can_be_used_again(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    subject.delete(first.id).await;
    let second = subject.add("A-1", "Second").await;
    assert_ne!(first.id, second.id);
    assert_eq!(subject.skus(&active()).await, ["A-1"]);
}

pub(super) async fn a_rollback_undoes_all_writes_of_a_shared_transaction(subject: Subject) {
    let kept = subject.add("A-1", "Kept").await;
    let mut tx = subject.store.begin().await.expect("begun");
    let made = subject.create_all(Some(&mut tx), vec![product("A-2", "Undone")]);
    let made = made.await.expect("made").remove(0);
    let edit = subject.prepare(&kept, json!({"name": "Undone", "cost": 1}));
    let saved = subject
        .catalog
        .write(Some(&mut tx), Arc::from([edit]))
        .await;
    assert!(saved.expect("written")[0].is_some());
    tx.rollback().await.expect("undone");
    assert_eq!(subject.read(made.id).await, None);
    assert_eq!(subject.read(kept.id).await, Some(kept));
    let mut tx = subject.store.begin().await.expect("begun");
    let made = subject.create_all(Some(&mut tx), vec![product("A-2", "Kept")]);
    let made = made.await.expect("made").remove(0);
    tx.commit().await.expect("committed");
    assert_eq!(subject.read(made.id).await, Some(made));
}

pub(super) async fn a_rejected_write_fails_its_whole_batch(subject: Subject) {
    let first = subject.add("A-1", "First").await;
    let mut tail = subject.tail().await;
    for sku in ["A-1", "A-2"] {
        let batch = vec![product("A-2", "Second"), product(sku, "Again")];
        let refused = subject.create_all(None, batch).await;
        assert!(
            matches!(refused, Err(CatalogError::SkuTaken { .. })),
            "{refused:?}"
        );
    }
    assert_eq!(subject.page(&active()).await.items, [first]);
    assert_eq!(changes(&mut tail).await, []);
}

pub(super) async fn a_stale_write_is_skipped_and_the_rest_of_its_batch_is_stored(subject: Subject) {
    let shirt = subject.create(product_in_sizes("Shirt", &["S", "M"])).await;
    let lamp = subject.add("LAMP", "Lamp").await;
    let gone = subject.add("GONE", "Gone").await;
    let everything = json!({"slug": "tee", "categories": [], "remove_variants": [shirt.variants[0].id],
        "variants": [{"sku": "M", "regular_price": 1}, {"sku": "L", "regular_price": 1}]});
    let writes = [
        subject.prepare(&shirt, everything),
        subject.prepare(&lamp, json!({"regular_price": 1})),
        subject.prepare(&gone, json!({"name": "Back", "cost": 1})),
    ];
    let shirt = subject.edit(shirt.id, json!({"name": "Top"})).await;
    let shirt = shirt.expect("edited");
    subject.delete(gone.id).await;

    let mut tail = subject.tail().await;
    let saved = subject.catalog.write(None, Arc::from(writes.clone())).await;
    let [None, Some(saved), None] = &saved.expect("written")[..] else {
        panic!("only the lamp is at the version that was read");
    };
    let entries = changes(&mut tail).await;
    let keys: Vec<_> = entries.into_iter().map(|change| change.key).collect();
    assert_eq!(keys, [lamp.id.to_string()]);
    let lamp = writes[1].applied_to(Some(lamp), saved.clone());
    let things = crate::ListQuery {
        categories: vec!["things".to_owned()],
        ..active()
    };
    assert_eq!(subject.page(&things).await.items, [lamp, shirt]);
    let owners = subject.catalog.ids_of_skus(&["L", "GONE"]).await;
    assert!(owners.expect("a result").is_empty());
}

pub(super) async fn the_second_write_of_a_product_in_a_batch_leaves_no_trace(subject: Subject) {
    let lamp = subject.add("LAMP", "Lamp").await;
    let writes = [
        subject.prepare(&lamp, json!({"regular_price": 1})),
        subject.prepare(&lamp, json!({"categories": ["new"]})),
    ];
    let mut tail = subject.tail().await;
    let saved = subject.catalog.write(None, Arc::from(writes.clone())).await;
    let [Some(saved), None] = &saved.expect("written")[..] else {
        panic!("the first write makes the second one stale");
    };
    let lamp = writes[0].applied_to(Some(lamp), saved.clone());
    assert_eq!(subject.read(lamp.id).await, Some(lamp));
    assert_eq!(subject.catalog.categories().await.expect("a list").len(), 1);
    assert_eq!(changes(&mut tail).await.len(), 1);
}

pub(super) async fn every_write_appears_once_in_the_feed(subject: Subject) {
    let mut tail = subject.tail().await;
    let batch = vec![
        product_in_sizes("Shirt", &["S", "M", "L"]),
        product("A-2", "Other"),
    ];
    let created = subject.create_all(None, batch).await;
    let id = created.expect("created")[0].id;
    for _ in 0..2 {
        let patch =
            json!({"name": "Tee", "variants": [{"sku": "S", "cost": 1}, {"sku": "M", "cost": 1}]});
        subject.edit(id, patch).await.expect("accepted");
    }
    subject.delete(id).await;
    let mut announced = changes(&mut tail).await;
    let category = announced.remove(0);
    assert_eq!(
        (&*category.topic, category.kind),
        (CATEGORY_TOPIC, Kind::Created)
    );
    assert!(announced.iter().all(|change| change.topic == TOPIC));
    let of_first: Vec<_> = announced
        .iter()
        .filter(|change| change.key == id.to_string())
        .map(|change| (change.version, change.kind))
        .collect();
    assert_eq!(
        of_first,
        [(1, Kind::Created), (2, Kind::Updated), (3, Kind::Deleted)]
    );
    assert_eq!(announced.len(), 4);
}

pub(super) async fn a_feed_entry_names_the_pages_that_have_changed(subject: Subject) {
    let mut tail = subject.tail().await;
    let id = subject.add("A-1", "Desk Lamp").await.id;
    for patch in [
        json!({"slug": "lamp"}),
        json!({"enabled": false}),
        json!({"enabled": true}),
    ] {
        subject.edit(id, patch).await.expect("edited");
    }
    subject.delete(id).await;
    let state = |slug: &str, former_slug: Option<&str>, was_public, is_public| {
        Some(ProductState {
            slug: slug.to_owned(),
            former_slug: former_slug.map(str::to_owned),
            is_public,
            was_public,
            concerns_bundles: false,
        })
    };
    let expected = [
        state("desk-lamp", None, false, true),
        state("lamp", Some("desk-lamp"), true, true),
        state("lamp", None, true, false),
        state("lamp", None, false, true),
        state("lamp", None, true, false),
    ];
    let entries = product_changes(&mut tail).await;
    let states: Vec<_> = entries.iter().map(ProductState::of).collect();
    assert_eq!(states, expected);
}
