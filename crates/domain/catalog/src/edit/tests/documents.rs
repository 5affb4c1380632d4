use serde_json::{Value, json};

use super::{edited, lamp, patched, pointers, read, shirt, try_create, write};
use crate::edit::fields::MINOR_UNITS;
use crate::edit::price::READ_ONLY;
use crate::model::check::MAX_ERRORS;
use crate::{CatalogError, EditKind, FieldError, Product, ProductInput, Sale};

fn tent(fields: &Value) -> Result<Product, CatalogError> {
    let mut tent =
        json!({"sku": "TENT-1", "name": "Tent", "categories": ["camping"], "regular_price": 14900});
    json_patch::merge(&mut tent, fields);
    try_create(tent)
}

#[track_caller]
fn errors<T: std::fmt::Debug>(result: Result<T, CatalogError>) -> Vec<FieldError> {
    match result {
        Err(CatalogError::Invalid(errors)) => errors,
        other => panic!("not invalid: {other:?}"),
    }
}

#[test]
fn each_invalid_field_of_a_flat_product_is_named() {
    let many: Vec<String> = (0..33).map(|n| n.to_string()).collect();
    for (fields, expected) in [
        (json!({"slug": "тент-2_帳篷.हिंदी", "cost": 0}), ""),
        (json!({"slug": "a/b", "cost": -1}), "/cost /slug"),
        (
            json!({"price": 1, "regular_price": -1, "sale": {"price": "1"}, "currency": "eur"}),
            "/currency /price /regular_price /sale/price",
        ),
        (
            json!({"sale": {"price": 1, "starts_at": "2030-01-01T01:00:00+01:00", "ends_at": "2030-01-01T00:00:00Z"}}),
            "/sale/ends_at",
        ),
        (
            json!({"sale": {"price": -1, "starts_at": "1969-12-31T00:00:00Z", "ends_at": "2030-01-01"}}),
            "/sale/ends_at /sale/price /sale/starts_at",
        ),
        (json!({"slug": ".."}), "/slug"),
        (json!({"slug": stanchion_kernel::Uuid::nil()}), "/slug"),
        (json!({"slug": "x".repeat(201)}), "/slug"),
        (
            json!({"sku": ".", "categories": ["..", "...", "."]}),
            "/categories/0 /categories/2 /sku",
        ),
        (
            json!({"name": null, "sku": null, "regular_price": null}),
            "/name /regular_price /sku",
        ),
        (json!({"options": ["color"]}), "/options/0"),
        (json!({"categories": many}), "/categories"),
        (
            json!({"categories": [1, " a"]}),
            "/categories/0 /categories/1",
        ),
        (json!({"categories": ["a", "b", "a"]}), "/categories"),
        (json!({"categories": many[..32]}), ""),
        (json!({"categories": null}), ""),
        (
            json!({"private_attributes": {"a:b": 1}}),
            "/private_attributes/a:b",
        ),
        (
            json!({"version": 1, "origin": {"id": "1"}, "remove_variants": []}),
            "/origin /remove_variants /version",
        ),
        (json!({"variants": [], "sku": null}), "/regular_price"),
    ] {
        assert_eq!(pointers(tent(&fields)), expected, "{fields}");
    }
}

#[test]
fn each_invalid_field_of_a_variant_is_named() {
    let options = |count: usize| -> Value { (0..count).map(|n| (format!("o{n}"), "x")).collect() };
    for (fields, expected) in [
        (json!({"position": 0, "options": options(7)}), ""),
        (json!({"position": -1}), "/variants/1/position"),
        (json!({"options": options(8)}), "/variants/1/options"),
        (json!({"options": options(9)}), "/variants/1/options"),
        (json!({"options": {"size": "M"}}), "/variants/1/options"),
        (
            json!({"options": {"Size": "", "a:b": "c"}}),
            "/variants/1/options/Size /variants/1/options/a:b",
        ),
        (
            json!({"options": {"Size": 42}, "name": "M", "enabled": "yes"}),
            "/variants/1/enabled /variants/1/name /variants/1/options/Size",
        ),
        (
            json!({"image_ids": [stanchion_kernel::Uuid::nil()]}),
            "/variants/1/image_ids/0",
        ),
        (
            json!({"components": [{"sku": "M", "quantity": 0}]}),
            "/variants/1/components/0/quantity /variants/1/components/0/sku",
        ),
    ] {
        let mut second = json!({"sku": "M", "regular_price": 1});
        json_patch::merge(&mut second, &fields);
        let first = json!({"sku": "S", "regular_price": 1, "options": {"Size": "S"}});
        let created = try_create(json!({"name": "Shirt", "variants": [first, second]}));
        assert_eq!(pointers(created), expected, "{fields}");
    }
}

