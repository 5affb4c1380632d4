//! Accuracy and speed of the investigation of incidents. Every result comes from the binary.

mod accuracy;
mod datasets;
mod drills;
mod faults;
mod recordings;
mod replay;
mod score;
mod shop;
mod system;

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::ValueEnum;
use serde::de::DeserializeOwned;

use crate::report::Report;
use crate::server::Binary;

/// Unix time or a duration, in microseconds.
type Micros = i64;
const SECOND: Micros = 1_000_000;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Run only these parts
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// Run only these drills
    #[arg(long, value_enum, value_delimiter = ',')]
    drills: Vec<drills::Drill>,
    /// Number of recordings of each fault. Even draws run beside a busy CPU, and those after the
    /// second are held out
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..))]
    draws: u32,
    /// Draw that is replayed to servers [default: the last]
    #[arg(long, value_name = "DRAW")]
    live_draw: Option<u32>,
    /// Directory for the report of each drill
    #[arg(long, value_name = "DIRECTORY")]
    reports: Option<PathBuf>,
    /// Directory that keeps the recordings, with a subdirectory for each draw; only missing ones
    /// are recorded
    #[arg(long, value_name = "DIRECTORY")]
    recordings: Option<PathBuf>,
    /// Directory that keeps the public cases as the files that the binary reads
    #[arg(long, value_name = "DIRECTORY")]
    converted: Option<PathBuf>,
    /// Directory for the report of the benchmark
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Public cases in `$STANCHION_DATA/rca`
    Accuracy,
    /// Recordings of real systems, as files
    Files,
    /// The same recordings up to their faults, with many onsets
    Healthy,
    /// One draw of the recordings, replayed to servers
    Live,
    /// Fifteen faults with real servers
    Drills,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let live_draw = options.live_draw.unwrap_or(options.draws);
    anyhow::ensure!(
        (1..=options.draws).contains(&live_draw),
        "--live-draw must be between 1 and --draws"
    );
    let binary = &Binary::build()?;
    let temporary = tempfile::tempdir()?;
    let directory =
        |kept: &Option<PathBuf>, name| kept.clone().unwrap_or_else(|| temporary.path().join(name));
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    let cases = if [&Part::Files, &Part::Healthy, &Part::Live]
        .iter()
        .any(is_wanted)
    {
        cases(&directory(&options.recordings, "recordings"), options.draws).await?
    } else {
        Vec::new()
    };
    let report = &mut Report::new("Incidents, measured");
    for part in Part::value_variants().iter().filter(is_wanted) {
        match part {
            Part::Accuracy => {
                let converted = directory(&options.converted, "converted");
                accuracy::measure(binary, &converted, report).await?;
            }
            Part::Files => recordings::measure(binary, &cases, report).await?,
            Part::Healthy => recordings::measure_healthy(binary, &cases, report).await?,
            Part::Live => replay::measure(binary, &cases, live_draw, report).await?,
            Part::Drills => drills::measure(binary, options, report).await?,
        }
    }
    report.section("Method", include_str!("incident/method.md"));
    report.write(&options.out, "incident")
}

/// Records our own system, and adds the recordings in `$STANCHION_DATA`.
async fn cases(directory: &Path, draws: u32) -> anyhow::Result<Vec<recordings::Case>> {
    system::record(directory, draws).await?;
    let shared = data().map(|data| recordings::load(&data.join("otel-shop"), None));
    let mut cases = shared.transpose()?.unwrap_or_default();
    for draw in 1..=draws {
        cases.extend(recordings::load(
            &directory.join(draw.to_string()),
            Some(draw),
        )?);
    }
    Ok(cases)
}

fn data() -> Option<PathBuf> {
    std::env::var_os("STANCHION_DATA").map(|data| PathBuf::from(data).join("rca"))
}

fn read_json<T: DeserializeOwned>(path: &Path) -> anyhow::Result<T> {
    let failed = || format!("cannot read {}", path.display());
    serde_json::from_slice(&std::fs::read(path).with_context(failed)?).with_context(failed)
}

/// Formats a Markdown table. The first row is its header.
fn table(rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let mut text = String::new();
    for (number, row) in rows.into_iter().enumerate() {
        text += &format!("| {} |\n", row.join(" | "));
        if number == 0 {
            text += &format!("{}|\n", "|---".repeat(row.len()));
        }
    }
    text
}
