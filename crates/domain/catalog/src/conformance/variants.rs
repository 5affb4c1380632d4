use std::collections::{BTreeSet, HashMap};

use serde_json::json;
use stanchion_store::query::Query;
use tokio::task::JoinSet;

use super::{Subject, active, product_changes, product_in_sizes, product_with};
use crate::limits::MAX_VARIANTS;
use crate::{CatalogError, ListQuery, Precondition, Product, Status, VariantQuery};

const WRITTEN_SINCE: &str = "SELECT sku FROM stanchion_catalog.variants
    WHERE version > 1 OR updated_at > (SELECT min(updated_at) FROM stanchion_catalog.variants)";

fn skus(product: &Product) -> Vec<&str> {
    let variants = product.variants.iter();
    variants.map(|variant| &*variant.fields.sku).collect()
}

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

/// Lists the SKUs of all pages of a query.
async fn listed(subject: &Subject, mut query: VariantQuery) -> Vec<String> {
    let mut skus = Vec::new();
    loop {
        let page = subject.catalog.list_variants(&query).await;
        let page = page.expect("a page");
        skus.extend(page.items.into_iter().map(|found| found.variant.fields.sku));
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            return skus;
        }
    }
}

pub(super) async fn one_write_adds_changes_and_removes_variants(subject: Subject) {
    let before = subject
        .create(product_in_sizes("Shirt", &["S", "M", "L"]))
        .await;
    // The new variant takes the SKU and the options of the removed one.
    let patch = json!({"remove_variants": [before.variants[0].id], "variants": [
        {"sku": "L", "position": 0},
        {"sku": "S", "options": {"Size": "S"}, "regular_price": 1},
        {"sku": "XL", "options": {"Size": "XL"}, "regular_price": 2},
    ]});
    let written = subject.edit(before.id, patch).await.expect("edited");
    let read = subject.read(before.id).await.expect("a product");
    assert_eq!(read, written);
    assert_eq!(skus(&read), ["L", "M", "S", "XL"]);
    assert_eq!(read.fields.options[0].values, ["S", "M", "L", "XL"]);
    assert_eq!(read.variants[1], before.variants[1]);
    // Removing a variant counts as an edit of the product, so that a stale copy cannot bring it
    // back.
    assert_eq!((read.revision.version, read.edited), (2, read.revision));
    let removed = subject.catalog.variant(before.variants[0].id).await;
    assert_eq!(removed.expect("a result"), None);
}

