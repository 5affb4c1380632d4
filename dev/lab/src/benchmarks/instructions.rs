//! CPU instructions of the main requests, counted by Callgrind.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, ensure};

use crate::connection::{Connection, request};
use crate::products::{generate, items};
use crate::report::Report;
use crate::server::{Binary, Server, get_body};
use crate::tool;

const WARM_UP: usize = 50;
const REQUESTS: usize = 500;
/// Callgrind's options for a cached read, which never leaves its connection's task. Counting only
/// there leaves out all timers.
const READS: [&str; 2] = [
    "--toggle-collect=stanchion_web::listener::connection::serve::{{closure}}",
    "--collect-atstart=no",
];
/// A write also runs in other tasks and threads, so everything counts except the most expensive
/// timer, which renders the metrics.
const WRITES: [&str; 2] = [
    "--toggle-collect=*PrometheusHandle::render",
    "--collect-atstart=yes",
];
const METHOD: &str = include_str!("instructions/method.md");

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    let products = directory.path().join("products.ndjson");
    generate(&products, 1_000)?;
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    binary.import(&url, &products).await?;
    let key = binary
        .create_key(&url, "catalog:read,catalog:write,stock:write")
        .await?;
    let mut report = Report::new("Instructions per request");
    for (methods, collect) in [(&["GET"][..], READS), (&["POST", "PATCH"], WRITES)] {
        let dumps = directory.path().join(methods[0]);
        let output = format!("--callgrind-out-file={}", dumps.display());
        let valgrind = ["valgrind", "--tool=callgrind", &output]
            .into_iter()
            .chain(collect);
        binary = binary.under(valgrind.map(str::to_owned).collect());
        // The search index commits on a timer.
        let no_search = [("STANCHION_SEARCH__ENABLED", "false")];
        let server = binary.serve_with(&url, &[], &no_search).await?;
        measure(&server, &key, methods, &dumps, &mut report).await?;
        server.end().await;
    }
    report.section("What is measured", METHOD);
    report.write(&options.out, "instructions")
}

/// Measures the requests with these methods. Callgrind numbers its dumps, and appends the number to
/// the name `dumps`.
async fn measure(
    server: &Server,
    key: &str,
    methods: &[&str],
    dumps: &Path,
    report: &mut Report,
) -> anyhow::Result<()> {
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

    let requests = requests
        .into_iter()
        .filter(|(_, method, ..)| methods.contains(method));
    let mut connection = Connection::open(server.address()).await?;
    for (dump, (title, method, path, body)) in (1..).zip(requests) {
        for n in 0..WARM_UP + REQUESTS {
            if n == WARM_UP {
                control(server, "--zero")?;
            }
            let body = body.replace('#', &n.to_string());
            connection.send(&request(method, path, key, &body)).await?;
        }
        control(server, "--dump")?;
        let thousands = total(&dumps.with_extension(dump.to_string()))? / REQUESTS / 1_000;
        ensure!(
            thousands > 0,
            "nothing was counted; check that the binary has the symbol in {}",
            READS[0]
        );
        report.note(title, format!("{thousands} thousand"), String::new());
    }
    Ok(())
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
