//! The interface to stored jobs, [`JobStore`], and its implementation for each database.

mod bucket;
mod dependencies;
mod depth;
mod ending;
mod jitter;
mod job_store;
mod page;
#[cfg(test)]
mod plans;
mod postgres;
mod queue;
mod requeue;
mod row;
mod sqlite;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Entropy;
use stanchion_store::{Backend, Migrations, Store, StoreConfig, StoreError, migrations};

use crate::model::{NewJob, QueueName, RunAt};
pub use crate::rescue::RescueRules;
pub(crate) use dependencies::dependents_hint;
pub use ending::is_rejection;
pub use job_store::{
    CANCELLED_TOPIC, COMPLETED_TOPIC, Cancelled, Changed, Filter, JobStore, KeyedResponses,
    MAX_RATES, MAX_SCHEDULES, MAX_SCHEDULES_PER_PRODUCER, Page, Range, Requeue, RescueScope,
    Rescued, Retention, RunningAttempt, Sample, Scan, ScheduleRow, SkipReason, Standing, Summary,
    TOPIC, Throughput,
};
pub use queue::{
    Batch, Claim, CompletionReport, Heartbeat, Holder, LeaseStatus, QueueDepth, Quota, Throttled,
    Verdict,
};
pub use sqlite::cancel_offline;

/// Tables of this crate. They require those of `stanchion-store`.
pub const MIGRATIONS: Migrations = migrations! {
    component: "jobs",
    steps: [
        "0001_init",
        "0002_concurrency",
        "0003_lines",
        "0004_places",
        "0005_blocked",
        "0006_rates",
        "0007_lost_keys",
        "0008_free_slots",
        "0009_blocked_state",
        "0010_dependencies",
    ],
};

/// Opens the jobs in the database of `store`. The schema of [`MIGRATIONS`] must exist.
#[must_use]
pub fn open(store: &Store) -> Arc<dyn JobStore> {
    match store.backend() {
        Backend::Sqlite(sqlite) => Arc::new(sqlite::SqliteJobs::new(store.clone(), sqlite.clone())),
        Backend::Postgres(postgres) => {
            Arc::new(postgres::PostgresJobs::new(store.clone(), postgres.clone()))
        }
    }
}

/// Shortest statement timeout of a reopened job store.
const SHORTEST_CALL_TIMEOUT: Duration = Duration::from_millis(100);
/// Shortest time for opening its connections. That takes several round trips, and an attempt that
/// times out starts from the beginning.
const SHORTEST_CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Implements [`JobStore::reopen`] for both databases.
async fn reopen(store: &Store, call_timeout: Duration) -> Result<Arc<dyn JobStore>, StoreError> {
    // SQLite has its own threads, and a second writer would only wait for the lock of the first.
    let Backend::Postgres(_) = store.backend() else {
        return Ok(open(store));
    };
    let call_timeout = call_timeout.max(SHORTEST_CALL_TIMEOUT);
    let config = StoreConfig {
        // One connection each for renewals, for rescues and for the listener of the store.
        max_connections: 3,
        acquire_timeout: call_timeout.max(SHORTEST_CONNECT_TIMEOUT),
        statement_timeout: call_timeout,
        ..store.config().clone()
    };
    let own = Store::open(config, store.clock().clone(), Entropy::system()).await?;
    Ok(open(&own))
}

/// Returns the names of queues, for a hint.
fn names<'a>(queues: impl IntoIterator<Item = &'a QueueName>) -> BTreeSet<String> {
    queues.into_iter().map(QueueName::to_string).collect()
}

/// Returns the names for a hint about new jobs.
fn queues_of(jobs: &[NewJob]) -> BTreeSet<String> {
    let name = |job: &NewJob| {
        if job.after.is_empty() {
            job.queue.to_string()
        } else {
            dependencies::HINT.to_owned()
        }
    };
    jobs.iter().map(name).collect()
}

/// Returns a function that wakes the workers of these new jobs after their commit, if one is due.
fn hint_later<'a>(store: &'a Store, jobs: &[NewJob]) -> impl FnOnce() + use<'a> {
    let is_due = |job: &NewJob| job.run_at == RunAt::Now || !job.after.is_empty();
    let queues = jobs.iter().any(is_due).then(|| queues_of(jobs));
    move || {
        if let Some(queues) = queues {
            store.hint_workers(queues);
        }
    }
}

/// Converts a duration to the microseconds that both databases store.
fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
