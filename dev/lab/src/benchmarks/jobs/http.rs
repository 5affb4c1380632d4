//! Rate of jobs that workers in Node.js run over HTTP.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_testkit::{Process, Running};
use tokio_util::task::AbortOnDropHandle;

use super::Bench;
use super::setup::{BULK, Settings, Setup};
use super::throughput::{FEW, sustained};
use crate::cpu;
use crate::database::Database;
use crate::load::number;
use crate::server::{Binary, Server};
use crate::summary::Summary;

const WORKER: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../docs/examples/jobs/node/worker.mjs"
);
/// Number of worker processes, and number of jobs that each runs at the same time.
const WORKERS: [(usize, u32); 3] = [(1, 100), (2, 100), (2, 10)];
const WARM_UP: Duration = Duration::from_secs(2);
const WINDOWS: usize = 3;
/// Interval at which the producer replaces completed jobs.
const PAUSE: Duration = Duration::from_millis(100);
/// Lowest acceptable ratio to the rate of a worker in Rust.
const TARGET: f64 = 0.5;

/// A server with a key for workers.
struct Api {
    server: Server,
    key: String,
}

impl Api {
    /// Returns the number of completed jobs since the start.
    async fn completed(&self) -> anyhow::Result<f64> {
        const COUNTER: &str = r#"stanchion_jobs_ended_total{event="complete"}"#;
        let [completed] = self.server.metrics([COUNTER]).await?;
        Ok(completed)
    }

    async fn enqueue(&self, jobs: u64) -> anyhow::Result<()> {
        let job = json!({"kind": "flaky", "queue": "lab", "args": {"failures": 0}});
        let jobs: Vec<Value> = (0..jobs).map(|_| job.clone()).collect();
        let body = json!({ "jobs": jobs }).to_string();
        let enqueued = self.server.call("POST", "/v1/jobs/bulk", &self.key, &body);
        enqueued.await.map(drop)
    }

    /// Keeps a constant number of jobs waiting.
    async fn produce(self: Arc<Self>) -> anyhow::Result<()> {
        let mut enqueued = 0;
        loop {
            while number(enqueued) < self.completed().await? + number(FEW) {
                self.enqueue(BULK).await?;
                enqueued += BULK;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    fn work(&self, name: usize, slots: u32) -> Running {
        // The output is not stored, because the worker prints each job.
        let script = format!(
            "exec node '{WORKER}' --url {} --queue lab --name lab-{name} --at-once {slots} > /dev/null",
            self.server.base
        );
        let worker = Process::new(Path::new("sh")).args(["-c", &script]);
        worker.env("STANCHION_KEY", &self.key).start()
    }
}

pub(super) async fn measure(bench: &mut Bench, database: Database) -> anyhow::Result<()> {
    if !bench.runs_on(database, "http") {
        return Ok(());
    }
    let binary = Binary::build()?;
    let (engine, _) = sustained(bench, database, Settings::Default, FEW).await?;
    for (workers, slots) in WORKERS {
        let (rate, cost) = rate(bench, database, &binary, (workers, slots)).await?;
        let ratio = rate.median / engine.median;
        bench.report.row(
            &format!(
                "{}, jobs without work over HTTP, {workers} × {slots} in Node.js",
                database.title()
            ),
            rate.rate(),
            format!("{ratio:.2} × {} of a worker in Rust; {cost}", engine.rate()),
            &format!("≥ {TARGET} ×"),
            Some(ratio >= TARGET),
        );
    }
    Ok(())
}

/// Measures the rate and the CPU time per job.
async fn rate(
    bench: &Bench,
    database: Database,
    binary: &Binary,
    (workers, slots): (usize, u32),
) -> anyhow::Result<(Summary, String)> {
    let setup = Setup::open(bench, database).await?;
    let api = Arc::new(Api {
        server: binary.serve(&setup.url, &[]).await?,
        key: binary.create_key(&setup.url, "jobs:work").await?,
    });
    let producing = AbortOnDropHandle::new(tokio::spawn(Arc::clone(&api).produce()));
    let workers: Vec<Running> = (0..workers).map(|name| api.work(name, slots)).collect();
    tokio::time::sleep(WARM_UP).await;
    let used = || {
        let workers = workers.iter().map(|worker| cpu::of(worker.pid()).own);
        (cpu::of(api.server.pid()).own, workers.sum::<f64>())
    };
    let (clock, before, first) = (Clock::system(), used(), api.completed().await?);
    let (mut rates, mut completed) = (Vec::with_capacity(WINDOWS), first);
    for _ in 0..WINDOWS {
        let began = clock.monotonic();
        tokio::time::sleep(Duration::from_secs(bench.seconds.into())).await;
        let now = api.completed().await?;
        let took = (clock.monotonic() - began).as_secs_f64();
        rates.push((now - completed) / took);
        completed = now;
    }
    if producing.is_finished() {
        producing.await?.context("cannot enqueue jobs")?;
    }
    let after = used();
    let jobs = (completed - first).max(1.0);
    let micros = |before: f64, after: f64| 1e6 * (after - before) / jobs;
    let cost = format!(
        "{:.0} µs of CPU time per job in the server, {:.0} µs in Node.js",
        micros(before.0, after.0),
        micros(before.1, after.1)
    );
    Ok((Summary::of(&rates), cost))
}
