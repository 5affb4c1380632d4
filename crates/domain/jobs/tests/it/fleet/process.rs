//! Processes of a fleet, and their log files.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::backend::JobStore;
use stanchion_jobs::fleet::{Fleet, FleetConfig, Restarts, Started, Starter, end_with_parent};
use stanchion_jobs::{Context, Failure, Job, Maintenance, Weight, Worker, WorkerConfig};
use stanchion_kernel::Clock;
use stanchion_testkit::{Process, hold};
use tokio::process::Command;

use crate::databases::open;
use crate::processes::{self, stop_on_sigterm, variable};
use crate::worker::bench::{handlers, queue, runner};

const URL: &str = "STANCHION_TEST_FLEET_URL";
const DIRECTORY: &str = "STANCHION_TEST_FLEET_DIRECTORY";
const INDEX: &str = "STANCHION_TEST_FLEET_INDEX";
const PARENT: &str = "STANCHION_TEST_FLEET_PARENT";
/// Number of jobs that a worker runs at the same time.
pub(super) const SLOTS: u32 = 2;

/// A job that takes this many milliseconds. With 0, its first attempt never ends.
pub(super) struct Sleep;

impl Job for Sleep {
    const KIND: &'static str = "sleep";
    type Args = u64;

    fn queue() -> &'static str {
        "main"
    }

    fn weight() -> Weight {
        Weight {
            cpu_millis: 0,
            memory_bytes: 0,
        }
    }
}

/// Settings with short times.
pub(super) fn config(rules: Rules) -> FleetConfig {
    FleetConfig {
        rules,
        interval: Duration::from_millis(200),
        stop_timeout: Duration::from_secs(30),
        restarts: Restarts {
            first_pause: Duration::from_millis(100),
            ..Restarts::default()
        },
        ..FleetConfig::new(vec![queue("main")])
    }
}

/// Creates a fleet whose workers write log files to the directory `logs`.
pub(super) fn fleet(job_store: &Arc<dyn JobStore>, rules: Rules, url: &str, logs: &Path) -> Fleet {
    let job_store = Arc::clone(job_store);
    let starter = starter(url, logs);
    Fleet::new(job_store, config(rules), Clock::system(), starter)
}

fn starter(url: &str, directory: &Path) -> impl Starter {
    let url = url.to_owned();
    let directory = directory.to_owned();
    move |index: u32| {
        let output = File::create(directory.join(format!("output-{index}")))?;
        let child = Command::new(std::env::current_exe()?)
            .args(processes::arguments("fleet::process::a_worker_process"))
            .env(URL, &url)
            .env(DIRECTORY, &directory)
            .env(INDEX, index.to_string())
            .env(PARENT, std::process::id().to_string())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()?;
        let worker = name(index);
        Ok(Started { child, worker })
    }
}

fn name(index: u32) -> Worker {
    Worker::new(&format!("worker-{index}")).unwrap()
}

/// Returns a process that runs a fleet of two workers.
pub(super) fn supervisor(url: &str, directory: &Path) -> Process {
    processes::process("fleet::process::a_supervisor_process")
        .env(URL, url)
        .env(DIRECTORY, directory)
}

/// Entries of all log files: process ids, and for each job how often it started and ended.
#[derive(Debug, Default)]
pub(super) struct Logs {
    pub(super) pids: Vec<i32>,
    pub(super) jobs: BTreeMap<String, (usize, usize)>,
}

impl Logs {
    pub(super) fn read(directory: &Path) -> Self {
        let mut logs = Self::default();
        for entry in fs::read_dir(directory).unwrap() {
            let entry = entry.unwrap();
            let name = entry.file_name().into_string().unwrap();
            let Ok(pid) = name.parse() else { continue };
            logs.pids.push(pid);
            for line in fs::read_to_string(entry.path()).unwrap().lines() {
                match line.split_once(' ') {
                    Some(("starts", job)) => logs.jobs.entry(job.to_owned()).or_default().0 += 1,
                    Some(("ends", job)) => logs.jobs.entry(job.to_owned()).or_default().1 += 1,
                    _ => {}
                }
            }
        }
        logs
    }
}

fn write(log: &Path, line: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(log)?;
    file.write_all(format!("{line}\n").as_bytes())
}

async fn run_job(log: &Path, millis: u64, context: Context) -> Result<(), Failure> {
    write(log, &format!("starts {}", context.job_id()))?;
    match millis {
        0 if context.attempt() == 1 => std::future::pending().await,
        millis => hold("a job runs", Duration::from_millis(millis)).await,
    }
    Ok(write(log, &format!("ends {}", context.job_id()))?)
}

#[tokio::test]
async fn a_worker_process() {
    let (Some(url), Some(directory)) = (variable(URL), variable(DIRECTORY)) else {
        return;
    };
    let stop = stop_on_sigterm();
    end_with_parent(variable(PARENT).unwrap().parse().unwrap()).unwrap();
    let log = Path::new(&directory).join(std::process::id().to_string());
    write(&log, "alive").unwrap();
    let store = open(&url).await;
    store.ready().await.unwrap();
    let often = Duration::from_millis(100);
    let name = name(variable(INDEX).unwrap().parse().unwrap());
    let config = WorkerConfig {
        concurrency: SLOTS as usize,
        lease: Duration::from_secs(4),
        scan: often,
        poll: often,
        grace: Duration::from_secs(2),
        maintenance: Maintenance {
            suspected: often,
            ..Maintenance::default()
        },
        ..WorkerConfig::new(name, vec![queue("main")])
    };
    let run = move |millis: u64, context: Context| {
        let log = log.clone();
        async move { run_job(&log, millis, context).await }
    };
    let runner = runner(stanchion_jobs::open(&store), handlers::<Sleep>(run), config);
    runner.run(stop).await.unwrap();
}

#[tokio::test]
async fn a_supervisor_process() {
    let (Some(url), Some(directory)) = (variable(URL), variable(DIRECTORY)) else {
        return;
    };
    let stop = stop_on_sigterm();
    let store = open(&url).await;
    store.ready().await.unwrap();
    let rules = Rules {
        min: 2,
        max: 2,
        ..Rules::default()
    };
    let job_store = stanchion_jobs::open(&store);
    let fleet = fleet(&job_store, rules, &url, Path::new(&directory));
    fleet.run(stop).await.unwrap();
}
