//! A large shop at work on PostgreSQL, with markets, a second language and a year of orders.

use std::cell::Cell;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::day::{Day, MAX_P99_MS};
use super::{Bench, Shop, Variant, Workload};
use crate::benchmarks::soak::{MIB, size};
use crate::connection::request;
use crate::cpu;
use crate::database::Database;
use crate::load::{number, timed};
use crate::report::Report;
use crate::server::Binary;

/// Duration of the searches, and of the day that warms up the server.
const SHORT_LOAD_SECONDS: u32 = 5;
const PRICES_PER_IMPORT: usize = 20_000;
/// Pause after a failed request, as its `Retry-After` asks.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const INDEX_ATTEMPTS: u32 = 60;

/// The path and the body of each market and locale.
const MARKETS_AND_LOCALES: [(&str, &str); 3] = [
    (
        "/v1/markets/se",
        r#"{"currency":"SEK","status":"public","rate":"11.2","follows_sales":true}"#,
    ),
    (
        "/v1/markets/ch",
        r#"{"currency":"CHF","status":"public","rate":"0.94","follows_sales":true}"#,
    ),
    ("/v1/locales/de", r#"{"status":"public"}"#),
];
const AUDIENCES: &[&str] = &["", "market=se", "market=ch&locale=de"];

/// The reports, and the staff lists that may have to read a whole table.
const LISTS: [&str; 15] = [
    "/v1/reports/sales?days=365",
    "/v1/reports/best-sellers?days=30",
    "/v1/reports/best-sellers?days=365",
    "/v1/reports/reorder",
    "/v1/reports/stock-value",
    "/v1/reports/unsold",
    "/v1/products?sort=name",
    "/v1/stock?state=low",
    "/v1/stock?sort=available",
    "/v1/stock?sort=name",
    "/v1/stock?q=camera",
    "/v1/reservations?state=released",
    "/v1/reservations?q=order-999",
    "/v1/reservations?short=true",
    "/v1/translations?locale=de&state=missing&count=true",
];

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of demo variants in the catalog.
    #[arg(long, default_value_t = 1_000_000)]
    variants: usize,
    /// Directory with `catalog.ndjson` and `queries.txt`, to use instead of the demo products.
    #[arg(long)]
    catalog: Option<PathBuf>,
    /// Number of past orders.
    #[arg(long, default_value_t = 1_000_000)]
    orders: u32,
    /// Actions per second of the shop day.
    #[arg(long, default_value_t = 200)]
    rate: u32,
    /// Duration of each shop day in seconds.
    #[arg(long, default_value_t = 40)]
    seconds: u32,
    /// Directory for the results.
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
    /// Name of the report in that directory.
    #[arg(long, default_value = "shop-million")]
    name: String,
}

