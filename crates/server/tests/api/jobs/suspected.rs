use serde_json::json;
use stanchion_testkit::{Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::client::Client;

on_both_databases! {
    a_suspected_job_runs_alone_without_help_from_its_worker
    a_job_is_quarantined_after_two_dead_workers
    a_suspect_does_not_block_another_keys_worker_with_the_same_name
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

async fn a_suspect_does_not_block_another_keys_worker_with_the_same_name(client: Client) {
    let suspect = client.enqueue(json!({})).await;
    client.take(json!({"lease_seconds": 1})).await;
    client.rescued(&suspect, "waiting").await;
    client.take(json!({})).await;

    let invoice = client.enqueue(json!({"queue": "billing"})).await;
    let other = client.world.key(&[Scope::JobsWork]).await;
    let claim = json!({"worker": "test", "wait_seconds": 5});
    let claimed = client.post_with(&other, "/v1/queues/billing/claim", claim);
    assert_eq!(claimed.ok().await["jobs"][0]["id"], invoice);
    let shown = client.job(&suspect).await;
    assert_eq!(shown["worker"], "test");
    assert_eq!(shown["attempts"][0]["worker"], "test");
    assert_eq!(client.world.job_store.holders().await.unwrap().len(), 2);
}
