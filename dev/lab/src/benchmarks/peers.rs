//! Comparison with tools for the same purposes.

mod envoy;
mod jobs;
mod limits;
mod products;
mod search;
mod vendure;

use std::path::PathBuf;

use tempfile::TempDir;

use crate::report::Report;
use crate::server::Binary;
use crate::summary::{Summary, ratio};

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of a measurement in seconds; each one is repeated three times
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// Number of variants
    #[arg(long, default_value_t = 10_000)]
    variants: usize,
    /// Run only the comparisons with these tools: `pocketbase`, `river`, `graphile-worker`,
    /// `gubernator`, `meilisearch` or `vendure`
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory with `catalog.ndjson` and `queries.txt` for the search; without it, demo products
    /// are generated
    #[arg(long)]
    catalog: Option<PathBuf>,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// State that all comparisons share.
struct Bench {
    binary: Binary,
    directory: TempDir,
    seconds: u32,
    variants: usize,
    only: Vec<String>,
    report: Report,
}

const ROUNDS: usize = 3;

/// Rates of Stanchion and another tool, measured alternately.
struct Comparison {
    what: String,
    peer: &'static str,
    ours: Vec<f64>,
    theirs: Vec<f64>,
}

impl Comparison {
    fn new(what: &str, peer: &'static str) -> Self {
        Self {
            what: what.to_owned(),
            peer,
            ours: Vec::new(),
            theirs: Vec::new(),
        }
    }
}

impl Bench {
    fn wants(&self, peer: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|name| name == peer)
    }

    fn add(&mut self, comparison: Comparison) {
        let Comparison { what, peer, .. } = &comparison;
        let ours = Summary::of(&comparison.ours);
        let theirs = Summary::of(&comparison.theirs);
        let ratio = ratio(&comparison.ours, &comparison.theirs);
        let beside = format!("{ratio:.2} × {} of {peer}", theirs.rate());
        self.report.note(what, ours.rate(), beside);
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut bench = Bench {
        binary: Binary::build()?,
        directory: tempfile::tempdir()?,
        seconds: options.seconds,
        variants: options.variants,
        only: options.only.clone(),
        report: Report::new("Stanchion beside other tools"),
    };
    limits::measure(&mut bench).await?;
    products::measure(&mut bench).await?;
    jobs::measure(&mut bench).await?;
    if bench.report.has_rows() {
        let report = &mut bench.report;
        report.section("What is measured", include_str!("peers/measured.md"));
        report.write(&options.out, "peers")?;
    }
    // These two have reports of their own, so their failure must not lose the rows above.
    search::measure(&bench, options).await?;
    vendure::measure(&bench, options).await
}
