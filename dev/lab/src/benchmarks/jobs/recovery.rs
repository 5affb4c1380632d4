//! Time until the jobs of a killed worker run again.

use std::time::Duration;

use anyhow::ensure;
use stanchion_jobs::backend::Filter;
use stanchion_jobs::{JobRow, Jobs, JobsError, MAX_PAGE, State};
use stanchion_kernel::Clock;
use stanchion_testkit::{Process, Running};

use super::Bench;
use super::setup::{Settings, Setup, fill};
use super::worker::ShortJob;
use crate::database::Database;

/// More jobs than two workers complete before one of them is killed.
const JOBS: u64 = 30_000;
const KILLED: &str = "lab-killed";
const LEFT: &str = "lab-left";
const POLL: Duration = Duration::from_millis(20);
const LIMIT: Duration = Duration::from_mins(2);
/// Time in which the last statements of a paused worker end.
const SETTLING: Duration = Duration::from_millis(200);

/// Polls a condition until a deadline.
struct Watch {
    clock: Clock,
    began: Duration,
}

impl Watch {
    fn begin() -> Self {
        let clock = Clock::system();
        let began = clock.monotonic();
        Self { clock, began }
    }

    fn seconds(&self) -> f64 {
        (self.clock.monotonic() - self.began).as_secs_f64()
    }

    async fn poll(&self) -> anyhow::Result<()> {
        let is_late = self.clock.monotonic() - self.began > LIMIT;
        ensure!(!is_late, "the jobs of the killed worker do not continue");
        tokio::time::sleep(POLL).await;
        Ok(())
    }
}

async fn held_by(jobs: &Jobs, worker: &str) -> Result<Vec<JobRow>, JobsError> {
    let running = Filter {
        state: Some(State::Running),
        ..Filter::default()
    };
    let running = jobs
        .job_store()
        .jobs(running, None, MAX_PAGE)
        .await?
        .jobs
        .into_iter();
    let its = running.filter(|job| job.worker.as_deref() == Some(worker));
    Ok(its.collect())
}

/// Pauses a worker while both workers hold jobs. Returns its jobs.
async fn pause_with_jobs(jobs: &Jobs, worker: &Running) -> anyhow::Result<Vec<JobRow>> {
    let watch = Watch::begin();
    loop {
        if !held_by(jobs, LEFT).await?.is_empty() {
            worker.pause().await;
            tokio::time::sleep(SETTLING).await;
            let held = held_by(jobs, KILLED).await?;
            if !held.is_empty() {
                return Ok(held);
            }
            worker.resume();
        }
        watch.poll().await?;
    }
}

pub(super) async fn measure(bench: &mut Bench, database: Database) -> anyhow::Result<()> {
    if !bench.runs_on(database, "recovery") {
        return Ok(());
    }
    let setup = Setup::open(bench, database).await?;
    fill::<ShortJob>(&setup.jobs, JOBS).await?;
    let start = |name| -> anyhow::Result<_> {
        let words = ["jobs-worker", "--url", &setup.url, "--name", name];
        Ok(Process::new(std::env::current_exe()?).args(words).start())
    };
    let (killed, left) = (start(KILLED)?, start(LEFT)?);
    let held = pause_with_jobs(&setup.jobs, &killed).await?;
    killed.kill9();
    let watch = Watch::begin();
    while !held_by(&setup.jobs, KILLED).await?.is_empty() {
        watch.poll().await?;
    }
    let requeued = watch.seconds();
    for job in &held {
        while !setup.jobs.get(job.id).await?.state.is_final() {
            watch.poll().await?;
        }
    }
    let ended = watch.seconds();
    left.terminate();
    report(bench, database, held.len(), (requeued, ended))
}

fn report(
    bench: &mut Bench,
    database: Database,
    held: usize,
    (requeued, ended): (f64, f64),
) -> anyhow::Result<()> {
    let config = Settings::Default.config(LEFT)?;
    let bound = (config.lease + config.scan).as_secs_f64();
    let what = format!("{}, a worker is killed", database.title());
    bench.report.row(
        &format!("{what}: until its {held} jobs return to the queue"),
        format!("{requeued:.1} s"),
        format!("lease {:?}, scan {:?}", config.lease, config.scan),
        &format!("≤ {bound:.0} s"),
        Some(requeued <= bound),
    );
    bench.report.note(
        &format!("{what}: until all of them have ended"),
        format!("{ended:.1} s"),
        "they ran as suspects".to_owned(),
    );
    Ok(())
}
