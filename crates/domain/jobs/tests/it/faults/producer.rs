//! Enqueues jobs and remembers which ones were acknowledged.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_jobs::{JobId, JobRow, JobsError};
use stanchion_store::StoreError;
use stanchion_testkit::small_or_large;

use super::check::Expected;
use super::limits::{limited, starts};
use super::observer::Observer;
use super::task::{Plan, Task, TaskRunner, open};

/// Number of jobs in one call.
const BATCH: u64 = 200;

pub(super) struct Producer {
    tasks: TaskRunner,
    expected: Mutex<BTreeMap<JobId, Expected>>,
    /// Acknowledged jobs with those that they wait for.
    dependencies: Mutex<Vec<(JobId, Vec<JobId>)>>,
    may_end: AtomicBool,
}

impl Producer {
    pub(super) async fn open(url: &str, max_bytes: u64) -> Arc<Self> {
        let store = open(url, max_bytes).await.expect("a database");
        Arc::new(Self {
            tasks: TaskRunner::new(store),
            expected: Mutex::default(),
            dependencies: Mutex::default(),
            may_end: AtomicBool::new(false),
        })
    }

    /// Lets the producer end once it has enqueued its minimum.
    pub(super) fn finish(&self) {
        self.may_end.store(true, Ordering::SeqCst);
    }

    pub(super) fn expected(&self) -> BTreeMap<JobId, Expected> {
        self.expected.lock().unwrap().clone()
    }

    /// Checks that no job has started before the end of one that it waited for.
    pub(super) fn check_dependencies(&self, jobs: &[JobRow]) {
        let jobs: BTreeMap<JobId, &JobRow> = jobs.iter().map(|job| (job.id, job)).collect();
        let dependencies = self.dependencies.lock().unwrap();
        assert!(!dependencies.is_empty(), "no job waited for another");
        for (id, after) in dependencies.iter() {
            let first_start = starts(jobs[id]).min();
            for awaited in after {
                assert!(jobs[awaited].finished_at <= first_start, "{id}, {awaited}");
            }
        }
    }

    /// Returns some of the latest jobs that will complete, many of them during the next enqueue.
    fn recent(&self) -> Vec<JobId> {
        let expected = self.expected.lock().unwrap();
        let latest = expected.iter().rev().step_by(9);
        let completing = latest.filter(|(_, job)| job.acknowledged && job.plan.reason().is_none());
        completing.map(|(id, _)| *id).take(20).collect()
    }

    /// Enqueues at least `minimum` jobs, and continues until [`Producer::finish`] is called.
    pub(super) async fn produce(self: Arc<Self>, observer: Observer, minimum: u64) {
        // The producer pauses while this many jobs are waiting.
        let max_backlog: u32 = small_or_large(100, 1_000);
        let mut next = 0;
        let mut acknowledged = 0;
        let mut pace = tokio::time::interval(Duration::from_millis(50));
        while acknowledged < minimum || !self.may_end.load(Ordering::SeqCst) {
            pace.tick().await;
            // A crash takes several leases to clear up. On a fast machine the next one would come
            // first, and no fault could be injected.
            let aborts = (next..next + BATCH).any(|number| Plan::of(number) == Plan::Aborts);
            if aborts && next > 0 && !observer.is_stable().await {
                next += BATCH;
            }
            let backlog = observer.backlog(max_backlog).await;
            if matches!(backlog, Ok(backlog) if backlog < max_backlog.into()) {
                acknowledged += self.enqueue(next..next + BATCH).await;
                next += BATCH;
            }
        }
    }

    /// Enqueues jobs and returns how many were acknowledged. After an unknown commit they may
    /// exist.
    async fn enqueue(&self, numbers: Range<u64>) -> u64 {
        let jobs = numbers.clone().map(|number| {
            let job = self.tasks.jobs.job::<Task>(&number);
            limited(job.expect("a valid job"), number)
        });
        let mut jobs: Vec<_> = jobs.collect();
        let recent = self.recent();
        for job in jobs.iter_mut().step_by(50) {
            job.after.clone_from(&recent);
        }
        let ids: Vec<JobId> = jobs.iter().map(|job| job.id).collect();
        let acknowledged = match self.tasks.jobs.enqueue_all(None, jobs).await {
            Ok(_) => true,
            Err(JobsError::Store(StoreError::CommitUnknown(_))) => false,
            Err(_) => return 0,
        };
        if acknowledged && !recent.is_empty() {
            let dependents = ids.iter().step_by(50).map(|id| (*id, recent.clone()));
            self.dependencies.lock().unwrap().extend(dependents);
        }
        let mut expected = self.expected.lock().unwrap();
        for (id, number) in ids.into_iter().zip(numbers) {
            let plan = Plan::of(number);
            expected.insert(id, Expected { plan, acknowledged });
        }
        if acknowledged { BATCH } else { 0 }
    }
}
