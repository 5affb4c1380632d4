use std::collections::HashSet;

use serde_json::json;
use stanchion_kernel::Uuid;
use tokio::task::JoinSet;

use super::{Subject, product, product_changes, product_with};
use crate::{CatalogError, ProductInput, ProductState, is_slug};

fn with_slug(sku: &str, slug: &str) -> ProductInput {
    product_with(sku, "Thing", json!({"slug": slug}))
}

/// The product that a slug leads to.
async fn target(subject: &Subject, slug: &str) -> Option<Uuid> {
    subject.catalog.resolve_slug(slug).await.expect("a result")
}

pub(super) async fn products_with_the_same_name_get_different_slugs(subject: Subject) {
    assert_eq!(subject.add("A", "Desk Lamp").await.fields.slug, "desk-lamp");
    // A derived slug gives way to one that a later product of the batch states.
    let mut batch: Vec<_> = (0..30)
        .map(|n| product(&format!("S-{n}"), "Desk Lamp"))
        .collect();
    batch.push(with_slug("B", "desk-lamp-2"));
    let created = subject.create_all(None, batch).await.expect("created");
    let mut slugs = HashSet::new();
    for product in created {
        let slug = product.fields.slug.clone();
        assert!(slug.starts_with("desk-lamp-"), "{slug}");
        assert_eq!(target(&subject, &slug).await, Some(product.id));
        assert_eq!(subject.read(product.id).await, Some(product));
        assert!(slugs.insert(slug));
    }
    assert!(slugs.contains("desk-lamp-2"));
}

pub(super) async fn concurrent_products_derive_different_slugs(subject: Subject) {
    subject.add("FIRST", "Lamp").await;
    let mut callers = JoinSet::new();
    for caller in 0..8 {
        let subject = subject.clone();
        callers.spawn(async move {
            let mut slugs = Vec::new();
            for n in 0..5 {
                let created = subject.add(&format!("S-{caller}-{n}"), "Lamp").await;
                slugs.push(created.fields.slug);
            }
            slugs
        });
    }
    let slugs: HashSet<String> = callers.join_all().await.into_iter().flatten().collect();
    assert_eq!(slugs.len(), 40);
}

pub(super) async fn a_derived_slug_is_always_valid(subject: Subject) {
    let long = "x".repeat(200);
    let id = Uuid::from_u128(7);
    let names = [
        "☂ !".to_owned(),
        "帳篷".to_owned(),
        long,
        id.to_string(),
        id.simple().to_string(),
    ];
    for (n, name) in names.iter().chain(&names).enumerate() {
        let slug = subject.add(&format!("S-{n}"), name).await.fields.slug;
        assert!(is_slug(&slug), "{slug:?} from {name:?}");
    }
}

pub(super) async fn a_slug_belongs_to_one_live_product(subject: Subject) {
    let shirt = subject.create(with_slug("A", "shirt")).await;
    let mug = subject.create(with_slug("B", "mug")).await;
    let rename = || subject.edit(mug.id, json!({"slug": "shirt"}));
    for taken in [
        subject.try_create(with_slug("C", "shirt")).await,
        rename().await,
    ] {
        assert!(
            matches!(&taken, Err(CatalogError::SlugTaken { slug, id }) if slug == "shirt" && *id == Some(shirt.id)),
            "{taken:?}"
        );
    }
    let twins = vec![with_slug("C", "cap"), with_slug("D", "cap")];
    let taken = subject.create_all(None, twins).await;
    assert!(
        matches!(taken, Err(CatalogError::SlugTaken { .. })),
        "{taken:?}"
    );
    assert_eq!(subject.read(mug.id).await.as_ref(), Some(&mug));
    assert_eq!(subject.read(shirt.id).await.as_ref(), Some(&shirt));

    subject.delete(shirt.id).await;
    assert_eq!(target(&subject, "shirt").await, None);
    rename().await.expect("the slug is free");
    assert_eq!(target(&subject, "shirt").await, Some(mug.id));
}

pub(super) async fn a_previous_slug_leads_to_its_product_until_another_takes_it(subject: Subject) {
    let rename = async |id, slug: &str| {
        let renamed = subject.edit(id, json!({"slug": slug})).await;
        renamed.expect("renamed");
    };
    let first = subject.create(with_slug("A", "one")).await.id;
    rename(first, "two").await;
    rename(first, "three").await;
    for slug in ["one", "two", "three"] {
        assert_eq!(target(&subject, slug).await, Some(first), "{slug}");
    }
    let current = subject.catalog.ids_of_slugs(&["one", "three"]).await;
    let current: Vec<_> = current.expect("a result").into_iter().collect();
    assert_eq!(current, [("three".to_owned(), first)]);

    let second = subject.create(with_slug("B", "one")).await.id;
    assert_eq!(target(&subject, "one").await, Some(second));
    rename(second, "four").await;
    assert_eq!(target(&subject, "one").await, Some(second));

    subject.delete(first).await;
    for slug in ["two", "three"] {
        assert_eq!(target(&subject, slug).await, None, "{slug}");
    }
}

pub(super) async fn a_cleared_slug_is_derived_again(subject: Subject) {
    let id = subject.add("A", "Lamp").await.id;
    let mut tail = subject.tail().await;
    for (patch, slug) in [
        (json!({"name": "Light"}), "lamp"),
        (json!({"slug": null}), "light"),
        // Its own slug is not in the way.
        (json!({"slug": null, "cost": 1}), "light"),
    ] {
        let edited = subject.edit(id, patch).await.expect("edited");
        assert_eq!(edited.fields.slug, slug);
        assert_eq!(subject.read(id).await, Some(edited));
    }
    let entries = product_changes(&mut tail).await;
    let states: Vec<_> = entries.iter().filter_map(ProductState::of).collect();
    let slugs: Vec<_> = states.iter().map(|state| state.slugs(true)).collect();
    let expected = [
        (Some("lamp"), None),
        (Some("light"), Some("lamp")),
        (Some("light"), None),
    ];
    assert_eq!(slugs, expected);
}
