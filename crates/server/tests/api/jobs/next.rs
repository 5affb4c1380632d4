//! Reports that claim the next jobs.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::client::{Client, fence};
use crate::world::{each, merged};

on_both_databases! {
    a_report_claims_the_next_jobs_but_its_repetition_does_not
    whatever_stops_a_claim_does_not_stop_its_report
}

/// Completes a job with these further fields of `next`, and returns the response.
async fn hand_over(client: &Client, job: &Value, more: &Value) -> Value {
    let next =
        json!({"queue": "mail", "claim": {"worker": "test", "max": 2, "lease_seconds": 600}});
    let completion = merged(fence(job), &json!({"id": job["id"]}));
    let body = json!({"jobs": [completion], "next": merged(next, more)});
    let response = client.post("/v1/jobs/complete", body).ok().await;
    assert_eq!(
        response["results"],
        json!([{"id": job["id"], "state": "completed"}])
    );
    response
}

async fn a_report_claims_the_next_jobs_but_its_repetition_does_not(client: Client) {
    let first = client.running(json!({})).await;
    let mut ids = Vec::new();
    for _ in 0..3 {
        ids.push(client.enqueue(json!({})).await);
    }
    let claimed = hand_over(&client, &first, &json!({})).await["claimed"].take();
    assert_eq!(each(&claimed, "/id"), json!(ids[..2]));
    assert_eq!(claimed[0]["lease_seconds"], 600.0);
    assert_eq!(
        hand_over(&client, &first, &json!({})).await["claimed"],
        json!([])
    );
    assert_eq!(client.job(&ids[2]).await["attempt"], 0);
    client.complete(&claimed[1]).await;
}

async fn whatever_stops_a_claim_does_not_stop_its_report(client: Client) {
    for _ in 0..7 {
        client.enqueue(json!({})).await;
    }
    let held = client.claim(json!({"max": 6, "lease_seconds": 600})).await;
    let operator = client.world.key(&Scope::ALL).await;
    let put = |path: &str, body: Value| {
        let request = client.world.request(Method::PUT, path);
        request.bearer_auth(&operator).json(&body).fetch().ok()
    };
    let nothing = json!({});

    let reserved = hand_over(&client, &held[0], &json!({"queue": "images"})).await;
    assert_eq!(reserved["claim_problem"]["status"], 403);
    let waiting = json!({"claim": {"worker": "test", "wait_seconds": 1}});
    let invalid = hand_over(&client, &held[1], &waiting).await;
    assert_eq!(
        invalid["claim_problem"]["errors"][0]["pointer"],
        "/claim/wait_seconds"
    );

    put("/v1/switches/queue.mail", json!({"enabled": false})).await;
    assert_eq!(
        hand_over(&client, &held[2], &nothing).await["claimed"],
        json!([])
    );
    put("/v1/switches/queue.mail", json!({"enabled": true})).await;

    let rate = json!({"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 1});
    put("/v1/queues/mail/rate", rate).await;
    let last = client.enqueue(json!({})).await;
    let with_token = hand_over(&client, &held[3], &nothing).await;
    assert_eq!(with_token["claimed"].as_array().unwrap().len(), 1);
    assert_ne!(id_of(&with_token["claimed"][0]), last);
    assert_eq!(
        hand_over(&client, &held[4], &nothing).await["claimed"],
        json!([])
    );

    let scope = "route:POST /v1/queues/{queue}/claim";
    let limit =
        json!({"scope": scope, "requests_per_second": 0, "reason": "test", "ttl_seconds": 600});
    put("/v1/mitigations/claims", limit).await;
    let shed = hand_over(&client, &held[5], &nothing).await;
    assert_eq!(shed["claim_problem"]["mitigation"], "claims");
}
