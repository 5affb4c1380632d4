use reqwest::StatusCode;
use serde_json::json;

use super::client::{Client, fence};

on_both_databases! {
    a_suspected_job_is_left_to_idle_workers
    a_job_is_quarantined_after_two_dead_workers
}

async fn a_suspected_job_is_left_to_idle_workers(client: Client) {
    let id = client.enqueue(json!({})).await;
    client.take(json!({"lease_seconds": 1})).await;
    client.rescued(&id, "waiting").await;
    let healthy = client.enqueue(json!({"args": "healthy"})).await;
    let claimed = client.claim(json!({"max": 10, "alone": false})).await;
    assert_eq!(claimed.len(), 1);
    assert_eq!(claimed[0]["id"], json!(healthy));
    // A worker that runs no other job gets it, and no other job with it.
    client.enqueue(json!({"args": "another"})).await;
    let alone = client.claim(json!({"max": 10, "alone": true})).await;
    assert_eq!(alone.len(), 1);
    assert_eq!(
        (&alone[0]["id"], &alone[0]["alone"]),
        (&json!(id), &json!(true))
    );
    // Its completion clears the input.
    let done = client.report(&alone[0], "complete", fence(&alone[0])).await;
    assert_eq!(done.status(), StatusCode::OK);
}

async fn a_job_is_quarantined_after_two_dead_workers(client: Client) {
    let id = client.enqueue(json!({})).await;
    let neighbour = client.enqueue(json!({"args": "healthy"})).await;
    let both = client.claim(json!({"max": 2, "lease_seconds": 1})).await;
    assert_eq!(both.len(), 2);
    let healthy = both.iter().find(|job| job["id"] == neighbour).unwrap();
    client.report(healthy, "complete", fence(healthy)).await;
    client.rescued(&id, "waiting").await;
    client.take(json!({"lease_seconds": 1})).await;
    client.rescued(&id, "dead").await;
    let dead = client.job(&id).await;
    assert_eq!(dead["reason"], "poison");
    assert_eq!(client.job(&neighbour).await["state"], "completed");
    let more = client.enqueue(json!({})).await;
    assert_eq!(
        client.take(json!({})).await["id"],
        more,
        "the same arguments run again"
    );
}
