//! NDJSON.

use serde_json::{Value, json};
use stanchion_catalog::limits::MAX_VARIANTS;
use stanchion_catalog::{MAX_CATEGORIES, Product};
use stanchion_importer::{EarlierLine, ImportOptions, Reason};
use stanchion_testkit::{on_both_databases, small_or_large};

use crate::subject::Subject;

on_both_databases! {
    a_repeated_import_changes_nothing
    an_invalid_line_is_reported_and_skipped
    a_line_changes_only_its_fields
    a_line_with_a_new_sku_must_be_complete
    the_first_new_product_decides_the_currency
    a_replacing_import_resets_missing_fields
    a_second_line_with_a_sku_is_reported
    a_valid_line_replaces_earlier_ones_with_errors
    errors_name_fields_and_types_of_json
    all_errors_of_a_line_are_reported
    a_complete_product_can_be_imported
    the_last_of_several_allowed_lines_with_a_sku_wins
    an_import_keeps_concurrent_edits
    export_import_export_is_byte_identical
    the_counts_are_those_of_variants
    several_lines_change_the_variants_of_one_product
    a_line_neither_merges_products_nor_sets_stock
    a_bundle_can_come_before_its_components
    products_can_have_bundles_of_each_others_variants
    a_product_that_the_database_rejects_does_not_fail_its_batch
    a_line_can_hold_the_largest_number_of_variants
}

fn replacing(replace: bool) -> ImportOptions {
    ImportOptions {
        replace,
        ..ImportOptions::default()
    }
}

fn ndjson(lines: impl IntoIterator<Item = Value>) -> String {
    lines
        .into_iter()
        .map(|line| line.to_string() + "\n")
        .collect()
}

/// Returns the first SKU of each product, in the order of their ids.
async fn skus(subject: &Subject) -> Vec<String> {
    let products = subject.products().await.into_iter();
    products
        .map(|product| product.variants[0].fields.sku.clone())
        .collect()
}

fn line(sku: &str, name: &str) -> String {
    format!(
        r#"{{"sku":"{sku}","name":"{name}","categories":["c"],"regular_price":5,"currency":"EUR","status":"active"}}"#
    )
}

fn lines(count: usize) -> String {
    (0..count)
        .map(|n| line(&format!("S-{n:05}"), &format!("Thing {n}")) + "\n")
        .collect()
}

async fn a_repeated_import_changes_nothing(subject: Subject) {
    let (first, _) = subject.import(lines(1_200)).await;
    assert_eq!((first.lines, first.created), (1_200, 1_200));
    let before = subject.products().await;
    let (second, _) = subject.import(lines(1_200)).await;
    assert_eq!(
        (second.unchanged, second.created, second.updated),
        (1_200, 0, 0)
    );
    assert_eq!(subject.products().await, before);
    let (third, _) = subject.import(line("S-00003", "Another")).await;
    assert_eq!((third.updated, third.lines), (1, 1));
}

async fn an_invalid_line_is_reported_and_skipped(subject: Subject) {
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
    let (summary, bad) = subject.import(text).await;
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
    assert_eq!(skus(&subject).await, ["A", "Z"]);
}

/// Creates a product in which many fields have a value.
async fn tent(subject: &Subject) -> Product {
    let tent = json!({"sku": "TENT", "name": "Tent", "description": "For two", "regular_price": 9, "currency": "EUR",
        "barcode": "4006381333931", "weight_grams": 2_350, "attributes": {"color": "moss", "poles": 3}});
    subject.import(tent.to_string()).await;
    subject.stored("TENT").await
}

async fn a_line_changes_only_its_fields(subject: Subject) {
    let mut expected = tent(&subject).await;
    let line = r#"{"sku":"TENT","regular_price":5,"attributes":{"poles":null,"size":"L"}}"#;
    let (summary, bad) = subject.import(line).await;
    assert_eq!((summary.updated, bad), (1, Vec::new()));
    expected.variants[0].fields.regular_price = 5;
    expected.fields.attributes =
        serde_json::from_value(json!({"color": "moss", "size": "L"})).unwrap();
    assert_eq!(subject.stored("TENT").await.to_input(), expected.to_input());
    let (summary, _) = subject.import(line).await;
    assert_eq!((summary.updated, summary.unchanged), (0, 1));
}

