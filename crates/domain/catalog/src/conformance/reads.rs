use futures_util::future::{join, join_all, try_join_all};
use serde_json::json;
use stanchion_kernel::Uuid;

use super::{Subject, active, product_in_sizes, product_with};
use crate::{Product, ProductKey, Status};

/// Some callers are aborted. The others must still get their results.
pub(super) async fn concurrent_reads_get_their_own_products(subject: Subject) {
    let mut ids = Vec::new();
    for n in 0..20 {
        let made = subject.add(&format!("S-{n}"), "Thing").await;
        ids.push(made.id);
    }
    ids.push(Uuid::nil());
    let read = |n: usize| {
        let catalog = subject.catalog.clone();
        let id = ids[n % ids.len()];
        tokio::spawn(async move { (id, catalog.product(id).await) })
    };
    for round in 0..10 {
        let reads: Vec<_> = (0..200).map(read).collect();
        for aborted in reads.iter().skip(round).step_by(7) {
            aborted.abort();
        }
        for read in join_all(reads).await.into_iter().flatten() {
            let (id, found) = read;
            let found = found.expect("a result").map(|product| product.id);
            assert_eq!(found, (!id.is_nil()).then_some(id));
        }
    }
}

pub(super) async fn concurrent_lookups_get_their_own_results(subject: Subject) {
    let catalog = &subject.catalog;
    let nested = json!({"categories": ["Home/Light"]});
    let lamp = subject.create(product_with("LAMP", "Lamp", nested)).await;
    let tent = subject.add("TENT", "Tent").await;
    let expected = [Some(tent.id), None, Some(lamp.id), Some(tent.id)];

    let slugs = ["tent", "\0", "lamp", "tent"];
    let found = try_join_all(slugs.map(|slug| catalog.resolve_slug(slug))).await;
    assert_eq!(found.expect("ids"), expected);

    let variants = [
        tent.variants[0].id,
        Uuid::nil(),
        lamp.variants[0].id,
        tent.variants[0].id,
    ];
    let found = try_join_all(variants.map(|id| catalog.product_of_variant(id))).await;
    assert_eq!(found.expect("ids"), expected);

    for keys in [
        slugs.map(ProductKey::Slug),
        variants.map(ProductKey::Variant),
    ] {
        let found = try_join_all(keys.map(|key| catalog.find_stored_product(key))).await;
        let ids: Vec<_> = found
            .expect("products")
            .into_iter()
            .map(|product| Some(product?.id))
            .collect();
        assert_eq!(ids, expected);
    }

    let names = |key_or_slug: &'static str| async move {
        let path = catalog.category_path(key_or_slug).await.expect("a path");
        let names: Vec<_> = path.into_iter().map(|link| link.name).collect();
        names.join(", ")
    };
    let wanted = ["things", "\0", "Home/Light", "none", "home", "things"];
    let expected = ["things", "", "Home, Light", "", "Home", "things"];
    assert_eq!(join_all(wanted.map(names)).await, expected);
}

pub(super) async fn a_read_after_a_write_returns_the_new_version(subject: Subject) {
    let made = subject.add("S-1", "Thing").await;
    let crowd: Vec<_> = (0..4)
        .map(|_| {
            let catalog = subject.catalog.clone();
            let id = made.id;
            tokio::spawn(async move {
                loop {
                    catalog.product(id).await.expect("a result");
                    // A read can be ready at once. The task could then never be aborted.
                    tokio::task::yield_now().await;
                }
            })
        })
        .collect();
    for n in 0..50 {
        let edit = subject.edit(made.id, json!({"name": format!("Thing {n}")}));
        let written = edit.await.expect("changed");
        assert_eq!(subject.read(made.id).await, Some(written));
    }
    crowd.iter().for_each(tokio::task::JoinHandle::abort);
}

