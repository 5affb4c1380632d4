//! Rate of jobs from the enqueue to the completion.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use stanchion_jobs::{Context, Handlers, Jobs, JobsError};
use stanchion_kernel::Clock;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::Bench;
use super::setup::{BULK, Nothing, Settings, Setup, Working, enqueue, fill};
use crate::database::Database;
use crate::load::number;
use crate::report::Report;
use crate::summary::Summary;

/// Number of waiting jobs that keeps a worker busy.
pub(crate) const FEW: u64 = 5_000;
const WARM_UP: Duration = Duration::from_secs(1);
const WINDOWS: usize = 3;
/// Pause of the producer while enough jobs wait.
const PAUSE: Duration = Duration::from_millis(1);

/// A worker, and a producer that replaces each completed job.
struct Flow {
    completed: Arc<AtomicU64>,
    working: Working,
    stop: CancellationToken,
    producing: JoinHandle<Result<(), JobsError>>,
    clock: Clock,
}

impl Flow {
    /// Starts with [`FEW`] waiting jobs and keeps that number constant.
    async fn start(setup: &Setup, settings: Settings) -> anyhow::Result<Self> {
        fill::<Nothing>(&setup.jobs, FEW).await?;
        let completed = Arc::<AtomicU64>::default();
        let counted = Arc::clone(&completed);
        let count = move |_: u64, _: Context| {
            counted.fetch_add(1, Ordering::Relaxed);
            async { Ok(()) }
        };
        let handlers = Handlers::new().with::<Nothing>(count)?;
        let working = Working::start(&setup.store, handlers, settings.config("lab")?)?;
        let stop = CancellationToken::new();
        let produce = produce(setup.jobs.clone(), Arc::clone(&completed), stop.clone());
        let flow = Self {
            completed,
            working,
            stop,
            producing: tokio::spawn(produce),
            clock: Clock::system(),
        };
        tokio::time::sleep(WARM_UP).await;
        Ok(flow)
    }

    /// Returns the number of completed jobs since the start.
    fn completed(&self) -> u64 {
        self.completed.load(Ordering::Relaxed)
    }

    /// Measures the completed jobs per second.
    async fn rate(&self, seconds: u32) -> f64 {
        let before = self.completed();
        let began = self.clock.monotonic();
        tokio::time::sleep(Duration::from_secs(seconds.into())).await;
        let took = self.clock.monotonic() - began;
        number(self.completed() - before) / took.as_secs_f64()
    }

    /// Measures the rate several times.
    async fn rates(&self, seconds: u32) -> Vec<f64> {
        let mut rates = Vec::with_capacity(WINDOWS);
        for _ in 0..WINDOWS {
            rates.push(self.rate(seconds).await);
        }
        rates
    }

    async fn stop(self) -> anyhow::Result<()> {
        self.stop.cancel();
        let produced = self.producing.await?;
        produced.context("cannot enqueue jobs")?;
        self.working.stop().await
    }
}

async fn produce(
    jobs: Jobs,
    completed: Arc<AtomicU64>,
    stop: CancellationToken,
) -> Result<(), JobsError> {
    let mut enqueued = 0;
    while !stop.is_cancelled() {
        if enqueued + BULK <= completed.load(Ordering::Relaxed) {
            enqueue::<Nothing>(&jobs, BULK).await?;
            enqueued += BULK;
        } else {
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}

/// Measures the rate and the CPU time per job, in a new database.
async fn sustained(
    bench: &Bench,
    database: Database,
    settings: Settings,
) -> anyhow::Result<(Summary, String)> {
    let setup = Setup::open(bench, database).await?;
    let flow = Flow::start(&setup, settings).await?;
    let cost = setup.cost();
    let before = flow.completed();
    let rate = Summary::of(&flow.rates(bench.seconds).await);
    let cost = cost.per_job(flow.completed() - before);
    flow.stop().await?;
    Ok((rate, cost))
}

/// Measures the rate on PostgreSQL once, in a new database.
pub(crate) async fn rate(bench: &Bench, settings: Settings) -> anyhow::Result<f64> {
    let setup = Setup::open(bench, Database::Postgresql).await?;
    let flow = Flow::start(&setup, settings).await?;
    let rate = flow.rate(bench.seconds).await;
    flow.stop().await?;
    Ok(rate)
}

pub(super) async fn measure(
    bench: &Bench,
    database: Database,
    report: &mut Report,
) -> anyhow::Result<()> {
    for (settings, name) in [
        (Settings::Batches, "with batches"),
        (Settings::Default, "with default settings"),
    ] {
        let (rate, cost) = sustained(bench, database, settings).await?;
        let least: Option<f64> = match (database, settings) {
            (Database::Postgresql, Settings::Batches) => Some(15_000.0),
            (Database::Postgresql, Settings::Default) => Some(5_000.0),
            (Database::Sqlite, Settings::Batches) => Some(10_000.0),
            (Database::Sqlite, Settings::Default) => None,
        };
        let what = format!("{}, jobs without work, {name}", database.title());
        let target = least.map(|least| format!("≥ {least:.0}/s"));
        let is_met = least.map(|least| rate.median >= least);
        report.row(
            &what,
            rate.rate(),
            cost,
            &target.unwrap_or_default(),
            is_met,
        );
    }
    Ok(())
}
