//! Lists, split exports and complete files in a catalog that has products.

use serde_json::json;
use stanchion_catalog::Status;
use stanchion_importer::{ImportOptions, ImportSummary, Missing};
use stanchion_store::StoreConfig;
use stanchion_testkit::{SqliteFile, on_both_databases};

use crate::subject::{Subject, migrate};

on_both_databases! {
    only_an_export_skips_quantities_without_failing
    neither_a_price_list_nor_a_damaged_export_withdraws_anything
    a_row_restores_only_what_an_import_has_withdrawn
    a_withdrawal_outlasts_lists_but_not_the_merchants_edits
    the_parts_of_an_export_can_have_different_attributes
}

const HEADERS: [&str; 2] = [
    "Handle,Title,Option1 Value,SKU,Price",
    "slug,name,option:Option 1,sku,price",
];
const ROWS: &str = "tee,Tee,S,S,9\ntee,,M,M,9\nmug,Mug,,MUG,9";

async fn import(subject: &Subject, file: &str) -> ImportSummary {
    subject
        .import_files(&[file], ImportOptions::default())
        .await
        .summary
}

async fn fill(subject: &Subject) {
    let file = format!("{}\n{ROWS}", HEADERS[0]);
    assert_eq!(import(subject, &file).await.created, 3);
}

/// A line `---` separates several files.
async fn withdraw(subject: &Subject, files: &str) -> Missing {
    let files: Vec<_> = files.split("\n---\n").collect();
    let options = ImportOptions {
        complete: true,
        withdraw: true,
        ..ImportOptions::default()
    };
    subject.import_files(&files, options).await.missing.unwrap()
}

async fn on_sale(subject: &Subject) -> Vec<String> {
    let products = subject.products().await.into_iter();
    let mut skus: Vec<_> = products
        .filter(|product| product.fields.status == Status::Active)
        .flat_map(|product| product.variants)
        .filter(|variant| variant.fields.enabled)
        .map(|variant| variant.fields.sku)
        .collect();
    skus.sort();
    skus
}

async fn only_an_export_skips_quantities_without_failing(subject: Subject) {
    fill(&subject).await;
    for (file, failed) in [
        ("sku,price,stock\nMUG,9,4", 1),
        ("sku,name,price,stock\nMUG,Mug,9,4", 1),
        ("SKU,Stock\nMUG,4", 1),
        ("Handle,Title,SKU,Inventory quantity\nmug,Mug,MUG,4", 1),
        ("sku,price,stock\nMUG,9,0", 0),
        ("sku,price,quantity,exported_quantity\nMUG,9,,4", 0),
        ("sku,price,quantity,exported_quantity\nMUG,9,4,4", 0),
        (
            "Handle,Title,SKU,Price,Inventory quantity\nmug,Mug,MUG,9,4",
            0,
        ),
    ] {
        let summary = import(&subject, file).await;
        assert_eq!((summary.lines, summary.failed), (1, failed), "{file}");
    }
}

async fn neither_a_price_list_nor_a_damaged_export_withdraws_anything(subject: Subject) {
    fill(&subject).await;
    for (file, reason) in [
        (
            "sku,name,price\nS,Tee,9\n---\nsku,name,price",
            "has no rows",
        ),
        ("sku,price\nS,9", "a list of prices"),
        ("Variant SKU,Variant Price\nS,9", "a list of prices"),
        (
            "sku,name,price,note\nS,Tee,9,\"big\nM,Tee,9,\nMUG,Mug,9,3\"",
            "stray quotes",
        ),
        (
            "Handle,Title,SKU,Tags,Price\r\nmug,Mug,MUG,\"big,9\r\ntee,Tee,S,3\",9",
            "stray quotes",
        ),
    ] {
        let missing = withdraw(&subject, file).await;
        assert!(missing.failure.unwrap().contains(reason), "{file}");
        assert_eq!(on_sale(&subject).await, ["M", "MUG", "S"]);
    }
}

