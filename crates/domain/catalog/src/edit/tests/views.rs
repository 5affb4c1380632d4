use serde_json::json;
use stanchion_kernel::Uuid;

use super::{lamp, patched, read, shirt};
use crate::{Audience, Image, ImageState, Product};

fn image(n: u8) -> Image {
    Image {
        state: ImageState::Ready,
        ..Image::placeholder(Uuid::from_u128(n.into()), n.into())
    }
}

fn image_numbers(images: &[Image]) -> Vec<i64> {
    images.iter().map(|image| image.position).collect()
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
    assert_eq!(json!(plain.view(Audience::Public)), read(&plain));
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
        let public = json!(product.view(Audience::Public));
        assert_eq!(public, read(&plain), "{private}");
        assert_eq!(json!(product.item()), json!(plain.item()), "{private}");
    }
}

#[test]
fn a_sale_in_effect_is_public() {
    let lamp = lamp();
    assert!(!lamp.has_private_parts());
    let variant = json!(lamp.variants[0].view(Audience::Public));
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
    let seen_by = |audience| image_numbers(&shirt.details(audience).images);
    assert_eq!(seen_by(Audience::Public), [1, 2, 3]);
    assert_eq!(seen_by(Audience::Editor), [0, 1, 2, 3]);
    assert_eq!(image_numbers(&shirt.item().unwrap().images), [2, 3]);
}

#[test]
fn an_item_summarizes_the_enabled_variants() {
    let variants = json!([
        {"sku": "S", "enabled": false, "regular_price": 1},
        {"sku": "M", "description": "Medium"},
        {"sku": "L", "sale": {"price": 1900}},
    ]);
    let shirt = patched(&shirt(), json!({"variants": variants}));
    let item = shirt.item().unwrap();
    assert_eq!((item.variant_count, &*item.variant.sku), (2, "M"));
    assert_eq!(item.variant.description, None);
    assert_eq!((item.price_range.min, item.price_range.max), (1900, 2900));

    let disabled = patched(&lamp(), json!({"enabled": false}));
    assert!(shirt.is_public() && !disabled.is_public());
    assert_eq!(disabled.item().unwrap().variant.sku, "LAMP");
}