pub(super) async fn statuses_are_read_by_sku(subject: Subject) {
    subject.add("A", "Thing").await;
    let draft = json!({"status": "draft"});
    subject.create(product_with("B", "Thing", draft)).await;
    let gone = subject.add("C", "Thing").await;
    subject.delete(gone.id).await;
    let statuses = subject.catalog.statuses(&["B", "C", "A", "D"]).await;
    let expected = [Some(Status::Draft), None, Some(Status::Active), None];
    assert_eq!(statuses.expect("a result"), expected);

    let archived = json!({"status": "archived"});
    subject.create(product_with("E", "Thing", archived)).await;
    for (sku, status, part, expected) in [
        ("KIT-1", Status::Active, "B", Status::Active),
        ("KIT-2", Status::Active, "E", Status::Archived),
        ("KIT-3", Status::Draft, "E", Status::Draft),
    ] {
        let components = ["A", part].map(|sku| json!({"sku": sku, "quantity": 1}));
        let bundle = json!({"status": status, "components": components});
        subject.create(product_with(sku, "Kit", bundle)).await;
        let statuses = subject.catalog.statuses(&[sku]).await;
        assert_eq!(statuses.expect("a result"), [Some(expected)], "{sku}");
    }
}

pub(super) async fn a_read_never_mixes_two_versions(subject: Subject) {
    const LAST_VERSION: i64 = 60;
    let created = subject.create(product_in_sizes("Shirt", &["S", "M"])).await;
    let write = async {
        for version in 2..=LAST_VERSION {
            let variants = ["S", "M"].map(|sku| json!({"sku": sku, "cost": version}));
            let edited = subject.edit(created.id, json!({"variants": variants}));
            edited.await.expect("edited");
        }
    };
    let read = async {
        let mut version = 0;
        while version < LAST_VERSION {
            let mut products = subject.page(&active()).await.items;
            products.extend(subject.read(created.id).await);
            let scanned = subject.catalog.scan(None, &[]).await;
            products.extend(scanned.expect("a chunk").products);
            assert_eq!(products.len(), 3);
            for product in products {
                let edits: Vec<_> = product
                    .variants
                    .iter()
                    .map(|variant| variant.edited)
                    .collect();
                assert_eq!(edits, [product.revision; 2]);
                version = product.revision.version;
            }
            // A read can be ready at once, and the writer needs its turn.
            tokio::task::yield_now().await;
        }
    };
    join(write, read).await;
}

pub(super) async fn a_large_read_returns_a_prefix_of_its_products(subject: Subject) {
    let mut ids = vec![Uuid::nil()];
    for n in 0..100 {
        let large = json!({"description": "x".repeat(50_000)});
        let created = subject.create(product_with(&format!("S-{n}"), "Thing", large));
        ids.insert(0, created.await.id);
    }
    let mut found = Vec::new();
    while found.len() < ids.len() {
        let next = subject
            .catalog
            .stored_products(&ids[found.len()..], 1)
            .await;
        let next = next.expect("a result");
        assert!((1..100).contains(&next.len()), "{} products", next.len());
        found.extend(
            next.iter()
                .map(|product| product.as_ref().map_or(Uuid::nil(), |product| product.id)),
        );
    }
    assert_eq!(found, ids);
}

async fn scan(subject: &Subject, statuses: &[Status]) -> Vec<Vec<Product>> {
    let mut chunks = Vec::new();
    let mut after = None;
    loop {
        let scanned = subject.catalog.scan(after, statuses).await;
        let scanned = scanned.expect("a chunk");
        chunks.push(scanned.products);
        after = scanned.next;
        if after.is_none() {
            return chunks;
        }
    }
}

pub(super) async fn a_scan_returns_whole_products_in_order(subject: Subject) {
    let input = |n: usize| {
        let count = if n % 400 == 7 { 600 } else { 1 + n % 2 };
        let skus: Vec<String> = (0..count).map(|size| format!("S-{n}-{size}")).collect();
        let skus: Vec<&str> = skus.iter().map(String::as_str).collect();
        let mut input = product_in_sizes(&format!("Shirt {n}"), &skus);
        input.fields.status = Status::ALL[n % 3];
        for (at, variant) in (0..).zip(&mut input.variants) {
            variant.fields.position = Some(at % 7);
        }
        input
    };
    let created = subject.create_all(None, (0..1_200).map(input).collect());
    let mut expected = created.await.expect("created");
    subject.delete(expected.remove(3).id).await;
    expected.sort_by_key(|product| product.id);
    let chunks = scan(&subject, &[]).await;
    assert!(chunks.len() > 1);
    assert!(chunks.concat() == expected);
    expected.retain(|product| product.fields.status != Status::Draft);
    let chunks = scan(&subject, &[Status::Archived, Status::Active]).await;
    assert!(chunks.concat() == expected);
}
