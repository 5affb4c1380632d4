use serde_json::{Map, Value, json};
use stanchion_kernel::Timestamp;

use super::Subject;
use crate::{
    Attributes, Component, EditKind, MarketEntries, Origin, Precondition, Private, Product,
    ProductEdit, ProductFields, ProductInput, Sale, Status, Translations, VariantFields,
    VariantInput,
};

/// Fields that all depend on `n`, from 0 to 2. Optional ones are not set for 0.
fn product_fields(n: usize) -> ProductFields {
    ProductFields {
        name: format!("Name {n}"),
        slug: format!("slug-{n}"),
        description: format!("Description {n}"),
        description_html: (n > 0).then(|| format!("<p>Description <b>{n}</b></p>")),
        seo_title: (n > 0).then(|| format!("Title {n}")),
        seo_description: (n > 0).then(|| format!("Summary {n}")),
        status: Status::ALL[n],
        categories: (0..n).map(|n| format!("category {n}")).collect(),
        // They follow the options of the variants.
        options: Vec::new(),
        attributes: attributes("color", n),
        private_attributes: Private(attributes("supplier", n)),
        // They have their own rules for merging, and their own cases.
        translations: Translations::new(),
        origin: Origin::from([("id".to_owned(), format!("product {n}"))]),
    }
}

/// Like [`product_fields`].
fn variant_fields(n: usize) -> VariantFields {
    let component = |n| Component {
        sku: format!("PART-{n}"),
        quantity: 2,
    };
    let option = (n > 0).then(|| ("Size".to_owned(), n.to_string()));
    VariantFields {
        sku: format!("A-{n}"),
        options: option.into_iter().collect(),
        position: Some([1, 0, 1_000_000_000][n]),
        enabled: n != 1,
        description: "Variant ".repeat(n),
        regular_price: [100, 200, 300][n],
        sale: (n > 0).then(|| Sale {
            price: [0, 0, 400][n],
            starts_at: Some(year(1901 + 100 * n)),
            ends_at: Some(year(1902 + 100 * n)),
        }),
        // They have their own rules for merging, and their own cases.
        markets: MarketEntries::new(),
        cost: Private([None, Some(0), Some(40)][n]),
        barcode: [None, Some("4006381333931"), Some("96385074")][n].map(str::to_owned),
        weight_grams: [None, Some(1), Some(2_350)][n],
        track_stock: n != 1,
        components: (0..n).map(component).collect(),
        // The cases of images cover them.
        image_ids: Vec::new(),
        attributes: attributes("fit", n),
        private_attributes: Private(attributes("shelf", n)),
        origin: Origin::from([("id".to_owned(), format!("variant {n}"))]),
    }
}

fn attributes(name: &str, n: usize) -> Attributes {
    let attributes = if n > 0 { json!({name: n}) } else { json!({}) };
    serde_json::from_value(attributes).expect("valid attributes")
}

fn year(year: usize) -> Timestamp {
    format!("{year}-01-01T00:00:00Z").parse().expect("a time")
}

/// The writable fields of a product and of its variant.
fn documents(product: &Product) -> [Value; 2] {
    let fields = ProductFields {
        options: Vec::new(),
        ..product.fields.clone()
    };
    [json!(fields), json!(product.variants[0].fields)]
}

/// Changes each field alone with each kind of edit. The test fails if a field is missing from the
/// columns or from the reading of rows.
pub(super) async fn every_changed_field_is_stored_with_a_new_version(subject: Subject) {
    let input = ProductInput {
        fields: product_fields(0),
        variants: vec![VariantInput::new(variant_fields(0), "")],
        currency: Some("EUR".to_owned()),
    };
    let created = subject.create(input).await;
    let samples = [0, 1, 2].map(|n| [json!(product_fields(n)), json!(variant_fields(n))]);
    let mut version = created.revision.version;
    for part in 0..2 {
        let fields: &Map<String, Value> = samples[1][part].as_object().expect("an object");
        for (field, kind) in fields.keys().flat_map(|field| {
            [EditKind::Patch, EditKind::Put, EditKind::Line].map(|kind| (field, kind))
        }) {
            let mut expected = samples[0].clone();
            for from in [1, 2, 0] {
                let value = samples[from][part].get(field);
                if value == expected[part].get(field) {
                    // A boolean has no third value.
                    continue;
                }
                let changed = expected[part].as_object_mut().expect("an object");
                match value {
                    Some(value) => changed.insert(field.clone(), value.clone()),
                    None => changed.remove(field),
                };
                // The HTML cannot change without the text.
                if field == "description_html" {
                    expected[part]["description"] = samples[from][part]["description"].clone();
                }
                // An empty object would be merged without effect.
                let value = value.filter(|value| **value != json!({}));
                let mut document = json!({"description": expected[part]["description"]});
                document[field] = json!(value);
                let edit = if part == 0 {
                    ProductEdit::parse(document, kind)
                } else {
                    ProductEdit::of_variant(created.variants[0].id, document, kind)
                };
                let edit = edit.expect("an edit");
                let written = subject.apply(created.id, &Precondition::Any, &edit).await;
                let read = subject.read(created.id).await.expect("a product");
                version += 1;
                assert_eq!(read.revision.version, version, "{kind:?} {field}");
                assert_eq!(documents(&read), expected, "{kind:?} {field}");
                assert_eq!(read, written.expect("written"), "{kind:?} {field}");
            }
        }
    }

    // Only an importer can change its notes.
    let stored = subject.read(created.id).await.expect("a product");
    assert_eq!(stored.fields, product_fields(0));
    assert_eq!(stored.variants[0].fields, variant_fields(0));
    let mut input = stored.to_input();
    input.fields.origin = product_fields(1).origin;
    input.variants[0].fields.origin.clear();
    let write = subject.catalog.prepare(Some(&stored), input);
    let write = write.expect("prepared").expect("a change");
    let saved = subject.catalog.write(None, [write].into()).await;
    saved.expect("written");
    let read = subject.read(created.id).await.expect("a product");
    assert_eq!(read.fields.origin, product_fields(1).origin);
    assert!(read.variants[0].fields.origin.is_empty());
}
