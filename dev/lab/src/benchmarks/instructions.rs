//! CPU instructions of the main requests, counted by Callgrind.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use crate::connection::{Connection, request};
use crate::products::{generate, items};
use crate::report::Report;
use crate::server::{Binary, Server, get_body};
use crate::tool;

const WARM_UP: usize = 50;
/// Numbers of measured requests. Reads are so cheap that fewer would disappear in the work of an idle server.
const READS: usize = 5_000;
const WRITES: usize = 500;
const METHOD: &str = include_str!("instructions/method.md");

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Directory for the report
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    let products = directory.path().join("products.ndjson");
    generate(&products, 1_000)?;
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    binary.import(&url, &products).await?;
    let key = binary
        .create_key(&url, "catalog:read,catalog:write,stock:write")
        .await?;
    let dumps = directory.path().join("callgrind");
    let output = format!("--callgrind-out-file={}", dumps.display());
    // Work on a timer grows with the duration of the run, so a slow machine would count more of it for each request. Most of it is in
    // the rendering of the metrics for the incident detection, and in the commits of the search index.
    let valgrind = [
        "valgrind",
        "--tool=callgrind",
        "--toggle-collect=*PrometheusHandle::render",
        "--collect-atstart=yes",
        &output,
    ];
    let binary = binary.under(valgrind.map(str::to_owned).into());
    let no_search = [("STANCHION_SEARCH__ENABLED", "false")];
    let server = binary.serve_with(&url, &[], &no_search).await?;
    measure(&server, &key, &dumps)
        .await?
        .write(&options.out, "instructions")
}

/// Callgrind numbers its dumps, and appends the number to the name `dumps`.
async fn measure(server: &Server, key: &str, dumps: &Path) -> anyhow::Result<Report> {
    let page = items(&get_body(server.address(), "/v1/products?limit=3").await?)?;
    let field = |at: usize, name| page[at]["variant"][name].as_str().unwrap_or_default();
    let mut lines = Vec::new();
    for sku in [0, 1, 2].map(|at| field(at, "sku")) {
        let path = format!("/v1/stock/{sku}/adjustments");
        server
            .call("POST", &path, key, r#"{"delta":100000}"#)
            .await?;
        lines.push(format!(r#"{{"sku":"{sku}","quantity":1}}"#));
    }
    let product = format!("/v1/products/{}", field(0, "product_id"));
    let variant = format!("/v1/variants/{}", field(0, "id"));
    let cart = format!(r#"{{"lines":[{}]}}"#, lines.join(","));
    let new = r#"{"sku":"NEW-#","name":"Lamp #","categories":["Lamps"],"regular_price":4900,"currency":"EUR"}"#;
    let requests = [
        ("`/healthz`", "GET", "/healthz", ""),
        ("product from the cache", "GET", &product, ""),
        (
            "list of 20 products from the cache",
            "GET",
            "/v1/products?limit=20",
            "",
        ),
        ("a cart of 3 SKUs", "POST", "/v1/reservations", &cart),
        (
            "change a price",
            "PATCH",
            &variant,
            r#"{"regular_price":#}"#,
        ),
        ("create a product", "POST", "/v1/products", new),
    ];

    let mut report = Report::new("Instructions per request");
    let mut connection = Connection::open(server.address()).await?;
    for (dump, (title, method, path, body)) in (1..).zip(requests) {
        let count = if method == "GET" { READS } else { WRITES };
        for n in 0..WARM_UP + count {
            if n == WARM_UP {
                control(server, "--zero")?;
            }
            let body = body.replace('#', &n.to_string());
            connection.send(&request(method, path, key, &body)).await?;
        }
        control(server, "--dump")?;
        let thousands = total(&dumps.with_extension(dump.to_string()))? / count / 1_000;
        report.note(title, format!("{thousands} thousand"), String::new());
    }
    report.section("What is measured", METHOD);
    Ok(report)
}

fn control(server: &Server, action: &str) -> anyhow::Result<()> {
    let mut command = Command::new("callgrind_control");
    tool::text(
        command.arg(action).arg(server.pid().to_string()),
        "valgrind",
    )
    .map(drop)
}

/// Reads the number of instructions from a dump.
fn total(dump: &Path) -> anyhow::Result<usize> {
    let text = std::fs::read_to_string(dump)?;
    let total = text.lines().find_map(|line| line.strip_prefix("totals: "));
    Ok(total.context("the dump has no total")?.parse()?)
}
