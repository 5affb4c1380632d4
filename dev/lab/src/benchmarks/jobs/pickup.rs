//! Time from the enqueue to the start of a job on an idle worker.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::ensure;
use stanchion_jobs::{Context, Handlers, Jobs, JobsError};
use stanchion_kernel::Clock;
use tokio::task::JoinSet;

use super::Bench;
use super::setup::{Nothing, Settings, Setup, Working};
use crate::database::Database;
use crate::latencies::Latencies;

const PER_SECOND: u32 = 200;
/// Seconds at the start that are not measured.
const WARM_UP_S: u32 = 1;
const TARGET_MS: f64 = 5.0;
/// Time limit for the last jobs.
const LIMIT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(5);

/// Times of one job in monotonic microseconds; 0 if not reached.
#[derive(Default)]
struct Moments {
    /// Start of the enqueue.
    called: AtomicU64,
    /// End of the enqueue.
    enqueued: AtomicU64,
    /// Start of the handler.
    started: AtomicU64,
}

struct Log {
    clock: Clock,
    jobs: Vec<Moments>,
}

impl Log {
    fn of(jobs: u64) -> Arc<Self> {
        Arc::new(Self {
            clock: Clock::system(),
            jobs: (0..jobs).map(|_| Moments::default()).collect(),
        })
    }

    fn note(&self, job: u64, which: fn(&Moments) -> &AtomicU64) {
        let now = u64::try_from(self.clock.monotonic().as_micros()).unwrap_or(u64::MAX);
        let job = usize::try_from(job).ok().and_then(|job| self.jobs.get(job));
        if let Some(moments) = job {
            which(moments).store(now, Ordering::Relaxed);
        }
    }

    fn have_started(&self) -> bool {
        let has_started = |job: &Moments| job.started.load(Ordering::Relaxed) > 0;
        self.jobs.iter().all(has_started)
    }

    /// Returns the times from a moment to the start of the jobs.
    fn waits(&self, since: fn(&Moments) -> &AtomicU64) -> Latencies {
        let mut waits = Latencies::new();
        for job in self.jobs.iter().skip((PER_SECOND * WARM_UP_S) as usize) {
            let started = job.started.load(Ordering::Relaxed);
            // A job may start before its enqueue has returned.
            let wait_us = started.saturating_sub(since(job).load(Ordering::Relaxed));
            waits.record(Duration::from_micros(wait_us));
        }
        waits
    }
}

pub(super) async fn measure(bench: &mut Bench, database: Database) -> anyhow::Result<()> {
    if !bench.runs_on(database, "pickup") {
        return Ok(());
    }
    let setup = Setup::open(bench, database).await?;
    let jobs = u64::from(PER_SECOND * (bench.seconds + WARM_UP_S));
    let log = Log::of(jobs);
    let started = Arc::clone(&log);
    let note = move |job: u64, _: Context| {
        started.note(job, |moments| &moments.started);
        async { Ok(()) }
    };
    let handlers = Handlers::new().with::<Nothing>(note)?;
    let working = Working::start(&setup.store, handlers, Settings::Default.config("lab")?)?;
    produce(&setup.jobs, &log, jobs).await?;
    let waited = log.clock.monotonic();
    while !log.have_started() {
        ensure!(
            log.clock.monotonic() - waited < LIMIT,
            "a job has not started"
        );
        tokio::time::sleep(POLL).await;
    }
    working.stop().await?;
    let (waits, whole) = (
        log.waits(|moments| &moments.enqueued),
        log.waits(|moments| &moments.called),
    );
    let p50 = waits.ms(0.5);
    bench.report.row(
        &format!("{}, start at {PER_SECOND} jobs/s, p50", database.title()),
        format!("{p50:.2} ms"),
        format!(
            "p99 {:.2} ms; including the enqueue p50 {:.2} ms, p99 {:.2} ms",
            waits.ms(0.99),
            whole.ms(0.5),
            whole.ms(0.99)
        ),
        &format!("≤ {TARGET_MS:.0} ms"),
        Some(p50 <= TARGET_MS),
    );
    Ok(())
}

/// Enqueues single jobs at a constant rate, without waiting for the earlier ones.
async fn produce(jobs: &Jobs, log: &Arc<Log>, count: u64) -> anyhow::Result<()> {
    let mut pace = tokio::time::interval(Duration::from_secs(1) / PER_SECOND);
    let mut enqueues: JoinSet<Result<(), JobsError>> = JoinSet::new();
    for job in 0..count {
        pace.tick().await;
        let (jobs, log) = (jobs.clone(), Arc::clone(log));
        enqueues.spawn(async move {
            log.note(job, |moments| &moments.called);
            jobs.enqueue::<Nothing>(None, &job).await?;
            log.note(job, |moments| &moments.enqueued);
            Ok(())
        });
    }
    while let Some(enqueued) = enqueues.join_next().await {
        enqueued??;
    }
    Ok(())
}
