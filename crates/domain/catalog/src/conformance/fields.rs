use serde_json::{Value, json};
use stanchion_kernel::Timestamp;

use super::imports::import;
use super::{Subject, attributes};
use crate::backend::{Edit, Precondition};
use crate::model::{Component, NewProduct, Product, ProductInput, Sale, Status};

/// A product in which every field depends on `n`, from 0 to 2. Optional fields with a single value are not set for 0.
fn input(n: usize) -> ProductInput {
    ProductInput {
        sku: format!("A-{n}"),
        name: format!("Name {n}"),
        description: format!("Description {n}"),
        description_html: (n > 0).then(|| format!("<p>Description <b>{n}</b></p>")),
        seo_title: (n > 0).then(|| format!("Title {n}")),
        seo_description: (n > 0).then(|| format!("Summary {n}")),
        category: format!("category {n}"),
        regular_price: [100, 200, 300][n],
        sale: Some(Sale {
            price: [50, 0, 400][n],
            starts_at: [None, Some(year(2001)), Some(year(2101))][n],
            ends_at: [None, Some(year(2002)), Some(year(2102))][n],
        }),
        cost: [None, Some(0), Some(40)][n],
        currency: Some("EUR".to_owned()),
        attributes: attributes(json!({"color": format!("color {n}"), "size": n})),
        status: Status::ALL[n],
        track_stock: n != 1,
        barcode: [None, Some("4006381333931"), Some("96385074")][n].map(str::to_owned),
        weight_grams: [None, Some(1), Some(2_350)][n],
        slug: Some(format!("slug-{n}")),
        options: [&[][..], &["color"], &["size", "color"]][n]
            .iter()
            .map(|name| (*name).to_owned())
            .collect(),
        position: [None, Some(0), Some(7)][n],
        components: (0..n)
            .map(|n| Component {
                sku: format!("PART-{n}"),
                quantity: 2,
            })
            .collect(),
        collections: (0..n).map(|n| format!("collection {n}")).collect(),
        private_attributes: Some(attributes(json!({"shelf": n}))),
    }
}

fn year(year: u16) -> Timestamp {
    serde_json::from_value(json!(format!("{year}-01-01T00:00:00Z"))).expect("a time")
}

/// JSON Pointers of all fields.
fn fields(product: &Value) -> Vec<String> {
    let mut fields = Vec::new();
    for (name, value) in product.as_object().expect("an object") {
        match value {
            Value::Object(entries) => {
                fields.extend(entries.keys().map(|field| format!("/{name}/{field}")));
            }
            _ => fields.push(format!("/{name}")),
        }
    }
    fields
}

/// Copies one field from another product.
fn with_field(product: &Value, field: &str, from: &Value) -> Value {
    let mut product = product.clone();
    let (parent, name) = field.rsplit_once('/').expect("a JSON Pointer");
    let parent = product.pointer_mut(parent).and_then(Value::as_object_mut);
    let parent = parent.expect("an object");
    match from.pointer(field) {
        Some(value) => parent.insert(name.to_owned(), value.clone()),
        None => parent.remove(name),
    };
    product
}

fn valid(product: &Value) -> NewProduct {
    let input: ProductInput = serde_json::from_value(product.clone()).expect("a product");
    input.check().expect("a valid product")
}

/// Changes each field alone by `PATCH`, `PUT` and import. The test fails if a field is missing from the columns or from
/// the reading of rows.
pub(super) async fn every_changed_field_is_stored_with_a_new_version(subject: Subject) {
    let catalog = &subject.catalog;
    let products = [0, 1, 2].map(|n| serde_json::to_value(input(n)).expect("JSON"));
    let Product {
        id, mut version, ..
    } = subject.create(valid(&products[0])).await;
    for field in fields(&products[1]) {
        let entry = field.split('/').nth(1).expect("a field");
        if entry == "currency" {
            // The shop has one currency, which cannot change while it has products.
            continue;
        }
        for way in ["PATCH", "PUT", "import"] {
            if way == "import" && matches!(entry, "sku" | "components") {
                // An import with another SKU creates another product, and one with other components needs the stock.
                continue;
            }
            // A boolean has no third value.
            for from in [1, 2, 0]
                .into_iter()
                .filter(|from| (entry, *from) != ("track_stock", 2))
            {
                let changed = with_field(&products[0], &field, &products[from]);
                // HTML that is sent alone would replace the text.
                let patch =
                    json!({"description": changed["description"], entry: changed.get(entry)});
                let edit = match way {
                    "PATCH" => Edit::Patch(patch),
                    "PUT" => Edit::Replace(Box::new(valid(&changed))),
                    _ => {
                        let mut line = patch;
                        line["sku"] = changed["sku"].clone();
                        import(&subject, line.to_string()).await;
                        Edit::Patch(json!({}))
                    }
                };
                let update = catalog.update(None, id, &Precondition::Exists, edit);
                let updated = update.await.expect("updated");
                version += 1;
                assert_eq!(updated.version, version, "{way} {field}");
                let stored = serde_json::to_value(updated.input()).expect("JSON");
                assert_eq!(stored, changed, "{way} {field}");
            }
        }
    }
}
