use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;
use stanchion_kernel::Uuid;

use super::{EditKind, lamp, patched, pointers, read, shirt, write};
use crate::{
    Audience, Image, ImageState, IndexedItem, ItemRecords, Market, PriorPrices, Product,
    ViewContext, ViewInputs,
};

const PUBLIC: Audience = Audience::Public;

fn image(n: u8) -> Image {
    Image {
        state: ImageState::Ready,
        ..Image::placeholder(Uuid::from_u128(n.into()), n.into())
    }
}

fn image_numbers(images: &[Image]) -> Vec<i64> {
    images.iter().map(|image| image.position).collect()
}

/// Returns what the index has for a hit on the variant at this position.
fn records(product: &Product, position: usize) -> String {
    let records = ItemRecords::new(product, &PriorPrices::default()).unwrap();
    records.product + &records.variants[position]
}

fn without_versions(mut product: Product) -> Product {
    product.revision = Default::default();
    for variant in &mut product.variants {
        variant.edited = Default::default();
    }
    product
}

#[test]
fn shoppers_cannot_tell_that_a_product_has_private_parts() {
    let plain = shirt();
    assert!(!plain.has_private_parts());
    assert_eq!(json!(plain.shown_to(PUBLIC).view()), read(&plain));
    let hidden = json!({"sku": "XL", "enabled": false, "regular_price": 1, "options": {"Size": "XL", "Fit": "Wide"}});
    for private in [
        json!({"private_attributes": {"shelf": 3}}),
        json!({"variants": [{"sku": "S", "private_attributes": {"shelf": 3}}]}),
        json!({"variants": [hidden]}),
        json!({"sku": "S", "cost": 0}),
        json!({"sku": "S", "components": [{"sku": "DRAFT", "quantity": 1}]}),
        json!({"sku": "S", "sale": {"price": 1, "starts_at": "2100-01-01T00:00:00Z"}}),
        json!({"sku": "S", "sale": {"price": 1, "ends_at": "2001-01-01T00:00:00Z"}}),
        json!({"sku": "S", "sale": {"price": 9000}}),
    ] {
        let product = without_versions(patched(&plain, private.clone()));
        let plain = without_versions(plain.clone());
        assert!(product.has_private_parts(), "{private}");
        assert_ne!(read(&product), read(&plain), "{private}");
        let public = json!(product.shown_to(PUBLIC).view());
        assert_eq!(public, read(&plain), "{private}");
        assert_eq!(records(&product, 0), records(&plain, 0), "{private}");
        assert_eq!(
            json!(product.shown_to(PUBLIC).item()),
            json!(plain.shown_to(PUBLIC).item()),
            "{private}"
        );
    }
}

#[test]
fn a_sale_in_effect_is_public() {
    let lamp = lamp();
    assert!(!lamp.has_private_parts());
    let variant = json!(lamp.variants[0].shown_to(PUBLIC).view());
    assert_eq!(variant["sale"]["price"], 1900);
    let expected = json!({"amount": 1900, "decimal": "19.00", "currency": "EUR", "compare_at": {"amount": 4999, "decimal": "49.99"}});
    assert_eq!(variant["price"], expected);
}

#[test]
fn an_image_of_only_disabled_variants_is_private() {
    let mut shirt = shirt();
    shirt.images = (0..4).map(image).collect();
    let id = |n: usize| shirt.images[n].id;
    let variants = json!([{"sku": "S", "enabled": false, "image_ids": [id(0), id(2)]}, {"sku": "M", "image_ids": [id(3), id(2)]}]);
    let shirt = patched(&shirt, json!({"variants": variants}));
    let seen_by = |audience| image_numbers(&shirt.shown_to(audience).details().images);
    assert_eq!(seen_by(PUBLIC), [1, 2, 3]);
    assert_eq!(seen_by(Audience::Editor), [0, 1, 2, 3]);
    assert_eq!(
        image_numbers(&shirt.shown_to(PUBLIC).item().unwrap().images),
        [2, 3]
    );
}

#[test]
fn a_disabled_variant_can_be_removed_unless_it_is_the_last_to_hide_an_image() {
    let mut shirt = shirt();
    shirt.images = vec![image(0)];
    let linked = json!([shirt.images[0].id]);
    let link =
        |sku: &str, enabled: bool| json!({"sku": sku, "enabled": enabled, "image_ids": linked});
    let small = shirt.variants[0].id;
    for (before, with_removal, errors) in [
        (json!([link("S", false)]), json!([]), "/variants"),
        (json!([link("S", false)]), json!([link("M", false)]), ""),
        (json!([link("S", false)]), json!([link("M", true)]), ""),
        (json!([link("S", false), link("M", false)]), json!([]), ""),
        (json!([link("S", true)]), json!([]), ""),
    ] {
        let shirt = patched(&shirt, json!({"variants": before}));
        let patch = json!({"remove_variants": [small], "variants": with_removal});
        let written = write(&shirt, EditKind::Patch, patch);
        assert_eq!(pointers(written), errors, "{before}");
    }
}

