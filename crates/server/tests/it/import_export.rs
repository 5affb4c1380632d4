use stanchion_testkit::{Process, TempDir, assert_contains, data, small_or_large};

use crate::process::{binary_path, fail, finish, import, stanchion, succeed};
use crate::site::Site;

const GOOD: &str = r#"{"sku":"A-1","name":"Tent","description":"","categories":["camping"],"regular_price":1,"currency":"EUR","attributes":{},"status":"active"}"#;

/// Returns the number of products in a file. Even the small form needs more than one batch of an
/// import.
fn product_count() -> usize {
    small_or_large(1_100, data::RETAIL_PRODUCTS)
}

fn retail_products() -> Vec<u8> {
    let (_, all) = data::retail_products();
    let lines = all.split_inclusive(|byte| *byte == b'\n');
    lines.take(product_count()).flatten().copied().collect()
}

#[tokio::test]
async fn export_import_export_is_byte_identical_on_sqlite() {
    let first = TempDir::new().expect("a directory");
    let second = TempDir::new().expect("a directory");
    round_trip(|| stanchion(first.path()), || stanchion(second.path())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn export_import_export_is_byte_identical_from_sqlite_to_postgres() {
    let site = Site::on_postgres().await;
    round_trip(|| stanchion(site.path()), || site.command(&[])).await;
}

async fn round_trip(first: impl Fn() -> Process, second: impl Fn() -> Process) {
    let lines = retail_products();
    let count = product_count();
    let printed = import(first(), &lines).await;
    assert_eq!(
        printed,
        format!("{count} variants: {count} created, 0 updated, 0 unchanged, 0 failed\n")
    );
    let exported = succeed(first().arg("export")).await;
    assert_eq!(exported.lines().count(), count);

    import(second(), exported.as_bytes()).await;
    assert_eq!(succeed(second().arg("export")).await, exported);

    let again = succeed(
        second()
            .args(["import", "--create", "-", "--json"])
            .input(&lines),
    )
    .await;
    let summary: serde_json::Value = serde_json::from_str(&again).expect("one line of JSON");
    assert_eq!(
        summary["summary"]["unchanged"], count,
        "an import can be repeated: {again}"
    );
}

#[tokio::test]
async fn invalid_lines_are_reported_with_number_and_reason_and_the_others_are_imported() {
    let directory = TempDir::new().expect("a directory");
    let mut input = format!("{GOOD}\nnot json\n\n").into_bytes();
    input.extend(GOOD.replace("A-1", "A-2").replace("EUR", "XXQ").bytes());
    input.extend(b"\n\xff\xfe\n");
    input.extend(
        GOOD.replace("A-1", "A-3")
            .replace("\"regular_price\":1", "\"regular_price\":1e30")
            .bytes(),
    );
    input.push(b'\n');
    input.extend(
        GOOD.replace("A-1", "A-4")
            .replace("\"status\"", "\"sku\":\"A-5\",\"status\"")
            .bytes(),
    );
    input.push(b'\n');
    input.extend(GOOD.replace("A-1", "A-6").bytes());
    let (status, running) = finish(
        stanchion(directory.path())
            .args(["import", "--create", "-"])
            .input(&input),
    )
    .await;
    assert_eq!(status.code(), Some(1), "invalid lines cause exit code 1");
    let complaints = running.stderr();
    for expected in [
        "line 2: is not a product",
        "line 4: /currency",
        "line 5: is not UTF-8",
        "line 6: /regular_price",
        "line 7: /sku is a duplicate",
    ] {
        assert_contains(&complaints, expected);
    }
    assert_eq!(
        running.stdout(),
        "7 variants: 2 created, 0 updated, 0 unchanged, 5 failed\n"
    );
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(exported.lines().count(), 2, "{exported}");
}

#[tokio::test]
async fn invalid_lines_are_reported_as_json_with_the_flag() {
    let directory = TempDir::new().expect("a directory");
    let import = stanchion(directory.path())
        .args(["import", "--create", "-", "--json"])
        .input(b"{}\n");
    let (_, running) = finish(import).await;
    let output = running.stdout();
    let lines: Vec<serde_json::Value> = output
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    assert_eq!(lines[0]["line"], 1, "{output}");
    assert_eq!(lines[1]["summary"]["failed"], 1, "{output}");
}

/// A price list that is imported by mistake is undone by the last export.
#[tokio::test]
async fn a_replacing_import_restores_an_export() {
    let directory = TempDir::new().expect("a directory");
    let products = retail_products();
    import(stanchion(directory.path()), &products).await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    let changed: String = exported
        .lines()
        .map(|line| {
            let product: serde_json::Value = serde_json::from_str(line).expect("JSON");
            let change = serde_json::json!({
                "sku": product["variants"][0]["sku"], "regular_price": 1, "weight_grams": 5,
                "attributes": {"wrong": true},
            });
            format!("{change}\n")
        })
        .collect();
    let count = product_count();
    let prices = stanchion(directory.path()).args(["import", "-"]);
    assert_contains(
        &succeed(prices.input(changed.as_bytes())).await,
        &format!(
            "{count} variants: 0 created, {count} updated, 0 unchanged, 0 failed\n\
         warning   A price has changed fivefold or more."
        ),
    );
    let restore = stanchion(directory.path()).args(["import", "--replace", "-"]);
    succeed(restore.input(exported.as_bytes())).await;
    assert_eq!(
        succeed(stanchion(directory.path()).arg("export")).await,
        exported
    );
}

#[tokio::test]
async fn a_failed_export_keeps_the_previous_one() {
    let directory = TempDir::new().expect("a directory");
    let lines = retail_products();
    import(stanchion(directory.path()), &lines).await;
    let export = ["export", "--output", "backup.ndjson"];
    succeed(stanchion(directory.path()).args(export)).await;
    let backup = || std::fs::read(directory.path().join("backup.ndjson")).expect("a backup");
    let complete = backup();
    assert!(
        complete.len() > 300_000,
        "the next export exceeds the limit"
    );

    // Without the signal, a write beyond the limit is an error.
    let script = r#"trap '' XFSZ; ulimit -f 200; exec "$@""#;
    let limited = Process::new("sh").args(["-c", script, "sh", binary_path()]);
    let limited = limited.cwd(directory.path()).args(export);
    let complaint = fail(limited.env("STANCHION_DATABASE__URL", "sqlite:shop.db")).await;
    assert_contains(&complaint, "cannot write");
    assert!(backup() == complete);
    let files = std::fs::read_dir(directory.path()).expect("a directory");
    assert_eq!(files.count(), 2, "the incomplete file is deleted");
}

#[tokio::test]
async fn an_export_can_be_written_to_a_pipe() {
    let directory = TempDir::new().expect("a directory");
    import(stanchion(directory.path()), GOOD.as_bytes()).await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    let export = ["export", "--output", "/dev/stdout"];
    assert_eq!(
        succeed(stanchion(directory.path()).args(export)).await,
        exported
    );
}

#[tokio::test]
async fn a_dry_run_prints_the_report_of_the_import_and_leaves_no_database() {
    let csv = include_str!("../../../../examples/products_export.csv");
    for (input, flags, expected, complaint) in [
        (GOOD, &[][..], "1 created", "only to CSV"),
        (csv, &["--currency", "EUR"], "11 counts applied", "currency"),
    ] {
        let directory = TempDir::new().expect("a directory");
        let import = || {
            stanchion(directory.path())
                .args(["import", "--create", "-"])
                .input(input.as_bytes())
        };
        let foreseen = succeed(import().args(flags).arg("--dry-run")).await;
        assert_contains(&fail(import().arg("--set-stock")).await, complaint);
        assert_eq!(directory.path().read_dir().expect("files").count(), 0);
        let report = succeed(import().args(flags)).await;
        assert_contains(&report, expected);
        assert_eq!(
            foreseen,
            report + "This was a dry run: nothing was written.\n"
        );
    }
}

#[tokio::test]
async fn a_suppliers_files_are_imported_with_the_proposed_mapping() {
    let directory = TempDir::new().expect("a directory");
    for (name, row) in [
        ("a.csv", "A;Lamp;9,50;active"),
        ("b.csv", "B;Bowl;4;active"),
        ("empty.csv", ""),
    ] {
        let file = format!("Item no;Title;Retail;Status\n{row}");
        std::fs::write(directory.path().join(name), file).expect("a file");
    }
    let import = || stanchion(directory.path()).args(["import", "--create", "--currency", "EUR"]);
    let proposal = "--map 'Item no=sku' --map 'Title=name' --map 'Retail=regular_price'";
    assert_contains(&fail(import().arg("a.csv")).await, proposal);
    let mapped = || import().args(proposal.split_terminator('\'').map(str::trim));
    let report = succeed(mapped().args(["a.csv", "b.csv"])).await;
    assert_contains(&report, "2 created");
    assert_contains(&report, "b.csv starts at row 3");
    fail(mapped().args(["empty.csv", "--complete", "--withdraw"])).await;
    let report = succeed(mapped().args(["a.csv", "--complete"])).await;
    assert_contains(
        &report,
        "add --withdraw to take them off sale\n          bowl\n",
    );
}

#[tokio::test]
async fn a_shop_export_takes_the_currency_of_the_shop() {
    let directory = TempDir::new().expect("a directory");
    let shop = || stanchion(directory.path());
    import(shop(), GOOD.replace("EUR", "JPY").as_bytes()).await;
    let file = b"Handle,Title,SKU,Price\nmug,Mug,MUG,900";
    let other = shop().args(["import", "-", "--currency", "EUR"]);
    assert_contains(&fail(other.input(file)).await, "the shop's currency is JPY");
    assert_contains(&import(shop(), file).await, "1 created");
    assert_contains(
        &succeed(shop().arg("export")).await,
        r#""regular_price":900,"#,
    );
}

#[tokio::test]
async fn a_compressed_file_is_reported() {
    let site = Site::on_sqlite().await;
    let import = stanchion(site.path()).args(["import", "-"]);
    let complaint = fail(import.input(b"\x1f\x8b\x08\0rest")).await;
    assert_contains(&complaint, "decompress it first");
}

#[tokio::test]
async fn a_missing_file_is_reported() {
    let directory = TempDir::new().expect("a directory");
    let complaint = fail(stanchion(directory.path()).args(["import", "none.ndjson"])).await;
    assert_contains(&complaint, "cannot open none.ndjson");
    assert!(
        !directory.path().join("shop.db").exists(),
        "no database is created"
    );
}
