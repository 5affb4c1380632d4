mod faults;
mod figure;
mod fleet;
mod matrix;
mod plan;
mod stores;
mod tables;
mod ways;
pub(crate) mod worker;

use std::path::PathBuf;

use crate::report::{Report, chart};
use faults::FaultResults;
use matrix::Cells;

/// Options of the limiter benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of each cell in seconds; the partition has a fixed duration
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Run only the parts whose names contain one of these, such as `leases/8/below` or `partition`
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// State that the parts of the benchmark share.
struct Bench {
    seconds: u32,
    only: Vec<String>,
    cells: Cells,
    faults: FaultResults,
    report: Report,
}

impl Bench {
    /// Whether `--only` selects a part of the benchmark.
    fn wants(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part.as_str()))
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut bench = Bench {
        seconds: options.seconds,
        only: options.only.clone(),
        cells: Cells::new(),
        faults: FaultResults::default(),
        report: Report::new("Limits, measured"),
    };
    matrix::measure(&mut bench).await?;
    faults::measure(&mut bench).await?;
    write(&mut bench, options)
}

fn write(bench: &mut Bench, options: &Options) -> anyhow::Result<()> {
    let Bench {
        cells,
        faults,
        report,
        ..
    } = bench;
    if !cells.is_empty() {
        let (path, link) = chart(&options.out, "limiter.svg");
        let image = format!("![results by number of servers]({link})\n\n");
        report.section("Ways and servers", &(image + &tables::ways(cells)));
        std::fs::create_dir_all(&options.out)?;
        figure::draw(cells, &path)?;
    }
    if !faults.is_empty() {
        report.section("Faults", &tables::faults(faults));
    }

    report.write(&options.out, "limiter")
}
