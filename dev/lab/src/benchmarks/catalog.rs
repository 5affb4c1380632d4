//! Durable writes of single products beside durable inserts of single rows by pgbench.

use std::path::PathBuf;

use stanchion_testkit::Postgres;

use crate::database::Database;
use crate::peers::pgbench;
use crate::peers::wrk::{self, Plan};
use crate::products::generate;
use crate::report::Report;
use crate::server::Binary;

const CLIENTS: u32 = 16;
const CREATE: &str = include_str!("catalog/create.lua");

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of products in the catalog.
    #[arg(long, default_value_t = 100_000)]
    products: usize,
    /// Duration of each load in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// Directory for the results.
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let (binary, directory) = (Binary::build()?, tempfile::tempdir()?);
    let postgres = Postgres::start_durable().await;
    let products = directory.path().join("products.ndjson");
    generate(&products, options.products)?;
    let mut report = Report::new("Catalog performance");
    let peer = pgbench::inserts(&postgres, CLIENTS, options.seconds).await?;
    for database in [Database::Sqlite, Database::Postgresql] {
        let empty = database.empty(&postgres, directory.path()).await?;
        binary.import(&empty.url, &products).await?;
        let server = binary.serve(&empty.url, &[]).await?;
        let key = binary.create_key(&empty.url, "catalog:write").await?;
        let load = wrk::run_without_errors(&Plan {
            url: &format!("{}/v1/products", server.base),
            key: Some(&key),
            connections: CLIENTS,
            seconds: options.seconds,
            script: CREATE,
        })?;
        let (database, rate) = (database.title(), load.requests_per_second);
        report.note(
            &format!("durable POST of a product, {database}, {CLIENTS} clients"),
            format!("{rate:.0}/s, p99 {:.1} ms", load.p99_ms),
            format!("pgbench: {peer:.0} inserts/s, {CLIENTS} clients"),
        );
    }
    report.write(&options.out, "catalog")
}
