use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Subject, active, product_with};
use crate::tree::MAX_OLD_SLUGS;
use crate::{
    CATEGORY_TOPIC, CatalogError, Category, CategoryEdit, ListQuery, MAX_CATEGORIES, ProductInput,
    Sort, Status,
};

/// An active product in these categories.
fn product(sku: &str, categories: &[&str]) -> ProductInput {
    product_with(sku, sku, json!({"categories": categories}))
}

async fn put(subject: &Subject, key: &str, fields: Value) -> Result<Category, CatalogError> {
    let edit = CategoryEdit::Put(fields);
    Ok(subject.catalog.put_category(key, edit).await?.category)
}

fn keys_of(categories: Result<Vec<Category>, CatalogError>) -> Vec<String> {
    let categories = categories.expect("a list").into_iter();
    categories.map(|category| category.key).collect()
}

/// The pointers and messages of a rejected edit.
fn errors(result: Result<Category, CatalogError>) -> String {
    match result {
        Err(CatalogError::Invalid(errors)) => format!("{errors:?}"),
        other => panic!("not invalid: {other:?}"),
    }
}

pub(super) async fn concurrent_products_create_the_ancestors_of_their_categories(subject: Subject) {
    let first = product("A", &["Men/Tops/Tees", "Sale/1/2 off"]);
    let second = product("B", &["Sale/1/2 off", "Men/Tops", "men tops"]);
    tokio::join!(subject.create(first), subject.create(second));
    let all = subject.catalog.categories().await.expect("a list");
    let found: Vec<_> = all
        .iter()
        .map(|category| (category.parent.as_deref(), &*category.name, &*category.slug))
        .collect();
    let expected = [
        (None, "Men", "men"),
        (Some("Men"), "Tops", "men-tops"),
        (Some("Men/Tops"), "Tees", "men-tops-tees"),
        (None, "Sale", "sale"),
        (Some("Sale"), "1/2 off", "sale-1-2-off"),
        (None, "men tops", "men-tops-2"),
    ];
    assert_eq!(found, expected);
}

pub(super) async fn a_category_lists_all_products_in_it_and_its_descendants(subject: Subject) {
    let places: [&[&str]; 6] = [
        &["Men/Tops/Tees"],
        &["Women", "Men/Sale", "Men/Tops"],
        &["Men"],
        &["Men/Tops", "Men/Sale"],
        &["Women"],
        &["Menu"],
    ];
    for n in 0..18 {
        let sku = format!("{:02}", n * 7 % 18);
        subject.create(product(&sku, places[n % 6])).await;
    }
    let in_men = |sort| ListQuery {
        categories: vec!["Men".to_owned()],
        sort: Some(sort),
        limit: Some(2),
        ..active()
    };
    let is_in_men = |sku: &String| sku.parse::<u8>().is_ok_and(|n| n % 6 < 4);
    for sort in Sort::ALL {
        let mut everything = in_men(sort);
        everything.categories.clear();
        let mut expected = subject.skus(&everything).await;
        expected.retain(is_in_men);
        assert_eq!(subject.skus(&in_men(sort)).await, expected, "{sort:?}");
    }
    let mut one = in_men(Sort::Name);
    one.skus = vec!["07".to_owned()];
    let listed = subject.page(&one).await.items;
    let leave = json!({"categories": ["Women"]});
    subject.edit(listed[0].id, leave).await.expect("edited");
    assert!(subject.skus(&one).await.is_empty());
    let moved = put(&subject, "Women", json!({"parent": "Men/Tops"})).await;
    moved.expect("moved");
    assert_eq!(subject.skus(&one).await, ["07"]);
}

pub(super) async fn only_categories_with_active_products_are_visible(subject: Subject) {
    let made = subject.create(product("A", &["A/B", "C/D"])).await;
    put(&subject, "A/Empty", json!({})).await.expect("created");
    let no_rules = BTreeSet::new();
    let visible = async || keys_of(subject.catalog.list_categories(false, &no_rules).await);
    assert_eq!(visible().await, ["A", "A/B", "C", "C/D"]);
    let draft = json!({"status": Status::Draft});
    subject.edit(made.id, draft).await.expect("edited");
    assert!(visible().await.is_empty());
}

