//! A fleet of real processes.

mod process;

use stanchion_testkit::{Running as Supervisor, SqliteFile, eventually};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use metrics_exporter_prometheus::PrometheusBuilder;
use rustix::process::{Pid, Signal, kill_process};
use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::fleet::{Fleet, FleetConfig, Started, Workers};
use stanchion_jobs::{JobId, State, Worker};
use stanchion_kernel::Clock;
use tempfile::TempDir;
use tokio::process::Command;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::databases;
use crate::worker::bench::{LONG, all_become, becomes, enqueue_all, row};
use process::{Logs, SLOTS, Sleep, config, fleet, supervisor};

/// Whether a process is alive. A zombie is not.
fn is_alive(pid: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let state = stat.rsplit_once(") ").map(|(_, fields)| &fields[..1]);
    state.is_some_and(|state| state != "Z")
}

async fn enqueue(subject: &Subject, count: usize, millis: u64) -> Vec<JobId> {
    enqueue_all::<Sleep>(subject, std::iter::repeat_n(millis, count)).await
}

struct Running {
    workers: watch::Receiver<Workers>,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

fn start(fleet: Fleet) -> Running {
    let workers = fleet.workers();
    let stop = CancellationToken::new();
    let stopped = stop.clone();
    let task = tokio::spawn(async move { fleet.run(stopped).await.unwrap() });
    Running {
        workers,
        stop,
        task,
    }
}

impl Running {
    /// Waits until the number of workers fulfils a condition.
    async fn reaches(&self, what: &str, is_reached: impl Fn(Workers) -> bool) {
        let is_so = || async { is_reached(*self.workers.borrow()) };
        eventually(what, LONG, is_so).await;
    }

