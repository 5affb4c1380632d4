//! The jobs under test. Each writes an effect in the transaction that completes it. Some are
//! poison.

use std::io::{self, Write as _};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_jobs::{
    Backoff, Context, Failure, Jitter, Job, JobId, Jobs, JobsError, Policy, Reason,
};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::{Store, StoreConfig, StoreError};
use stanchion_testkit::{hold, small_or_large};

use super::limits::FIRST_JOBS;

/// Behavior of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Plan {
    Succeeds,
    /// The first attempt fails after it has written its effect.
    FailsOnce,
    Panics,
    FailsPermanently,
    /// The process aborts.
    Aborts,
}

impl Plan {
    /// In a hundred jobs, one is poison and one fails once. One of forty poisonous jobs aborts its
    /// process.
    pub(super) fn of(number: u64) -> Self {
        match (number % 100, number / 100 % 40) {
            (49, _) => Self::FailsOnce,
            (99, 0) => Self::Aborts,
            (99, hundred) if hundred % 2 == 1 => Self::Panics,
            (99, _) => Self::FailsPermanently,
            _ => Self::Succeeds,
        }
    }

    /// Returns the reason that the dead letter must have; `None` if the job must complete.
    pub(super) fn reason(self) -> Option<Reason> {
        match self {
            Self::Succeeds | Self::FailsOnce => None,
            Self::Panics => Some(Reason::Panic),
            Self::FailsPermanently => Some(Reason::Permanent),
            Self::Aborts => Some(Reason::Poison),
        }
    }
}

/// A job with its number.
pub(super) struct Task;

impl Job for Task {
    const KIND: &'static str = "task";
    type Args = u64;

    fn queue() -> &'static str {
        "main"
    }

    fn policy() -> Policy {
        Policy {
            max_attempts: 4,
            max_lost_leases: 2,
            backoff: Backoff {
                base: Duration::from_millis(10),
                cap: Duration::from_millis(100),
                jitter: Jitter::Full,
            },
            ..Policy::default()
        }
    }
}

/// Effect of a job: a row in a queue without workers. It has no unique key, so that a second effect
/// would be visible.
pub(super) struct Mark;

/// Attempt that wrote an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Effect {
    pub(super) job: JobId,
    pub(super) attempt: u32,
}

impl Job for Mark {
    const KIND: &'static str = "mark";
    type Args = Effect;

    fn queue() -> &'static str {
        "marks"
    }
}

/// Opens a store with short timeouts.
pub(super) async fn open(url: &str, max_bytes: u64) -> Result<Store, StoreError> {
    let short = Duration::from_secs(1);
    let config = StoreConfig {
        acquire_timeout: short,
        statement_timeout: 2 * short,
        // A worker that is paused in a transaction keeps the row of its job locked for this time.
        idle_transaction_timeout: short,
        max_bytes,
        ..StoreConfig::new(url)
    };
    Store::connect(config).await
}

/// Runs the jobs under test.
#[derive(Clone, Debug)]
pub(super) struct TaskRunner {
    pub(super) store: Store,
    pub(super) jobs: Jobs,
}

impl TaskRunner {
    pub(super) fn new(store: Store) -> Self {
        let ids = Ids::new(Clock::system(), Entropy::system());
        let jobs = Jobs::new(stanchion_jobs::open(&store), ids);
        Self { store, jobs }
    }

    /// Runs a job. Half of them lock the job first; the others rely on the check at the completion.
    pub(super) async fn run(&self, number: u64, context: &Context) -> Result<(), Failure> {
        // The workers must have jobs for as long as the faults last, and slow jobs need less CPU
        // time for that. The first jobs are always fast, so that they would exceed their rate.
        if small_or_large(number >= FIRST_JOBS, false) {
            hold("a job is slow", Duration::from_millis(150)).await;
        }
        let plan = Plan::of(number);
        let mut tx = self.store.begin().await.map_err(failure)?;
        if number.is_multiple_of(2) {
            context.hold(&mut tx).await.map_err(failure)?;
        }
        let effect = Effect {
            job: context.job_id(),
            attempt: context.attempt(),
        };
        let written = self.jobs.enqueue::<Mark>(Some(&mut tx), &effect).await;
        written.map_err(failure)?;
        match plan {
            Plan::Succeeds | Plan::FailsOnce => {}
            Plan::Panics => panic!("poison"),
            Plan::FailsPermanently => return Err(Failure::permanent("poison")),
            Plan::Aborts => std::process::abort(),
        }
        context.complete(&mut tx).await.map_err(failure)?;
        if plan == Plan::FailsOnce && context.attempt() == 1 {
            tx.rollback().await.map_err(failure)?;
            return Err(Failure::from(io::Error::other("it fails once")));
        }
        tx.commit().await.map_err(failure)
    }
}

/// Prints an error. An error of the database does not count as a failure of the job.
fn failure(error: impl Into<JobsError>) -> Failure {
    let error = error.into();
    let _closed_output = writeln!(io::stdout(), "error: {error}");
    match error {
        JobsError::Store(_) => Failure::Snooze(Duration::from_millis(50)),
        error => Failure::from(error),
    }
}