pub(super) async fn a_product_can_reorder_and_leave_its_categories(subject: Subject) {
    let made = subject.create(product("A", &[])).await;
    assert!(made.fields.categories.is_empty());
    let steps: [&[&str]; 5] = [&["X", "Y"], &["Y", "X"], &["X"], &["Y", "X"], &[]];
    for keys in steps {
        let edit = json!({"categories": (!keys.is_empty()).then_some(keys)});
        subject.edit(made.id, edit).await.expect("edited");
        assert_eq!(
            subject.page(&active()).await.items[0].fields.categories,
            keys
        );
        for key in ["X", "Y"] {
            let query = ListQuery {
                categories: vec![key.to_owned()],
                ..active()
            };
            let listed = subject.skus(&query).await.len();
            assert_eq!(
                listed,
                usize::from(keys.contains(&key)),
                "{key} of {keys:?}"
            );
        }
    }
    for key in ["X", "Y"] {
        subject.catalog.delete_category(key).await.expect("deleted");
    }
}

pub(super) async fn only_an_empty_category_can_be_deleted(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.create(product("A", &["A/B", "C"])).await;
    for key in ["A", "A/B", "C"] {
        let deleted = catalog.delete_category(key).await;
        assert!(matches!(deleted, Err(CatalogError::CategoryInUse)));
    }
    subject.delete(made.id).await;
    let mut tail = subject.tail().await;
    for _ in 0..2 {
        let changed = put(&subject, "A", json!({"name": "New"})).await;
        changed.expect("changed");
    }
    for key in ["A/B", "C"] {
        catalog.delete_category(key).await.expect("deleted");
    }
    let again = catalog.delete_category("C").await;
    assert!(matches!(again, Err(CatalogError::NotFound)));
    let mut keys = Vec::new();
    for _ in 0..10 {
        let entries = tail.poll().await.expect("polled").entries.into_iter();
        let changes = entries.filter(|entry| entry.change.topic == CATEGORY_TOPIC);
        keys.extend(changes.map(|entry| entry.change.key));
    }
    assert_eq!(keys, ["A", "A/B", "C"]);

    // A product that is not committed yet keeps its category too.
    let mut tx = subject.store.begin().await.expect("begun");
    let created = subject.create_all(Some(&mut tx), vec![product("B", &["D", "A"])]);
    created.await.expect("created");
    let (deleted, committed) = tokio::join!(catalog.delete_category("A"), tx.commit());
    assert!(deleted.is_err() && committed.is_ok());
    assert_eq!(keys_of(catalog.categories().await), ["A", "D"]);
}

pub(super) async fn concurrent_moves_form_no_cycle(subject: Subject) {
    for round in 0..10 {
        let [a, b] = ["a", "b"].map(|key| format!("{key}{round}"));
        subject.create(product(&a, &[&a, &b])).await;
        let (first, second) = tokio::join!(
            put(&subject, &a, json!({"parent": b})),
            put(&subject, &b, json!({"parent": a})),
        );
        assert!(first.is_ok() || second.is_ok());
        assert!(errors(first.and(second)).contains("cycle"));
    }
}

pub(super) async fn depth_and_number_of_categories_are_bounded(subject: Subject) {
    let lowest = "a/b/c/d/e/f/g";
    subject.create(product("A", &[lowest, "x/y"])).await;
    let too_deep = put(&subject, "x", json!({"parent": lowest})).await;
    assert!(errors(too_deep).contains("8 levels"));
    let moved = put(&subject, "x/y", json!({"parent": lowest})).await;
    moved.expect("moved");

    let free: Vec<String> = (9..MAX_CATEGORIES).map(|n| n.to_string()).collect();
    let free: Vec<&str> = free.iter().map(String::as_str).collect();
    let batch = free.chunks(10).map(|keys| product(keys[0], keys));
    let filled = subject.create_all(None, batch.collect()).await;
    filled.expect("created");
    let full = put(&subject, "more", json!({})).await;
    assert!(matches!(full, Err(CatalogError::TooManyCategories)));
    let full = subject.try_create(product("B", &["x", "more"])).await;
    assert!(matches!(full, Err(CatalogError::TooManyCategories)));
    subject.create(product("B", &["x"])).await;
}

