use serde_json::json;

use super::client::Client;

on_both_databases! {
    a_suspected_job_runs_alone_without_help_from_its_worker
    a_job_is_quarantined_after_two_dead_workers
}

async fn a_suspected_job_runs_alone_without_help_from_its_worker(client: Client) {
    let id = client.enqueue(json!({})).await;
    client.take(json!({"lease_seconds": 1})).await;
    client.rescued(&id, "waiting").await;
    let suspect = client.take(json!({"max": 10})).await;
    assert_eq!(suspect["id"], json!(id));
    // The worker gets no other job while it holds the suspect.
    let healthy = client.enqueue(json!({"args": "healthy"})).await;
    assert!(client.claim(json!({"max": 10})).await.is_empty());
    client.complete(&suspect).await;
    assert_eq!(client.take(json!({})).await["id"], json!(healthy));
}

async fn a_job_is_quarantined_after_two_dead_workers(client: Client) {
    let id = client
        .enqueue(json!({"policy": {"max_lost_leases": 1}}))
        .await;
    let neighbor = client.enqueue(json!({"args": "healthy"})).await;
    let both = client.claim(json!({"max": 2, "lease_seconds": 1})).await;
    assert_eq!(both.len(), 2);
    let healthy = both.iter().find(|job| job["id"] == neighbor).unwrap();
    client.complete(healthy).await;
    client.rescued(&id, "waiting").await;
    client.take(json!({"lease_seconds": 1})).await;
    client.rescued(&id, "dead").await;
    let dead = client.job(&id).await;
    assert_eq!(dead["reason"], "poison");
    assert_eq!(client.job(&neighbor).await["state"], "completed");
    let more = client.enqueue(json!({})).await;
    assert_eq!(
        client.take(json!({})).await["id"],
        more,
        "the same arguments run again"
    );
}