async fn a_line_with_a_new_sku_must_be_complete(subject: Subject) {
    let (summary, bad) = subject
        .import(r#"{"sku":"NEW","regular_price":5,"currency":"EUR"}"#)
        .await;
    assert_eq!((summary.created, summary.failed), (0, 1));
    assert_eq!(
        bad[0].1.to_string(),
        "/name is required, because no product has this SKU"
    );
    assert!(skus(&subject).await.is_empty());
}

async fn the_first_new_product_decides_the_currency(subject: Subject) {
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
    let foreseen = subject.import_with(text.clone(), dry_run).await;
    assert_eq!(currency().await, None);
    let (summary, bad) = subject.import(text).await;
    assert_eq!((summary.created, summary.failed), (999, 52));
    assert!(bad[1].1.to_string().starts_with("/currency is required"));
    assert!(bad[2].1.to_string().starts_with("/currency is JPY"));
    assert_eq!(foreseen, (summary, bad));
    assert_eq!(currency().await.as_deref(), Some("EUR"));
}

async fn a_replacing_import_resets_missing_fields(subject: Subject) {
    tent(&subject).await;

    let text = line("TENT", "Tent") + "\n{\"sku\":\"TENT-2\"}";
    let (summary, bad) = subject.import_with(text, replacing(true)).await;
    assert_eq!((summary.updated, summary.failed), (1, 1), "{bad:?}");
    let stored = subject.stored("TENT").await;
    assert_eq!(stored.fields.description, "");
    assert!(stored.fields.attributes.is_empty());
    let variant = &stored.variants[0].fields;
    assert_eq!((&variant.barcode, variant.weight_grams), (&None, None));
}

async fn a_second_line_with_a_sku_is_reported(subject: Subject) {
    let text = [line("A", "First"), line("B", "Other"), line("A", "Second")].join("\n");
    let (summary, bad) = subject.import(text).await;
    assert_eq!((summary.created, summary.failed), (2, 1));
    assert_eq!(
        bad,
        [(3, Reason::DuplicateSku(EarlierLine { first_line: 1 }))]
    );
    assert_eq!(bad[0].1.to_string(), "has the same SKU as line 1");
    assert_eq!(subject.stored("A").await.fields.name, "First");
}

async fn a_valid_line_replaces_earlier_ones_with_errors(subject: Subject) {
    let text = [
        r#"{"sku":"A"}"#.to_owned(),
        line("A", "Bad").replace("EUR", "ECU"),
        line("B", "First"),
        line("A", "Good"),
        line("A", "Late"),
        line("B", "Late"),
    ]
    .join("\n");
    let (summary, bad) = subject.import(text).await;
    assert_eq!((summary.lines, summary.created, summary.failed), (6, 2, 4));
    let duplicate = |first_line| Reason::DuplicateSku(EarlierLine { first_line });
    assert_eq!(bad[2..], [(5, duplicate(4)), (6, duplicate(3))]);
    assert_eq!(subject.stored("A").await.fields.name, "Good");
}

async fn errors_name_fields_and_types_of_json(subject: Subject) {
    let text = [
        "sku;name;price",
        "{\"sku\":\"A\",}",
        r#"{"sku":7}"#,
        r#"{"sku":"A","name":"A","categories":["a"],"regular_price":"5","currency":"EUR"}"#,
        r#"{"sku":"B","name":"B","name":"C"}"#,
    ]
    .join("\n");
    let (_, bad) = subject.import(text).await;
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

async fn all_errors_of_a_line_are_reported(subject: Subject) {
    let fields = r#""name":"","categories":5,"regular_price":[1,"EUR"],"attributes":{"a/b":[{},1,[]],"c:d":1},"color":1,"barcode":"1""#;
    let all = "/attributes/a~1b/0 /attributes/a~1b/2 /attributes/c:d /barcode /categories /color /name /regular_price";
    for (replace, sku, more) in [
        (false, "\"A\"", ""),
        (true, "\"A\"", ""),
        (false, "7", " /sku"),
    ] {
        let (_, bad) = subject
            .import_with(format!("{{\"sku\":{sku},{fields}}}"), replacing(replace))
            .await;
        let [(1, Reason::Invalid(errors))] = &bad[..] else {
            panic!("{bad:?}")
        };
        let mut pointers: Vec<&str> = errors.iter().map(|error| &*error.pointer).collect();
        pointers.sort_unstable();
        assert_eq!(pointers.join(" "), [all, more].concat());
    }
}

async fn a_complete_product_can_be_imported(subject: Subject) {
    tent(&subject).await;
    let line = subject.export(true).await;
    for replace in [false, true] {
        let (summary, bad) = subject.import_with(line.clone(), replacing(replace)).await;
        assert_eq!(summary.unchanged, 1, "{bad:?}");
    }
}

async fn the_last_of_several_allowed_lines_with_a_sku_wins(subject: Subject) {
    let allowed = ImportOptions {
        allow_duplicates: true,
        ..ImportOptions::default()
    };
    let text = [line("A", "First"), line("B", "Other"), line("A", "Second")].join("\n");
    let (summary, _) = subject.import_with(text, allowed.clone()).await;
    assert_eq!((summary.created, summary.updated), (2, 1));
    assert_eq!(subject.stored("A").await.fields.name, "Second");
    let many: String = (0..40)
        .map(|n| line("A", &format!("Edition{n}")) + "\n")
        .collect();
    let (summary, _) = subject.import_with(many, allowed).await;
    assert_eq!((summary.lines, summary.updated), (40, 40));
    assert_eq!(subject.stored("A").await.fields.name, "Edition39");
}

async fn an_import_keeps_concurrent_edits(subject: Subject) {
    let products = small_or_large(60, 300);
    let (summary, _) = subject.import(lines(products)).await;
    assert_eq!(summary.created, products as u64);
    let prices = |amount: usize| -> String {
        let line = |n| format!("{{\"sku\":\"S-{n:05}\",\"regular_price\":{amount}}}\n");
        (0..products).map(line).collect()
    };
    let describe = async {
        for n in 0..products {
            let id = subject.stored(&format!("S-{n:05}")).await.id;
            subject
                .patch(id, json!({"description": format!("Text {n}")}))
                .await;
        }
    };
    let reprice = async {
        for amount in 1..=10 {
            let (summary, bad) = subject.import(prices(amount)).await;
            assert_eq!((summary.updated, bad), (products as u64, Vec::new()));
        }
    };
    tokio::join!(describe, reprice);
    for n in 0..products {
        let stored = subject.stored(&format!("S-{n:05}")).await;
        assert_eq!(stored.fields.description, format!("Text {n}"));
        assert_eq!(
            (stored.variants[0].price.amount, stored.revision.version),
            (10, 12)
        );
    }
}

async fn export_import_export_is_byte_identical(subject: Subject) {
    let mut text = lines(1_100);
    text += r#"{"sku":"é","name":"x\u2028y","description":"a\"b\n","categories":["c d"],"regular_price":9,"sale":{"price":0,"ends_at":"2150-01-01T00:00:00.25Z"},"attributes":{"z":1.50,"a":[true,"x",1e2],"n":-0.0},"status":"draft"}"#;
    let (summary, bad) = subject.import(text).await;
    assert_eq!((summary.created, bad), (1_101, Vec::new()));
    let first = subject.export(false).await;
    assert_eq!(first.lines().count(), 1_101);

    let (again, _) = subject.import_with(first.clone(), replacing(true)).await;
    assert_eq!(
        again.unchanged, 1_101,
        "the export contains the same products"
    );
    assert_eq!(subject.export(false).await, first);
}

fn shirt(slug: &str, sizes: &[&str]) -> Value {
    let variant = |size: &&str| json!({"sku": format!("{slug}-{size}"), "options": {"Size": size}, "regular_price": 5});
    json!({"slug": slug, "name": "Shirt", "currency": "EUR", "variants": sizes.iter().map(variant).collect::<Value>()})
}

async fn the_counts_are_those_of_variants(subject: Subject) {
    for (line, expected) in [
        (shirt("a", &["S", "M"]), [2, 0, 0]),
        (shirt("a", &["S", "M", "L"]), [1, 0, 2]),
        (json!({"sku": "a-M", "regular_price": 7}), [0, 1, 0]),
        (shirt("a", &["S", "M"]), [0, 1, 1]),
        (json!({"slug": "a", "name": "Top"}), [0, 1, 0]),
        (shirt("a", &["S", "M"]), [0, 2, 0]),
    ] {
        let (summary, bad) = subject.import(line.to_string()).await;
        let counts = [summary.created, summary.updated, summary.unchanged];
        assert_eq!((counts, bad), (expected, Vec::new()), "{line}");
    }
    assert_eq!(subject.stored("a-S").await.variants.len(), 3);
}

async fn several_lines_change_the_variants_of_one_product(subject: Subject) {
    subject
        .import(shirt("a", &["S", "M", "L"]).to_string())
        .await;
    let price = |(sku, amount): (&str, i64)| json!({"sku": sku, "regular_price": amount});
    let lines = [("a-S", 7), ("a-L", 8)];
    let (summary, _) = subject.import(ndjson(lines.map(price))).await;
    assert_eq!(summary.updated, 2);
    assert_eq!(subject.stored("a-S").await.revision.version, 2);
    let lines = [("a-S", 9), ("a-M", -1), ("a-L", 6), ("a-M", 5)];
    let (summary, _) = subject.import(ndjson(lines.map(price))).await;
    assert_eq!(
        (summary.updated, summary.unchanged, summary.failed),
        (2, 1, 1)
    );
    let product = subject.stored("a-S").await;
    let amounts = product.variants.iter().map(|variant| variant.price.amount);
    assert_eq!(amounts.collect::<Vec<_>>(), [9, 5, 6]);
    assert_eq!(product.revision.version, 3);
}

async fn products_can_have_bundles_of_each_others_variants(subject: Subject) {
    let product = |own: &str, other: &str| {
        let kit = json!({"sku": format!("{own}-KIT"), "regular_price": 5, "components": [{"sku": other, "quantity": 1}]});
        json!({"name": own, "currency": "EUR", "variants": [{"sku": own, "regular_price": 5}, kit]})
    };
    let lines = [product("A", "B"), product("B", "A"), product("C", "NONE")];
    let (summary, bad) = subject.import(ndjson(lines)).await;
    assert_eq!((summary.created, summary.failed, bad[0].0), (4, 1, 3));
    assert_eq!(skus(&subject).await, ["A", "B"]);
    for product in subject.products().await {
        assert_eq!(product.variants[1].fields.components.len(), 1);
    }
}

async fn a_line_neither_merges_products_nor_sets_stock(subject: Subject) {
    subject
        .import(ndjson([shirt("a", &["S"]), shirt("b", &["S"])]))
        .await;
    let before = subject.products().await;
    for (line, complaint) in [
        (json!({"slug": "a", "sku": "b-S"}), "never merged"),
        (json!({"id": before[1].id, "slug": "a"}), "never merged"),
        (
            json!({"variants": [{"sku": "a-S"}, {"sku": "b-S"}]}),
            "never merged",
        ),
        (json!({"slug": "a", "sku": "typo"}), "list it in `variants`"),
        (
            json!({"sku": "a-S", "stock": {"on_hand": 1}}),
            "/stock cannot",
        ),
    ] {
        let (_, bad) = subject.import(line.to_string()).await;
        assert!(bad[0].1.to_string().contains(complaint), "{line}: {bad:?}");
    }
    assert_eq!(subject.products().await, before);
}

async fn a_bundle_can_come_before_its_components(subject: Subject) {
    let variant = |sku: &str, part: Option<&str>| {
        let components: Value = part
            .iter()
            .map(|sku| json!({"sku": sku, "quantity": 1}))
            .collect();
        json!({"sku": sku, "regular_price": 5, "components": components})
    };
    let product =
        |variants: &[Value]| json!({"name": "Kit", "currency": "EUR", "variants": variants});
    let lines = [
        product(&[variant("LARGE-KIT", Some("POLE"))]),
        product(&[variant("KIT", Some("TENT")), variant("POLE", None)]),
        product(&[variant("EMPTY-KIT", Some("MISSING"))]),
        product(&[variant("TENT", None)]),
    ];
    let (summary, bad) = subject.import(ndjson(lines)).await;
    assert_eq!((summary.created, summary.failed, bad[0].0), (4, 1, 3));
    assert_eq!(skus(&subject).await, ["LARGE-KIT", "KIT", "TENT"]);
}

async fn a_product_that_the_database_rejects_does_not_fail_its_batch(subject: Subject) {
    let keys: Vec<_> = (0..MAX_CATEGORIES).map(|n| format!("c{n}")).collect();
    let product = |(n, keys): (usize, &[String])| json!({"sku": format!("S-{n}"), "name": "Lamp", "regular_price": 5, "currency": "EUR", "categories": keys});
    let (_, bad) = subject
        .import(ndjson(keys.chunks(32).enumerate().map(product)))
        .await;
    assert_eq!(bad, []);
    let known = |sku| line(sku, "Lamp").replace(r#"["c"]"#, r#"["c0"]"#);
    let (summary, bad) = subject
        .import([known("A"), line("B", "Lamp"), known("C")].join("\n"))
        .await;
    assert_eq!((summary.created, summary.failed, bad[0].0), (2, 1, 2));
}

async fn a_line_can_hold_the_largest_number_of_variants(subject: Subject) {
    let sizes: Vec<_> = (0..MAX_VARIANTS).map(|n| n.to_string()).collect();
    let sizes: Vec<_> = sizes.iter().map(String::as_str).collect();
    let mut product = shirt("a", &sizes);
    for variant in product["variants"].as_array_mut().unwrap() {
        variant["description"] = "Soft. ".repeat(100).into();
    }
    assert_eq!(subject.import(product.to_string()).await.0.created, 2_048);
    let (summary, bad) = subject.import(subject.export(true).await).await;
    assert_eq!((summary.unchanged, bad), (2_048, Vec::new()));
}
