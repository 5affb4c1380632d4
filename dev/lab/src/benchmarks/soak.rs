//! A soak test: the shop day on both databases at once, for long enough to see what keeps growing.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::{try_join, try_join_all};
use plotters::style::RGBColor;
use stanchion_kernel::Clock;

use super::shop::day::Day;
use super::shop::{Bench, Shop, Workload};
use crate::cpu;
use crate::database::Database;
use crate::figure::{self, Line, Panel, Scale};
use crate::load::number;
use crate::report::{Report, chart};
use crate::server::Binary;
use crate::summary::median;

const SAMPLES: u32 = 60;
/// The default of 30 minutes would still be filling in the second third of the run, which looks
/// like a leak.
const SETTINGS: &[(&str, &str)] = &[("STANCHION_INCIDENT__WINDOW_MINUTES", "10")];
pub(super) const MIB: f64 = 1024.0 * 1024.0;
const COLORS: [RGBColor; 2] = [RGBColor(31, 119, 180), RGBColor(255, 127, 14)];

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    workload: Workload,
    /// Duration of the soak test in seconds.
    #[arg(long, default_value_t = 3600, value_parser = clap::value_parser!(u32).range(3..))]
    duration: u32,
    /// The highest rates of the shop day, if you know them from `cargo lab shop`. Otherwise they
    /// are measured first.
    #[arg(long, num_args = 2, value_names = ["POSTGRESQL", "SQLITE"], value_parser = clap::value_parser!(u32).range(4..))]
    highest_rates: Vec<u32>,
    /// Directory for the report and its figure.
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// One interval of the run. Sizes are in MiB.
#[derive(Debug, Default)]
struct Sample {
    minute: f64,
    memory: f64,
    descriptors: f64,
    data: f64,
    wal: f64,
    index: f64,
    p99_ms: f64,
    failures: u32,
}

struct Series {
    title: &'static str,
    value: fn(&Sample) -> f64,
    /// The largest growth from the second third of the run to the last that counts as noise; `None`
    /// if it may grow.
    tolerance: Option<f64>,
}

const SERIES: [Series; 6] = [
    Series {
        title: "server memory in MiB",
        value: |sample| sample.memory,
        tolerance: Some(1.05),
    },
    Series {
        title: "file descriptors",
        value: |sample| sample.descriptors,
        tolerance: Some(1.05),
    },
    Series {
        title: "p99 of the slowest action in ms",
        value: |sample| sample.p99_ms,
        tolerance: Some(1.25),
    },
    Series {
        title: "database in MiB",
        value: |sample| sample.data,
        tolerance: None,
    },
    Series {
        title: "write-ahead log in MiB",
        value: |sample| sample.wal,
        tolerance: Some(1.1),
    },
    Series {
        title: "search index in MiB",
        value: |sample| sample.index,
        tolerance: Some(1.1),
    },
];

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let bench = Bench::new(Binary::build()?, &options.workload, SETTINGS).await?;
    let report = &mut Report::new("Soak test");
    let mut shops = Vec::new();
    for (index, database) in Database::ALL.into_iter().enumerate() {
        // The times of the import and the start belong in the shop's report.
        let shop = bench.open(database, &mut Report::default()).await?;
        let mut highest = options.highest_rates.get(index).copied();
        if highest.is_none() {
            cpu::settle();
            highest = Day::new(&shop)?
                .highest_rate(database.title(), report)
                .await?;
        }
        let highest = highest.context("even the lowest rate is too high; set --highest-rates")?;
        shops.push((shop, highest / 4));
    }
    let runs = shops
        .iter()
        .map(|(shop, rate)| soak(shop, *rate, options.duration));
    let runs = try_join_all(runs).await?;
    for ((shop, rate), samples) in shops.iter().zip(&runs) {
        judge(shop.database, *rate, samples, report);
    }
    let (path, link) = chart(&options.out, "soak.svg");
    let image = format!("![Memory, file descriptors, p99 and file sizes during the run]({link})");
    report.section("Over time", &image);
    report.section("What is measured", include_str!("soak/method.md"));
    report.write(&options.out, "soak")?;
    draw(&runs, &path)
}

