//! Queues with a rate.

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, on_both_databases};

use super::client::Client;
use crate::world::{SOON, merged};

on_both_databases! {
    jobs_start_at_the_rate_in_their_order_and_with_one_attempt
    a_rate_can_be_read_and_removed
    an_invalid_rate_leaves_the_old_one_in_force
}

const PATH: &str = "/v1/queues/mail/rate";

fn rate(tokens: u32, period_seconds: u32, burst: u32) -> Value {
    json!({"rate": {"tokens": tokens, "period_seconds": period_seconds}, "burst": burst})
}

async fn put(client: &Client, rate: &Value) -> Response {
    let request = client.world.request(Method::PUT, PATH);
    request.bearer_auth(&client.admin).json(rate).fetch().await
}

async fn delete(client: &Client) -> Response {
    let request = client.world.request(Method::DELETE, PATH);
    request.bearer_auth(&client.admin).fetch().await
}

/// The guide's recipe, with four workers.
async fn jobs_start_at_the_rate_in_their_order_and_with_one_attempt(client: Client) {
    put(&client, &rate(20, 1, 1)).ok().await;
    let mut ids = Vec::new();
    for _ in 0..20 {
        ids.push(client.enqueue(json!({})).await);
    }
    let began = client.world.job_store.now().await.unwrap();
    let completed = Cell::new(0);
    let work = &async |worker: usize| {
        for job in client
            .claim(json!({"worker": format!("mailer-{worker}"), "max": 9}))
            .await
        {
            client.complete(&job).await;
            completed.set(completed.get() + 1);
        }
        completed.get() == ids.len()
    };
    let workers = (0..4).map(|worker| eventually("all jobs end", 4 * SOON, move || work(worker)));
    join_all(workers).await;
    let mut starts = Vec::new();
    for (earlier, id) in (0..).zip(&ids) {
        let job = client.job(id).await;
        assert_eq!(job["attempt"], 1);
        let start: Timestamp = serde_json::from_value(job["started_at"].clone()).unwrap();
        assert!(start.since(began) >= earlier * Duration::from_millis(50));
        starts.push(start);
    }
    assert!(starts.is_sorted(), "{starts:?}");
}

async fn a_rate_can_be_read_and_removed(client: Client) {
    let daily = rate(1, 86_400, 1);
    assert_eq!(put(&client, &daily).ok().await, daily);
    let listed = json!([merged(json!({"queue": "mail"}), &daily)]);
    assert_eq!(client.get("/v1/queues").await["rates"], listed);
    assert_eq!(
        client.get("/v1/queues?queue=other").await["rates"],
        json!([])
    );

    client.running(json!({})).await;
    let waiting = client.enqueue(json!({})).await;
    put(&client, &daily).ok().await;
    assert!(
        client.claim(json!({})).await.is_empty(),
        "the bucket was refilled"
    );
    assert_eq!(delete(&client).await.status(), 204);
    assert_eq!(client.take(json!({})).await["id"], waiting);
    delete(&client).refused(404, "not-found").await;
}

async fn an_invalid_rate_leaves_the_old_one_in_force(client: Client) {
    put(&client, &rate(1, 1, 1)).ok().await;
    let before = client.get("/v1/queues").await;
    for (invalid, pointer) in [
        (rate(0, 1, 1), "/rate/tokens"),
        (rate(1_000_001, 1, 1), "/rate/tokens"),
        (rate(1, 0, 1), "/rate/period_seconds"),
        (rate(1, 86_401, 1), "/rate/period_seconds"),
        (rate(1, 1, 0), "/burst"),
        (rate(1, 1, 1_000_001), "/burst"),
    ] {
        put(&client, &invalid).invalid_at(pointer).await;
    }
    let reserved = client.world.request(Method::PUT, "/v1/queues/images/rate");
    let reserved = reserved.bearer_auth(&client.admin).json(&rate(1, 1, 1));
    reserved.fetch().refused(403, "forbidden").await;
    assert_eq!(client.get("/v1/queues").await, before);
}