async fn set_slug(subject: &Subject, key: &str, slug: &str) {
    let saved = put(subject, key, json!({"slug": slug})).await;
    assert_eq!(saved.expect("saved").slug, slug);
}

/// The key of the category that a key or slug leads to.
async fn target(subject: &Subject, key_or_slug: &str) -> Option<String> {
    let path = subject.catalog.category_path(key_or_slug).await;
    path.expect("a path").pop().map(|link| link.key)
}

pub(super) async fn seo_texts_and_the_menu_flag_of_a_category_are_stored(subject: Subject) {
    let catalog = &subject.catalog;
    let plain = put(&subject, "Men", json!({})).await.expect("created");
    assert!(plain.in_menu && plain.seo_title.is_none() && plain.seo_description.is_none());

    let fields = json!({"seo_title": "Menswear", "seo_description": "Shirts", "in_menu": false});
    put(&subject, "Men", fields).await.expect("replaced");
    let rename = CategoryEdit::Patch(json!({"name": "Gentlemen"}));
    catalog.put_category("Men", rename).await.expect("changed");
    set_slug(&subject, "Men", "gents").await;
    put(&subject, "Men", json!({})).await.expect("kept");
    let expected = Category {
        name: "Gentlemen".to_owned(),
        slug: "gents".to_owned(),
        old_slugs: vec!["men".to_owned()],
        seo_title: Some("Menswear".to_owned()),
        seo_description: Some("Shirts".to_owned()),
        in_menu: false,
        ..plain
    };
    assert_eq!(catalog.categories().await.expect("a list"), [expected]);

    let invalid = json!({"key": "Women", "seo_title": "", "seo_description": "x".repeat(1_001)});
    let rejected = errors(put(&subject, "Men", invalid).await);
    for pointer in ["/key", "/seo_title", "/seo_description"] {
        assert!(rejected.contains(pointer), "{rejected}");
    }
}

pub(super) async fn the_latest_old_slugs_lead_to_their_category(subject: Subject) {
    subject.create(product("A", &["Men"])).await;
    set_slug(&subject, "Men", "gents").await;
    let by_old_slug = ListQuery {
        categories: vec!["men".to_owned()],
        ..active()
    };
    assert_eq!(subject.skus(&by_old_slug).await, ["A"]);
    let path = subject.catalog.category_path("men").await;
    assert_eq!(path.expect("a path")[0].slug, "gents");

    // A category derives its own old slug again.
    let restored = put(&subject, "Men", json!({"slug": null}))
        .await
        .expect("reset");
    assert_eq!(restored.slug, "men");
    assert_eq!(restored.old_slugs, ["gents"]);
    assert_eq!(target(&subject, "gents").await.as_deref(), Some("Men"));

    for number in 0..MAX_OLD_SLUGS {
        set_slug(&subject, "Men", &format!("men-{number}")).await;
    }
    assert_eq!(target(&subject, "gents").await, None);
    assert_eq!(target(&subject, "men").await.as_deref(), Some("Men"));
}

pub(super) async fn another_category_takes_an_old_slug_only_on_request(subject: Subject) {
    set_slug(&subject, "Men", "tops").await;
    set_slug(&subject, "Men", "gents").await;
    let derived = put(&subject, "Tops", json!({})).await.expect("created");
    assert_eq!(derived.slug, "tops-2");
    assert_eq!(target(&subject, "tops").await.as_deref(), Some("Men"));
    let current = put(&subject, "Tops", json!({"slug": "gents"})).await;
    assert!(errors(current).contains("belongs to `Men`"));

    for slug in ["tops", "shirts"] {
        set_slug(&subject, "Tops", slug).await;
        assert_eq!(target(&subject, "tops").await.as_deref(), Some("Tops"));
    }

    // A deletion frees the old slugs, and does not return them to an earlier owner.
    let deleted = subject.catalog.delete_category("Tops").await;
    deleted.expect("deleted");
    assert_eq!(target(&subject, "tops").await, None);
    let derived = put(&subject, "TOPS", json!({})).await.expect("created");
    assert_eq!(derived.slug, "tops");

    // A key comes before an old slug.
    set_slug(&subject, "TOPS", "shirts").await;
    set_slug(&subject, "tops", "tees").await;
    assert_eq!(target(&subject, "tops").await.as_deref(), Some("tops"));
}
