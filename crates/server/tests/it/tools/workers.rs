//! The example workers in `docs/examples/jobs`.

use serde_json::{Value, json};
use stanchion_testkit::{Process, assert_contains};

use crate::jobs::JobsClient;
use crate::process::{DEADLINE, terminate};

async fn assert_processes_jobs(process: &str, file: &str) {
    let client = JobsClient::open().await;
    let greeting = client.enqueue("greet", json!({"name": "Ann"})).await;
    let flaky = client.enqueue("flaky", json!({"failures": 2})).await;
    let broken = client.enqueue("broken", json!({})).await;
    let strange = client.enqueue("strange", json!({})).await;
    let worker = client.worker(process, file).start();
    let done = client.job_in_state(&greeting, "completed").await;
    assert_eq!(done["result"], json!({"greeted": "Ann"}));
    let flaky = client.job_in_state(&flaky, "completed").await;
    assert_eq!(flaky["failures"], 2);
    let broken = client.job_in_state(&broken, "dead").await;
    assert_eq!(broken["reason"], "permanent");
    client.job_in_state(&strange, "parked").await;
    let said = worker.wait_for_line("greets Ann", DEADLINE).await;
    assert_contains(&said, &greeting);
    for number in ["9007199254740993", "0.12345678901234567890123"] {
        client.enqueue_text(number).await;
        worker.wait_for_line(number, DEADLINE).await;
    }

    // A job that takes longer than its lease: the worker extends the lease and reports progress.
    let kept = client.enqueue("slow", json!({"seconds": 3})).await;
    let kept = client.job_in_state(&kept, "completed").await;
    assert_eq!(kept["attempt"], 1);
    assert_eq!(kept["lost_leases"], 0);
    assert_eq!(kept["progress"]["message"], "working");

    // A worker that is paused for longer than its lease loses the job, and learns of it when it resumes.
    let begin = async |seconds: u32| {
        let id = client.enqueue("slow", json!({"seconds": seconds})).await;
        let line = format!("begins {id}");
        worker.wait_for_line(&line, DEADLINE).await;
        id
    };
    let lost = begin(2).await;
    worker.pause().await;
    // The state `waiting` can be too short to see, because the worker's open claim takes the job again.
    let has_lost = |job: &Value| job["lost_leases"] == 1;
    let path = format!("/v1/jobs/{lost}");
    client.server.until(&path, has_lost).await;
    worker.resume();
    let line = format!("slow {lost}: lease lost");
    worker.wait_for_line(&line, DEADLINE).await;
    assert_eq!(client.job_in_state(&lost, "completed").await["attempt"], 2);

    // A worker that stops releases its jobs, which does not count as a failure.
    let released = begin(600).await;
    terminate(&worker).await;
    let released = client.job(&released).await;
    assert_eq!(released["state"], "waiting");
    assert_eq!(released["failures"], 0);
    assert_eq!(released["lost_leases"], 0);
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python, Node.js or Java"]
async fn the_python_worker_processes_jobs() {
    assert_processes_jobs("python3", "python/worker.py").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python, Node.js or Java"]
async fn the_node_worker_processes_jobs() {
    assert_processes_jobs("node", "node/worker.mjs").await;
}

/// The server accepts one completion in a second and rejects others with 429.
async fn assert_retries_rejected_completions(process: &str, file: &str) {
    let limits = "[{ name = 'completions', rate = '1/s', burst = 1, per = 'global', \
                  routes = ['POST /v1/jobs/{id}/complete', 'POST /v1/jobs/complete'] }]";
    let limited = |process: Process| {
        process
            .env("STANCHION_LIMITER__ENABLED", "true")
            .env("STANCHION_LIMITER__LIMITS", limits)
    };
    let client = JobsClient::open_with(limited).await;
    let worker = client.worker(process, file).start();
    let label = r#"stanchion_limiter_decisions_total{limit="completions",outcome="denied"} "#;
    // A worker can complete several jobs in one request, so each job starts after the previous one.
    for number in 1.. {
        let id = client.enqueue("greet", json!({"name": "Ann"})).await;
        let done = client.job_in_state(&id, "completed").await;
        assert_eq!(done["attempt"], 1);
        assert_eq!(done["lost_leases"], 0);
        let shown = client.server.text("/metrics").await;
        let denied = shown.lines().find_map(|line| line.strip_prefix(label));
        if denied.is_some_and(|times| times != "0") {
            break;
        }
        assert!(number < 20, "no completion was rejected");
    }
    terminate(&worker).await;
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python, Node.js or Java"]
async fn the_python_worker_retries_rejected_completions() {
    assert_retries_rejected_completions("python3", "python/worker.py").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python, Node.js or Java"]
async fn the_node_worker_retries_rejected_completions() {
    assert_retries_rejected_completions("node", "node/worker.mjs").await;
}