async fn a_row_restores_only_what_an_import_has_withdrawn(subject: Subject) {
    fill(&subject).await;
    let mug = subject.stored("MUG").await.id;
    for header in HEADERS {
        withdraw(&subject, &format!("{header}\ntee,Tee,S,S,9")).await;
        for file in [
            "sku,price\nM,9\nMUG,9",
            "sku,name,price,status,enabled\nM,Tee,9,active,no\nMUG,Mug,9,archived,yes",
        ] {
            assert_eq!(import(&subject, file).await.unchanged, 2);
        }
        assert_eq!(on_sale(&subject).await, ["S"]);
        let whole = format!("{header}\n{ROWS}");
        import(&subject, &whole).await;
        assert_eq!(on_sale(&subject).await, ["M", "MUG", "S"], "{header}");
        subject.patch(mug, json!({"status": "archived"})).await;
        assert_eq!(import(&subject, &whole).await.unchanged, 3);
        subject.patch(mug, json!({"status": "active"})).await;
    }
}

async fn a_withdrawal_outlasts_lists_but_not_the_merchants_edits(subject: Subject) {
    fill(&subject).await;
    let mug = subject.stored("MUG").await.id;
    let tee = subject.stored("M").await.id;
    let sell = async |status: &str, enabled: bool| {
        subject.patch(mug, json!({"status": status})).await;
        let variants = json!({"variants": [{"sku": "M", "enabled": enabled}]});
        subject.patch(tee, variants).await;
    };
    for header in HEADERS {
        for (is_edited, expected) in [(false, &["M", "MUG", "S"][..]), (true, &["S"])] {
            withdraw(&subject, &format!("{header}\ntee,Tee,S,S,9")).await;
            let whole = format!("{header}\n{ROWS}");
            if is_edited {
                sell("active", true).await;
                sell("archived", false).await;
                assert_eq!(import(&subject, &whole).await.unchanged, 3, "{header}");
            }
            let prices = import(&subject, "Variant SKU,Variant Price\nS,8\nM,8").await;
            let names = import(&subject, "sku,name\nMUG,Cup").await;
            assert_eq!((prices.updated, names.updated), (2, 1));
            import(&subject, &whole).await;
            assert_eq!(on_sale(&subject).await, expected, "{header}");
        }
        sell("active", true).await;
    }
}

async fn the_parts_of_an_export_can_have_different_attributes(subject: Subject) {
    let header = "Type,SKU,Name,Regular price,Parent";
    let first = format!("{header},Meta: care\nvariable,T,Tee,,,Wash");
    let second = format!(
        "{header},Attribute 1 name,Attribute 1 value(s),Meta: bin\nvariation,S,Tee,9,T,Size,S,B4"
    );
    let third = format!("{header}\nsimple,MUG,Mug,9,");
    let report = subject
        .import_files(&[&first, &second, &third], ImportOptions::default())
        .await;
    assert_eq!(report.summary.created, 2);
    let file = report.file.unwrap();
    assert_eq!(file.private_columns, ["Meta: care", "Meta: bin"]);
    assert!(
        file.warnings
            .iter()
            .all(|warning| warning.kind != "short_row")
    );
    let tee = subject.stored("S").await;
    assert_eq!(json!(tee.variants[0].fields.options), json!({"Size": "S"}));
}

#[tokio::test]
async fn a_failed_withdrawal_still_lists_what_is_missing() {
    let database = SqliteFile::copy_of("catalog", migrate).await;
    let subject = Subject::open(StoreConfig::new(database.url())).await;
    fill(&subject).await;
    database.execute("CREATE TRIGGER fail BEFORE UPDATE ON stanchion_catalog_products BEGIN SELECT abs(-9223372036854775807 - 1); END");
    let missing = withdraw(&subject, "sku,name,price\nMUG,Mug,9").await;
    assert_eq!(missing.items[0].slug, "tee");
    let failure = missing.failure.unwrap();
    assert!(failure.contains("interrupted"), "{failure}");
}
