//! Each `NAME.CURRENCY.csv` in `shop_files` has its result in a `.txt` file, which `STANCHION_BLESS=1` writes.

mod checked;

use std::collections::BTreeSet;
use std::fs;
use std::iter::repeat;

use serde_json::{Value, json};
use stanchion_catalog::StatedQuantity;
use stanchion_catalog::shop_file::{Inventory, Variant, detect};

use self::checked::read;

const SHOPIFY: &str = include_str!("shop_files/shopify.EUR.csv");
const WOOCOMMERCE: &str = include_str!("shop_files/woocommerce.USD.csv");
const GUIDE: &str = include_str!("../../../../../docs/moving.md");

/// Returns the product that a variant creates in an empty catalog, unless an earlier row has its SKU.
fn created(variant: &Variant) -> Value {
    variant.edit(None)
}

fn describe(variant: &Variant) -> Value {
    let Variant {
        line,
        quantity,
        images,
        ..
    } = variant;
    let mut described =
        json!({"line": line, "product": created(variant), "quantity": quantity, "images": images});
    if variant.backorders == Some(true) {
        described["backorders"] = true.into();
    }
    if let Some(pool) = &variant.pool {
        let Some(StatedQuantity::Available(units)) = pool.quantity else {
            panic!("{pool:?}")
        };
        described["pool"] = json!([pool.sku, units, pool.backorders]);
    }
    described
}

#[test]
fn each_file_has_the_expected_result() {
    let mut all = String::new();
    for entry in fs::read_dir("tests/it/shop_files").unwrap() {
        let path = entry.unwrap().path();
        let Some(stem) = path.to_str().unwrap().strip_suffix(".csv") else {
            continue;
        };
        let file = fs::read(&path).unwrap();
        let mut lines = vec![format!("{:?}", detect(&file))];
        if let Ok((products, mut report)) = read(&file, &stem[stem.len() - 3..]) {
            for product in products {
                lines.extend(
                    product
                        .variants
                        .iter()
                        .map(|variant| describe(variant).to_string()),
                );
                lines.extend(product.bad_rows.iter().map(|row| json!(row).to_string()));
            }
            lines.extend(
                report
                    .warnings
                    .drain(..)
                    .map(|warning| json!(warning).to_string()),
            );
            lines.push(json!(report).to_string());
        }
        let result = lines.join("\n") + "\n";
        let path = path.with_extension("txt");
        if std::env::var_os("STANCHION_BLESS").is_some() {
            fs::write(&path, &result).unwrap();
        }
        assert_eq!(result, fs::read_to_string(path).unwrap(), "{stem}");
        all += &result;
    }
    for line in include_str!("../../src/shop_file/warnings.txt").lines() {
        let (kind, message) = line.split_once(": ").unwrap();
        assert!(all.contains(message), "no file has the warning {kind}");
        assert!(GUIDE.contains(&format!("`{kind}`")), "{kind}");
    }
    for line in include_str!("../../src/import/warnings.txt").lines() {
        let (kind, _) = line.split_once(": ").unwrap();
        assert!(GUIDE.contains(&format!("`{kind}`")), "{kind}");
    }
}

#[test]
fn each_layout_of_an_inventory_export_states_only_what_it_knows() {
    // The available, committed and unavailable units, and whether the first ones may include the others.
    for (columns, cells, expected) in [
        ("Shop", "7", (7, None, None, false)),
        ("Location,On hand", "Shop,10", (10, None, None, true)),
        ("Location,Available", "Shop,-2", (-2, None, None, false)),
        (
            "Location,Available,On hand",
            "Shop,7,10",
            (7, None, None, false),
        ),
        (
            "Location,Committed,Available,On hand",
            "Shop,2,7,10",
            (7, Some(2), Some(1), false),
        ),
        (
            "Location,Unavailable,Available,On hand",
            "Shop,1,7,10",
            (7, Some(2), Some(1), false),
        ),
        (
            "Location,Unavailable,Committed,Available,On hand (current),On hand (new)",
            "Shop,1,2,7,10,20",
            (17, Some(2), Some(1), false),
        ),
    ] {
        let file = format!("Handle,Title,SKU,HS Code,COO,{columns}\nmug,Mug,,,,{cells}");
        let mut rows = Inventory::open(std::io::Cursor::new(file)).unwrap();
        let row = rows.next().unwrap().unwrap().unwrap();
        let level = row.levels[0].1.unwrap();
        let found = (
            level.units,
            level.committed,
            level.unavailable,
            level.is_on_hand,
        );
        assert_eq!(found, expected, "{columns}");
    }
}

#[test]
fn slugs_and_derived_skus_do_not_depend_on_the_order_of_rows() {
    let rows = "tee,Tee,A+,,1 tee,,A*,,2 cap,Cap,,S,3 cap™,Cap,,S,4";
    let mut rows: Vec<_> = rows.split(' ').collect();
    let results = [(); 2].map(|()| {
        rows.reverse();
        let file = format!("Handle,Title,Option1 Value,SKU,Price\n{}", rows.join("\n"));
        let (products, _) = read(file.as_bytes(), "EUR").unwrap();
        let patches = products
            .iter()
            .flat_map(|product| &product.variants)
            .map(created);
        patches
            .map(|patch| {
                format!(
                    "{} {} {}",
                    patch["sku"], patch["slug"], patch["regular_price"]
                )
            })
            .collect::<BTreeSet<_>>()
    });
    assert_eq!(results[0], results[1]);
}

#[test]
fn groups_and_rows_are_bounded() {
    let rows: String = (0..2_049).map(|n| format!("tee,Tee,{n},1\n")).collect();
    let file = format!("Handle,Title,Option1 Value,Price\n{rows}");
    let (parts, report) = read(file.as_bytes(), "EUR").unwrap();
    let variants = parts.iter().flat_map(|part| &part.variants);
    assert_eq!(
        variants
            .filter(|variant| created(variant)["slug"] == "tee")
            .count(),
        2_048
    );
    assert_eq!(
        (parts.len(), report.products, report.variants),
        (17, 1, 2_049)
    );
    let file = format!("Handle,Price\n\"{}", "x".repeat(17 << 20));
    let error = read(file.as_bytes(), "EUR").unwrap_err().to_string();
    assert!(error.starts_with("row 2 is longer than 16 MiB"), "{error}");
}

#[test]
fn no_value_in_any_cell_makes_an_invalid_product() {
    let words = |end: &str| (0..70).map(|n| format!("{n}{end}")).collect();
    let mut values = vec!["İ".repeat(10_001), words(","), words("a >"), "9".repeat(12)];
    let short = include_str!("shop_files/values.txt");
    values.extend(short.lines().map(str::to_owned));
    for file in [SHOPIFY, WOOCOMMERCE] {
        let mut reader = csv::Reader::from_reader(file.as_bytes());
        let header = reader.headers().unwrap().clone();
        let rows: Vec<_> = reader.records().flatten().take(3).collect();
        for (column, value) in (0..header.len()).flat_map(|at| repeat(at).zip(&values)) {
            let mut writer = csv::Writer::from_writer(Vec::new());
            writer.write_record(&header).unwrap();
            for row in &rows {
                let mut cells: Vec<_> = row.into_iter().collect();
                cells[column] = value;
                writer.write_record(cells).unwrap();
            }
            read(&writer.into_inner().unwrap(), "KWD").unwrap();
        }
    }
}
