//! Waiting for the end of a job, and jobs that start after others.

use futures_util::future::select_all;
use serde_json::{Value, json};
use stanchion_jobs::{Fence, JobId, LeaseId, Outcome, Settlement};
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, Pending as _, id_of, on_both_databases,
};
use stanchion_web::Module as _;
use stanchion_web::auth::Scope;

use super::client::{Client, fence};
use crate::world::merged;

on_both_databases! {
    a_wait_ends_with_the_job_on_whichever_server_it_ran
    a_job_waits_only_for_stored_jobs_that_its_producer_may_read
    a_job_says_that_its_result_was_dropped
}

type Wait<'a> = std::pin::Pin<Box<dyn Future<Output = reqwest::Response> + Send + 'a>>;

/// Returns a request that is known to be waiting. The server has two slots, so it refuses the
/// second wait of an API key.
async fn waiting<'a>(client: &'a Client, id: &str) -> Wait<'a> {
    let path = format!("/v1/jobs/{id}?wait_seconds=20");
    let wait = || -> Wait<'a> { Box::pin(client.world.get_as(&client.worker, &path).fetch()) };
    let (refused, _, mut others) = select_all([wait(), wait()]).await;
    assert_eq!(refused.status(), 503);
    others.remove(0)
}

async fn a_wait_ends_with_the_job_on_whichever_server_it_ran(client: Client) {
    let job = client.running(json!({})).await;
    let wait = waiting(&client, id_of(&job)).await;
    client.fail(&job, &json!({"reason": "permanent"})).await;
    assert_eq!(wait.ok().await["state"], "dead");

    let job = client.running(json!({})).await;
    let wait = waiting(&client, id_of(&job)).await;
    let fence = Fence {
        job: JobId(id_of(&job).parse().unwrap()),
        attempt: 1,
        lease: LeaseId(job["lease"].as_str().unwrap().parse().unwrap()),
    };
    let outcome = Outcome::Completed(None);
    let elsewhere = client
        .world
        .job_store
        .settle(vec![Settlement { fence, outcome }]);
    elsewhere.await.unwrap();
    let response = tokio::time::timeout(std::time::Duration::from_secs(10), wait.ok());
    assert_eq!(response.await.unwrap()["state"], "completed");
}

#[tokio::test]
async fn a_wait_is_only_for_own_jobs_and_ends_at_shutdown() {
    let client = Client::on(DatabaseKind::Sqlite).await;
    let id = client.enqueue(json!({})).await;
    let other = client.world.key(&[Scope::JobsEnqueue]).await;
    let get = |key: &str, seconds: u32| {
        let path = format!("/v1/jobs/{id}?wait_seconds={seconds}");
        client.world.get_as(key, &path).fetch()
    };
    get(&other, 20).refused(404, "not-found").await;
    get(&client.worker, 21).refused(400, "bad-request").await;
    let wait = waiting(&client, &id).await;
    // Other API keys still find a slot.
    assert_eq!(get(&client.admin, 1).ok().await["state"], "waiting");
    client.world.jobs.host().stop.cancel();
    let response = tokio::time::timeout(std::time::Duration::from_secs(10), wait.ok());
    assert_eq!(response.await.unwrap()["state"], "waiting");
}

async fn a_job_waits_only_for_stored_jobs_that_its_producer_may_read(client: Client) {
    let done = client.running(json!({})).await;
    client.complete(&done).await;
    let open = client.running(json!({})).await;
    let zip = |more: Value| merged(json!({"kind": "zip", "queue": "zips"}), &more);
    let unknown = "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    for (more, pointer) in [
        (json!({"after": [open["id"], unknown]}), "/after/1"),
        (json!({"after": vec![&open["id"]; 1001]}), "/after"),
        (
            json!({"after": [open["id"]], "unique": {"key": "a"}}),
            "/after",
        ),
    ] {
        client.post("/v1/jobs", zip(more)).invalid_at(pointer).await;
    }
    let after = zip(json!({"after": [done["id"], open["id"]]}));
    let other = client.world.key(&[Scope::JobsEnqueue]).await;
    let foreign = client.post_with(&other, "/v1/jobs", after.clone());
    foreign.invalid_at("/after/0").await;

    let created = client.post("/v1/jobs", after).created().await;
    let job = client.job(id_of(&created)).await;
    assert_eq!(job["waiting_for"], json!([open["id"]]));
    assert_eq!(job["blocked_since"], job["created_at"]);
    let queues = client.get("/v1/queues?queue=zips").await;
    assert_eq!(queues["items"][0]["blocked"], 1);
    assert_eq!(queues["workers_wanted"], 0.0);
    client.complete(&open).await;
    client
        .world
        .job_store
        .resolve_dependencies(9)
        .await
        .unwrap();
    assert_eq!(client.get("/v1/queues?queue=zips").await["backlog"], 1);
}

async fn a_job_says_that_its_result_was_dropped(client: Client) {
    let large = json!({"result": "x".repeat(60_000)});
    let dropped = json!({"result_dropped": "too large"});
    for (more, expected) in [
        (&large, json!([large["result"], false, null])),
        (&dropped, json!([null, true, "too large"])),
    ] {
        let job = client.running(json!({})).await;
        let both = merged(merged(fence(&job), &large), &dropped);
        client
            .report(&job, "complete", both)
            .invalid_at("/result_dropped")
            .await;
        client
            .report(&job, "complete", merged(fence(&job), more))
            .ok()
            .await;
        let job = client.job(id_of(&job)).await;
        assert_eq!(
            json!([job["result"], job["result_dropped"], job["message"]]),
            expected
        );
    }
}