/// Work that is repeated during a shop day.
#[derive(Clone, Copy)]
enum Beside {
    Nothing,
    List(&'static str),
    Import,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let workload = Workload {
        variants: options.variants,
        catalog: options.catalog.clone(),
        seconds: SHORT_LOAD_SECONDS,
    };
    let bench = Bench::new(Binary::build()?, &workload, &[]).await?;
    let report = &mut Report::new(&format!(
        "A shop with {} variants and {} orders",
        bench.data.variants()?,
        options.orders
    ));
    let shop = &open(&bench, options.orders, report).await?;
    shop.search(report)?;
    let slowest = time_lists(shop, report).await?;
    let day = Day::new(shop)?.with_audiences(AUDIENCES);
    day.run(options.rate, SHORT_LOAD_SECONDS).await?;
    for beside in [Beside::Nothing, Beside::List(slowest), Beside::Import] {
        measure_day(shop, &day, beside, options, report).await?;
    }
    note_sizes(shop, report).await?;
    report.section("What is measured", include_str!("large/method.md"));
    report.write(&options.out, &options.name)
}

/// Creates the shop with its past, and starts its server.
async fn open<'a>(bench: &'a Bench, orders: u32, report: &mut Report) -> anyhow::Result<Shop<'a>> {
    let catalog = bench.directory.path().join("translated.ndjson");
    let currency = translate(&bench.data.catalog, &catalog)?;
    let storage = Database::Postgresql
        .empty(&bench.postgres, bench.directory.path())
        .await?;
    let url = storage.url.clone();
    let staff_scopes = "catalog:read,catalog:write,stock:write";
    let mut shop = Shop {
        bench,
        servers: Vec::new(),
        database: Database::Postgresql,
        storage,
        writer: bench.binary.create_key(&url, staff_scopes).await?,
        reader: bench.binary.create_key(&url, "catalog:read").await?,
        on_sale: Vec::new(),
    };

    // The locale must exist before its translations, and only a server can create it.
    shop.add_server(&url, &[]).await?;
    let settings = json!({ "currency": currency }).to_string();
    shop.server()
        .call("PUT", "/v1/shop", &shop.writer, &settings)
        .await?;
    for (path, body) in MARKETS_AND_LOCALES {
        shop.server().call("PUT", path, &shop.writer, body).await?;
    }
    shop.stop_servers().await;
    fs::remove_dir_all(shop.search_directory(0))?;

    let (imported, ()) = timed(bench.binary.import(&url, &catalog)).await?;
    let what = "import, in two languages";
    report.note(what, format!("{imported:.1} s"), String::new());

    let history = include_str!("large/history.sql");
    psql(&shop, &format!("SET lab.orders = {orders};\n{history}")).await?;
    // Otherwise this work would fall into the first measurements.
    psql(&shop, "VACUUM ANALYZE").await?;
    psql(&shop, "CHECKPOINT").await?;
    let on_sale = psql(&shop, include_str!("large/on_sale.sql")).await?;
    shop.on_sale = serde_json::from_str(&on_sale)?;

    let (indexed, ()) = timed(shop.add_server(&url, &[])).await?;
    let what = "first start until searches succeed";
    report.note(what, format!("{indexed:.1} s"), String::new());
    let (translated, ()) = timed(wait_for_german_index(&shop)).await?;
    let what = "then until the German index is built";
    report.note(what, format!("{translated:.1} s"), String::new());
    Ok(shop)
}

/// A search of staff waits ten seconds for a locale's own index, and then fails.
async fn wait_for_german_index(shop: &Shop<'_>) -> anyhow::Result<()> {
    let path = "/v1/search?locale=de&limit=1";
    let search = || shop.server().call("GET", path, &shop.writer, "");
    for _ in 0..INDEX_ATTEMPTS {
        if search().await.is_ok() {
            return Ok(());
        }
        sleep(RETRY_AFTER).await;
    }
    search().await.map(drop)
}

/// Copies a catalog, and gives each product a German name and description. Returns its currency.
fn translate(from: &Path, to: &Path) -> anyhow::Result<Value> {
    let mut out = BufWriter::new(File::create(to)?);
    let mut currency = Value::Null;
    for line in BufReader::new(File::open(from)?).lines() {
        let mut product: Value = serde_json::from_str(&line?)?;
        for field in ["name", "description"] {
            if let Some(text) = product[field].as_str().filter(|text| !text.is_empty()) {
                let translation = json!(format!("{text} (deutsch)"));
                product["translations"]["de"][field] = translation;
            }
        }
        writeln!(out, "{product}")?;
        currency = product["currency"].take();
    }
    out.flush()?;
    Ok(currency)
}

/// Reports the time of each list, and returns the path of the slowest one.
async fn time_lists(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<&'static str> {
    let mut slowest = (0.0, LISTS[0]);
    cpu::settle();
    for path in LISTS {
        let get = async { Ok(shop.server().call("GET", path, &shop.writer, "").await) };
        let (seconds, response) = timed(get).await?;
        if let Err(error) = &response {
            eprintln!("{error}");
        }
        report.row(
            &format!("`GET {path}`"),
            format!("{:.0} ms", seconds * 1e3),
            String::new(),
            "succeeds",
            Some(response.is_ok()),
        );
        if seconds > slowest.0 {
            slowest = (seconds, path);
        }
    }
    Ok(slowest.1)
}

