use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases, problem};

use super::client::{Client, fence};
use crate::world::merged;

on_both_databases! {
    invalid_requests_are_rejected_and_store_nothing
    an_invalid_fence_changes_nothing
}

/// Invalid fields of a job, with the pointer in the error.
fn wrong_jobs() -> Vec<(Value, &'static str)> {
    vec![
        (json!({"kind": "Greet"}), "/kind"),
        (json!({"kind": ""}), "/kind"),
        (json!({"kind": "a\u{0}"}), "/kind"),
        (json!({"queue": "../etc/passwd"}), "/queue"),
        (json!({"queue": "x".repeat(65)}), "/queue"),
        (json!({"queue": "'; DROP TABLE jobs; --"}), "/queue"),
        (json!({"priority": 10}), "/priority"),
        (json!({"priority": -1}), "/priority"),
        (json!({"delay_seconds": u64::MAX}), "/run_at"),
        (json!({"run_at": "tomorrow"}), "/run_at"),
        (json!({"run_at": "9999-12-31T00:00:00Z"}), "/run_at"),
        (
            json!({"run_at": "2030-01-01T00:00:00Z", "delay_seconds": 1}),
            "/delay_seconds",
        ),
        (json!({"policy": {"max_attempts": 0}}), "/policy"),
        (json!({"policy": {"timeout_seconds": u64::MAX}}), "/policy"),
        (
            json!({"policy": {"backoff_base_ms": 2, "backoff_cap_ms": 1}}),
            "/policy",
        ),
        (json!({"unique": {"key": ""}}), "/unique/key"),
        (json!({"unique": {"key": "x".repeat(1025)}}), "/unique/key"),
        (json!({"state": "completed"}), "/state"),
    ]
}

fn wrong_claims() -> Vec<(Value, &'static str)> {
    vec![
        (json!({"worker": ""}), "/worker"),
        (json!({"worker": "x".repeat(129)}), "/worker"),
        (json!({"worker": "a\nb"}), "/worker"),
        (json!({"max": 0}), "/max"),
        (json!({"max": 101}), "/max"),
        (json!({"wait_seconds": 21}), "/wait_seconds"),
        (json!({"lease_seconds": 0}), "/lease_seconds"),
        (json!({"lease_seconds": 3601}), "/lease_seconds"),
        (json!({"kinds": ["ok", "NO"]}), "/kinds/1"),
    ]
}

async fn invalid_requests_are_rejected_and_store_nothing(client: Client) {
    for (more, pointer) in wrong_jobs() {
        let body = merged(json!({"kind": "greet", "queue": "mail"}), &more);
        client.post("/v1/jobs", body).invalid_at(pointer).await;
    }
    let huge = json!({"kind": "greet", "queue": "mail", "args": "x".repeat(70_000)});
    let told = problem(client.post("/v1/jobs", huge).await, "payload-too-large").await;
    assert!(told["detail"].as_str().unwrap().contains("object store"));
    for (more, pointer) in wrong_claims() {
        let body = merged(json!({"worker": "test"}), &more);
        let response = client.post("/v1/queues/mail/claim", body);
        response.invalid_at(pointer).await;
    }
    for queue in ["Mail", "..%2f..", "%00", "mail%0a", &"x".repeat(65)] {
        let path = format!("/v1/queues/{queue}/claim");
        let response = client.post(&path, json!({"worker": "w"})).await;
        problem(response, "not-found").await;
    }
    for query in [
        "state=done",
        "reason=x",
        "queue=A",
        "kind=%00",
        "limit=0",
        "x=1",
    ] {
        let request = client.world.visit(&format!("/v1/jobs?{query}"));
        let response = request.bearer_auth(&client.admin).fetch().await;
        problem(response, "bad-request").await;
    }
    for body in [
        json!({}),
        json!({"ids": []}),
        json!({"ids": [], "filter": {}}),
        json!({"filter": {}, "limit": 0}),
        json!({"filter": {}, "per_second": 1001}),
        json!({"filter": {"input": "xyz"}}),
        json!({"filter": {"input": null}}),
        json!({"filter": {"queue": null}}),
        json!({"filter": {"kind": null}}),
        json!({"filter": {"reason": null}}),
        json!({"filter": {}, "limit": null}),
        json!({"filter": {"queue": "mail", "state": "completed"}}),
        json!({"filter": {"queue": "mail", "state": "waiting", "reason": "error"}}),
        json!({"filter": {"queue": "mail", "state": "waiting"}, "edit": {}}),
        json!({"ids": ["0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11"], "limit": 1}),
    ] {
        for path in ["/v1/jobs/retry", "/v1/jobs/cancel", "/v1/jobs/discard"] {
            let response = client.post_as_admin(path, body.clone()).await;
            problem(response, "validation").await;
        }
    }
    assert_eq!(client.count("/v1/jobs").await, 0);
}

async fn an_invalid_fence_changes_nothing(client: Client) {
    let job = client.running(json!({})).await;
    let lease = &job["lease"];
    for body in [
        json!({}),
        json!({"attempt": 1}),
        json!({"attempt": "1", "lease": lease}),
        json!({"attempt": -1, "lease": lease}),
        json!({"attempt": 4_294_967_296_u64, "lease": lease}),
        json!({"attempt": 1, "lease": "x"}),
        json!({"attempt": 1, "lease": lease, "job": job["id"]}),
    ] {
        client.refuses_reports(&job, &body, 422, "validation").await;
    }
    for attempt in [0_u32, 2, u32::MAX] {
        let body = json!({"attempt": attempt, "lease": lease});
        client.refuses_reports(&job, &body, 409, "lease-lost").await;
    }
    let missing = json!({"id": "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11"});
    client
        .refuses_reports(&missing, &fence(&job), 404, "not-found")
        .await;
    for reason in [
        json!({"reason": "tired"}),
        json!({"reason": "snoozed"}),
        json!({"reason": "permanent", "retry_after_seconds": 1}),
        json!({"retry_after_seconds": u64::MAX}),
    ] {
        let body = merged(fence(&job), &reason);
        problem(client.report(&job, "fail", body).await, "validation").await;
    }
    assert_eq!(client.job(id_of(&job)).await["state"], "running");
    client.complete(&job).await;
}