pub(super) async fn skus_can_move_along_a_chain(subject: Subject) {
    let names: Vec<String> = (0..=21).map(|n| format!("S-{n:02}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let created = subject
        .create(product_in_sizes("Shirt", &names[1..21]))
        .await;
    // In both directions, so that no order of rows works by chance.
    for targets in [&names[2..], &names[1..21]] {
        let variants = created.variants.iter().zip(targets);
        let renames: Vec<_> = variants
            .map(|(variant, sku)| json!({"id": variant.id, "sku": sku}))
            .collect();
        let moved = subject.edit(created.id, json!({"variants": renames})).await;
        let moved = moved.expect("moved");
        assert_eq!(skus(&moved), targets);
        assert_eq!(subject.read(created.id).await, Some(moved));
    }
    let successor = json!({"variants": [{"sku": names[1], "regular_price": 1}, {"id": created.variants[0].id, "sku": names[0]}]});
    let extended = subject.edit(created.id, successor).await.expect("edited");
    assert_eq!(extended.variants[20].fields.sku, names[1]);
    assert_eq!(subject.read(created.id).await, Some(extended));
}

pub(super) async fn concurrent_edits_of_different_variants_all_succeed(subject: Subject) {
    let sizes = ["XS", "S", "M", "L", "XL"];
    let created = subject.create(product_in_sizes("Shirt", &sizes)).await;
    let mut editors = JoinSet::new();
    for sku in sizes {
        let subject = subject.clone();
        let read = Precondition::Read(vec![created.revision]);
        let patch = json!({"sku": sku, "regular_price": 7});
        editors.spawn(async move { subject.edit_if(created.id, &read, patch).await });
    }
    for edited in editors.join_all().await {
        edited.expect("no conflict");
    }
    let read = subject.read(created.id).await.expect("a product");
    assert!(
        read.variants
            .iter()
            .all(|variant| variant.price.amount == 7)
    );
    assert_eq!((read.revision.version, read.edited), (6, created.edited));
}

pub(super) async fn concurrent_variants_cannot_share_their_options(subject: Subject) {
    let id = subject.create(product_in_sizes("Shirt", &["S"])).await.id;
    let mut editors = JoinSet::new();
    for n in 0..8 {
        let subject = subject.clone();
        let variant =
            json!({"sku": format!("M-{n}"), "options": {"Size": "M"}, "regular_price": 1});
        editors.spawn(async move { subject.edit(id, json!({"variants": [variant]})).await });
    }
    let mut won = 0;
    for edited in editors.join_all().await {
        match edited {
            Ok(_) => won += 1,
            Err(CatalogError::OptionsTaken { .. }) => {}
            Err(other) => panic!("{other}"),
        }
    }
    let read = subject.read(id).await.expect("a product");
    assert_eq!((won, read.variants.len()), (1, 2));
}

pub(super) async fn a_new_price_leaves_the_other_variants_alone(subject: Subject) {
    let sizes: Vec<String> = (0..MAX_VARIANTS).map(|n| format!("S-{n}")).collect();
    let sizes: Vec<&str> = sizes.iter().map(String::as_str).collect();
    let mut tail = subject.tail().await;
    let before = subject.create(product_in_sizes("Screw", &sizes)).await;
    let patch = json!({"sku": "S-1000", "regular_price": 7});
    subject.edit(before.id, patch).await.expect("edited");

    let after = subject.read(before.id).await.expect("a product");
    assert_eq!(skus(&after), sizes);
    let pairs = after.variants.iter().zip(&before.variants);
    let changed: Vec<_> = pairs.filter(|(new, old)| new != old).collect();
    assert_eq!(changed.len(), 1);
    assert_eq!(changed[0].0.edited, after.revision);
    let written = Query::new("written_since", WRITTEN_SINCE);
    let written = written.read(&subject.store, |row| row.get::<String>("sku"));
    assert_eq!(written.await.expect("rows"), ["S-1000"]);
    assert_eq!(product_changes(&mut tail).await.len(), 2);

    let more = json!({"variants": [{"sku": "MORE", "regular_price": 1}]});
    let refused = subject.edit(before.id, more).await;
    assert!(matches!(refused, Err(CatalogError::TooManyVariants)));
}

pub(super) async fn a_disabled_variant_is_not_public(subject: Subject) {
    let catalog = &subject.catalog;
    let id = subject
        .create(product_in_sizes("Shirt", &["S", "M"]))
        .await
        .id;
    let is_listed = async |skus: &[&str], public_only| {
        let query = ListQuery {
            skus: texts(skus),
            public_only,
            ..active()
        };
        !subject.page(&query).await.items.is_empty()
    };
    let public = VariantQuery {
        public_only: true,
        ..VariantQuery::default()
    };
    let steps: [(&str, bool, &[&str]); 3] =
        [("S", false, &["M"]), ("M", false, &[]), ("S", true, &["S"])];
    for (sku, enabled, for_sale) in steps {
        let patch = json!({"sku": sku, "enabled": enabled});
        subject.edit(id, patch).await.expect("edited");
        assert_eq!(listed(&subject, public.clone()).await, for_sale);
        assert_eq!(listed(&subject, VariantQuery::default()).await, ["M", "S"]);
        assert_eq!(is_listed(&[], true).await, !for_sale.is_empty());
        assert!(is_listed(&[], false).await, "editors still find it active");
        let categories = catalog
            .list_categories(false, &BTreeSet::new())
            .await
            .expect("a list");
        assert_eq!(categories.is_empty(), for_sale.is_empty());
        for sku in ["S", "M"] {
            let is_for_sale = for_sale.contains(&sku);
            assert_eq!(is_listed(&[sku], true).await, is_for_sale, "{sku}");
            assert!(is_listed(&[sku], false).await, "{sku}");
            let expected = if is_for_sale {
                Status::Active
            } else {
                Status::Draft
            };
            let statuses = catalog.statuses(&[sku]).await;
            assert_eq!(statuses.expect("a result"), [Some(expected)], "{sku}");
        }
    }
}

pub(super) async fn variants_are_found_by_id_sku_and_barcode(subject: Subject) {
    const BARCODE: &str = "4006381333931";
    let catalog = &subject.catalog;
    let shirt = subject
        .create(product_in_sizes("Shirt", &["D", "B", "A"]))
        .await;
    let draft = json!({"status": "draft", "barcode": BARCODE});
    let draft = subject.create(product_with("C", "Lamp", draft)).await;

    let found = catalog.variant(shirt.variants[1].id).await;
    let found = found.expect("a result").expect("a variant");
    assert_eq!(found.variant, shirt.variants[1]);
    assert_eq!(found.product, shirt.link());
    let by_sku = catalog.variants_by_sku(&["E", "B", "B"], true).await;
    let expected = [None, Some(found.clone()), Some(found)];
    assert_eq!(by_sku.expect("a result"), expected);
    let owners = catalog.ids_of_skus(&["A", "C", "E"]).await;
    let expected = [("A".to_owned(), shirt.id), ("C".to_owned(), draft.id)];
    assert_eq!(owners.expect("a result"), HashMap::from(expected));

    let query = |skus: &[&str], barcodes: &[&str], public_only| VariantQuery {
        skus: texts(skus),
        barcodes: texts(barcodes),
        public_only,
        limit: Some(1),
        cursor: None,
    };
    for (query, expected) in [
        (query(&[], &[], false), "A B C D"),
        (query(&[], &[], true), "A B D"),
        (query(&["D", "C", "E", "D"], &[], false), "C D"),
        (query(&[], &[BARCODE, "96385074"], false), "C"),
        (query(&[], &[BARCODE], true), ""),
        (query(&["A"], &[BARCODE], false), ""),
    ] {
        let skus = listed(&subject, query.clone()).await;
        assert_eq!(skus.join(" "), expected, "{query:?}");
    }
}
