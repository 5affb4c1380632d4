//! Reservations of one busy SKU over HTTP, with client, server and database on this machine.

use super::Bench;
use crate::peers::wrk::{self, Load, Plan};
use crate::server::{Binary, Server};

const SCRIPT: &str = include_str!("reserve.lua");
const CONNECTIONS: u32 = 256;
const LEAST_PER_SECOND: f64 = 10_000.0;
const LONGEST_P99_MS: f64 = 100.0;
const WARM_UP_SECONDS: u32 = 2;
/// Shortest measurement, in seconds. It is longer than a cell, because the benchmark checks its
/// p99.
const LEAST_SECONDS: u32 = 5;

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("http") {
        return Ok(());
    }
    let binary = Binary::build()?;
    let database = bench.postgres.empty_database().await;
    let server = binary.serve(database.url(), &[]).await?;
    let key = binary
        .create_key(database.url(), "catalog:write,stock:write")
        .await?;
    add_stock(&server, &key).await?;

    let plan = |seconds| Plan {
        url: &server.base,
        key: Some(&key),
        connections: CONNECTIONS,
        seconds,
        script: SCRIPT,
    };
    wrk::run(&plan(WARM_UP_SECONDS))?;
    let load = wrk::run(&plan(bench.window.seconds.max(LEAST_SECONDS)))?;
    report(bench, &load);
    Ok(())
}

async fn add_stock(server: &Server, key: &str) -> anyhow::Result<()> {
    let product = r#"{"sku":"LAB-HOT","name":"The product of a benchmark","categories":["Benchmarks"],"status":"active","regular_price":100,"currency":"EUR"}"#;
    let receipt = r#"{"delta":1000000000,"reason":"the stock of a benchmark"}"#;
    let posts = [
        ("/v1/products", product),
        ("/v1/stock/LAB-HOT/adjustments", receipt),
    ];
    for (path, body) in posts {
        server.call("POST", path, key, body).await?;
    }
    Ok(())
}

fn report(bench: &mut Bench, load: &Load) {
    let rate = load.requests_per_second;
    let is_clean = load.errors == 0;
    bench.report.row(
        &format!("one hot SKU, PostgreSQL, through HTTP, {CONNECTIONS} connections"),
        format!("{rate:.0}/s acknowledged durable"),
        format!("{} errors", load.errors),
        "≥ 10,000/s",
        Some(is_clean && rate >= LEAST_PER_SECOND),
    );
    bench.report.row(
        "the same, p99",
        format!("{:.1} ms", load.p99_ms),
        format!("p50 {:.1} ms", load.p50_ms),
        "≤ 100 ms",
        Some(is_clean && load.p99_ms <= LONGEST_P99_MS),
    );
}
