mod cells;
mod figure;
mod http;
mod ledger;
mod matrix;
mod skus;
mod tables;

use std::path::PathBuf;

use stanchion_testkit::{Postgres, PostgresOptions};
use tempfile::TempDir;

use crate::load::{self, Window};
use crate::meter::Meter;
use crate::report::{Report, chart};
use cells::{Cells, Measured};

/// Options of the stock benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of each cell, in seconds.
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Measures only the parts whose names contain one of these strings, such as
    /// `postgresql/hot/64/batched`, `sqlite` or `http`.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// The directory for the report.
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// The shared state of the benchmark.
struct Bench {
    directory: TempDir,
    postgres: Postgres,
    meter: Meter,
    window: Window,
    only: Vec<String>,
    cells: Cells,
    report: Report,
}

/// Enough connections for all clients, the change feed and the benchmark itself.
const CONNECTIONS: u32 = 300;
const CONFLICTS: &str = "stanchion_stock_conflicts_total";

impl Bench {
    async fn start(options: &Options) -> anyhow::Result<Self> {
        let durable = PostgresOptions {
            fsync: true,
            max_connections: CONNECTIONS,
            ..PostgresOptions::default()
        };
        Ok(Self {
            directory: tempfile::tempdir()?,
            postgres: Postgres::start(durable).await,
            meter: Meter::install()?,
            window: Window::of(options.seconds),
            only: options.only.clone(),
            cells: Cells::new(),
            report: Report::new("Stock, measured"),
        })
    }

    /// Runs `clients` concurrent clients, and counts the conflicts.
    async fn load<F, R, E>(&self, clients: usize, call: F) -> anyhow::Result<Measured>
    where
        F: Fn(f64) -> R + Clone + Send + 'static,
        R: Future<Output = Result<(), E>> + Send + 'static,
        E: std::fmt::Display + Send + 'static,
    {
        let conflicts = || self.meter.total(CONFLICTS);
        let (loaded, retries) = load::run_counting(clients, self.window, conflicts, call).await?;
        Ok(Measured {
            per_second: loaded.per_second(),
            p50_ms: loaded.p50_ms,
            p99_ms: loaded.p99_ms,
            retries_per_second: retries / loaded.took,
            failures_per_second: loaded.failures_per_second(),
        })
    }

    /// Whether `--only` selects a part of the benchmark.
    fn wants(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part.as_str()))
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut bench = Bench::start(options).await?;
    // This part needs `wrk`. It runs first, so that a missing tool is reported at once.
    http::measure(&mut bench).await?;
    matrix::measure(&mut bench).await?;
    write(&mut bench, options)
}

fn write(bench: &mut Bench, options: &Options) -> anyhow::Result<()> {
    let Bench { cells, report, .. } = bench;
    if !cells.is_empty() {
        let (path, link) = chart(&options.out, "stock.svg");
        let image = format!("![throughput against clients]({link})\n\n");
        report.section("All cells", &(image + &tables::text(cells)));
        std::fs::create_dir_all(&options.out)?;
        figure::draw(cells, &path)?;
    }

    report.write(&options.out, "stock")
}
