use futures_util::TryStreamExt as _;
use serde_json::json;
use tokio::sync::mpsc;

use super::{Subject, active, attributes, product, product_with};
use crate::EarlierLine;
use crate::backend::{Edit, Precondition};
use crate::import::{ImportEvent, ImportOptions, ImportSummary, Reason};
use crate::model::{Product, Status};
use crate::row::Prepared;

/// Imports lines with the default options. Returns the counts, and the lines with errors by number.
pub(super) async fn import(
    subject: &Subject,
    text: impl Into<Vec<u8>>,
) -> (ImportSummary, Vec<(u64, Reason)>) {
    import_with(subject, text, ImportOptions::default()).await
}

async fn import_with(
    subject: &Subject,
    text: impl Into<Vec<u8>>,
    options: ImportOptions,
) -> (ImportSummary, Vec<(u64, Reason)>) {
    let (events, mut received) = mpsc::channel(16);
    let input = std::io::Cursor::new(text.into());
    let collect = async {
        let mut bad = Vec::new();
        while let Some(event) = received.recv().await {
            if let ImportEvent::BadLine(line) = event {
                bad.push((line.line, line.reason));
            }
        }
        bad.sort_by_key(|(line, _)| *line);
        bad
    };
    let import = subject.catalog.import(input, None, options, events);
    let (summary, bad) = tokio::join!(import, collect);
    (summary.expect("imported").summary, bad)
}

fn replacing(replace: bool) -> ImportOptions {
    ImportOptions {
        replace,
        ..ImportOptions::default()
    }
}

async fn export(subject: &Subject) -> Vec<u8> {
    let chunks: Vec<_> = subject
        .catalog
        .export(&Status::ALL)
        .try_collect()
        .await
        .expect("exported");
    chunks.concat()
}

fn line(sku: &str, name: &str) -> String {
    format!(
        r#"{{"sku":"{sku}","name":"{name}","category":"c","regular_price":5,"currency":"EUR","status":"active"}}"#
    )
}

fn lines(count: usize) -> String {
    (0..count)
        .map(|n| line(&format!("S-{n:05}"), &format!("Thing {n}")) + "\n")
        .collect()
}

pub(super) async fn a_repeated_import_changes_nothing(subject: Subject) {
    let (first, _) = import(&subject, lines(1_200)).await;
    assert_eq!((first.lines, first.created), (1_200, 1_200));
    let before = subject.page(&active()).await;
    let (second, _) = import(&subject, lines(1_200)).await;
    assert_eq!(
        (second.unchanged, second.created, second.updated),
        (1_200, 0, 0)
    );
    assert_eq!(subject.page(&active()).await, before);
    let (third, _) = import(&subject, line("S-00003", "Another")).await;
    assert_eq!((third.updated, third.lines), (1, 1));
}

pub(super) async fn an_invalid_line_is_reported_and_skipped(subject: Subject) {
    let mut text = Vec::new();
    for part in [
        line("A", "Good"),
        "{\"sku\":".to_owned(),
        line("B", "Good").replace("EUR", "ECU"),
        line("C", "Good").replace("\"status\"", "\"sku\""),
        line("D", "Good").replace(":5", ":99999999999999999999"),
        line("E", "Good").replace(":5", ":1.5"),
        "[".repeat(5_000),
        line("F", "Good").replace("\"name\"", "\"color\""),
    ] {
        text.extend_from_slice(part.as_bytes());
        text.push(b'\n');
    }
    text.extend_from_slice(b"{\"sku\":\"\xff\"}\n");
    text.extend_from_slice(line("Z", "Good, and without a line break").as_bytes());
    let (summary, bad) = import(&subject, text).await;
    assert_eq!((summary.lines, summary.created, summary.failed), (10, 2, 8));
    assert_eq!(
        bad.iter().map(|(n, _)| *n).collect::<Vec<_>>(),
        [2, 3, 4, 5, 6, 7, 8, 9]
    );
    assert!(matches!(bad.last(), Some((9, Reason::NotUtf8))));
    assert_eq!(
        bad[1].1.to_string(),
        "/currency is not an active ISO 4217 code"
    );
    assert_eq!(subject.skus(&active()).await, ["Z", "A"]);
}

