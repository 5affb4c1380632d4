use std::collections::HashSet;

use serde_json::Value;
use stanchion_testkit::data::{
    RETAIL_PRODUCTS, Source, generated_products, retail_products, variant_products,
};

fn parse(lines: &[u8]) -> Vec<Value> {
    let text = std::str::from_utf8(lines).expect("the products are UTF-8");
    let parse = |line| serde_json::from_str(line).expect("each line is JSON");
    text.lines().map(parse).collect()
}

/// Checks the properties that products of both sources have.
fn assert_shape(products: &[Value]) {
    const KEYS: [&str; 7] = [
        "attributes",
        "categories",
        "currency",
        "description",
        "name",
        "status",
        "variants",
    ];
    assert_eq!(products.len(), RETAIL_PRODUCTS);
    let skus: HashSet<&str> = products
        .iter()
        .filter_map(|p| p["variants"][0]["sku"].as_str())
        .collect();
    assert_eq!(skus.len(), RETAIL_PRODUCTS);
    let categories: HashSet<&str> = products
        .iter()
        .filter_map(|p| p["categories"][0].as_str())
        .collect();
    assert!(categories.len() >= 20);
    for product in products {
        let mut keys: Vec<&String> = product.as_object().expect("an object").keys().collect();
        keys.sort();
        assert_eq!(keys, KEYS);
        assert_eq!(product["variants"].as_array().map(Vec::len), Some(1));
        assert!(product["variants"][0]["regular_price"].is_u64());
        assert_eq!(product["currency"], "EUR");
        for (name, value) in product["attributes"].as_object().expect("an object") {
            assert!(
                value.is_string() || (name == "aliases" && value.is_array()),
                "{name}"
            );
        }
    }
    assert!(
        products
            .iter()
            .any(|p| p["attributes"]["aliases"].is_array())
    );
}

#[test]
fn products_of_the_configured_source_have_the_documented_fields() {
    let (source, lines) = retail_products();
    let expected = match std::env::var_os("STANCHION_DATA") {
        Some(_) => Source::Real,
        None => Source::Generated,
    };
    assert_eq!(source, expected);
    assert_shape(&parse(&lines));
}

#[test]
fn generated_products_have_the_same_fields_and_are_reproducible() {
    let lines = generated_products();
    assert_shape(&parse(&lines));
    assert!(lines == generated_products());
}

#[test]
fn each_variant_has_a_value_for_each_option_of_its_product() {
    let products = parse(&variant_products());
    assert!(products.len() >= 40);
    for product in &products {
        assert_eq!(product["currency"], "EUR");
        for option in product["options"].as_array().expect("options") {
            let name = option["name"].as_str().expect("a name");
            let values = option["values"].as_array().expect("values");
            for variant in product["variants"].as_array().expect("variants") {
                assert!(values.contains(&variant["options"][name]), "{variant}");
            }
        }
    }
}
