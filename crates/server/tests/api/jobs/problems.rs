//! Errors of jobs and their problem responses.

use serde_json::{Value, json};
use stanchion_testkit::{id_of, on_both_databases};

use super::client::{Client, fence};
use crate::world::assert_problems;

on_both_databases! { each_error_has_its_status_and_problem_type }

async fn each_error_has_its_status_and_problem_type(client: Client) {
    // Two attempts of one job. The worker gives the first back, so that the job is not suspected of
    // a crash.
    let first = client.running(json!({})).await;
    let given_back = client.fail(&first, &json!({"reason": "given_back"})).await;
    assert_eq!(given_back["state"], "waiting");
    assert_eq!(given_back["failures"], 0);
    let second = client.take(json!({})).await;
    let id = id_of(&second);
    let old_lease = json!({"attempt": second["attempt"], "lease": first["lease"]});
    for body in [fence(&first), old_lease] {
        client
            .refuses_reports(&second, &body, 409, "lease-lost")
            .await;
    }
    assert_eq!(client.job(id).await["state"], "running");
    client.complete(&second).await;

    let post = |key: &str, path: &str, body: Value| client.world.post_as(key, path).json(&body);
    let get = |path: &str| client.world.get_as(&client.admin, path);
    let enqueue = |kind: &str, args_bytes: usize| {
        let job = json!({"kind": kind, "queue": "mail", "args": "x".repeat(args_bytes)});
        post(&client.worker, "/v1/jobs", job)
    };
    let manage = |action: &str| post(&client.admin, &format!("/v1/jobs/{id}/{action}"), json!({}));
    let complete = format!("/v1/jobs/{id}/complete");
    let late_completion = post(&client.worker, &complete, fence(&first));
    let missing = "/v1/jobs/0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    assert_problems(vec![
        (get(missing), 404, "not-found"),
        (get("/v1/jobs?state=done"), 400, "bad-request"),
        (get("/v1/jobs?cursor=x"), 400, "invalid-cursor"),
        (enqueue("Greet", 1), 422, "validation"),
        (enqueue("message.invalid", 1), 403, "forbidden"),
        (enqueue("greet", 70_000), 413, "payload-too-large"),
        (late_completion, 409, "lease-lost"),
        (manage("cancel"), 409, "job-ended"),
        (manage("discard"), 409, "not-a-dead-letter"),
        (manage("retry"), 409, "not-a-dead-letter"),
    ])
    .await;
}