#[test]
fn the_public_part_gives_a_market_the_prices_of_the_stored_product() {
    let fields = json!({"currency": "JPY", "rate": "163.5", "follows_sales": true});
    let market = Market {
        key: "jp".to_owned(),
        fields: serde_json::from_value(fields).unwrap(),
        version: 1,
        updated_at: Default::default(),
        previous: Vec::new(),
    };
    let mut shirt = shirt();
    shirt.images = (0..3).map(image).collect();
    let id = |n: usize| shirt.images[n].id;
    let variants = json!([{"sku": "S", "image_ids": [id(0), id(2)]}, {"sku": "M", "image_ids": [id(2)], "sale": {"price": 1900}}]);
    let mut shirt = patched(&shirt, json!({"variants": variants}));
    for (at, entry) in [
        (0, json!({"enabled": false})),
        (2, json!({"regular_price": 5000})),
    ] {
        shirt.variants[at].fields.markets = serde_json::from_value(json!({"jp": entry})).unwrap();
    }

    let mut view = shirt.shown_to(PUBLIC).view();
    let inputs = ViewInputs::new(&shirt, &PriorPrices::default(), &[]);
    inputs.apply_market(&market, &mut view.details, view.variants.iter_mut());
    view.variants.retain(|variant| variant.enabled);
    assert_eq!(image_numbers(&view.details.images), [1, 2]);
    assert_eq!(view.details.summary.market.as_deref(), Some("jp"));
    let options = &view.details.summary.options;
    let sizes = options.iter().find(|option| option.name == "Size").unwrap();
    assert_eq!(sizes.values, ["M", "L"]);
    assert!(!shirt.variants[0].is_for_sale_in(&market));
    assert_eq!(view.variants.len(), 2);
    for (at, amount) in [3107, 5000].into_iter().enumerate() {
        let price = &view.variants[at].price;
        assert_eq!(price.amount, amount);
        assert_eq!(*price, shirt.variants[at + 1].price_in(&market));
    }
}

#[test]
fn an_item_summarizes_the_enabled_variants() {
    let variants = json!([
        {"sku": "S", "enabled": false, "regular_price": 1},
        {"sku": "M", "description": "Medium"},
        {"sku": "L", "sale": {"price": 1900}},
    ]);
    let shirt = patched(&shirt(), json!({"variants": variants}));
    let item = shirt.shown_to(PUBLIC).item().unwrap();
    assert_eq!((item.variant_count, &*item.variant.sku), (2, "M"));
    assert_eq!(item.variant.description, None);
    assert_eq!((item.price_range.min, item.price_range.max), (1900, 2900));

    let disabled = patched(&lamp(), json!({"enabled": false}));
    assert!(shirt.is_public() && !disabled.is_public());
    assert_eq!(
        disabled.shown_to(PUBLIC).item().unwrap().variant.sku,
        "LAMP"
    );
}

#[test]
fn an_item_from_the_index_equals_that_of_a_list() {
    let mut full = shirt();
    full.images = (0..3).map(image).collect();
    let attributes = json!({"ratio": 0.1 + 0.2, "far": 1e300, "mixed": [1, "1", true], "\"": "\\"});
    let variant = json!({
        "sku": "S", "options": {"Size": "15\" größer"}, "description": "Small", "barcode": "4006381333931", "weight_grams": 200,
        "track_stock": false, "image_ids": [full.images[2].id], "attributes": {"width": 80.5}, "cost": 7,
        "sale": {"price": 0, "starts_at": "1970-01-01T00:00:00.000001Z", "ends_at": "2199-01-01T00:00:00Z"},
    });
    let variants = json!([variant, {"sku": "L", "enabled": false}]);
    let full = patched(
        &full,
        json!({"attributes": attributes, "variants": variants}),
    );
    assert!(full.variants[0].current_sale().is_some());
    let disabled = patched(&lamp(), json!({"enabled": false}));

    // Comparing the text of each field also checks the order of keys within it, and the digits of
    // numbers.
    let fields = |item: String| {
        let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(&item).unwrap();
        format!("{fields:?}")
    };
    for product in [shirt(), lamp(), full, disabled] {
        let listed = product.shown_to(PUBLIC).item().unwrap();
        let prices = listed.price_range.min..=listed.price_range.max;
        let records = records(&product, 0);
        let indexed =
            IndexedItem::new(&records, prices, &[], "EUR", ViewContext::new(None)).unwrap();
        assert_eq!(
            fields(serde_json::to_string(&indexed).unwrap()),
            fields(serde_json::to_string(&listed).unwrap())
        );
    }
}

#[test]
fn the_prices_of_an_indexed_item_are_derived_when_it_is_read() {
    let records = records(&lamp(), 0);
    let item = IndexedItem::new(&records, 1900..=1900, &[], "JPY", ViewContext::new(None)).unwrap();
    let expected = json!({"amount": 1900, "decimal": "1900", "currency": "JPY", "compare_at": {"amount": 4999, "decimal": "4999"}});
    assert_eq!(json!(item)["variant"]["price"], expected);
}

#[test]
fn incomplete_or_surplus_records_are_an_error() {
    let is_valid = |records: &str| {
        IndexedItem::new(records, 0..=0, &[], "EUR", ViewContext::new(None)).is_ok()
    };
    let records = records(&lamp(), 0);
    assert!(is_valid(&records));
    assert!(!is_valid(&records.repeat(2)));
    for (at, _) in records.char_indices().skip(1) {
        let (start, end) = records.split_at(at);
        assert!(!is_valid(start) && !is_valid(end), "{start}");
    }
}
