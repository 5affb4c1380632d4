//! An index in memory with short ways to fill and search it.

use stanchion_kernel::Uuid;
use stanchion_search::{Analyzer, Location, Product, Query, Results, Snapshot, Variant, Writer};

/// Creates an active variant whose item is its SKU.
pub(crate) fn variant(sku: &str) -> Variant {
    Variant {
        sku: sku.to_owned(),
        status: "active".to_owned(),
        item: sku.into(),
        ..Variant::default()
    }
}

/// Creates a product with one [`variant`], whose SKU is also its slug.
pub(crate) fn product(id: usize, sku: &str, name: &str, description: &str) -> Product {
    Product {
        id: Uuid::from_u128(id as u128),
        slug: sku.to_owned(),
        name: name.to_owned(),
        name_key: name.to_lowercase(),
        description: description.to_owned(),
        categories: vec!["things".to_owned()],
        variants: vec![variant(sku)],
        ..Product::default()
    }
}

pub(crate) fn draft(mut product: Product) -> Product {
    "draft".clone_into(&mut product.variants[0].status);
    product
}

pub(crate) fn index_with(analyzer: Analyzer, products: &[Product]) -> Snapshot {
    let mut writer = Writer::create(&Location::memory(), analyzer).unwrap();
    for product in products {
        writer.add(product).unwrap();
    }
    writer.commit("").unwrap();
    writer.snapshot()
}

/// Indexes products by SKU, name and description. Later ones are newer.
pub(crate) fn index(products: &[(&str, &str, &str)]) -> Snapshot {
    let products = products.iter().enumerate();
    let products =
        products.map(|(id, (sku, name, description))| product(id, sku, name, description));
    index_with(Analyzer::default(), &products.collect::<Vec<_>>())
}

pub(crate) fn query(text: &str) -> Query {
    Query {
        text: text.to_owned(),
        statuses: vec!["active".to_owned()],
        limit: 50,
        ..Query::default()
    }
}

/// Creates a query whose hits are all products with the words, however weakly they match.
pub(crate) fn broad_query(text: &str) -> Query {
    Query {
        includes_weak_matches: true,
        ..query(text)
    }
}

pub(crate) fn items(results: &Results) -> Vec<String> {
    let items = results.hits.iter();
    items.map(|hit| hit.item.clone()).collect()
}

pub(crate) fn similar(results: &Results) -> Vec<String> {
    let items = results.similar.iter();
    items.map(|hit| hit.item.clone()).collect()
}

/// Reads the items of all pages.
pub(crate) fn all_items(index: &Snapshot, mut query: Query) -> Vec<String> {
    let mut all = Vec::new();
    loop {
        let results = index.search(&query).unwrap();
        all.extend(items(&results));
        query.after = results.next;
        if query.after.is_none() {
            return all;
        }
    }
}

/// Lists the products that contain all words as they are, without a correction.
pub(crate) fn found(index: &Snapshot, text: &str) -> Vec<String> {
    let first = index.search(&query(text)).unwrap();
    if first.corrected.is_empty() && first.dropped.is_empty() {
        all_items(index, broad_query(text))
    } else {
        Vec::new()
    }
}
