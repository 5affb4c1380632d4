//! An export that LibreOffice has opened and saved.

use std::process::Command;

use serde_json::{Value, json};
use stanchion_testkit::{TempDir, data};

use super::run;
use crate::process::{finish, import, stanchion, succeed};

/// Texts that a spreadsheet takes for numbers, dates or formulas, and some that only look like
/// them.
const TEXTS: [&str; 30] = [
    "00123",
    "123",
    "1E5",
    "4006381333931",
    "1/2",
    "1-2",
    "10-12",
    "1.50",
    "1,5",
    "1,000",
    "5%",
    "$5",
    "(5)",
    "12:30",
    "3 PM",
    "May 5",
    "SEPT2",
    "2030-01-31",
    "2030-01-31T10:00:00",
    "1 1/2",
    "TRUE",
    "=1+1",
    "+49 30",
    "-5",
    "@home",
    "'7",
    "'Tis",
    "a \"b\", c",
    "Café ½ 東京",
    "#N/A",
];

fn products(currency: &str) -> Vec<u8> {
    let product = |(at, text): (usize, &str)| {
        json!({
            "name": text, "categories": [text], "description": format!("{text}\r\n\tnext  line "), "currency": currency,
            "variants": [{
                "sku": text, "options": {"Size": text}, "attributes": {"fit": text}, "barcode": "0012345678905",
                "regular_price": 10_i64.pow(at as u32 % 16), "cost": at,
                "sale": {"price": 1_100 + 10 * at, "starts_at": "2001-02-03T04:05:06.789Z", "ends_at": "2150-01-01T00:00:00Z"},
            }],
            "attributes": {"text": text, "list": [text, 1], "number": at as f64 / 8.0, "flag": at % 2 == 0},
            "private_attributes": {"note": text},
        })
    };
    let mut lines: Vec<_> = TEXTS.into_iter().enumerate().map(product).collect();
    lines[0]["description_html"] = "<p>long</p>\n".repeat(4_000).into();
    let (_, retail) = data::retail_products();
    let retail = serde_json::Deserializer::from_slice(&retail).into_iter::<Value>();
    for product in retail {
        let mut product = product.expect("JSON");
        product["currency"] = currency.into();
        lines.push(product);
    }
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    text.into_bytes()
}

#[tokio::test]
#[ignore = "needs LibreOffice"]
async fn slow_a_file_that_a_spreadsheet_has_saved_alters_no_product() {
    // Two decimals, none, and three.
    for currency in ["EUR", "JPY", "KWD"] {
        save_and_import(currency).await;
    }
}

/// Returns the first row's `exported_at`. No cell before it contains a comma.
fn export_time(file: &[u8]) -> String {
    let file = String::from_utf8_lossy(file).replace('"', "");
    let mut rows = file.lines().map(|line| line.split(','));
    let mut cells = rows
        .next()
        .expect("a header")
        .zip(rows.next().expect("a row"));
    let (_, time) = cells
        .find(|(header, _)| *header == "exported_at")
        .expect("the column");
    time.to_owned()
}

async fn save_and_import(currency: &str) {
    let directory = TempDir::new().expect("a directory");
    let shop = || stanchion(directory.path());
    import(shop(), &products(currency)).await;
    let before = succeed(shop().arg("export")).await;
    succeed(shop().args(["export", "--output", "products.csv"])).await;
    // Commas, quotes and UTF-8, with the numbers of the United States and of Germany, and with the
    // detection of dates.
    for (language, is_lossless) in [(1033, true), (1031, false)] {
        let mut office = Command::new("soffice");
        office
            .current_dir(directory.path())
            .env("HOME", directory.path());
        office.args([
            "--headless",
            &format!("--infilter=CSV:44,34,76,1,,{language},false,true"),
        ]);
        office.args([
            "--convert-to",
            "csv:Text - txt - csv (StarCalc):44,34,76",
            "--outdir",
            "saved",
            "products.csv",
        ]);
        let (has_succeeded, output) = run(&mut office);
        assert!(has_succeeded, "{output}");
        let read = |name: &str| std::fs::read(directory.path().join(name)).expect("a file");
        assert_ne!(read("saved/products.csv"), read("products.csv"));
        assert_eq!(
            export_time(&read("saved/products.csv")),
            export_time(&read("products.csv"))
        );

        let (_, running) = finish(shop().args(["import", "saved/products.csv", "--json"])).await;
        let printed = running.stdout();
        let report: Value = printed
            .lines()
            .last()
            .and_then(|line| line.parse().ok())
            .expect("a report");
        let counts = ["created", "updated", "lines"].map(|name| &report["summary"][name]);
        assert_eq!(
            counts,
            [0, 0, TEXTS.len() + data::RETAIL_PRODUCTS],
            "{printed}"
        );
        assert!(
            !is_lossless || report["summary"]["failed"] == 0,
            "{printed}"
        );
        assert_eq!(succeed(shop().arg("export")).await, before);
    }
    // Without options, LibreOffice guesses the encoding, and may guess wrong.
    let mut office = Command::new("soffice");
    office
        .current_dir(directory.path())
        .env("HOME", directory.path());
    office.args([
        "--headless",
        "--convert-to",
        "csv:Text - txt - csv (StarCalc):44,34,76",
        "--outdir",
        "guessed",
        "products.csv",
    ]);
    assert!(run(&mut office).0 && directory.path().join("guessed/products.csv").exists());
    finish(shop().args(["import", "guessed/products.csv"])).await;
    assert_eq!(succeed(shop().arg("export")).await, before);
}
