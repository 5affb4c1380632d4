//! Worker processes that run at the same time, and their combined results.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use hdrhistogram::Histogram;
use stanchion_kernel::Clock;
use stanchion_limiter::conformance::{Admission, History};
use stanchion_testkit::{Process, Running};
use tempfile::TempDir;

use super::plan::{Counted, Entry, Outcome, Plan};
use super::worker;

/// Time for starting one worker before all begin.
const START: Duration = Duration::from_millis(100);
const LEAST_START: Duration = Duration::from_millis(1_200);
/// Additional time for a worker to end.
const GRACE: Duration = Duration::from_secs(30);

/// Running workers.
pub(super) struct Fleet {
    plan: Plan,
    workers: Vec<Worker>,
    _directory: TempDir,
}

struct Worker {
    running: Running,
    log: PathBuf,
}

/// Results of all workers.
pub(super) struct FleetResult {
    pub counted: Counted,
    /// Latencies of the calls in nanoseconds.
    pub took: Histogram<u64>,
    /// Log entries in the order of the responses.
    pub entries: Vec<Entry>,
    /// Admissions before the end. Later responses do not count.
    pub in_time: u64,
    /// Largest number of tokens beyond the limit in any time window.
    pub excess: u64,
}

impl Fleet {
    /// Starts a worker for each plan. All begin at the same time, shortly later.
    pub(super) fn start(plans: Vec<Plan>) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let lead = LEAST_START + START * u32::try_from(plans.len())?;
        let begins = Clock::system().boot() + lead;
        let mut workers = Vec::new();
        let mut last = None;
        for (n, mut plan) in plans.into_iter().enumerate() {
            plan.begins = begins;
            plan.index = u16::try_from(n)?;
            plan.log = directory.path().join(format!("{n}.log"));
            let words = ["limiter-worker", "--plan", &serde_json::to_string(&plan)?];
            let running = Process::new(std::env::current_exe()?).args(words).start();
            workers.push(Worker {
                running,
                log: plan.log.clone(),
            });
            last = Some(plan);
        }
        Ok(Self {
            plan: last.context("there is no plan")?,
            workers,
            _directory: directory,
        })
    }

    /// Start of all workers on the boot clock.
    pub(super) fn begins(&self) -> Duration {
        self.plan.begins
    }

    /// Waits for all workers.
    pub(super) async fn done(self) -> anyhow::Result<FleetResult> {
        let remaining = self.plan.ends().saturating_sub(Clock::system().boot());
        let mut done = FleetResult {
            counted: Counted::default(),
            took: worker::histogram()?,
            entries: Vec::new(),
            in_time: 0,
            excess: 0,
        };
        for worker in &self.workers {
            let status = worker.running.wait(remaining + GRACE).await;
            ensure!(status.success(), "a worker: {}", worker.running.stderr());
            done.add(&worker.running.stdout())?;
            done.entries.extend(read(&worker.log)?);
        }
        done.entries.sort_by_key(|entry| entry.decided);
        done.find_excess(&self.plan)?;
        Ok(done)
    }
}

/// Reads the log of a worker.
fn read(log: &Path) -> anyhow::Result<Vec<Entry>> {
    let text = std::fs::read_to_string(log)?;
    Ok(text
        .split_inclusive('\n')
        .filter_map(Entry::parse)
        .collect())
}

impl FleetResult {
    fn add(&mut self, stdout: &str) -> anyhow::Result<()> {
        let counted: Counted = serde_json::from_str(stdout)?;
        self.counted.add(&counted);
        for (value, count) in counted.took {
            self.took.record_n(value, count)?;
        }
        Ok(())
    }

    fn find_excess(&mut self, plan: &Plan) -> anyhow::Result<()> {
        let history = History::default();
        for entry in self
            .entries
            .iter()
            .filter(|entry| entry.outcome == Outcome::Admitted)
        {
            self.in_time += u64::from(entry.decided <= plan.ends());
            history.add(Admission {
                sent: entry.sent,
                decided: entry.decided,
                cost: 1,
            });
        }
        self.excess = history.excess(&plan.limit()?).tokens;
        Ok(())
    }

    /// Returns a quantile of the durations in microseconds.
    pub(super) fn micros(&self, quantile: f64) -> f64 {
        crate::load::number(self.took.value_at_quantile(quantile)) / 1e3
    }
}
