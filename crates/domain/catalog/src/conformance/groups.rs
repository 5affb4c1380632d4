use futures_util::TryStreamExt as _;
use serde_json::{Value, json};

use super::Subject;
use super::imports::import;
use crate::{CatalogError, Edit, MAX_VARIANTS, NewProduct, Product, Reason};

fn variant(sku: &str, slug: Option<&str>, size: impl Into<Value>) -> Value {
    json!({"sku": sku, "name": "Tee", "category": "tops", "regular_price": 1, "currency": "EUR",
        "slug": slug, "options": slug.map_or(json!([]), |_| json!(["size"])), "attributes": {"size": size.into()}})
}

fn valid(document: Value) -> NewProduct {
    NewProduct::from_json(document).expect("a valid product")
}

fn ndjson(lines: impl IntoIterator<Item = Value>) -> String {
    lines
        .into_iter()
        .map(|line| line.to_string() + "\n")
        .collect()
}

pub(super) async fn option_values_are_unique_within_a_slug(subject: Subject) {
    let first = subject.create(valid(variant("A", Some("tee"), 42))).await;
    let other = subject.create(valid(variant("B", Some("top"), 42))).await;
    let join = Edit::Patch(json!({"slug": "tee"}));
    let is_taken =
        |result| matches!(result, Err(CatalogError::OptionsTaken { sku: Some(sku) }) if sku == "A");
    assert!(is_taken(subject.edit(other.id, join.clone()).await));
    let mut tx = subject.store.begin().await.expect("a transaction");
    let create = subject
        .catalog
        .create(Some(&mut tx), valid(variant("C", Some("tee"), "42")));
    assert!(is_taken(create.await));
    let create = subject
        .catalog
        .create(Some(&mut tx), valid(variant("C", Some("tee"), 43)));
    create.await.expect("the transaction is usable");
    tx.commit().await.expect("committed");
    subject.delete(first.id).await;
    subject
        .edit(other.id, join)
        .await
        .expect("the values are free");
}

pub(super) async fn only_the_line_with_duplicate_options_fails(subject: Subject) {
    let lines = [1, 2, 1, 3, 4, 5, 5, 6].into_iter().enumerate();
    let lines = lines.map(|(n, size)| variant(&format!("S-{n}"), Some("tee"), size));
    let (summary, bad) = import(&subject, ndjson(lines)).await;
    let numbers: Vec<u64> = bad.iter().map(|(line, _)| *line).collect();
    assert_eq!((summary.created, numbers), (6, vec![3, 7]));
    let reason = "/options is rejected, because another variant of this slug has the same option values: `S-0`";
    assert_eq!(bad[0].1.to_string(), reason);
    let changes = [
        variant("S-1", Some("tee"), 1),
        variant("S-3", Some("tee"), 9),
    ];
    let (summary, bad) = import(&subject, ndjson(changes)).await;
    assert_eq!(
        (summary.updated, bad[0].1.to_string()),
        (1, reason.to_owned())
    );
}

pub(super) async fn a_slug_has_a_bounded_number_of_variants(subject: Subject) {
    let lines = (0..MAX_VARIANTS + 2).map(|n| variant(&format!("S-{n}"), Some("tee"), n));
    let (summary, bad) = import(&subject, ndjson(lines)).await;
    assert_eq!((summary.created, summary.failed), (MAX_VARIANTS as u64, 2));
    assert!(matches!(&bad[0].1, Reason::Invalid(errors) if errors[0].pointer == "/slug"));
    let other = subject.create(valid(variant("B", Some("top"), "XL"))).await;
    let joined = subject
        .edit(other.id, Edit::Patch(json!({"slug": "tee"})))
        .await;
    assert!(matches!(joined, Err(CatalogError::TooManyVariants)));
    let (summary, _) = import(&subject, r#"{"sku": "S-0", "name": "Shirt"}"#).await;
    assert_eq!(summary.updated, 1, "a variant of a full group can change");
}

pub(super) async fn a_scan_returns_whole_groups_in_order(subject: Subject) {
    let slugs = [None, Some("é"), Some("b"), Some("a")];
    let lines = (0..2_400).map(|n| {
        let mut line = variant(&format!("S-{n}"), slugs[n % 4], n);
        line["position"] = json!((n % 3 > 0).then_some(n % 7));
        line
    });
    import(&subject, ndjson(lines)).await;
    for slug in [None, Some("a")] {
        let gone = subject.create(valid(variant("GONE", slug, "XL"))).await;
        subject.delete(gone.id).await;
    }
    let chunks: Vec<Vec<Product>> = subject.catalog.scan().try_collect().await.expect("a scan");
    assert_eq!(
        chunks.iter().map(Vec::len).collect::<Vec<_>>(),
        [600, 1_200, 600]
    );
    let variants = chunks[1..].concat();
    assert!(variants.is_sorted_by_key(|variant| (
        variant.slug.clone(),
        variant.position.is_none(),
        variant.position,
        variant.id
    )));
    assert_eq!(
        subject
            .catalog
            .variants(&["é", "a", "b", "c"])
            .await
            .expect("variants"),
        variants
    );
    assert_eq!(
        subject.catalog.groups("", false, 10).await.expect("groups"),
        [],
        "all are drafts"
    );
}
