//! Jobs without work on PostgreSQL beside River and graphile-worker.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Context as _;

use super::{Bench, Comparison, ROUNDS};
use crate::benchmarks::jobs::Bench as Jobs;
use crate::benchmarks::jobs::setup::{BULK, Settings};
use crate::benchmarks::jobs::throughput::{FEW, rate};
use crate::peers::install::{GRAPHILE_WORKER, GoBinary, Source, npm};
use crate::{cpu, tool};

const RIVER: GoBinary<'_> = GoBinary {
    name: "river",
    modules: &[
        "github.com/riverqueue/river@v0.51.2",
        "github.com/riverqueue/river/riverdriver/riverpgxv5@v0.51.2",
    ],
    source: Source::File(include_str!("river.go")),
};

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    let mut peers = Vec::new();
    if bench.wants("river") {
        peers.push(("River 0.51", vec![RIVER.build(bench.directory.path())?]));
    }
    if bench.wants("graphile-worker") {
        let directory = bench.directory.path().join("graphile-worker");
        npm(&directory, GRAPHILE_WORKER)?;
        let script = directory.join("worker.mjs");
        std::fs::write(&script, include_str!("graphile_worker.mjs"))?;
        peers.push(("graphile-worker 0.18", vec!["node".into(), script]));
    }
    if peers.is_empty() {
        return Ok(());
    }
    let jobs = Jobs::start(bench.seconds).await?;
    for (peer, command) in peers {
        for (settings, name) in [
            (Settings::Default, "default settings"),
            (Settings::Batches, "2,000 concurrent jobs"),
        ] {
            let what = format!("jobs without work, PostgreSQL, {name}");
            let mut comparison = Comparison::new(&what, peer);
            for _ in 0..ROUNDS {
                comparison.theirs.push(run(&jobs, &command).await?);
                comparison.ours.push(rate(&jobs, settings).await?);
            }
            bench.add(comparison);
        }
    }
    Ok(())
}

/// Runs another job queue on a new database. Returns its jobs per second.
async fn run(jobs: &Jobs, command: &[PathBuf]) -> anyhow::Result<f64> {
    let database = jobs.postgres.empty_database().await;
    let (binary, arguments) = command.split_first().context("a command")?;
    let numbers = [jobs.seconds.into(), FEW, BULK].map(|number: u64| number.to_string());
    let mut command = Command::new(binary);
    command.args(arguments).arg(database.url()).args(numbers);
    cpu::settle();
    let rate = tool::text(&mut command, "nodejs")?;
    rate.trim()
        .parse()
        .with_context(|| format!("no rate: {rate}"))
}
