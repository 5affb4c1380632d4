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

#[test]
fn the_parts_of_a_compound_are_found_in_other_compounds() {
    let products = [
        product(1, "1", "Sessel Fawn", "Mit Lederpolsterung"),
        product(2, "2", "Ledergeflecht Stuhl", ""),
        product(3, "3", "Couchtisch aus Glas", ""),
        product(4, "4", "Lederpflege", "Für jeden Sessel"),
        product(5, "5", "Barocker Stuhl", ""),
        product(6, "6", "Weinrotes Regal", ""),
        product(7, "7", "Weinregal", ""),
    ];
    let index = index_in("de", &products);
    for (text, skus) in [
        ("ledersessel", "1"),
        ("lederstühle", "2"),
        ("glastisch", "3"),
        ("glassessel", ""),
        ("barstuhl", ""),
        ("weinregal", "7"),
    ] {
        assert_eq!(hits(&index, text), skus, "{text}");
    }
}

#[test]
fn mentioning_a_type_of_product_does_not_complete_a_compound() {
    let products = [
        product(1, "1", "Kissen", "Die Hülle aus Samt passt zu jedem Sofa"),
        product(2, "2", "Nala Sofa", "Mit Samt bezogen"),
        draft(product(3, "3", "Hülle", "")),
        product(4, "4", "Ecksofa", "Ein Sofa aus Samt"),
    ];
    let index = index_in("de", &products);
    assert_eq!(hits(&index, "samtsofa"), "4 2");
    assert_eq!(hits(&index, "samthülle"), "1");
}

#[test]
fn swapped_and_doubled_letters_are_corrected_at_both_ends_of_a_compound() {
    let products = [
        product(1, "1", "Couchtisch", ""),
        product(2, "2", "Bücherregal", ""),
        product(3, "3", "Kissenbezug Ben", ""),
        product(4, "4", "Sommerkleid Ben", ""),
        draft(product(5, "5", "Tassenhalter", "")),
    ];
    let index = index_in("de", &products);
    for (text, skus) in [
        ("tishc", "1"),
        ("tsich", "1"),
        ("regall", "2"),
        ("kisen", "3"),
        ("kisen ben", "3"),
    ] {
        assert_eq!(hits(&index, text), skus, "{text}");
    }
    for text in ["regel", "kiste", "lied", "tasen"] {
        let results = index.search(&query(text)).unwrap();
        assert_eq!((results.total, results.corrected.len()), (0, 0), "{text}");
    }
    assert_eq!(hits(&index_in("en", &products), "kisen"), "");
}
