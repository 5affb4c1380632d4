use serde_json::{Value, json};
use stanchion_kernel::Uuid;

use super::{edited, lamp, patched, pointers, shirt, skus, try_create, write, write_if};
use crate::limits::MAX_VARIANTS;
use crate::{Audience, CatalogError, EditKind, Precondition, Product, ProductEdit, Write};

#[track_caller]
fn patch(product: &Product, patch: Value) -> Write {
    write(product, EditKind::Patch, patch).unwrap().unwrap()
}

#[test]
fn a_new_size_joins_the_options_without_editing_the_product() {
    let before = shirt();
    let large = json!({"sku": "XL", "options": {"Size": "XL"}, "regular_price": 3100});
    let after = patched(&before, json!({"variants": [large]}));
    assert_eq!(skus(&after), ["S", "M", "L", "XL"]);
    assert_eq!(after.fields.options[0].values, ["S", "M", "L", "XL"]);
    assert_eq!(after.variants[..3], before.variants[..]);
    assert_eq!((after.revision.version, after.edited), (2, before.edited));

    let order = json!({"options": [{"name": "Size", "values": ["XL", "L", "XXL"]}]});
    let reordered = patched(&after, order);
    assert_eq!(reordered.fields.options[0].values, ["XL", "L", "S", "M"]);
    assert_eq!(reordered.edited.version, 3);
}

#[test]
fn a_new_price_writes_only_its_variant() {
    let variants = json!([{"sku": "S", "regular_price": 2900}, {"sku": "M", "regular_price": 1}]);
    let write = patch(&shirt(), json!({"name": "Shirt", "variants": variants}));
    assert!(!write.changes_fields && !write.is_edited && !write.reaches_stock());
    assert_eq!(write.variants.len(), 1);
    assert_eq!(write.variants[0].fields.sku, "M");
}

#[test]
fn a_variant_is_found_by_its_id_or_else_by_its_sku() {
    let before = shirt();
    let small = before.variants[0].id;
    let variants = json!([{"sku": "S", "regular_price": 1}, {"id": small, "sku": "SMALL"}]);
    let after = patched(&before, json!({"variants": variants}));
    assert_eq!(skus(&after), ["SMALL", "M", "L", "S"]);
    assert_eq!(after.variants[0].id, small);

    for (variants, expected) in [
        (json!([{"id": Uuid::nil()}]), "/variants/0/id"),
        (json!([{"id": small}, {"id": small}]), "/variants/1/id"),
        (json!([{"sku": "M"}, {"sku": "M"}]), "/variants/1/sku"),
        (json!([{"sku": "XL"}]), "/variants/0/regular_price"),
        (
            json!([{"sku": "XL", "regular_price": 1, "version": 1}]),
            "/variants/0/version",
        ),
    ] {
        let rejected = write(&before, EditKind::Patch, json!({"variants": variants}));
        assert_eq!(pointers(rejected), expected, "{variants}");
    }
    let from_another_shop = json!([{"id": Uuid::nil(), "version": 9, "sku": "S", "cost": 1}]);
    let imported = edited(
        &before,
        EditKind::Line,
        json!({"variants": from_another_shop}),
    );
    assert_eq!(*imported.variant(small).unwrap().fields.cost, Some(1));
}

#[test]
fn a_sku_is_the_same_in_any_unicode_form() {
    let composed = patched(&lamp(), json!({"sku": "U\u{308}"}));
    assert_eq!(skus(&composed), ["Ü"]);
    let same = json!({"variants": [{"sku": "U\u{308}"}]});
    assert!(write(&composed, EditKind::Patch, same).unwrap().is_none());
}

#[test]
fn flat_fields_need_a_sku_unless_there_is_only_one_variant() {
    let lamp = lamp();
    let renamed = patched(&lamp, json!({"sku": "LIGHT"}));
    assert_eq!(skus(&renamed), ["LIGHT"]);
    assert_eq!(renamed.variants[0].id, lamp.variants[0].id);
    let typo = write(&lamp, EditKind::Line, json!({"sku": "LMAP"}));
    assert_eq!(pointers(typo), "/sku");

    let shirt = shirt();
    let ambiguous = write(&shirt, EditKind::Patch, json!({"regular_price": 1}));
    assert_eq!(pointers(ambiguous), "/sku");
    let cheaper = patched(&shirt, json!({"sku": "M", "regular_price": 1}));
    assert_eq!(cheaper.variants[1].price.amount, 1);
}

#[test]
fn a_variant_is_removed_only_on_request_and_never_the_last() {
    let shirt = shirt();
    let ids: Vec<Uuid> = shirt.variants.iter().map(|variant| variant.id).collect();
    let empty = write(&shirt, EditKind::Put, json!({"variants": []}));
    assert!(empty.unwrap().is_none());
    let removal = json!({"remove_variants": [ids[1]]});
    assert!(patch(&shirt, removal.clone()).reaches_stock());
    let smaller = patched(&shirt, removal.clone());
    assert_eq!(skus(&smaller), ["S", "L"]);
    assert_eq!(smaller.fields.options[0].values, ["S", "L"]);
    let again = write(&smaller, EditKind::Patch, removal);
    assert_eq!(pointers(again), "/remove_variants/0");
    let all = write(&shirt, EditKind::Patch, json!({"remove_variants": ids}));
    assert_eq!(pointers(all), "/variants");

    let edit = ProductEdit::of_variant(ids[1], json!({"cost": 1}), EditKind::Patch).unwrap();
    for edit in [edit, ProductEdit::removing(ids[1])] {
        let gone = write_if(&smaller, &Precondition::Any, &edit);
        assert!(matches!(gone, Err(CatalogError::NotFound)));
    }
}

