//! Throughput of the job queue.

pub(crate) mod setup;
pub(crate) mod throughput;

use std::path::PathBuf;

use stanchion_testkit::Postgres;
use tempfile::TempDir;

use crate::database::Database;
use crate::report::Report;

/// Settings of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Length of a measurement in seconds; rates are the median of three
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// State that the measurements share.
pub(crate) struct Bench {
    directory: TempDir,
    pub(crate) postgres: Postgres,
    pub(crate) seconds: u32,
}

impl Bench {
    pub(crate) async fn start(seconds: u32) -> anyhow::Result<Self> {
        Ok(Self {
            directory: tempfile::tempdir()?,
            postgres: Postgres::start_durable().await,
            seconds,
        })
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let bench = Bench::start(options.seconds).await?;
    let mut report = Report::new("Jobs, measured");
    for database in Database::ALL {
        throughput::measure(&bench, database, &mut report).await?;
        throughput::measure_keys(&bench, database, &mut report).await?;
    }
    report.section("What is measured", include_str!("jobs/measured.md"));
    report.write(&options.out, "jobs")
}
