//! Our own CSV for products with several variants.

use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::{Strategy, any, prop_oneof};
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};
use stanchion_catalog::Audience;
use stanchion_importer::shop_file::{SheetColumns, SheetStock};
use stanchion_testkit::{on_both_databases, small_or_large};

use crate::subject::Subject;

on_both_databases! {
    a_product_cell_that_is_changed_in_one_row_changes_the_product
    a_stale_row_changes_only_what_nobody_has_edited_since
    a_bad_row_does_not_reject_the_other_variants
}

const SHIRTS: &str = "slug,name,sku,option:Size,price,currency
shirt,Shirt,S,S,1,EUR
mug,Mug,MUG,,1,EUR
shirt,,M,M,1,EUR";

/// Imports a file, and returns the numbers of its created, updated, unchanged and failed rows.
async fn counts(subject: &Subject, file: &str) -> [u64; 4] {
    let (summary, _) = subject.import_sheet(file).await;
    [
        summary.created,
        summary.updated,
        summary.unchanged,
        summary.failed,
    ]
}

async fn export(subject: &Subject) -> String {
    let products = subject.products().await;
    let mut columns = SheetColumns::new(Audience::Editor, false);
    for product in &products {
        columns.add(product);
    }
    let mut file = columns.finish();
    file.extend(
        Arc::new(columns)
            .rows(products, SheetStock::default())
            .flatten(),
    );
    String::from_utf8(file).unwrap()
}

async fn a_product_cell_that_is_changed_in_one_row_changes_the_product(subject: Subject) {
    assert_eq!(counts(&subject, SHIRTS).await, [3, 0, 0, 0]);
    let renamed = "sku,version,name\nS,1,Top\nMUG,1,Mug\nM,1,Shirt";
    assert_eq!(counts(&subject, renamed).await, [0, 2, 1, 0]);
    // The row with the old name is stale now.
    assert_eq!(counts(&subject, renamed).await, [0, 0, 2, 1]);
    let (_, bad) = subject
        .import_sheet("sku,name\nS,Tee\nMUG,Cup\nM,Polo")
        .await;
    assert_eq!((bad.len(), bad[0].0, bad[1].0), (2, 2, 4));
    assert!(bad[0].1.to_string().contains("rows 2 and 4"), "{bad:?}");
    assert_eq!(subject.stored("M").await.fields.name, "Top");
}

async fn a_stale_row_changes_only_what_nobody_has_edited_since(subject: Subject) {
    subject.import_sheet(SHIRTS).await;
    let id = subject.stored("S").await.id;
    subject
        .patch(id, json!({"sku": "S", "regular_price": 500}))
        .await;
    let prices = "sku,version,name,price\nS,1,Shirt,1\nM,1,Shirt,2";
    assert_eq!(counts(&subject, prices).await, [0, 1, 0, 1]);
    subject.patch(id, json!({"name": "Top"})).await;
    let names = "sku,version,name\nS,3,Shirt\nM,3,Shirt";
    assert_eq!(counts(&subject, names).await, [0, 0, 0, 2]);
    let product = subject.stored("S").await;
    let amounts: Vec<_> = product
        .variants
        .iter()
        .map(|variant| variant.price.amount)
        .collect();
    assert_eq!(
        (&*product.fields.name, &amounts[..]),
        ("Top", &[500, 200][..])
    );
}

async fn a_bad_row_does_not_reject_the_other_variants(subject: Subject) {
    subject.import_sheet(SHIRTS).await;
    let (summary, bad) = subject
        .import_sheet("sku,barcode\nS,4006381333931\nM,123")
        .await;
    assert_eq!((summary.updated, summary.failed, bad[0].0), (1, 1, 3));
    assert!(bad[0].1.to_string().starts_with("/barcode"), "{bad:?}");
    let open_quote = "sku,price,note\nS,7,x\nM,7,\"big\nMUG,7,x";
    assert_eq!(counts(&subject, open_quote).await, [0, 1, 0, 1]);
}

#[tokio::test]
async fn an_export_changes_nothing_in_its_shop_and_recreates_it_in_an_empty_one() {
    let subject = Subject::sqlite().await;
    let variant = |size: &str| {
        json!({"sku": size, "options": {"Size": size, "Color": "007"}, "regular_price": 5, "enabled": size != "=1", "description": "Wide",
            "attributes": {"fit": size, "care": ["a|b", size], "tags": [size]}, "private_attributes": {"shelf": size}})
    };
    let product = json!({"name": "Pipe", "currency": "EUR", "categories": ["In | Out", "Sale"], "description_html": "<p>Long</p>",
        "options": [{"name": "Size", "values": []}], "variants": (["Medium | 500mm", "1/2", "=1"].map(variant))});
    assert_eq!(subject.import(product.to_string()).await.1, []);
    let file = export(&subject).await;
    assert_eq!(counts(&subject, &file).await, [0, 0, 3, 0]);
    let empty = Subject::sqlite().await;
    assert_eq!(counts(&empty, &file).await, [3, 0, 0, 0]);
    assert_eq!(empty.export(false).await, subject.export(false).await);
}

