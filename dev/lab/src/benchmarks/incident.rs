//! Accuracy and speed of the investigation of incidents.

mod accuracy;
mod datasets;
mod drills;
mod faults;
mod recordings;
mod replay;
mod score;
mod shop;
mod system;

use std::path::PathBuf;

use clap::ValueEnum;

use crate::report::Report;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Run only these parts
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// Run only these drills
    #[arg(long, value_enum, value_delimiter = ',')]
    drills: Vec<drills::Drill>,
    /// Directory for the report of each drill
    #[arg(long, value_name = "DIRECTORY")]
    reports: Option<PathBuf>,
    /// Directory that keeps the recordings of the real system; only missing ones are recorded
    #[arg(long, value_name = "DIRECTORY")]
    recordings: Option<PathBuf>,
    /// Directory for the report of the benchmark
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Public cases in `$STANCHION_DATA/rca`
    Accuracy,
    /// Recordings of real systems, as files
    Files,
    /// The same recordings, replayed to servers
    Live,
    /// Fifteen faults with real servers
    Drills,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut report = Report::new("Incidents, measured");
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    let cases = match [&Part::Files, &Part::Live].iter().any(is_wanted) {
        true => cases(options).await?,
        false => Vec::new(),
    };
    for part in Part::value_variants().iter().filter(is_wanted) {
        match part {
            Part::Accuracy => accuracy::measure(&mut report)?,
            Part::Files => recordings::measure(&cases, &mut report).await?,
            Part::Live => replay::measure(&cases, &mut report).await?,
            Part::Drills => drills::measure(options, &mut report).await?,
        }
    }
    report.section("Method", include_str!("incident/method.md"));
    report.write(&options.out, "incident")
}

/// Records our own system, and adds the recordings in `$STANCHION_DATA`.
async fn cases(options: &Options) -> anyhow::Result<Vec<recordings::Case>> {
    let temporary = tempfile::tempdir()?;
    let directory = options.recordings.as_deref().unwrap_or(temporary.path());
    system::record(directory).await?;
    let shared = data().map(|data| recordings::load("otel-shop", &data.join("otel-shop")));
    let mut cases = shared.transpose()?.unwrap_or_default();
    cases.extend(recordings::load("lab", directory)?);
    Ok(cases)
}

fn data() -> Option<PathBuf> {
    std::env::var_os("STANCHION_DATA").map(|data| PathBuf::from(data).join("rca"))
}