#[test]
fn variants_differ_in_their_skus_and_their_options() {
    let shirt = shirt();
    let same_size = json!({"variants": [{"sku": "S", "options": {"Size": "L"}}]});
    let rejected = write(&shirt, EditKind::Patch, same_size);
    assert!(matches!(rejected, Err(CatalogError::OptionsTaken { sku }) if sku == "L"));
    let swap =
        json!([{"sku": "S", "options": {"Size": "L"}}, {"sku": "L", "options": {"Size": "S"}}]);
    assert_eq!(patch(&shirt, json!({"variants": swap})).variants.len(), 2);

    let same_sku = json!({"variants": [{"id": shirt.variants[0].id, "sku": "L"}]});
    let rejected = write(&shirt, EditKind::Patch, same_sku);
    assert!(matches!(rejected, Err(CatalogError::SkuTaken { sku, .. }) if sku == "L"));
}

#[test]
fn a_sku_is_given_up_before_it_is_taken() {
    let shirt = shirt();
    let rename = |at: usize, sku: &str| json!({"id": shirt.variants[at].id, "sku": sku});
    let new = json!({"sku": "S", "regular_price": 1});
    let chain = [new, rename(0, "M"), rename(1, "L"), rename(2, "XL")];
    let moved = patch(&shirt, json!({"variants": chain}));
    let order: Vec<&str> = moved.variants.iter().map(|new| &*new.fields.sku).collect();
    assert_eq!(order, ["XL", "L", "M", "S"]);

    let swap = json!({"variants": [rename(0, "M"), rename(1, "S")]});
    let rejected = write(&shirt, EditKind::Patch, swap);
    assert!(matches!(rejected, Err(CatalogError::SkuTaken { .. })));
}

#[test]
fn a_bundle_follows_its_renamed_component_and_is_removed_before_it() {
    let pack = json!({"sku": "L", "components": [{"sku": "S", "quantity": 3}]});
    let shirt = patched(&shirt(), pack);
    let [small, large] = [0, 2].map(|at| shirt.variants[at].id);
    let renamed = patched(&shirt, json!({"variants": [{"id": small, "sku": "SMALL"}]}));
    assert_eq!(renamed.variants[2].fields.components[0].sku, "SMALL");
    let removal = patch(&shirt, json!({"remove_variants": [small, large]}));
    assert_eq!(removal.removed[0].id, large);
    assert!(removal.may_change_bundles());
}

#[test]
fn a_product_has_a_bounded_number_of_variants() {
    let variant = |n: usize| json!({"sku": n.to_string(), "regular_price": 1});
    let product = |count: usize| {
        let variants: Vec<Value> = (0..count).map(variant).collect();
        try_create(json!({"name": "Screw", "variants": variants}))
    };
    assert_eq!(pointers(product(MAX_VARIANTS + 1)), "/variants");
    let full = product(MAX_VARIANTS).unwrap();
    let mut more = json!({"variants": [variant(MAX_VARIANTS)]});
    let rejected = write(&full, EditKind::Patch, more.clone());
    assert!(matches!(rejected, Err(CatalogError::TooManyVariants)));
    more["remove_variants"] = json!([full.variants[0].id]);
    assert_eq!(patched(&full, more).variants.len(), MAX_VARIANTS);
}

#[test]
fn a_write_says_whether_it_concerns_bundles() {
    let lamp = lamp();
    for (change, expected) in [
        (json!({"status": "archived"}), true),
        (json!({"track_stock": false}), true),
        (json!({"status": "draft"}), false),
        (json!({"enabled": false}), false),
    ] {
        let state = patch(&lamp, change.clone()).state;
        assert_eq!(state.concerns_bundles, expected, "{change}");
    }
}

#[test]
fn quantities_are_handed_to_the_caller() {
    let variants = json!([{"sku": "S", "stock": null}, {"sku": "M", "stock": {"on_hand": 3}}]);
    let edit = ProductEdit::parse(json!({"variants": variants}), EditKind::Patch).unwrap();
    let stocks: Vec<_> = edit.stocks().collect();
    assert_eq!(stocks, [("/variants/1", &json!({"on_hand": 3}))]);
    let written = write_if(&shirt(), &Precondition::Any, &edit);
    assert!(written.unwrap().is_none());
}

#[test]
fn a_public_page_leaves_the_value_of_a_disabled_variant_in_its_place() {
    let shirt = patched(&shirt(), json!({"sku": "M", "enabled": false}));
    let page = json!(shirt.shown_to(Audience::Public).view());
    assert!(write(&shirt, EditKind::Put, page).unwrap().is_none());
}

#[test]
fn a_copy_can_name_an_image_that_was_deleted() {
    let copy = json!({"variants": [{"sku": "M", "image_ids": [Uuid::nil()]}]});
    let rejected = write(&shirt(), EditKind::Patch, copy.clone());
    assert_eq!(pointers(rejected), "/variants/0/image_ids/0");
    assert!(write(&shirt(), EditKind::Put, copy).unwrap().is_none());
}