/// Reads a product by its SKU.
async fn stored(subject: &Subject, sku: &str) -> Product {
    let backend = subject.catalog.backend();
    let mut found = backend.products_by_sku(&[sku], 1).await.expect("a result");
    found.remove(0).expect("a product")
}

/// Creates a product in which every field has a value.
async fn tent(subject: &Subject) -> Product {
    let tent = product_with("TENT", "Tent", |input| {
        input.description = "For two".to_owned();
        input.barcode = Some("4006381333931".to_owned());
        input.weight_grams = Some(2_350);
        input.attributes = attributes(json!({"color": "moss", "poles": 3}));
    });
    subject.create(tent).await
}

pub(super) async fn a_line_changes_only_its_fields(subject: Subject) {
    let mut expected = tent(&subject).await;
    let line = r#"{"sku":"TENT","regular_price":5,"attributes":{"poles":null,"size":"L"}}"#;
    let (summary, bad) = import(&subject, line).await;
    assert_eq!((summary.updated, bad), (1, Vec::new()));
    expected.regular_price = 5;
    expected.attributes = attributes(json!({"color": "moss", "size": "L"}));
    assert_eq!(
        stored(&subject, "TENT")
            .await
            .to_input()
            .expect("attributes"),
        expected.to_input().expect("attributes")
    );
    let (summary, _) = import(&subject, line).await;
    assert_eq!((summary.updated, summary.unchanged), (0, 1));
}

pub(super) async fn a_line_with_a_new_sku_must_be_complete(subject: Subject) {
    let (summary, bad) = import(
        &subject,
        r#"{"sku":"NEW","regular_price":5,"currency":"EUR"}"#,
    )
    .await;
    assert_eq!((summary.created, summary.failed), (0, 1));
    assert_eq!(
        bad[0].1.to_string(),
        "/name is required, because no product has this SKU; /category is required, because no product has this SKU"
    );
    assert!(subject.skus(&active()).await.is_empty());
}