async fn measure_day(
    shop: &Shop<'_>,
    day: &Day<'_>,
    beside: Beside,
    options: &Options,
    report: &mut Report,
) -> anyhow::Result<()> {
    let server = shop.server().pid();
    let postgres = shop.bench.postgres.pid().context("PostgreSQL has ended")?;
    let cpu_seconds = || [cpu::of(server).own, cpu::of_family(postgres)];
    let is_over = Cell::new(false);
    let shoppers = async {
        let before = cpu_seconds();
        let (seconds, outcome) = timed(day.run(options.rate, options.seconds)).await?;
        let after = cpu_seconds();
        is_over.set(true);
        let cores = [0, 1].map(|process| (after[process] - before[process]) / seconds);
        anyhow::Ok((outcome, cores))
    };
    cpu::settle();
    let ((outcome, [server_cores, postgres_cores]), (seconds, (runs, failed_runs))) =
        try_join(shoppers, timed(beside.repeat(shop, &is_over))).await?;

    let title = match beside {
        Beside::Nothing => "shop day alone".to_owned(),
        Beside::List(path) => format!("shop day beside `{path}`"),
        Beside::Import => {
            let prices = shop.on_sale.len().min(PRICES_PER_IMPORT);
            format!("shop day beside imports of {prices} prices")
        }
    };
    let checkout_ms = outcome.checkout_p99_ms();
    report.row(
        &format!("{title}, {} actions/s", options.rate),
        format!(
            "checkout p99 {checkout_ms:.0} ms, {} failures",
            outcome.failures
        ),
        outcome.describe_p99(),
        &format!("≤ {MAX_P99_MS} ms, no failure"),
        Some(checkout_ms <= MAX_P99_MS && outcome.failures == 0),
    );
    if runs > 0 {
        report.note(
            &format!("{title}: that work"),
            format!("{:.1} s each", seconds / f64::from(runs)),
            format!("{failed_runs} of {runs} failed"),
        );
    }
    report.note(
        &format!("{title}: CPU and memory"),
        format!(
            "server {server_cores:.2} cores and {:.0} MiB anonymous, PostgreSQL {postgres_cores:.2} cores",
            memory_mib(server, "RssAnon:")?
        ),
        String::new(),
    );
    Ok(())
}

impl Beside {
    /// Repeats the work until the day is over. Returns the numbers of all runs and of failed ones.
    async fn repeat(self, shop: &Shop<'_>, is_over: &Cell<bool>) -> anyhow::Result<(u32, u32)> {
        let mut runs = 0;
        let mut failures = 0;
        while !is_over.get() {
            let result = match self {
                Self::Nothing => break,
                Self::List(path) => shop
                    .server()
                    .call("GET", path, &shop.writer, "")
                    .await
                    .map(drop),
                Self::Import => import_prices(shop, 1000 + runs).await,
            };
            runs += 1;
            if let Err(error) = result {
                eprintln!("{error}");
                failures += 1;
                sleep(RETRY_AFTER).await;
            }
        }
        Ok((runs, failures))
    }
}

async fn import_prices(shop: &Shop<'_>, price: u32) -> anyhow::Result<()> {
    let mut lines = String::new();
    for Variant { sku, .. } in shop.on_sale.iter().take(PRICES_PER_IMPORT) {
        writeln!(lines, r#"{{"sku":"{sku}","regular_price":{price}}}"#)?;
    }
    let post = String::from_utf8(request("POST", "/v1/catalog/import", &shop.writer, &lines))?;
    let post = post.replacen("application/json", "application/x-ndjson", 1);
    let response = shop.server().send(post.into_bytes()).await?;
    let last_line = response.lines().last().unwrap_or_default();
    let last: Value = serde_json::from_str(last_line)?;
    ensure!(last["summary"]["failed"] == 0, "{last_line}");
    Ok(())
}

async fn note_sizes(shop: &Shop<'_>, report: &mut Report) -> anyhow::Result<()> {
    let memory = memory_mib(shop.server().pid(), "VmHWM:")?;
    let database = psql(shop, "SELECT pg_database_size(current_database())").await?;
    let index = size(&shop.search_directory(0));
    for (what, mib) in [
        ("the server's peak memory", memory),
        ("database", number(database.parse()?) / MIB),
        ("search index", number(index) / MIB),
    ] {
        report.note(what, format!("{mib:.0} MiB"), String::new());
    }
    Ok(())
}

/// Reads a field of the status of a process.
fn memory_mib(pid: u32, field: &str) -> anyhow::Result<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let kib = status
        .lines()
        .find_map(|line| line.strip_prefix(field)?.strip_suffix("kB"));
    let kib: f64 = kib.context("the server has ended")?.trim().parse()?;
    Ok(kib / 1024.0)
}

async fn psql(shop: &Shop<'_>, sql: &str) -> anyhow::Result<String> {
    let database = shop.storage.database.as_ref().context("not PostgreSQL")?;
    Ok(database.psql(sql).await)
}
