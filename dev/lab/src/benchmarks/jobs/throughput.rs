//! Rate of jobs from the enqueue to the completion.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use stanchion_jobs::{Context, Handlers, Job, Jobs, JobsError};
use stanchion_kernel::Clock;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::Bench;
use super::setup::{BULK, Keyed, Nothing, Settings, Setup, Stuck, Working, enqueue, fill};
use crate::database::Database;
use crate::load::number;
use crate::report::Report;
use crate::summary::{Summary, ratio};

/// Number of waiting jobs that keeps a worker busy.
pub(crate) const FEW: u64 = 5_000;
/// Number of jobs that wait behind a stuck one.
const BLOCKED: u64 = 100_000;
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
    async fn start<J: Job<Args = u64>>(setup: &Setup, settings: Settings) -> anyhow::Result<Self> {
        fill::<J>(&setup.jobs, FEW).await?;
        let completed = Arc::<AtomicU64>::default();
        let counted = Arc::clone(&completed);
        let count = move |_: u64, _: Context| {
            counted.fetch_add(1, Ordering::Relaxed);
            async { Ok(()) }
        };
        let handlers = Handlers::new().with::<J>(count)?;
        let working = Working::start(&setup.store, handlers, settings.config("lab")?)?;
        let stop = CancellationToken::new();
        let produce = produce::<J>(setup.jobs.clone(), Arc::clone(&completed), stop.clone());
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

async fn produce<J: Job<Args = u64>>(
    jobs: Jobs,
    completed: Arc<AtomicU64>,
    stop: CancellationToken,
) -> Result<(), JobsError> {
    let mut enqueued = 0;
    while !stop.is_cancelled() {
        if enqueued + BULK <= completed.load(Ordering::Relaxed) {
            enqueue::<J>(&jobs, BULK).await?;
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
    let flow = Flow::start::<Nothing>(&setup, settings).await?;
    let cost = setup.cost();
    let before = flow.completed();
    let rate = Summary::of(&flow.rates(bench.seconds).await);
    let cost = cost.per_job(flow.completed() - before);
    flow.stop().await?;
    Ok((rate, cost))
}

/// Measures the rate on PostgreSQL once, in a new database.
pub(crate) async fn rate(bench: &Bench, settings: Settings) -> anyhow::Result<f64> {
    rate_of::<Nothing>(bench, Database::Postgresql, settings, 0).await
}

/// Measures the rate of a kind once, in a new database with this number of blocked jobs.
async fn rate_of<J: Job<Args = u64>>(
    bench: &Bench,
    database: Database,
    settings: Settings,
    blocked: u64,
) -> anyhow::Result<f64> {
    let setup = Setup::open(bench, database).await?;
    fill::<Stuck>(&setup.jobs, blocked).await?;
    let flow = Flow::start::<J>(&setup, settings).await?;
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

/// Compares jobs with concurrency keys, and jobs beside blocked ones, with plain jobs. The three
/// take turns.
pub(super) async fn measure_keys(
    bench: &Bench,
    database: Database,
    report: &mut Report,
) -> anyhow::Result<()> {
    let settings = Settings::Default;
    let mut plain = Vec::new();
    let mut keyed = Vec::new();
    let mut beside_blocked = Vec::new();
    for _ in 0..WINDOWS {
        plain.push(rate_of::<Nothing>(bench, database, settings, 0).await?);
        keyed.push(rate_of::<Keyed>(bench, database, settings, 0).await?);
        beside_blocked.push(rate_of::<Nothing>(bench, database, settings, BLOCKED).await?);
    }
    for (name, rates, least) in [
        ("with 1,000 concurrency keys", keyed, 0.7),
        ("beside 100,000 blocked jobs", beside_blocked, 0.95),
    ] {
        let ratio = ratio(&rates, &plain);
        report.row(
            &format!("{}, jobs {name}", database.title()),
            Summary::of(&rates).rate(),
            format!("{ratio:.2} × plain jobs, {}", Summary::of(&plain).rate()),
            &format!("≥ {least} ×"),
            Some(ratio >= least),
        );
    }
    Ok(())
}