/// Returns at least three samples.
async fn soak(shop: &Shop<'_>, rate: u32, duration: u32) -> anyhow::Result<Vec<Sample>> {
    let day = Day::new(shop)?;
    let interval = duration.div_ceil(SAMPLES);
    let clock = Clock::system();
    let began = clock.monotonic();
    let mut samples = Vec::new();
    while samples.len() < 3 || clock.monotonic() < began + Duration::from_secs(duration.into()) {
        // Clients reconnect between the intervals, which would disturb the count of descriptors.
        let halfway = async {
            tokio::time::sleep(Duration::from_secs(interval.into()) / 2).await;
            resources(shop).await
        };
        let (outcome, resources) = try_join(day.run(rate, interval), halfway).await?;
        let sample = Sample {
            minute: clock.monotonic().saturating_sub(began).as_secs_f64() / 60.0,
            p99_ms: outcome.slowest_p99_ms(),
            failures: outcome.failures,
            ..resources
        };
        eprintln!("{}: {sample:.1?}", shop.database.title());
        samples.push(sample);
    }
    Ok(samples)
}

async fn resources(shop: &Shop<'_>) -> anyhow::Result<Sample> {
    let process = PathBuf::from(format!("/proc/{}", shop.server().pid()));
    let status = fs::read_to_string(process.join("status"))?;
    let memory = status
        .lines()
        .find_map(|line| line.strip_prefix("RssAnon:")?.strip_suffix("kB"));
    let memory_kib: f64 = memory.context("the server has ended")?.trim().parse()?;
    let descriptors = fs::read_dir(process.join("fd"))?.count();
    let (data, wal) = if let Some(postgres) = &shop.storage.database {
        let data = postgres
            .psql("SELECT pg_database_size(current_database())")
            .await;
        let wal = postgres.psql("SELECT sum(size) FROM pg_ls_waldir()").await;
        (data.trim().parse()?, wal.trim().parse()?)
    } else {
        let file = shop.storage.url.trim_start_matches("sqlite:");
        (
            fs::metadata(file)?.len(),
            fs::metadata(format!("{file}-wal"))?.len(),
        )
    };
    Ok(Sample {
        memory: memory_kib / 1024.0,
        descriptors: number(descriptors as u64),
        data: number(data) / MIB,
        wal: number(wal) / MIB,
        index: number(size(&shop.search_directory(0))) / MIB,
        ..Sample::default()
    })
}

/// Adds up the bytes in a file or directory. A file that is deleted meanwhile counts as empty.
pub(super) fn size(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| size(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len()),
    }
}

fn judge(database: Database, rate: u32, samples: &[Sample], report: &mut Report) {
    let title = database.title();
    let minutes = samples.last().map_or(0.0, |sample| sample.minute);
    let failures: u32 = samples.iter().map(|sample| sample.failures).sum();
    report.row(
        &format!("{title}: failures in {minutes:.0} minutes at {rate} actions/s"),
        failures.to_string(),
        String::new(),
        "0",
        Some(failures == 0),
    );
    for Series {
        title: name,
        value,
        tolerance,
    } in SERIES
    {
        let values: Vec<_> = samples.iter().map(value).collect();
        let [first, second, last] = thirds(&values);
        report.row(
            &format!("{title}: {name}"),
            format!("{first:.1}, then {second:.1}, then {last:.1}"),
            format!("{:.2} × the second third", last / second),
            &tolerance.map_or_else(String::new, |factor| format!("≤ {factor} ×")),
            tolerance.map(|factor| last <= second * factor),
        );
    }
}

/// Returns the median of each third of at least three values.
fn thirds(values: &[f64]) -> [f64; 3] {
    let start = |third: usize| values.len() * third / 3;
    [0, 1, 2].map(|third| median(&values[start(third)..start(third + 1)]))
}

fn draw(runs: &[Vec<Sample>], path: &Path) -> anyhow::Result<()> {
    let maximum = |value: fn(&Sample) -> f64| runs.iter().flatten().map(value).fold(0.0, f64::max);
    let panels = SERIES.map(|Series { title, value, .. }| {
        let lines = runs.iter().enumerate().map(|(index, samples)| Line {
            name: Database::ALL[index].title(),
            color: COLORS[index],
            points: samples
                .iter()
                .map(|sample| (sample.minute, value(sample)))
                .collect(),
        });
        Panel {
            title: title.to_owned(),
            x: ("minutes", maximum(|sample| sample.minute)),
            // Leaves room for the legend, and keeps the labels whole numbers.
            y: ("", (0.0, (maximum(value) * 1.3).max(10.0))),
            lines: lines.collect(),
        }
    });
    figure::draw(path, (1500, 800), (2, 3), Scale::Linear, &panels)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leak_is_growth_but_a_warm_up_or_a_spike_is_not() {
        let grows = |values: [u8; 9]| {
            let [_, second, last] = thirds(&values.map(f64::from));
            last > second
        };
        assert!(grows([1, 2, 3, 4, 5, 6, 7, 8, 9]));
        assert!(!grows([1, 3, 5, 6, 6, 6, 6, 6, 6]));
        assert!(!grows([6, 6, 6, 6, 6, 6, 6, 6, 90]));
    }
}
