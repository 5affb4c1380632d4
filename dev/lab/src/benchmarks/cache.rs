//! The cache of products, alone and beside the usual implementations.

mod counters;
pub(super) mod rates;
mod rule;

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use clap::ValueEnum;

use crate::report::Report;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of each load in seconds
    #[arg(long, default_value_t = 2)]
    seconds: u32,
    /// Number of variants for the part `rates`
    #[arg(long, default_value_t = 100_000)]
    variants: usize,
    /// Simulated time of each policy in the part `rule`, in minutes
    #[arg(long, default_value_t = 75)]
    minutes: u64,
    /// Run only these parts
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Product pages over HTTP: cached beside nginx and a bare hyper server, and uncached
    Rates,
    /// Loads and stale reads beside the usual implementations, in simulated time
    Rule,
    /// View counts that are written through Redis or directly
    Counters,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut report = Report::new("The cache, measured");
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    for part in Part::value_variants().iter().filter(is_wanted) {
        eprintln!("--- {part:?}");
        match part {
            Part::Rates => rates::measure(options, &mut report).await?,
            Part::Rule => rule::measure(options, &mut report).await?,
            Part::Counters => counters::measure(options, &mut report).await?,
        }
    }
    report.section("What is measured", include_str!("cache/measured.md"));

    report.write(&options.out, "cache")
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
