//! Catalogs in languages other than English.

use stanchion_search::{Analyzer, Language, Product, Snapshot};

use crate::index::{all_items, draft, index_with, product, query};

fn index_in(language: &str, products: &[Product]) -> Snapshot {
    index_with(Analyzer::new(Language::new(language).unwrap()), products)
}

/// Returns the SKUs of the hits, separated by spaces.
fn hits(index: &Snapshot, text: &str) -> String {
    all_items(index, query(text)).join(" ")
}

#[test]
fn parts_of_compounds_are_found_with_a_typo_or_in_the_plural() {
    let products = [
        product(1, "1", "Barhocker aus Eiche", ""),
        product(2, "2", "Einbauschrank", ""),
        product(3, "3", "Suppenschüssel", ""),
        product(4, "4", "Bremsbelagsatz", ""),
        product(5, "5", "Kinderrutsche mit Trinkflasche und Schalthebel", ""),
        product(7, "7", "Ölgemälde", ""),
        draft(product(6, "6", "Wandspiegel", "")),
    ];
    let index = index_in("de", &products);
    for (text, sku) in [
        ("hoker", "1"),
        ("schrnak", "2"),
        ("schüsel", "3"),
        ("bremsbeläge", "4"),
        ("gemälden", "7"),
    ] {
        assert_eq!(hits(&index, text), sku, "{text}");
    }
    for text in ["tasche", "schalen", "speigel"] {
        let results = index.search(&query(text)).unwrap();
        assert_eq!((results.total, results.corrected.len()), (0, 0), "{text}");
    }
}

#[test]
fn an_indefinite_article_does_not_narrow_a_search() {
    for (language, name, text) in [
        ("de", "Kran", "ein kran"),
        ("es", "Grúa", "una grúa"),
        ("fr", "Grue", "une grue"),
    ] {
        let products = [product(1, "1", name, text), product(2, "2", name, "")];
        assert_eq!(hits(&index_in(language, &products), text), "2 1", "{text}");
    }
}

#[test]
fn the_original_name_keeps_its_brand_findable_but_does_not_name_a_type() {
    let translated = |id: usize, name: &str, original: &str| Product {
        original_name: Some(original.to_owned()),
        ..product(id, &id.to_string(), name, "")
    };
    let products = [
        translated(1, "Sparkle Vase", "Sparkle Vase"),
        translated(2, "Sektglas", "Sparkle Spring Glass"),
        translated(3, "Kurze Hose", "Shorts"),
        translated(4, "Lange Hose", "Trousers"),
        translated(5, "Gartenschlauch", "Garden Hose"),
    ];
    let index = index_in("de", &products);
    assert_eq!(hits(&index, "sparkle"), "1 2");
    assert_eq!(hits(&index, "sparkle glas"), "2");
    assert_eq!(hits(&index, "hose"), "4 3");
    assert_eq!(hits(&index, "ring"), "");
}