#[test]
fn a_hostile_document_gets_a_bounded_number_of_errors() {
    let variant =
        json!({"sku": 1, "regular_price": "1", "attributes": {"a": vec![Value::Null; 64]}});
    let document = json!({"name": "Shirt", "variants": vec![variant; 2_048]});
    assert!(errors(try_create(document)).len() <= 2 * MAX_ERRORS);
    let twice = json!({"variants": vec![json!({"sku": "S"}); 2_048]});
    let rejected = write(&shirt(), EditKind::Patch, twice);
    assert_eq!(errors(rejected).len(), MAX_ERRORS);
}

#[test]
fn a_weight_is_positive_and_at_most_a_thousand_tonnes() {
    for valid in [json!(null), json!(1), json!(1_000_000_000)] {
        assert_eq!(pointers(tent(&json!({"weight_grams": valid}))), "");
    }
    for invalid in [0, -1, 1_000_000_001] {
        let expected = FieldError::new("/weight_grams", "must be from 1 to 10^9");
        assert_eq!(errors(tent(&json!({"weight_grams": invalid}))), [expected]);
    }
}

#[test]
fn an_amount_is_an_integer_in_any_notation() {
    let amount = |text| {
        let text = format!(r#"{{"sku": "A", "name": "A", "regular_price": {text}}}"#);
        try_create(text.parse().unwrap()).map(|product| product.variants[0].fields.regular_price)
    };
    assert_eq!(amount("4900.0").unwrap(), 4_900);
    assert_eq!(amount("999999999999999.0").unwrap(), 999_999_999_999_999);
    for text in ["49.5", "999999999999999.5", "9007199254740993.0"] {
        assert_eq!(errors(amount(text))[0].message, MINOR_UNITS);
    }
}

#[test]
fn each_wrong_item_of_a_list_names_the_types_of_items() {
    let rejected = tent(&json!({"attributes": {"poles": [null, {}, []]}}));
    let expected = [0, 1, 2].map(|index| FieldError {
        pointer: format!("/attributes/poles/{index}"),
        message: "must be a string, a number or a boolean".to_owned(),
    });
    assert_eq!(errors(rejected), expected);
}

/// Sends the lamp back after applying a merge patch to its variant.
fn send_back(edit: &Value) -> Result<(), CatalogError> {
    let lamp = lamp();
    let mut document = read(&lamp);
    json_patch::merge(&mut document["variants"][0], edit);
    write(&lamp, EditKind::Put, document).map(drop)
}

#[test]
fn an_unchanged_price_is_ignored() {
    for edit in [
        json!({}),
        json!({"regular_price": 5499}),
        json!({"sale": null}),
        json!({"sale": {"price": 1500}}),
        json!({"price": {"currency": null}}),
        json!({"price": {"decimal": null, "compare_at": {"decimal": null}}}),
        json!({"price": {"compare_at": null}}),
    ] {
        send_back(&edit).unwrap_or_else(|error| panic!("{edit}: {error:?}"));
    }
}

#[test]
fn any_change_of_the_price_is_refused() {
    for price in [
        json!({"amount": 1500, "decimal": "15.00"}),
        json!({"amount": 1500, "decimal": "15.00", "compare_at": null}),
        json!({"amount": 4999, "decimal": "49.99"}),
        json!({"decimal": "15.00"}),
        json!({"decimal": "15.00", "currency": null}),
        json!({"compare_at": {"amount": 5999, "decimal": "59.99"}}),
        json!({"compare_at": {"decimal": "59.99"}}),
        json!({"compare_at": {"decimal": "59.99"}, "currency": null}),
        json!({"compare_at": 5999}),
        json!({"value": 1500}),
    ] {
        let expected = FieldError::new("/variants/0/price", READ_ONLY);
        let rejected = send_back(&json!({"price": price}));
        assert_eq!(errors(rejected), [expected], "{price}");
    }
    let other_currency = send_back(&json!({"price": {"currency": "USD"}}));
    assert_eq!(pointers(other_currency), "/currency");
    let patch = json!({"price": {"amount": 4999}});
    assert_eq!(pointers(write(&lamp(), EditKind::Patch, patch)), "/price");
}

#[test]
fn a_decimal_is_not_ignored_if_no_currency_is_known() {
    let line = json!({"sku": "A", "name": "A", "regular_price": 1900, "price": {"amount": 1900, "decimal": "15.00"}});
    let edit = crate::ProductEdit::parse(line, EditKind::Line).unwrap();
    let applied = edit.apply(None, &crate::Precondition::Any, super::NOW);
    assert_eq!(pointers(applied), "/price");
}

#[test]
fn a_product_that_is_sent_back_changes_nothing() {
    let described = json!({"description_html": "<p>Soft &amp; <b>warm</b></p>", "private_attributes": {"shelf": 3}, "variants": [
        {"sku": "S", "enabled": false, "cost": 0, "description": "Short"},
        {"sku": "M", "sale": {"price": 1, "starts_at": "2100-01-01T00:00:00Z"}, "components": [{"sku": "L", "quantity": 2}]},
    ]});
    for product in [lamp(), patched(&shirt(), described)] {
        for kind in [EditKind::Put, EditKind::Line, EditKind::CompleteLine] {
            let written = write(&product, kind, read(&product)).unwrap();
            assert!(written.is_none(), "{kind:?}: {written:?}");
        }
    }
}

#[test]
fn the_kinds_of_edits_differ_in_what_they_keep() {
    let document =
        json!({"name": "Lamp", "sku": "LAMP", "regular_price": 4999, "attributes": {"watts": 60}});
    let on_sale = Some(Sale {
        price: 1900,
        starts_at: None,
        ends_at: None,
    });
    for (kind, attributes, sale) in [
        (
            EditKind::Patch,
            json!({"color": "red", "watts": 60}),
            on_sale,
        ),
        (
            EditKind::Line,
            json!({"color": "red", "watts": 60}),
            on_sale,
        ),
        (EditKind::Put, json!({"watts": 60}), on_sale),
        (EditKind::CompleteLine, json!({"watts": 60}), None),
    ] {
        let lamp = edited(&lamp(), kind, document.clone());
        assert_eq!(json!(lamp.fields.attributes), attributes, "{kind:?}");
        assert_eq!(lamp.variants[0].fields.sale, sale, "{kind:?}");
        assert_eq!(lamp.fields.slug, "lamp", "{kind:?}");
    }
}

#[test]
fn an_edit_keeps_the_notes_of_the_importer() {
    let mut lamp = lamp();
    lamp.fields.origin.insert("id".into(), "1".into());
    lamp.variants[0]
        .fields
        .origin
        .insert("id".into(), "2".into());
    let line = json!({"name": "Light", "sku": "LAMP", "regular_price": 1});
    let light = edited(&lamp, EditKind::CompleteLine, line);
    assert_eq!(light.fields.origin["id"], "1");
    assert_eq!(light.variants[0].fields.origin["id"], "2");
}

#[test]
fn one_form_of_the_description_replaces_the_other() {
    let html = json!({"description_html": "<p>Bright</p><script>alert(1)</script>"});
    let formatted = patched(&patched(&lamp(), json!({"description": "Dim"})), html);
    let fields = &formatted.fields;
    assert_eq!(fields.description_html.as_deref(), Some("<p>Bright</p>"));
    assert_eq!(fields.description, "Bright");
    let plain = patched(&formatted, json!({"description": "Dim"})).fields;
    assert_eq!((&*plain.description, plain.description_html), ("Dim", None));
}

#[test]
fn a_document_must_be_an_object() {
    let rejected = ProductInput::from_json(json!([]));
    assert!(matches!(rejected, Err(CatalogError::InvalidPatch(_))));
    for (variants, expected) in [(json!({}), "/variants"), (json!([1]), "/variants/0")] {
        let rejected = ProductInput::from_json(json!({"variants": variants}));
        assert_eq!(pointers(rejected), expected);
    }
}

#[test]
fn an_edit_must_overwrite_all_unreadable_fields() {
    let mut shirt = shirt();
    let small = shirt.variants[0].id;
    shirt.unreadable = vec!["attributes".into(), format!("variants/{small}/components")];
    let variants = json!([{"sku": "S", "components": []}]);
    for partial in [
        json!({"attributes": null}),
        json!({"attributes": {"fit": "slim"}, "variants": variants}),
    ] {
        let rejected = write(&shirt, EditKind::Patch, partial);
        assert!(matches!(rejected, Err(CatalogError::Unreadable(_))));
    }
    // The new values equal the placeholders, but not what is stored.
    let repair = json!({"attributes": null, "variants": variants});
    let repair = write(&shirt, EditKind::Patch, repair).unwrap().unwrap();
    assert!(repair.changes_fields && repair.variants[0].changes_components());
    let removal = json!({"attributes": null, "remove_variants": [small]});
    assert!(patched(&shirt, removal).unreadable.is_empty());
}
