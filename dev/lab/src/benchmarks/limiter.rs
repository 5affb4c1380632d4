mod central;
pub(crate) mod envoy;
mod faults;
mod figure;
mod fleet;
mod local;
mod matrix;
mod plan;
mod request;
mod stores;
mod tables;
mod ways;
pub(crate) mod worker;

use std::path::PathBuf;

use crate::load::Window;
use crate::meter::Meter;
use crate::report::Report;
use faults::FaultResults;
use matrix::Cells;

/// Options of the limiter benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of each cell in seconds; faults have fixed durations
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Run only the parts whose names contain one of these, such as `local`, `request`, `one-redis`, `leases/8/below`,
    /// `faults/partition` or `envoy`
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the report
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

/// State that the parts of the benchmark share.
struct Bench {
    meter: Meter,
    window: Window,
    only: Vec<String>,
    cells: Cells,
    faults: FaultResults,
    report: Report,
}

const BATCHES: &str = "stanchion_limiter_batch_calls";

impl Bench {
    /// Whether `--only` selects a part of the benchmark.
    fn wants(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part.as_str()))
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut bench = Bench {
        meter: Meter::install(BATCHES)?,
        window: Window::of(options.seconds),
        only: options.only.clone(),
        cells: Cells::new(),
        faults: FaultResults::default(),
        report: Report::new("Limits, measured"),
    };
    // This part needs a tool that may be missing, so it runs first.
    central::measure(&mut bench).await?;
    local::measure(&mut bench).await?;
    request::measure(&mut bench).await?;
    matrix::measure(&mut bench).await?;
    faults::measure(&mut bench).await?;
    envoy::measure(&mut bench).await?;
    write(&mut bench, options)
}

fn write(bench: &mut Bench, options: &Options) -> anyhow::Result<()> {
    let Bench {
        cells,
        faults,
        report,
        ..
    } = bench;
    report.data("ways", &*cells)?;
    if !cells.is_empty() {
        let image = "![results by number of servers](limiter.svg)\n\n";
        report.section(
            "Ways and servers",
            &(image.to_owned() + &tables::ways(cells)),
        );
        std::fs::create_dir_all(&options.out)?;
        figure::draw(cells, &options.out.join("limiter.svg"))?;
    }
    report.data("faults", &*faults)?;
    if !faults.is_empty() {
        report.section("Faults", &tables::faults(faults));
    }

    report.write(&options.out, "limiter")
}
