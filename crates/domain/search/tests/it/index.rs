//! An index in memory with short ways to fill and search it.

use stanchion_kernel::Uuid;
use stanchion_search::{Analyzer, Location, Mode, Query, Results, Snapshot, Variant, Writer};

/// Creates an active variant whose item is its SKU.
pub(crate) fn variant(id: usize, sku: &str, name: &str, description: &str) -> Variant {
    Variant {
        id: Uuid::from_u128(id as u128),
        sku: sku.to_owned(),
        name: name.to_owned(),
        name_key: name.to_lowercase(),
        description: description.to_owned(),
        categories: vec!["things".to_owned()],
        status: "active".to_owned(),
        item: sku.into(),
        ..Variant::default()
    }
}

/// Indexes products without variants.
pub(crate) fn index_with(analyzer: Analyzer, products: &[Variant]) -> Snapshot {
    let mut writer = Writer::create(&Location::memory(), analyzer).unwrap();
    for product in products.chunks(1) {
        writer.add(None, product).unwrap();
    }
    writer.commit("").unwrap();
    writer.snapshot()
}

/// Indexes products by SKU, name and description. Later ones are newer.
pub(crate) fn index(products: &[(&str, &str, &str)]) -> Snapshot {
    let products = products.iter().enumerate();
    let products =
        products.map(|(id, (sku, name, description))| variant(id, sku, name, description));
    index_with(Analyzer::default(), &products.collect::<Vec<_>>())
}

pub(crate) fn query(mode: Mode, text: &str) -> Query {
    Query {
        mode,
        text: text.to_owned(),
        statuses: vec!["active".to_owned()],
        limit: 50,
        ..Query::default()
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

/// Lists the products that contain all words.
pub(crate) fn found(index: &Snapshot, text: &str) -> Vec<String> {
    all_items(index, query(Mode::Exact, text))
}
