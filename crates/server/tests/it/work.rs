//! `stanchion work`: a worker, and a supervisor of several workers.

use std::path::Path;

use stanchion_testkit::{Process, Running, assert_contains, assert_lacks, eventually, http_client};

use crate::process::{DEADLINE, assert_exit, stanchion, succeed, terminate};
use crate::site::Site;

/// Returns the command of a worker or a supervisor. With the short drain time, a supervisor
/// measures the load every 100 ms.
pub(crate) fn work(directory: &Path) -> Process {
    stanchion(directory)
        .args(["work", "--metrics-listen", "127.0.0.1:0"])
        .env("STANCHION_JOBS__DRAIN_SECONDS", "1")
}

/// Reads the metrics at the URL at the end of a line of output.
pub(crate) async fn metrics_at(line: &str) -> String {
    let url = line.split_whitespace().last().expect("a URL");
    let response = http_client().get(url).send().await.expect("a response");
    response.text().await.expect("a body")
}

/// Returns the process ids of all workers that a supervisor has started.
pub(crate) fn started(supervisor: &Running) -> Vec<u32> {
    let log = supervisor.stderr();
    let lines = log
        .lines()
        .filter(|line| line.contains("a worker was started"));
    let pid = |line: &str| {
        let (_, rest) = line.split_once("pid=")?;
        let mut numbers = rest.split(|c: char| !c.is_ascii_digit());
        numbers.find_map(|number| number.parse().ok())
    };
    lines.filter_map(pid).collect()
}

/// Returns whether a process is running. A zombie is not.
fn is_running(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let state = stat.rsplit_once(") ").map(|(_, fields)| &fields[..1]);
    state.is_some_and(|state| state != "Z")
}

async fn two_workers(directory: &Path) -> (Running, Vec<u32>) {
    let supervisor = work(directory).args(["--min", "2", "--max", "3"]).start();
    supervisor
        .wait_for_line("runs 2 to 3 workers", DEADLINE)
        .await;
    let count = || {
        supervisor
            .stdout()
            .matches("Stanchion worker work-")
            .count()
    };
    eventually("two workers run", DEADLINE, async || count() == 2).await;
    let pids = started(&supervisor);
    assert_eq!(pids.len(), 2, "{}", supervisor.stderr());
    (supervisor, pids)
}

#[tokio::test]
async fn a_worker_has_metrics_and_stops_gracefully() {
    let site = Site::on_sqlite().await;
    let worker = work(site.path()).start();
    let line = worker.wait_for_line("metrics    http", DEADLINE).await;
    eventually("the worker has metrics", DEADLINE, || async {
        let shown = metrics_at(&line).await;
        let shows = |name: &str| shown.lines().any(|line| line.starts_with(name));
        shows("stanchion_build_info") && shows("process_resident_memory_bytes")
    })
    .await;
    terminate(&worker).await;
    assert_contains(&worker.stderr(), "all jobs finished or were released");
}

#[tokio::test]
async fn a_supervisor_replaces_a_crashed_worker_and_stops_all_workers_at_its_end() {
    let site = Site::on_sqlite().await;
    let (supervisor, pids) = two_workers(site.path()).await;
    succeed(Process::new("kill").args(["-9", &pids[0].to_string()])).await;
    supervisor.wait_for_line("a worker died", DEADLINE).await;
    eventually("the worker is replaced", DEADLINE, || async {
        started(&supervisor).len() == 3
    })
    .await;
    let line = supervisor.wait_for_line("metrics    http", DEADLINE).await;
    let shown = metrics_at(&line).await;
    for expected in [
        r#"stanchion_jobs_workers{state="running"} 2"#,
        r#"stanchion_jobs_worker_deaths_total{outcome="died"} 1"#,
    ] {
        assert!(shown.contains(expected), "{expected}\n{shown}");
    }
    supervisor.interrupt();
    assert_eq!(supervisor.wait(DEADLINE).await.code(), Some(0));
    let pids = started(&supervisor);
    assert!(!pids.into_iter().any(is_running));
}

#[tokio::test]
async fn workers_end_when_their_supervisor_is_killed() {
    let site = Site::on_sqlite().await;
    let (supervisor, pids) = two_workers(site.path()).await;
    assert!(pids.iter().all(|pid| is_running(*pid)));
    supervisor.sigkill();
    eventually("both workers have ended", DEADLINE, || async {
        !pids.iter().any(|pid| is_running(*pid))
    })
    .await;
}

#[tokio::test]
async fn workers_read_the_configuration_of_their_supervisor() {
    let site = Site::on_sqlite().await;
    let file = site.path().join("stanchion.toml");
    std::fs::write(&file, "[telemetry]\nlog = \"json\"\n").expect("written");
    let process = work(site.path()).args(["--min", "1", "--max", "1"]);
    let supervisor = process.arg("--config").arg(&file).start();
    supervisor.wait_for_line("Stanchion worker", DEADLINE).await;
    terminate(&supervisor).await;
    for line in supervisor.stderr().lines() {
        serde_json::from_str::<serde_json::Value>(line).expect("every line is JSON");
    }
}

#[tokio::test]
async fn contradictory_arguments_are_rejected() {
    let site = Site::new();
    let cases: [&[&str]; 4] = [
        &["--min", "3", "--max", "2"],
        &["--min", "3"],
        &["--max", "0"],
        &["--worker-name", "me"],
    ];
    for arguments in cases {
        let running = site.command(&["work"]).args(arguments).start();
        assert_exit(&running, 2).await;
        assert!(!running.stderr().is_empty());
    }
    let help = site.succeed(&["work", "--help"]).await;
    assert_contains(&help, "Example: stanchion work --min 1 --max 8");
    assert_lacks(&help, "--supervisor");
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn the_health_check_follows_the_command_line_of_a_process() {
    let site = Site::on_sqlite().await;
    let health = |running: &Running| site.command(&["health", "--pid", &running.pid().to_string()]);
    for (command, option) in [("serve", "--listen"), ("work", "--metrics-listen")] {
        let address = format!("127.0.0.1:{}", stanchion_testkit::free_port());
        let running = site.command(&[command, option, &address]).start();
        running.wait_for_line("/metrics", DEADLINE).await;
        succeed(health(&running)).await;
        running.pause().await;
        let check = health(&running).args(["--timeout-ms", "100"]);
        assert_contains(&crate::process::fail(check).await, &address);
        running.resume();
        terminate(&running).await;
    }

    let worker = site.command(&["work"]).start();
    worker.wait_for_line("Stanchion worker", DEADLINE).await;
    succeed(health(&worker)).await;
    let check = health(&worker).env("STANCHION_DATABASE__URL", "sqlite:lost.db");
    assert_contains(&crate::process::fail(check).await, "lost.db");
    terminate(&worker).await;
}
