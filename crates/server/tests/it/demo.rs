use std::collections::{HashMap, HashSet};

use stanchion::demo::{self, Attribute, Product, Status};
use stanchion_testkit::small_or_large;

fn demo_products() -> Vec<Product> {
    demo::products(demo::SEED, demo::VARIANTS).collect()
}

#[test]
fn the_same_seed_generates_the_same_products() {
    assert_eq!(demo_products(), demo_products());
    let other: Vec<_> = demo::products(demo::SEED + 1, demo::VARIANTS).collect();
    assert_ne!(demo_products(), other);
    let fewer: Vec<_> = demo::products(demo::SEED, 144).collect();
    assert_eq!(
        fewer,
        demo_products()[..fewer.len()],
        "a shorter list of complete products is a prefix of a longer one"
    );
}

#[test]
fn the_demo_has_two_thousand_products_in_twenty_categories() {
    let mut per_category = HashMap::<_, usize>::new();
    for product in demo_products() {
        *per_category.entry(product.category()).or_default() += product.variants.len();
    }
    assert!(per_category.len() >= 20, "{per_category:?}");
    assert!(demo_products().len() >= 2000);
    assert_eq!(per_category.values().sum::<usize>(), demo::VARIANTS);
    assert!(
        per_category.values().all(|count| *count >= 50),
        "{per_category:?}"
    );
    assert_eq!(per_category.len(), demo::categories().count());
}

#[test]
fn skus_are_unique_and_names_vary() {
    let count = small_or_large(10_000, 100_000);
    let products: Vec<_> = demo::products(7, count).collect();
    let variants = products.iter().flat_map(|product| &product.variants);
    let skus: HashSet<_> = variants.map(|variant| &variant.sku).collect();
    assert_eq!(skus.len(), count);
    let slugs: HashSet<_> = products.iter().map(|product| &product.slug).collect();
    assert_eq!(slugs.len(), products.len());
    let names: HashSet<_> = products.iter().map(|product| &product.name).collect();
    assert!(names.len() > count / 10 * 6, "{} names", names.len());
}

#[test]
fn names_are_unique_and_the_first_screen_by_name_has_a_product_with_variants() {
    let mut products = demo_products();
    products.sort_by_cached_key(|product| product.name.to_lowercase());
    for pair in products.windows(2) {
        assert_ne!(pair[0].name, pair[1].name);
    }
    let first = &products[..10];
    assert!(first.iter().any(|product| product.variants.len() > 1));
    assert!(first.iter().any(|product| product.variants.len() == 1));
}

#[test]
fn every_field_is_plausible() {
    for product in demo_products() {
        let shown = format!("{product:?}");
        for variant in &product.variants {
            let (prefix, serial) = variant.sku.split_once('-').expect("a SKU has two parts");
            assert!(
                prefix.len() == 3 && prefix.bytes().all(|b| b.is_ascii_uppercase()),
                "{shown}"
            );
            assert!(
                serial.len() == 6 && serial.parse::<u32>().is_ok(),
                "{shown}"
            );
            assert!((100..=300_000).contains(&variant.price()), "{shown}");
            let is_reduced = variant.price() < variant.regular_price;
            assert_eq!(variant.sale.is_some(), is_reduced, "{shown}");
        }
        let variants = product.variants.iter();
        let options: HashSet<_> = variants.map(|variant| &variant.options).collect();
        assert_eq!(options.len(), product.variants.len(), "{shown}");
        assert!((8..=120).contains(&product.name.len()), "{shown}");
        let sentences = product.description.matches(". ").count() + 1;
        assert!(
            (1..=3).contains(&sentences) && product.description.ends_with('.'),
            "{shown}"
        );
        assert_eq!(product.currency, "EUR");
        let weight = product.attributes.get("weight_g");
        assert!(
            matches!(weight, Some(Attribute::Integer(1..=100_000))),
            "{shown}"
        );
        let names: HashSet<_> = product.attributes.iter().map(|(name, _)| name).collect();
        assert_eq!(names.len(), product.attributes.iter().count(), "{shown}");
    }
}

#[test]
fn every_variant_has_a_drawing_and_a_color() {
    let mut drawings = HashMap::new();
    for product in demo_products() {
        for variant in &product.variants {
            let (drawing, color) = demo::look(&product, variant).expect("a color of the palette");
            drawings.insert(drawing, color);
        }
    }
    assert_eq!(drawings.len(), demo::categories().count());
    for (drawing, color) in drawings {
        stanchion_media::demo::illustration(drawing, color).expect(drawing);
    }
}

#[test]
fn all_kinds_of_attributes_and_statuses_occur() {
    let products = demo_products();
    let values = || {
        products
            .iter()
            .flat_map(|product| product.attributes.iter())
    };
    for kind in [
        |value: &Attribute| matches!(value, Attribute::Text(_)),
        |value: &Attribute| matches!(value, Attribute::Integer(_)),
        |value: &Attribute| matches!(value, Attribute::Decimal(_)),
        |value: &Attribute| matches!(value, Attribute::Flag(_)),
        |value: &Attribute| matches!(value, Attribute::List(_)),
    ] {
        assert!(values().any(|(_, value)| kind(value)));
    }
    let count = |status| {
        products
            .iter()
            .filter(|product| product.status == status)
            .count()
    };
    assert!((20..200).contains(&count(Status::Draft)));
    assert!((10..150).contains(&count(Status::Archived)));
    let mut variants = products.iter().flat_map(|product| &product.variants);
    assert!(variants.any(|variant| !variant.enabled));
}

#[test]
fn a_product_serializes_to_an_import_line() {
    let product = demo::products(demo::SEED, 1).next().expect("one");
    let line = serde_json::to_value(&product).expect("serialisable");
    let keys: Vec<_> = line
        .as_object()
        .expect("an object")
        .keys()
        .cloned()
        .collect();
    let mut expected = [
        "slug",
        "name",
        "description",
        "categories",
        "currency",
        "attributes",
        "status",
        "variants",
    ];
    expected.sort_unstable();
    assert_eq!(keys, expected);
    assert!(line["variants"][0]["regular_price"].is_i64());
    assert!(line["variants"][0]["sale"]["price"].is_i64());
}