#[tokio::test]
async fn no_delimiter_within_a_cell_starts_a_formula() {
    let subject = Subject::sqlite().await;
    let product = json!({"name": "Mug;=1+1;", "currency": "EUR", "description": "Tall\t=2+2\n=5+5\n- wide",
        "variants": [{"sku": "A", "regular_price": 5, "options": {"Size;=3+3": "b,=4+4"}}]});
    assert_eq!(subject.import(product.to_string()).await.1, []);
    let file = export(&subject).await;
    for cell in [
        "Mug;'=1+1;",
        "Tall\t'=2+2\n'=5+5\n'- wide",
        "option:Size;'=3+3",
        "b,=4+4",
    ] {
        assert!(file.contains(&format!(",\"{cell}\"")), "{cell}: {file}");
    }
    assert_eq!(counts(&subject, &file).await, [0, 0, 1, 0]);
    let saved_by_spreadsheet = file.replace('\t', " ");
    assert_eq!(counts(&subject, &saved_by_spreadsheet).await, [0, 0, 1, 0]);
}

#[tokio::test]
async fn an_edit_between_the_quotes_of_an_export_does_not_store_them() {
    let subject = Subject::sqlite().await;
    let product = json!({"sku": "A", "name": "Tee", "regular_price": 5, "currency": "EUR", "description": "Soft ", "attributes": {"fit": "true"}});
    subject.import(product.to_string()).await;
    let edited = export(&subject)
        .await
        .replace("Soft ", "Warm")
        .replace("true", "slim");
    assert_eq!(counts(&subject, &edited).await, [0, 1, 0, 0]);
    let fields = subject.stored("A").await.fields;
    assert_eq!(fields.description, "Warm");
    assert_eq!(json!(fields.attributes), json!({"fit": "slim"}));
}

/// Texts made of the characters and words that mean something in our CSV or to a spreadsheet.
fn text() -> impl Strategy<Value = String> {
    r#"([|"',;=:/\\ -]| \| |""|;=|;'-|38|1\.5|007|true|null|a|é|\PC){0,4}"#
}

fn attribute() -> impl Strategy<Value = Value> {
    let scalar = || {
        prop_oneof![
        6 => text().prop_map(Value::from),
        1 => any::<bool>().prop_map(Value::from),
        1 => any::<i64>().prop_map(Value::from),
        1 => any::<i32>().prop_map(|cents| json!(f64::from(cents) / 100.0)),
        ]
    };
    prop_oneof![scalar(), vec(scalar(), 0..3).prop_map(Value::from)]
}

#[tokio::test]
async fn any_value_survives_an_export_and_an_import() {
    let mut runner = TestRunner::deterministic();
    let mut lines = String::new();
    let rounds = small_or_large(20, 80);
    for n in 0..rounds {
        let values = (text(), attribute(), "[\n\t ]?")
            .new_tree(&mut runner)
            .unwrap();
        let (text, attribute, space) = values.current();
        let long = format!("{space}{text}\n{text}{space}");
        // The catalog refuses some of these, so each has a product of its own.
        let places = [
            ("/name", json!(text)),
            ("/seo_title", json!(text)),
            ("/description", json!(long)),
            ("/categories", json!([text, "Sale"])),
            (
                "/attributes",
                json!({"a": attribute, "b": text, "c": [text]}),
            ),
            ("/attributes", json!({&text: "x"})),
            ("/variants/0/sku", json!(text)),
            ("/variants/0/options", json!({"Size": text})),
            ("/variants/0/options", json!({&text: "x"})),
            ("/variants/0/description", json!(long)),
            ("/variants/0/private_attributes", json!({"a": attribute})),
        ];
        for (at, (pointer, value)) in places.into_iter().enumerate() {
            let slug = format!("p{n}-{at}");
            let mut product = json!({"name": "Pipe", "slug": slug, "currency": "EUR", "variants": [{"sku": slug, "regular_price": 5}]});
            let (parent, field) = pointer.rsplit_once('/').unwrap();
            product.pointer_mut(parent).unwrap()[field] = value;
            lines += &format!("{product}\n");
        }
    }
    let subject = Subject::sqlite().await;
    let created = subject.import(lines).await.0.created;
    assert!(created > rounds * 15 / 2, "{created}");
    let file = export(&subject).await;
    let empty = Subject::sqlite().await;
    assert_eq!(empty.import_sheet(&file).await.1, []);
    let copy = empty.export(false).await;
    let original = subject.export(false).await;
    let pairs = original.lines().zip(copy.lines());
    let changed: Vec<_> = pairs.filter(|(original, copy)| original != copy).collect();
    assert_eq!(changed, []);
    assert_eq!(copy.len(), original.len());
    assert_eq!(counts(&subject, &file).await, [0, 0, created, 0]);
}
