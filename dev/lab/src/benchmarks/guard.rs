//! The server under overload and with hanging dependencies.

mod arrivals;
mod costs;
mod hanging;
mod overload;
mod shop;

use std::path::PathBuf;

use clap::ValueEnum;

use crate::report::Report;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Measured duration of each load in seconds
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// Number of products for the part `overload`
    #[arg(long, default_value_t = 100_000)]
    products: usize,
    /// Run only these parts
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// Directory for the report
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Searches at twice the capacity beside reservations
    Overload,
    /// Redis, the object store and the key server without responses
    Hanging,
    /// Time of a check, and CPU time of a rejection
    Costs,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut report = Report::new("Overload, measured");
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    for part in Part::value_variants().iter().filter(is_wanted) {
        match part {
            Part::Overload => overload::measure(options, &mut report).await?,
            Part::Hanging => hanging::measure(options, &mut report).await?,
            Part::Costs => costs::measure(&mut report).await?,
        }
    }
    report.section("Method", include_str!("guard/method.md"));
    report.write(&options.out, "guard")
}
