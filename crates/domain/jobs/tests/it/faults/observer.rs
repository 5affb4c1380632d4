//! Reads the queue over a connection that no fault affects.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::backend::{Filter, JobStore, QueueDepth};
use stanchion_jobs::{Job as _, JobId, JobRow, JobsError, MAX_PAGE, QueueName, State};
use stanchion_kernel::Timestamp;
use stanchion_store::Store;
use stanchion_testkit::eventually;

use super::check::{Expected, History, Summary};
use super::limits::{paced_queue, rate};
use super::process::LEASE;
use super::task::{Mark, Task, open};
use crate::databases::MIGRATIONS;

#[derive(Clone, Debug)]
pub(super) struct Observer {
    job_store: Arc<dyn JobStore>,
}

impl Observer {
    /// Opens a database and creates its tables.
    pub(super) async fn open(url: &str, max_bytes: u64) -> Self {
        let store = open(url, max_bytes).await.expect("a database");
        store.migrate(&MIGRATIONS).await.expect("tables");
        let observer = Self::new(&store);
        let put = observer.job_store.put_rate(paced_queue(), rate());
        assert!(put.await.expect("a rate"));
        observer
    }

    pub(super) fn new(store: &Store) -> Self {
        let job_store = stanchion_jobs::open(store);
        Self { job_store }
    }

    /// Returns the number of waiting jobs, counted up to `count_to`.
    pub(super) async fn backlog(&self, count_to: u32) -> Result<u64, JobsError> {
        let depths = self.job_store.depth(count_to).await?;
        let main = depths.iter().filter(|one| one.queue == main());
        Ok(main.map(|one| one.backlog).sum())
    }

    /// Returns the jobs that workers hold.
    pub(super) async fn running(&self) -> Result<Vec<JobRow>, JobsError> {
        let running = Filter {
            state: Some(State::Running),
            ..Filter::default()
        };
        Ok(self.job_store.jobs(running, None, MAX_PAGE).await?.jobs)
    }

    pub(super) async fn job(&self, id: JobId) -> Result<JobRow, JobsError> {
        self.job_store.job(id).await?.ok_or(JobsError::NoJob(id))
    }

    /// Returns the time of the last completion.
    pub(super) async fn last_completion(&self) -> Result<Option<Timestamp>, JobsError> {
        let recent = self.job_store.recent(1).await?;
        Ok(recent.first().map(|one| one.finished_at))
    }

    /// Whether jobs are running, no input is suspected and no lease is about to expire. If a worker
    /// is killed now, none of its jobs runs alone, so that its death is not mistaken for a crash on
    /// an input.
    pub(super) async fn is_stable(&self) -> bool {
        let is_stable = async || -> Result<bool, JobsError> {
            let running = self.running().await?;
            let soon = self.job_store.now().await?.saturating_add(LEASE / 4);
            let is_safe = |job: &JobRow| !job.alone && job.leased_until > Some(soon);
            let all_safe = !running.is_empty() && running.iter().all(is_safe);
            let has_suspected = self
                .job_store
                .has_suspected(vec![main(), paced_queue()], Duration::ZERO);
            Ok(all_safe && !has_suspected.await?)
        };
        is_stable().await.unwrap_or(false)
    }

    /// Whether all of these attempts have ended.
    pub(super) async fn have_ended(&self, attempts: &[JobRow]) -> bool {
        let Ok(running) = self.running().await else {
            return false;
        };
        let is_running = |one: &JobRow| {
            let mut running = running.iter();
            running.any(|job| (job.id, job.attempt) == (one.id, one.attempt))
        };
        !attempts.iter().any(is_running)
    }

    /// Waits until all jobs have ended.
    pub(super) async fn all_ended(&self, limit: Duration) {
        let is_done =
            |one: &QueueDepth| one.queue.as_str() == Mark::queue() || one.unfinished() == 0;
        let is_empty = || async {
            let depths = self.job_store.depth(1).await;
            depths.is_ok_and(|depths| depths.iter().all(is_done))
        };
        eventually("all jobs have ended", limit, is_empty).await;
    }

    /// Returns all jobs, including those that are effects.
    pub(super) async fn all_jobs(&self) -> Vec<JobRow> {
        let mut jobs = Vec::new();
        let mut before = None;
        loop {
            let page = self.job_store.jobs(Filter::default(), before, MAX_PAGE);
            let page = page.await.expect("the database is available");
            jobs.extend(page.jobs);
            before = page.next;
            if before.is_none() {
                return jobs;
            }
        }
    }
}

/// Separates the jobs under test from their effects.
pub(super) fn history(rows: &[JobRow], expected: BTreeMap<JobId, Expected>) -> History {
    let mut jobs = Vec::new();
    let mut effects = Vec::new();
    for job in rows {
        match job.kind.as_str() {
            Task::KIND => jobs.push(Summary::of(job)),
            Mark::KIND => effects.push(job.args.read().expect("an effect")),
            other => panic!("a job of kind {other}"),
        }
    }
    History {
        expected,
        jobs,
        effects,
    }
}

fn main() -> QueueName {
    QueueName::new(Task::queue()).expect("a name")
}
