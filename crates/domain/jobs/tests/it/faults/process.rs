//! Worker processes.

use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::{Context, Maintenance, QueueName, Worker as Name, WorkerConfig};
use stanchion_testkit::Process;

use super::limits::paced_queue;
use super::task::{Task, TaskRunner, open};
use crate::processes::{self, stop_on_sigterm, variable};
use crate::worker::bench::{handlers, runner};

const URL: &str = "STANCHION_TEST_JOBS_URL";
const NAME: &str = "STANCHION_TEST_JOBS_WORKER";
const MAX_BYTES: &str = "STANCHION_TEST_JOBS_MAX_BYTES";
/// Lease of the jobs.
pub(super) const LEASE: Duration = Duration::from_secs(2);
/// Number of jobs that a worker runs at once.
pub(super) const SLOTS: usize = 8;

/// Returns the process of a worker with this name.
pub(super) fn process(url: &str, name: &str, max_bytes: u64) -> Process {
    processes::process("faults::process::a_worker_process")
        .env(URL, url)
        .env(NAME, name)
        .env(MAX_BYTES, max_bytes.to_string())
}

fn config(name: &str) -> WorkerConfig {
    let often = Duration::from_millis(100);
    let name = Name::new(name).expect("a name");
    WorkerConfig {
        concurrency: SLOTS,
        lease: LEASE,
        scan: often,
        poll: often,
        maintenance: Maintenance {
            suspected: often,
            ..Maintenance::default()
        },
        ..WorkerConfig::new(
            name,
            vec![QueueName::new("main").expect("a name"), paced_queue()],
        )
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_worker_process() {
    let (Some(url), Some(name)) = (variable(URL), variable(NAME)) else {
        return;
    };
    let max_bytes = variable(MAX_BYTES).and_then(|bytes| bytes.parse().ok());
    let store = open(&url, max_bytes.expect("a number")).await;
    let store = store.expect("a database");
    store.ready().await.expect("a schema");
    let tasks = TaskRunner::new(store);
    let job_store = Arc::clone(tasks.jobs.job_store());
    let run = move |number: u64, context: Context| {
        let tasks = tasks.clone();
        async move { tasks.run(number, &context).await }
    };
    let runner = runner(job_store, handlers::<Task>(run), config(&name));
    let worked = runner.run(stop_on_sigterm()).await;
    worked.expect("the leases are renewed");
}
