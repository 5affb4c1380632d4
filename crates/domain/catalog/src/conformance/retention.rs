use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use stanchion_kernel::Uuid;
use stanchion_store::query::Query;

use super::{Subject, changes, images, product_in_sizes};
use crate::View;
use crate::model::ImageList;

const BACKDATE: &str =
    "UPDATE stanchion_catalog.products SET deleted_at = now() - $2 WHERE id = $1";
const ROWS: &str = "SELECT id FROM stanchion_catalog.products WHERE id = $1
    UNION ALL SELECT product_id FROM stanchion_catalog.former_slugs WHERE product_id = $1
    UNION ALL SELECT product_id FROM stanchion_catalog.image_lists WHERE product_id = $1
    UNION ALL SELECT product_id FROM stanchion_catalog.views WHERE product_id = $1";
const PUBLICATIONS: &str = "SELECT id FROM stanchion_catalog.publications";

pub(super) async fn delete_days_ago(subject: &Subject, id: Uuid, days: u64) {
    subject.delete(id).await;
    let age = Duration::from_hours(24 * days);
    let query = Query::new("backdate", BACKDATE).bind(id).bind_duration(age);
    query.execute(&subject.store).await.expect("backdated");
}

async fn count_rows(subject: &Subject, id: Uuid) -> usize {
    let query = Query::new("product_rows", ROWS).bind(id);
    let rows = query.read(&subject.store, |_| Ok(())).await;
    rows.expect("rows").len()
}

pub(super) async fn a_deleted_product_is_removed_after_30_days(subject: Subject) {
    let catalog = &subject.catalog;
    let old = subject.add("A-1", "Old").await;
    let recent = subject.add("A-2", "Recent").await;
    for product in [old.id, recent.id] {
        let view = View {
            product,
            can_read_inactive: true,
        };
        catalog.count_view(view).await.expect("counted");
        let mut tx = subject.store.begin().await.expect("begun");
        let lists = [ImageList::empty(product)];
        catalog.put_image_lists(&mut tx, &lists).await.expect("put");
        tx.commit().await.expect("committed");
    }
    let late_edit = subject.prepare(&old, json!({"name": "Back"}));
    delete_days_ago(&subject, old.id, 31).await;
    delete_days_ago(&subject, recent.id, 29).await;
    let successor = subject.add("A-1", "Old").await;
    assert_eq!(count_rows(&subject, old.id).await, 4);
    let mut tail = subject.tail().await;
    changes(&mut tail).await;

    assert_eq!(catalog.prune_deleted(9).await.expect("pruned"), 1);
    let saved = catalog.write(None, Arc::from([late_edit])).await;
    assert!(saved.expect("a result")[0].is_none());
    assert_eq!(count_rows(&subject, old.id).await, 0);
    assert_eq!(count_rows(&subject, recent.id).await, 4);
    assert_eq!(subject.read(successor.id).await, Some(successor));
    assert!(changes(&mut tail).await.is_empty());
}

pub(super) async fn publications_end_with_their_products_and_variants(subject: Subject) {
    let count = async || {
        let query = Query::new("publications", PUBLICATIONS);
        let rows = query.read(&subject.store, |_| Ok(())).await;
        rows.expect("rows").len()
    };
    let shirt = subject.create(product_in_sizes("Shirt", &["S", "M"])).await;
    let disabled = ["S", "M"].map(|sku| json!({"sku": sku, "enabled": false}));
    let hide = json!({"status": "draft", "variants": disabled});
    subject.edit(shirt.id, hide).await.expect("hidden");
    assert_eq!(count().await, 3);
    let remove = json!({"remove_variants": [shirt.variants[0].id]});
    subject.edit(shirt.id, remove).await.expect("removed");
    assert_eq!(count().await, 2);
    delete_days_ago(&subject, shirt.id, 31).await;
    assert_eq!(subject.catalog.prune_deleted(9).await.expect("pruned"), 1);
    assert_eq!(count().await, 0);
}

pub(super) async fn pruning_is_bounded_and_skips_products_with_images(subject: Subject) {
    let catalog = &subject.catalog;
    let with_image = subject.add("A-1", "Pictured").await.id;
    images::add(&subject, 1, with_image).await;
    delete_days_ago(&subject, with_image, 40).await;
    for sku in ["B-1", "B-2", "B-3"] {
        let id = subject.add(sku, sku).await.id;
        delete_days_ago(&subject, id, 31).await;
    }
    for expected in [2, 1, 0] {
        assert_eq!(catalog.prune_deleted(2).await.expect("pruned"), expected);
    }
    let mut tx = subject.store.begin().await.expect("begun");
    let forgotten = catalog.forget_image(&mut tx, images::id(1)).await;
    forgotten.expect("forgotten");
    tx.commit().await.expect("committed");
    assert_eq!(catalog.prune_deleted(2).await.expect("pruned"), 1);
    assert_eq!(count_rows(&subject, with_image).await, 0);
}
