//! Jobs over HTTP and on the command line.

use std::ops::Deref;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_testkit::{Fetch as _, Process, assert_contains, hold, id_of};

use crate::deployment::Deployment;
use crate::process::{fail, stanchion, succeed};
use crate::site::Site;

/// A server that detects expired leases quickly, and requests for its queue `mail`.
pub(crate) struct JobsClient(Deployment);

impl Deref for JobsClient {
    type Target = Deployment;

    fn deref(&self) -> &Deployment {
        &self.0
    }
}

impl JobsClient {
    pub(crate) async fn open() -> Self {
        Self::with_config("").await
    }

    async fn with_config(config: &str) -> Self {
        let deployment = Deployment::on_sqlite(&format!("jobs.lease_ms = 1000\n{config}")).await;
        Self(
            deployment
                .with_scopes("jobs:enqueue,jobs:work,jobs:admin,metrics:read")
                .await,
        )
    }

    pub(crate) async fn enqueue(&self, kind: &str, args: Value) -> String {
        let body = json!({"kind": kind, "queue": "mail", "args": args});
        let made = self.post("/v1/jobs", body).await;
        id_of(&made).to_owned()
    }

    /// Enqueues a greeting whose name is JSON text.
    async fn enqueue_text(&self, name: &str) {
        let body = format!(r#"{{"kind":"greet","queue":"mail","args":{{"name":{name}}}}}"#);
        let request = self.request(Method::POST, "/v1/jobs");
        let request = request
            .header("content-type", "application/json")
            .body(body);
        assert_eq!(request.fetch().await.status(), 201);
    }

    /// Claims a job with a lease of this duration.
    async fn claim(&self, lease_seconds: u64) -> Value {
        let claim = json!({"worker": "test", "lease_seconds": lease_seconds});
        self.post("/v1/queues/mail/claim", claim).await["jobs"][0].take()
    }

    pub(crate) async fn job(&self, id: &str) -> Value {
        self.get(&format!("/v1/jobs/{id}")).await
    }

    /// A `stanchion jobs` command on the database of the server.
    fn command(&self, arguments: &[&str]) -> Process {
        self.site.command(&["jobs"]).args(arguments)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_of_a_dead_worker_are_retried_and_counted() {
    assert_retried_after_a_lost_lease(JobsClient::open().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_a_worker_still_detects_expired_leases() {
    let client = JobsClient::with_config("jobs.embedded_worker = false").await;
    assert_retried_after_a_lost_lease(client).await;
}

async fn assert_retried_after_a_lost_lease(client: JobsClient) {
    let id = client.enqueue("greet", json!({"name": "Ann"})).await;
    assert_eq!(client.claim(1).await["id"], id);
    let again = client.job_in_state(&id, "waiting").await;
    assert_eq!(again["failures"], 0);
    assert_eq!(again["lost_leases"], 1);
    assert_eq!(again["alone"], true);
    let lost = r#"stanchion_jobs_lease_losses_total{queue="mail",seen_by="rescuer"} 1"#;
    client.wait_for_metric(lost).await;
    client.wait_for_metric("stanchion_jobs_in_flight{").await;
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_server_waits_a_whole_lease_for_heartbeats() {
    let client = JobsClient::open().await;
    let clock = Clock::system();
    let id = client.enqueue("greet", json!({"name": "Ann"})).await;
    let lease = Duration::from_secs(3);
    client.claim(lease.as_secs()).await;
    client.server.running.pause().await;
    hold("the server accepts no heartbeats", lease).await;
    let resumed = clock.monotonic();
    client.server.running.resume();
    client.job_in_state(&id, "waiting").await;
    assert!(clock.monotonic().saturating_sub(resumed) >= lease);
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_claim_does_not_delay_a_stop() {
    let client = JobsClient::open().await;
    let path = "/v1/queues/mail/claim";
    let request = client.request(Method::POST, path);
    let request = request.json(&json!({"worker": "idle", "wait_seconds": 20}));
    let waiting = tokio::spawn(request.send());
    // Requests of probes are not counted.
    client
        .wait_for_metric("stanchion_http_requests_in_flight 1")
        .await;
    client.server.stop().await;
    let response = waiting.await.expect("no panic").expect("a response");
    let response: Value = response.json().await.expect("JSON");
    assert_eq!(response, json!({"jobs": []}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_lists_gets_cancels_and_requeues_jobs() {
    let client = JobsClient::open().await;
    let mut dead = Vec::new();
    for name in ["a", "b", "c"] {
        dead.push(client.enqueue("greet", json!({"name": name})).await);
        let failure = json!({"reason": "permanent", "message": "no\u{1b}[2J"});
        client
            .report(&client.claim(600).await, "fail", failure)
            .await;
    }
    let waiting = client.enqueue("other", json!({})).await;
    let list = succeed(client.command(&["list", "--state", "dead", "--json"])).await;
    let listed: Vec<Value> = list
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    let newest_first = listed.iter().map(id_of);
    let ids: Vec<_> = newest_first.rev().collect();
    assert_eq!(ids, dead);
    let shown = succeed(client.command(&["get", &dead[0]])).await;

    assert_contains(&shown, r#"{"name":"a"}"#);
    assert_contains(&shown, "permanent");
    assert!(!shown.contains('\u{1b}'), "{shown}");

    let retried = client.command(&["retry", &dead[0], "--edit", r#"{"name":"z"}"#, "--json"]);
    let retried: Value = serde_json::from_str(&succeed(retried).await).expect("JSON");
    assert_eq!(retried["state"], "waiting");
    assert_eq!(retried["args"], json!({"name": "z"}));
    let refused = fail(client.command(&["retry", &dead[0], "--edit", "{}"])).await;
    assert_contains(&refused, "not a dead letter");

    let said = succeed(client.command(&["cancel", &waiting])).await;
    assert_eq!(said.trim(), "cancelled");
    assert_eq!(client.job(&waiting).await["state"], "cancelled");

    let plan = ["retry", "--kind", "greet", "--dry-run"];
    let planned = succeed(client.command(&plan)).await;
    assert_contains(&planned, "2 would be requeued");
    assert_eq!(client.job(&dead[1]).await["state"], "dead");
    let done = succeed(client.command(&["retry", "--all", "--per-second", "1"])).await;
    assert_contains(&done, "2 requeued");
    for id in &dead {
        assert_eq!(client.job(id).await["state"], "waiting");
    }
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_show_a_retrying_job_exactly_and_run_it_now() {
    let client = JobsClient::open().await;
    let number = "123456789012345678901234567890.10";
    client.enqueue_text(number).await;
    let job = client.claim(600).await;
    let failure = json!({"reason": "error", "retry_after_seconds": 3600});
    client.report(&job, "fail", failure).await;
    assert_contains(&succeed(client.command(&["list"])).await, "error");
    let requeued = succeed(client.command(&["retry", id_of(&job), "--json"])).await;
    assert_contains(&requeued, number);
    assert_eq!(client.claim(600).await["id"], job["id"]);
    client.server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_discards_and_cancels_more_jobs_than_one_step() {
    let client = JobsClient::open().await;
    let mut dead = Vec::new();
    for _ in 0..3 {
        dead.push(client.enqueue("greet", json!({})).await);
        let failure = json!({"reason": "permanent"});
        client
            .report(&client.claim(600).await, "fail", failure)
            .await;
    }
    for _ in 0..2 {
        let jobs = vec![json!({"kind": "letter", "queue": "mail"}); 600];
        client.post("/v1/jobs/bulk", json!({"jobs": jobs})).await;
    }
    let keyed = json!({"kind": "letter", "queue": "mail", "concurrency": {"key": "Ann"}});
    client.post("/v1/jobs", keyed).await;
    for (arguments, expected) in [
        (&["discard", &dead[0]][..], "cancelled"),
        (&["discard", "--concurrency-key", "Ann"], "0 discarded"),
        (
            &["cancel", "--queue", "mail", "--concurrency-key", "Ann"],
            "\n1 cancelled",
        ),
        (&["discard", "--all", "--dry-run"], "2 would be discarded"),
        (&["discard", "--reason", "permanent"], "2 discarded"),
        (
            &["cancel", "--queue", "mail", "--limit", "5"],
            "\n5 cancelled",
        ),
        (
            &["cancel", "--queue", "mail", "--kind", "letter"],
            "1195 cancelled",
        ),
    ] {
        assert_contains(&succeed(client.command(arguments)).await, expected);
    }
    let waiting = client.enqueue("greet", json!({})).await;
    for (arguments, expected) in [
        (&["discard", &waiting][..], "not a dead letter"),
        (&["discard", "--state", "waiting"], "must be dead"),
    ] {
        assert_contains(&fail(client.command(arguments)).await, expected);
    }
    client.server.stop().await;
}

#[tokio::test]
async fn the_command_line_limits_a_key_to_queues() {
    let site = Site::on_sqlite().await;
    let key = |arguments: &[&str]| stanchion(site.path()).arg("key").args(arguments);
    let create = |queues| {
        key(&[
            "create",
            "--name",
            "a",
            "--scopes",
            "jobs:work",
            "--queues",
            queues,
        ])
    };
    succeed(create("sms,mail")).await;
    assert_contains(&succeed(key(&["list"])).await, "jobs:work in mail,sms");
    for queues in ["", "mail.*"] {
        assert_contains(&fail(create(queues)).await, "--queues");
    }
}
