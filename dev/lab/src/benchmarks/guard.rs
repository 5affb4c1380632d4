//! CPU time of a request that the server rejects under overload.

use std::io::Write as _;
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_testkit::Postgres;

use crate::connection::request;
use crate::cpu;
use crate::load::number;
use crate::peers::wrk::{self, Plan};
use crate::products::{generate, ids};
use crate::report::Report;
use crate::server::{Binary, Server, get_body};
use crate::summary::{median, ratio};

const ROUNDS: usize = 5;
const CLIENTS: u32 = 32;
/// Number of open lists with `max_in_flight = 64`.
const OPEN_LISTS: u32 = 44;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    let postgres = Postgres::start_durable().await;
    let file = directory.path().join("products.ndjson");
    generate(&file, 1_000)?;
    let database = postgres.empty_database().await;
    binary.import(database.url(), &file).await?;
    // This work would otherwise begin during one of the measurements.
    database.psql("VACUUM ANALYZE").await;
    database.psql("CHECKPOINT").await;
    let key = binary.create_key(database.url(), "catalog:read").await?;
    // The timeouts are longer than a measurement, so that the queue stays full.
    let variables = [
        ("STANCHION_SERVER__MAX_IN_FLIGHT", "64"),
        ("STANCHION_STOCK__DEADLINE_MS", "5000"),
        ("STANCHION_GUARD__MAX_WAIT_MS", "5000"),
    ];
    let server = binary.serve_with(database.url(), &[], &variables).await?;
    let mut report = Report::new("Overload, measured");
    measure(&server, database.url(), &key, &mut report).await?;
    report.section("Method", include_str!("guard/method.md"));
    report.write(&options.out, "guard")
}

async fn measure(server: &Server, url: &str, key: &str, report: &mut Report) -> anyhow::Result<()> {
    let page = get_body(server.address(), "/v1/products").await?;
    let product = format!("/v1/products/{}", ids(&page)?[0]);
    let mut locker = PgConnection::connect(url).await?;
    let [mut reads, mut rejections] = [const { Vec::new() }; 2];
    for round in 0..ROUNDS {
        reads.push(microseconds(server, &product, key, false)?);
        let mut lock = locker.begin().await?;
        lock.execute("LOCK stanchion_catalog.products").await?;
        let mut hanging = Vec::new();
        for n in 0..OPEN_LISTS {
            let mut stream = TcpStream::connect(server.address())?;
            stream.write_all(&request(
                "GET",
                &format!("/v1/products?sku=w{round}x{n}"),
                key,
                "",
            ))?;
            hanging.push(stream);
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
        rejections.push(microseconds(server, "/v1/products?sort=name", key, true)?);
        lock.rollback().await?;
    }
    let ratio = ratio(&rejections, &reads);
    report.note(
        "CPU time of a rejection",
        format!("{:.1} µs", median(&rejections)),
        format!("{ratio:.2} × {:.1} µs of a cached product", median(&reads)),
    );
    Ok(())
}

/// CPU time of a server for one request.
fn microseconds(server: &Server, path: &str, key: &str, is_rejected: bool) -> anyhow::Result<f64> {
    let url = format!("{}{path}", server.base);
    let pid = server.pid();
    // The wait for an idle machine must not be counted.
    cpu::settle();
    let before = cpu::of(pid).own;
    let load = wrk::run(&Plan {
        url: &url,
        key: Some(key),
        connections: CLIENTS,
        seconds: 2,
        script: "",
    })?;
    let expected = if is_rejected { load.requests } else { 0.0 };
    ensure!(number(load.errors) == expected, "{url}: {load:?}");
    Ok((cpu::of(pid).own - before) * 1e6 / load.requests)
}
