mod enqueue;
mod http;
mod peer;
mod pickup;
mod recovery;
pub(crate) mod setup;
mod snapshot;
pub(crate) mod throughput;
pub(crate) mod worker;

use std::path::PathBuf;

use stanchion_testkit::Postgres;
use tempfile::TempDir;

use crate::database::Database;
use crate::report::Report;
use crate::summary::Summary;

/// Settings of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Length of a measurement in seconds; rates are the median of three
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// Number of waiting jobs in the large backlog
    #[arg(long, default_value_t = 200_000)]
    backlog: u64,
    /// Time for which a snapshot stays open, in seconds
    #[arg(long, default_value_t = 20)]
    snapshot: u32,
    /// Use a backlog of 1,000,000 jobs and a snapshot of ten minutes
    #[arg(long)]
    soak: bool,
    /// Run only the parts whose names contain one of these, such as `peer`, `postgresql/rates` or `sqlite`
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the report
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

/// State that the parts of the benchmark share.
pub(crate) struct Bench {
    directory: TempDir,
    pub(crate) postgres: Postgres,
    pub(crate) seconds: u32,
    backlog: u64,
    snapshot: u32,
    only: Vec<String>,
    /// Best result of pgbench, once it was measured.
    pgbench: Option<PgbenchRate>,
    report: Report,
}

#[derive(Clone, Copy)]
struct PgbenchRate {
    per_second: f64,
    clients: u32,
}

/// Lowest acceptable ratio of a rate under load to the rate without.
const LOWEST_RATIO: f64 = 0.8;

impl Options {
    /// Options for single measurements by another benchmark.
    pub(crate) fn of(seconds: u32) -> Self {
        Self {
            seconds,
            backlog: 0,
            snapshot: 0,
            soak: false,
            only: Vec::new(),
            out: PathBuf::new(),
        }
    }
}

impl Bench {
    pub(crate) async fn start(options: &Options) -> anyhow::Result<Self> {
        let (backlog, snapshot) = if options.soak {
            (1_000_000, 600)
        } else {
            (options.backlog, options.snapshot)
        };
        Ok(Self {
            directory: tempfile::tempdir()?,
            postgres: Postgres::start_durable().await,
            seconds: options.seconds,
            backlog,
            snapshot,
            only: options.only.clone(),
            pgbench: None,
            report: Report::new("Jobs, measured"),
        })
    }

    /// Whether a part of the benchmark was selected.
    fn runs(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part.as_str()))
    }

    fn runs_on(&self, database: Database, part: &str) -> bool {
        self.runs(&format!("{}/{part}", database.title().to_lowercase()))
    }

    /// Reports a rate with its target.
    fn rate(&mut self, what: &str, rate: Summary, details: String, least: Option<f64>) {
        let target = least.map(|least| format!("≥ {least:.0}/s"));
        let is_met = least.map(|least| rate.median >= least);
        let target = target.unwrap_or_default();
        self.report.row(what, rate.rate(), details, &target, is_met);
    }

    /// Reports a rate under load beside the rate without.
    fn ratio(&mut self, what: &str, (loaded, free): (Summary, Summary)) {
        let ratio = loaded.median / free.median;
        let details = format!("{ratio:.2} × {} without", free.rate());
        let is_met = Some(ratio >= LOWEST_RATIO);
        self.report
            .row(what, loaded.rate(), details, "≥ 0.8 ×", is_met);
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut bench = Bench::start(options).await?;
    // This part needs pgbench. It runs first, so that a missing tool is reported at once.
    peer::measure(&mut bench).await?;
    for database in Database::ALL {
        enqueue::measure(&mut bench, database).await?;
        throughput::measure(&mut bench, database).await?;
        http::measure(&mut bench, database).await?;
        pickup::measure(&mut bench, database).await?;
        recovery::measure(&mut bench, database).await?;
        throughput::measure_with_backlog(&mut bench, database).await?;
        snapshot::measure(&mut bench, database).await?;
    }
    bench
        .report
        .section("What is measured", include_str!("jobs/measured.md"));

    bench.report.write(&options.out, "jobs")
}
