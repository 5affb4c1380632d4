//! `stanchion audit` finds all inconsistencies of a large ledger with bounded memory.

pub(crate) mod meter;

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use stanchion_testkit::{Postgres, PostgresOptions, Process};

use self::meter::Meter;
use crate::process::{Arguments as _, stanchion, succeed};
use crate::site::Site;

/// Default number of movements. `STANCHION_AUDIT_MOVEMENTS` sets another multiple of 100.
const MOVEMENTS: u64 = 20_000;
/// Maximum resident memory of the audit for any size of the ledger, as in `docs/stock.md`.
const PEAK_BYTES: u64 = 96 << 20;
/// Maximum private memory of a PostgreSQL process for the audit.
const POSTGRES_PEAK_BYTES: u64 = 128 << 20;

/// Inconsistencies that the files `breaches_*.sql` create.
const EXPECTED: [(&str, &str); 14] = [
    ("confirmed", "S-7"),
    ("oversold", "S-6"),
    ("missing_product", "S-99"),
    (
        "overdue_reservation",
        "00000000-0000-0000-0000-000000000154",
    ),
    (
        "blocked_reservation",
        "00000000-0000-0000-0000-00000000008c",
    ),
    ("bounds", "S-4"),
    ("held", "S-2"),
    ("held", "S-4"),
    ("held", "S-7"),
    ("on_hand", "S-1"),
    ("reservation", "00000000-0000-0000-0000-0000000000fb"),
    ("reserved", "S-2"),
    ("reserved", "S-4"),
    ("versions", "S-3"),
];

fn movements() -> u64 {
    let wanted = std::env::var("STANCHION_AUDIT_MOVEMENTS");
    wanted.map_or(MOVEMENTS, |text| text.parse().expect("a number"))
}

/// Inserts the number of SKUs into a script. Each SKU has 100 movements.
fn script(text: &str) -> String {
    text.replace(":skus", &(movements() / 100).to_string())
}

/// Creates a product for each SKU.
async fn import_catalog(process: impl Fn() -> Process, directory: &Path) {
    let product = |n| {
        json!({"sku": format!("S-{n}"), "name": format!("Lamp {n}"), "categories": ["lighting"], "regular_price": 1, "currency": "EUR"})
            .to_string()
    };
    let lines: Vec<String> = (1..=movements() / 100).map(product).collect();
    // Each import has to end within the deadline of a command.
    let file = directory.join("products.jsonl");
    for part in lines.chunks(10_000) {
        std::fs::write(&file, part.join("\n")).expect("written");
        succeed(process().arg("import").arg(&file)).await;
    }
}

/// Runs the audit and returns the inconsistencies that it finds.
async fn breaches(process: Process, meter: &Meter) -> BTreeSet<(String, String)> {
    let (succeeded, printed) = meter.run(process.args(["audit", "--json"])).await;
    let lines = printed.lines().map(serde_json::from_str);
    let mut lines: Vec<Value> = lines.collect::<Result<_, _>>().expect("lines of JSON");
    let count = lines.pop().expect("a last line");
    assert_eq!(count["breaches"], lines.len());
    assert_eq!(succeeded, lines.is_empty());
    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    let named = |line: &Value| (text(&line["breach"]), text(&line["subject"]));
    lines.iter().map(named).collect()
}

fn expected() -> BTreeSet<(String, String)> {
    let owned = |(breach, subject): (&str, &str)| (breach.to_owned(), subject.to_owned());
    EXPECTED.into_iter().map(owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_audit_finds_all_inconsistencies_with_bounded_memory_on_sqlite() {
    let site = Site::on_sqlite().await;
    let run = |sql: &str| site.connect().execute_batch(sql).expect("the script runs");
    run(&script(include_str!("audits/fill_sqlite.sql")));
    let meter = Meter::new("SQLite", movements(), PEAK_BYTES);
    // Temporary files of SQLite are deleted with the directory.
    let process = || stanchion(site.path()).env("SQLITE_TMPDIR", site.path());
    import_catalog(process, site.path()).await;
    assert_eq!(breaches(process(), &meter).await, BTreeSet::new());
    run(include_str!("audits/breaches_sqlite.sql"));
    assert_eq!(breaches(process(), &meter).await, expected());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_audit_finds_all_inconsistencies_with_bounded_memory_on_postgres() {
    let site = Site::new();
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let process = || stanchion(site.path()).on_database(postgres.url());
    succeed(process().arg("migrate")).await;
    postgres
        .psql(&script(include_str!("audits/fill_postgres.sql")))
        .await;
    postgres.psql("ANALYZE").await;
    let meter = Meter::new("PostgreSQL", movements(), PEAK_BYTES);
    let meter = meter.with_postgres(postgres.pid().expect("it runs"), POSTGRES_PEAK_BYTES);
    import_catalog(process, site.path()).await;
    assert_eq!(breaches(process(), &meter).await, BTreeSet::new());
    postgres
        .psql(include_str!("audits/breaches_postgres.sql"))
        .await;
    assert_eq!(breaches(process(), &meter).await, expected());
}