pub(super) async fn the_first_new_product_decides_the_currency(subject: Subject) {
    // The lines in yen fill a batch of their own, which must not overtake the first one.
    let text = [
        line("INVALID", "").replace("EUR", "USD"),
        line("UNSTATED", "Early").replace(r#","currency":"EUR""#, ""),
        lines(998),
        lines(50).replace("S-", "YEN-").replace("EUR", "JPY"),
        line("FOLLOWS", "Late").replace(r#","currency":"EUR""#, ""),
    ]
    .join("\n");
    let dry_run = ImportOptions {
        dry_run: true,
        ..ImportOptions::default()
    };
    let currency = async || subject.catalog.currency().await.expect("a result");
    let foreseen = import_with(&subject, text.clone(), dry_run).await;
    assert_eq!(currency().await, None);
    let (summary, bad) = import(&subject, text).await;
    assert_eq!((summary.created, summary.failed), (999, 52));
    assert!(bad[1].1.to_string().starts_with("/currency is required"));
    assert!(bad[2].1.to_string().starts_with("/currency is JPY"));
    assert_eq!(foreseen, (summary, bad));
    assert_eq!(currency().await.as_deref(), Some("EUR"));
}

pub(super) async fn a_replacing_import_resets_missing_fields(subject: Subject) {
    tent(&subject).await;

    let text = line("TENT", "Tent") + "\n{\"sku\":\"TENT-2\"}";
    let (summary, bad) = import_with(&subject, text, replacing(true)).await;
    assert_eq!((summary.updated, summary.failed), (1, 1), "{bad:?}");
    let stored = stored(&subject, "TENT").await;
    assert_eq!(stored.description, "");
    assert!(stored.attributes.parse().expect("attributes").is_empty());
    assert_eq!((stored.barcode, stored.weight_grams), (None, None));
}

pub(super) async fn a_second_line_with_a_sku_is_reported(subject: Subject) {
    let text = [line("A", "First"), line("B", "Other"), line("A", "Second")].join("\n");
    let (summary, bad) = import(&subject, text).await;
    assert_eq!((summary.created, summary.failed), (2, 1));
    assert_eq!(
        bad,
        [(3, Reason::DuplicateSku(EarlierLine { first_line: 1 }))]
    );
    assert_eq!(bad[0].1.to_string(), "has the same SKU as line 1");
    assert_eq!(stored(&subject, "A").await.name, "First");
}

pub(super) async fn a_valid_line_replaces_earlier_ones_with_errors(subject: Subject) {
    let text = [
        r#"{"sku":"A"}"#.to_owned(),
        line("A", "Bad").replace("EUR", "ECU"),
        line("B", "First"),
        line("A", "Good"),
        line("A", "Late"),
        line("B", "Late"),
    ]
    .join("\n");
    let (summary, bad) = import(&subject, text).await;
    assert_eq!((summary.lines, summary.created, summary.failed), (6, 2, 4));
    let duplicate = |first_line| Reason::DuplicateSku(EarlierLine { first_line });
    assert_eq!(bad[2..], [(5, duplicate(4)), (6, duplicate(3))]);
    assert_eq!(stored(&subject, "A").await.name, "Good");
}

pub(super) async fn errors_name_fields_and_types_of_json(subject: Subject) {
    let text = [
        "sku;name;price",
        "{\"sku\":\"A\",}",
        r#"{"sku":7}"#,
        r#"{"sku":"A","name":"A","category":"a","regular_price":"5","currency":"EUR"}"#,
        r#"{"sku":"B","name":"B","name":"C"}"#,
    ]
    .join("\n");
    let (_, bad) = import(&subject, text).await;
    let reasons: Vec<_> = bad.iter().map(|(_, reason)| reason.to_string()).collect();
    assert_eq!(
        reasons,
        [
            "is not a product: each line must be a JSON object (NDJSON)",
            "is not a product: trailing comma at column 12",
            "/sku must be a string",
            "/regular_price must be an integer in minor units of the currency, such as 4950 for 49.50 EUR",
            "/name is a duplicate",
        ]
    );
}

pub(super) async fn all_errors_of_a_line_are_reported(subject: Subject) {
    let fields = r#""name":"","category":5,"regular_price":[1,"EUR"],"attributes":{"a/b":[{},1,[]],"c:d":1},"color":1,"barcode":"1""#;
    let all = "/attributes/a~1b/0 /attributes/a~1b/2 /attributes/c:d /barcode /category /color /name /regular_price";
    for (replace, sku, more) in [
        (false, "\"A\"", ""),
        (true, "\"A\"", ""),
        (false, "7", " /sku"),
    ] {
        let (_, bad) = import_with(
            &subject,
            format!("{{\"sku\":{sku},{fields}}}"),
            replacing(replace),
        )
        .await;
        let [(1, Reason::Invalid(errors))] = &bad[..] else {
            panic!("{bad:?}")
        };
        let mut pointers: Vec<&str> = errors.iter().map(|error| &*error.pointer).collect();
        pointers.sort_unstable();
        assert_eq!(pointers.join(" "), [all, more].concat());
    }
}

pub(super) async fn a_complete_product_can_be_imported(subject: Subject) {
    tent(&subject).await;
    let line = serde_json::to_string(&stored(&subject, "TENT").await).expect("JSON");
    for replace in [false, true] {
        let (summary, bad) = import_with(&subject, line.clone(), replacing(replace)).await;
        assert_eq!(summary.unchanged, 1, "{bad:?}");
    }
}

pub(super) async fn the_last_of_several_allowed_lines_with_a_sku_wins(subject: Subject) {
    let allowed = ImportOptions {
        allow_duplicates: true,
        ..ImportOptions::default()
    };
    let text = [line("A", "First"), line("B", "Other"), line("A", "Second")].join("\n");
    let (summary, _) = import_with(&subject, text, allowed.clone()).await;
    assert_eq!((summary.created, summary.updated), (2, 1));
    assert_eq!(subject.named("Second").await, ["A"]);
    let many: String = (0..40)
        .map(|n| line("A", &format!("Edition{n}")) + "\n")
        .collect();
    let (summary, _) = import_with(&subject, many, allowed).await;
    assert_eq!((summary.lines, summary.updated), (40, 40));
    assert_eq!(subject.named("Edition39").await, ["A"]);
}

pub(super) async fn an_upsert_skips_products_that_have_changed_since_they_were_read(
    subject: Subject,
) {
    let exists = &Precondition::Exists;
    let catalog = &subject.catalog;
    let backend = subject.catalog.backend();
    let mut read = Vec::new();
    for sku in ["EDITED", "RENAMED", "DELETED", "SAME"] {
        read.push(subject.add(sku, "Old").await);
    }
    for (at, patch) in [(0, json!({"name": "Edited"})), (1, json!({"sku": "OTHER"}))] {
        let edit = catalog.update(None, read[at].id, exists, Edit::Patch(patch));
        edit.await.expect("changed");
    }
    subject.delete(read[2].id).await;
    subject.add("CREATED", "Edited").await;

    let next = |old: &Product| Prepared::next(old, product(&old.sku, "New"));
    let new = catalog.prepare(product("CREATED", "New"));
    // The databases detect these cases in different ways, so that each one is written alone.
    for stale in read[..3].iter().map(next).chain([new]) {
        let sku = stale.product.sku.clone();
        assert_eq!(
            backend.upsert(vec![stale], None).await.expect("no error"),
            [None],
            "{sku}"
        );
    }
    let batch = vec![next(&read[0]), next(&read[3])];
    assert_eq!(
        backend.upsert(batch, None).await.expect("no error"),
        [None, Some(2)]
    );
    assert_eq!(subject.named("Edited").await, ["CREATED", "EDITED"]);
    assert_eq!(subject.named("New").await, ["SAME"]);
}

pub(super) async fn an_import_keeps_concurrent_edits(subject: Subject) {
    const PRODUCTS: usize = 300;
    let (summary, _) = import(&subject, lines(PRODUCTS)).await;
    assert_eq!(summary.created, PRODUCTS as u64);
    let prices = |amount: usize| -> String {
        let line = |n| format!("{{\"sku\":\"S-{n:05}\",\"regular_price\":{amount}}}\n");
        (0..PRODUCTS).map(line).collect()
    };
    let describe = async {
        for n in 0..PRODUCTS {
            let id = stored(&subject, &format!("S-{n:05}")).await.id;
            let edit = Edit::Patch(json!({"description": format!("Text {n}")}));
            let edit = subject.edit(id, edit);
            edit.await.expect("changed");
        }
    };
    let reprice = async {
        for amount in 1..=10 {
            let (summary, bad) = import(&subject, prices(amount)).await;
            assert_eq!((summary.updated, bad), (PRODUCTS as u64, Vec::new()));
        }
    };
    tokio::join!(describe, reprice);
    for n in 0..PRODUCTS {
        let stored = stored(&subject, &format!("S-{n:05}")).await;
        assert_eq!(stored.description, format!("Text {n}"));
        assert_eq!((stored.price.amount, stored.version), (10, 12));
    }
}

pub(super) async fn export_import_export_is_byte_identical(subject: Subject) {
    let mut text = lines(1_100);
    text += r#"{"sku":"é","name":"x\u2028y","description":"a\"b\n","category":"c d","regular_price":9,"sale":{"price":0,"ends_at":"2150-01-01T00:00:00.25Z"},"attributes":{"z":1.50,"a":[true,"x",1e2],"n":-0.0},"status":"draft"}"#;
    let (summary, bad) = import(&subject, text).await;
    assert_eq!((summary.created, bad), (1_101, Vec::new()));
    let first = export(&subject).await;
    assert_eq!(first.iter().filter(|byte| **byte == b'\n').count(), 1_101);

    let (again, _) = import_with(&subject, first.clone(), replacing(true)).await;
    assert_eq!(
        again.unchanged, 1_101,
        "the export contains the same products"
    );
    assert_eq!(export(&subject).await, first);
}
