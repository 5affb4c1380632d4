use serde_json::{Value, json};

use super::{Subject, active, product_with};
use crate::backend::CATEGORY_TOPIC;
use crate::{
    CatalogError, Category, CategoryEdit, Edit, ListQuery, MAX_CATEGORIES, NewProduct, Sort, Status,
};

/// An active product in the first category, with the others as its collections.
fn product(sku: &str, categories: &[&str]) -> NewProduct {
    product_with(sku, sku, |input| {
        categories[0].clone_into(&mut input.category);
        input.collections = categories[1..]
            .iter()
            .map(|name| (*name).to_owned())
            .collect();
    })
}

async fn put(subject: &Subject, name: &str, fields: Value) -> Result<Category, CatalogError> {
    let edit = CategoryEdit::Replace(fields);
    Ok(subject.catalog.put_category(name, edit).await?.category)
}

fn names(categories: Result<Vec<Category>, CatalogError>) -> Vec<String> {
    let categories = categories.expect("a list").into_iter();
    categories.map(|category| category.name).collect()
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
    let (_, upserted) = tokio::join!(subject.create(first), subject.catalog.upsert(vec![second]));
    upserted.expect("upserted");
    let all = subject.catalog.categories().await.expect("a list");
    let found: Vec<_> = all
        .iter()
        .map(|category| {
            (
                category.parent.as_deref(),
                &*category.label,
                &*category.slug,
            )
        })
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

pub(super) async fn a_category_lists_its_descendants_and_collections(subject: Subject) {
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
        category: Some("Men".to_owned()),
        sort: Some(sort),
        limit: Some(2),
        ..active()
    };
    let is_in_men = |sku: &String| sku.parse::<u8>().is_ok_and(|n| n % 6 < 4);
    for sort in Sort::ALL {
        let mut everything = in_men(sort);
        everything.category = None;
        let mut expected = subject.skus(&everything).await;
        expected.retain(is_in_men);
        assert_eq!(subject.skus(&in_men(sort)).await, expected, "{sort:?}");
    }
    let mut one = in_men(Sort::Name);
    one.sku = Some("07".to_owned());
    let listed = subject.page(&one).await.items;
    let leave = Edit::Patch(json!({"collections": null}));
    subject.edit(listed[0].id, leave).await.expect("edited");
    assert!(subject.skus(&one).await.is_empty());
    let moved = put(&subject, "Women", json!({"parent": "Men/Tops"})).await;
    moved.expect("moved");
    assert_eq!(subject.skus(&one).await, ["07"]);
}

pub(super) async fn only_categories_with_active_products_are_visible(subject: Subject) {
    let made = subject.create(product("A", &["A/B", "C/D"])).await;
    put(&subject, "A/Empty", json!({})).await.expect("created");
    let visible = async || names(subject.catalog.list_categories(false).await);
    assert_eq!(visible().await, ["A", "A/B", "C", "C/D"]);
    let draft = Edit::Patch(json!({"status": Status::Draft}));
    subject.edit(made.id, draft).await.expect("edited");
    assert!(visible().await.is_empty());
}

pub(super) async fn only_an_empty_category_can_be_deleted(subject: Subject) {
    let catalog = &subject.catalog;
    let made = subject.create(product("A", &["A/B", "C"])).await;
    for name in ["A", "A/B", "C"] {
        let deleted = catalog.delete_category(name).await;
        assert!(matches!(deleted, Err(CatalogError::CategoryInUse)));
    }
    subject.delete(made.id).await;
    let mut tail = subject.tail().await;
    for _ in 0..2 {
        let changed = put(&subject, "A", json!({"label": "New"})).await;
        changed.expect("changed");
    }
    for name in ["A/B", "C"] {
        catalog.delete_category(name).await.expect("deleted");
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
    let created = catalog.create(Some(&mut tx), product("B", &["D", "A"]));
    created.await.expect("created");
    let (deleted, committed) = tokio::join!(catalog.delete_category("A"), tx.commit());
    assert!(deleted.is_err() && committed.is_ok());
    assert_eq!(names(catalog.categories().await), ["A", "D"]);
}

pub(super) async fn concurrent_moves_form_no_cycle(subject: Subject) {
    for round in 0..10 {
        let [a, b] = ["a", "b"].map(|name| format!("{name}{round}"));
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
    let batch = free.chunks(10).map(|names| product(names[0], names));
    let filled = subject.catalog.upsert(batch.collect()).await;
    filled.expect("upserted");
    let full = put(&subject, "more", json!({})).await;
    assert!(matches!(full, Err(CatalogError::TooManyCategories)));
    let lines = [("B", "x"), ("C", "more"), ("D", "x")]
        .map(|(sku, category)| format!("{}\n", json!(*product(sku, &[category]))));
    let (summary, _) = super::imports::import(&subject, lines.concat()).await;
    assert_eq!((summary.created, summary.failed), (2, 1));
}
