//! Catalogs of real size: those in `STANCHION_DATA`, or generated ones.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;
use stanchion_catalog::ListQuery;
use stanchion_store::feed::Start;
use stanchion_testkit::data::{retail_products, variant_products};
use stanchion_testkit::{on_both_databases, small_or_large};

use crate::subject::Subject;

on_both_databases! {
    real_products_are_listed_and_can_be_imported_again
}

fn parse(file: &[u8]) -> Vec<Value> {
    let lines = serde_json::Deserializer::from_slice(file).into_iter();
    lines.collect::<Result<_, _>>().unwrap()
}

/// Returns an import file, and the price of each of its SKUs. The data set also has each catalog
/// with one line for each variant, which is an independent source for the prices.
fn file_and_prices() -> (Vec<u8>, BTreeMap<String, i64>) {
    let mut prices = BTreeMap::new();
    let mut add = |sku: &Value, amount: &Value| {
        prices.insert(sku.as_str().unwrap().to_owned(), amount.as_i64().unwrap());
    };
    let mut file = Vec::new();
    if let Some(data) = std::env::var_os("STANCHION_DATA") {
        let read = |name: String| std::fs::read(Path::new(&data).join(name)).unwrap();
        for name in ["retail-demo", "magento-variants", "saleor-demo"] {
            file.extend(read(format!("products/nested/{name}.ndjson")));
            for variant in parse(&read(format!("products/{name}.ndjson"))) {
                add(&variant["sku"], &variant["price"]["amount"]);
            }
        }
    } else {
        file = [retail_products().1, variant_products()].concat();
        for product in parse(&file) {
            for variant in product["variants"].as_array().unwrap() {
                add(&variant["sku"], &variant["regular_price"]);
            }
        }
    }
    (file, prices)
}

/// Two products of the data set have a SKU that is too long.
fn is_valid(product: &Value) -> bool {
    product["variants"][0]["sku"].as_str().unwrap().len() <= 64
}

/// Keeps one product out of `step`, and all invalid ones. Removes the prices of the others.
fn sample(file: &[u8], step: usize, prices: &mut BTreeMap<String, i64>) -> Vec<u8> {
    let mut kept = Vec::new();
    for (number, line) in file.split_inclusive(|byte| *byte == b'\n').enumerate() {
        let product: Value = serde_json::from_slice(line).unwrap();
        if number.is_multiple_of(step) || !is_valid(&product) {
            kept.extend_from_slice(line);
        } else {
            for variant in product["variants"].as_array().unwrap() {
                prices.remove(variant["sku"].as_str().unwrap());
            }
        }
    }
    kept
}

async fn count_in(subject: &Subject, category: &str) -> usize {
    let mut query = ListQuery {
        categories: vec![category.to_owned()],
        public_only: true,
        limit: Some(small_or_large(10, 200)),
        ..ListQuery::default()
    };
    let mut count = 0;
    loop {
        let page = subject.catalog.list(&query).await.unwrap();
        count += page.items.len();
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            return count;
        }
    }
}

async fn real_products_are_listed_and_can_be_imported_again(subject: Subject) {
    let (file, mut prices) = file_and_prices();
    let file = sample(&file, small_or_large(8, 1), &mut prices);
    let (summary, bad) = subject.import(file.clone()).await;
    let (lines, invalid): (Vec<_>, Vec<_>) = parse(&file).into_iter().partition(is_valid);
    prices.retain(|sku, _| sku.len() <= 64);
    assert_eq!(bad.len(), invalid.len(), "{bad:?}");
    assert_eq!(summary.created, prices.len() as u64);
    let products = subject.products().await;
    assert_eq!(products.len(), lines.len());
    let variants = products.iter().flat_map(|product| &product.variants);
    let stored = variants.map(|variant| (variant.fields.sku.clone(), variant.price.amount));
    assert!(stored.collect::<BTreeMap<_, _>>() == prices);
    for category in ["furniture", "books", "Collections/Eco Friendly"] {
        let is_in_category = |line: &&Value| {
            let keys = line["categories"].as_array().unwrap();
            keys.iter().any(|key| key == category)
        };
        let expected = lines.iter().filter(is_in_category).count();
        assert_ne!(expected, 0, "{category}");
        assert_eq!(count_in(&subject, category).await, expected, "{category}");
    }

    let mut tail = subject.store.tail("test", Start::Now).await.unwrap();
    let export = subject.export(false).await;
    let complete_export = subject.export(true).await;
    for again in [file, export.into_bytes(), complete_export.into_bytes()] {
        assert_eq!(subject.import(again).await.0.unchanged, summary.created);
    }
    assert!(subject.products().await == products);
    assert_eq!(tail.poll().await.unwrap().entries, []);
}