    async fn stop(self) {
        self.stop.cancel();
        self.task.await.unwrap();
        assert_eq!(*self.workers.borrow(), Workers::default());
    }
}

/// Additional time for a machine that is busy with other work.
const SLACK: Duration = Duration::from_secs(20);

async fn processes_follow_a_load_step(subject: Subject, url: &str) {
    let directory = TempDir::new().unwrap();
    let rules = Rules {
        max: 4,
        slots: SLOTS,
        drain: Duration::from_secs(5),
        smoothing: Duration::from_secs(1),
        scale_down_after: Duration::from_secs(2),
        assumed_service: Duration::from_millis(200),
        ..Rules::default()
    };
    let fleet = start(fleet(&subject.backend, rules, url, directory.path()));
    fleet
        .reaches("one worker runs", |now| now.running == 1)
        .await;
    let is_logged = || async { Logs::read(directory.path()).pids.len() == 1 };
    eventually("the worker has started", LONG, is_logged).await;
    let clock = Clock::system();
    let began = clock.monotonic();
    // Five seconds of work for six slots.
    let ids = enqueue(&subject, 150, 200).await;
    fleet
        .reaches("more workers run", |now| now.running >= 3)
        .await;
    all_become(&subject, &ids, State::Completed).await;
    let took = clock.monotonic() - began;
    assert!(took < rules.drain + SLACK, "drained within {took:?}");
    let one = Workers {
        wanted: 1,
        running: 1,
        draining: 0,
    };
    fleet.reaches("one worker is left", |now| now == one).await;
    fleet.stop().await;
    let logs = Logs::read(directory.path());
    assert!((3..=4).contains(&logs.pids.len()), "{:?}", logs.pids);
    assert_eq!(logs.jobs.len(), ids.len());
    for (job, times) in &logs.jobs {
        assert_eq!(*times, (1, 1), "{job} was interrupted");
    }
    for id in ids {
        let job = row(&subject, id).await;
        assert_eq!((job.failures, job.lost_leases), (0, 0), "{job:?}");
    }
    assert!(!logs.pids.into_iter().any(is_alive));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn processes_follow_a_load_step_on_postgres() {
    let (subject, database) = databases::postgres().await;
    processes_follow_a_load_step(subject, database.url()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn processes_follow_a_load_step_on_sqlite() {
    let (subject, database) = databases::sqlite().await;
    processes_follow_a_load_step(subject, &database.url()).await;
}

/// Rules for one worker or none, with short times.
fn from_zero() -> Rules {
    Rules {
        min: 0,
        max: 1,
        smoothing: Duration::from_millis(500),
        scale_down_after: Duration::from_millis(200),
        ..Rules::default()
    }
}

async fn a_fleet_grows_from_zero_and_returns_to_it(subject: Subject, url: &str) {
    let directory = TempDir::new().unwrap();
    let fleet = start(fleet(&subject.backend, from_zero(), url, directory.path()));
    // The first measurement has no arrivals, so only the second job is sure to raise their average.
    for _ in 0..2 {
        let ids = enqueue(&subject, 1, 1).await;
        all_become(&subject, &ids, State::Completed).await;
        fleet
            .reaches("no worker is left", |now| now == Workers::default())
            .await;
    }
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_fleet_grows_from_zero_and_returns_to_it_on_postgres() {
    let (subject, database) = databases::postgres().await;
    a_fleet_grows_from_zero_and_returns_to_it(subject, database.url()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fleet_grows_from_zero_and_returns_to_it_on_sqlite() {
    let (subject, database) = databases::sqlite().await;
    a_fleet_grows_from_zero_and_returns_to_it(subject, &database.url()).await;
}

async fn a_worker_starts_although_every_sweep_fails(subject: Subject, url: &str) {
    subject.backend.sweep(1).await.unwrap_err();
    let directory = TempDir::new().unwrap();
    let fleet = start(fleet(&subject.backend, from_zero(), url, directory.path()));
    let ids = enqueue(&subject, 1, 1).await;
    all_become(&subject, &ids, State::Completed).await;
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_worker_starts_although_every_sweep_fails_on_postgres() {
    let (subject, database) = databases::postgres().await;
    database.psql("DROP FUNCTION stanchion_jobs.sweep").await;
    a_worker_starts_although_every_sweep_fails(subject, database.url()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_worker_starts_although_every_sweep_fails_on_sqlite() {
    let (subject, database) = databases::sqlite().await;
    database.execute("DROP TABLE stanchion_jobs_admission_requests");
    a_worker_starts_although_every_sweep_fails(subject, &database.url()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_worker_is_replaced_and_its_jobs_finish() {
    let (subject, database) = databases::sqlite().await;
    let url = database.url();
    let directory = TempDir::new().unwrap();
    let rules = Rules {
        max: 1,
        ..Rules::default()
    };
    let fleet = start(fleet(&subject.backend, rules, &url, directory.path()));
    let ids = enqueue(&subject, 1, 0).await;
    let has_started = || async { !Logs::read(directory.path()).jobs.is_empty() };
    eventually("the job has started", LONG, has_started).await;
    let pid = Pid::from_raw(Logs::read(directory.path()).pids[0]).unwrap();
    kill_process(pid, Signal::KILL).unwrap();
    let done = becomes(&subject, ids[0], State::Completed).await;
    assert_eq!((done.attempt, done.lost_leases), (2, 1));
    let pids = Logs::read(directory.path()).pids;
    assert_eq!(pids.len(), 2, "{pids:?}");
    fleet.stop().await;
}

/// Starts a supervisor process with two workers, one of which runs a job of this duration. Returns
/// the ids of the workers.
async fn supervised(
    subject: &Subject,
    file: &SqliteFile,
    millis: u64,
) -> (Supervisor, JobId, Vec<i32>) {
    let path = file.path();
    let directory = path.parent().unwrap();
    let supervisor = supervisor(&file.url(), directory).start();
    let id = enqueue(subject, 1, millis).await[0];
    let are_running = || async {
        let logs = Logs::read(directory);
        logs.pids.len() == 2 && !logs.jobs.is_empty()
    };
    eventually("two workers run, one with a job", LONG, are_running).await;
    (supervisor, id, Logs::read(directory).pids)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn workers_stop_when_their_supervisor_is_killed() {
    let (subject, database) = databases::sqlite().await;
    let (supervisor, id, pids) = supervised(&subject, &database, 0).await;
    assert!(pids.iter().all(|pid| is_alive(*pid)));
    supervisor.sigkill();
    let have_ended = || async { !pids.iter().any(|pid| is_alive(*pid)) };
    eventually("both workers have ended", LONG, have_ended).await;
    // They stopped gracefully and returned the job.
    let job = becomes(&subject, id, State::Waiting).await;
    assert_eq!((job.failures, job.lost_leases), (0, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_supervisor_lets_its_workers_finish() {
    let (subject, database) = databases::sqlite().await;
    let (supervisor, id, pids) = supervised(&subject, &database, 1000).await;
    supervisor.terminate();
    assert!(supervisor.wait(LONG).await.success());
    assert!(!pids.into_iter().any(is_alive));
    let job = row(&subject, id).await;
    assert_eq!((job.state, job.attempt), (State::Completed, 1));
}

/// Runs a fleet of one shell script until `is_enough`, which gets the number of starts and the
/// directory. Returns the metrics.
async fn shell(
    script: &'static str,
    stop_timeout: Duration,
    is_enough: impl Fn(u32, &Path) -> bool,
) -> String {
    let recorder = PrometheusBuilder::new().build_recorder();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let (subject, _file) = databases::sqlite().await;
    let scratch = TempDir::new().unwrap();
    let directory = scratch.path().to_owned();
    let starts = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&starts);
    let starter = move |_index: u32| {
        count.fetch_add(1, Ordering::SeqCst);
        let mut shell = Command::new("sh");
        let child = shell.args(["-c", script]).current_dir(&directory).spawn()?;
        let worker = Worker::new("shell").expect("a name");
        Ok(Started { child, worker })
    };
    let config = FleetConfig {
        stop_timeout,
        ..config(Rules::default())
    };
    let fleet = Fleet::new(subject.backend, config, Clock::system(), starter);
    let fleet = start(fleet);
    let is_enough = || async { is_enough(starts.load(Ordering::SeqCst), scratch.path()) };
    eventually("the script has run", LONG, is_enough).await;
    fleet.stop().await;
    recorder.handle().render()
}

#[tokio::test]
async fn a_worker_that_does_not_stop_is_killed_and_counted() {
    let script = "trap '' TERM; touch ready; while :; do sleep 0.1; done";
    let is_ready = |_, directory: &Path| directory.join("ready").exists();
    let shown = shell(script, Duration::from_millis(500), is_ready).await;
    for line in [
        r#"stanchion_jobs_worker_deaths_total{outcome="killed"} 1"#,
        r#"stanchion_jobs_worker_deaths_total{outcome="died"} 0"#,
    ] {
        assert!(shown.contains(line), "{shown}");
    }
}

#[tokio::test]
async fn a_worker_that_dies_at_once_is_restarted_and_counted() {
    let shown = shell("exit 3", LONG, |starts, _| starts == 3).await;
    let deaths = shown.lines().find_map(|line| {
        line.strip_prefix(r#"stanchion_jobs_worker_deaths_total{outcome="died"} "#)
    });
    let deaths: u32 = deaths.expect("a counter").parse().expect("a number");
    assert!((2..=3).contains(&deaths), "{shown}");
    assert!(shown.contains(r#"stanchion_jobs_workers{state="wanted"} 0"#));
}
