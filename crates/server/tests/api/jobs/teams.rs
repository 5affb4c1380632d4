//! Teams that share a server, with keys that are limited to their own queues.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::client::{Client, fence};
use crate::world::{assert_problems, merged};

on_both_databases! {
    a_producer_cannot_work_and_cancels_only_its_own_jobs
    a_limited_key_reaches_no_job_of_another_queue
    a_limited_key_can_name_only_its_own_queue
    a_limited_key_reaches_no_schedule_or_switch_of_another_queue
    a_key_without_ops_sees_the_pauses_of_its_queues
}

/// Creates a key with all scopes for the queue `billing`.
async fn billing(client: &Client) -> String {
    let scopes = Scope::ALL.map(Scope::as_str);
    let body = json!({"name": "billing", "scopes": scopes, "queues": ["billing"]});
    let admin = client.world.key(&Scope::ALL).await;
    let made = client.post_with(&admin, "/v1/keys", body).created().await;
    made["key"].as_str().unwrap().to_owned()
}

fn job(queue: &str) -> Value {
    json!({"kind": "greet", "queue": queue, "unique": {"key": "7"}})
}

async fn a_producer_cannot_work_and_cancels_only_its_own_jobs(client: Client) {
    let producer = client.world.key(&[Scope::JobsEnqueue]).await;
    let worker = client.world.key(&[Scope::JobsWork]).await;
    let other = client.enqueue(json!({})).await;
    let post = |key: &str, path: &str, body: Value| client.world.post_as(key, path).json(&body);
    let own = post(&producer, "/v1/jobs", job("mail"))
        .fetch()
        .created()
        .await;
    let cancel = |id: &str| post(&producer, &format!("/v1/jobs/{id}/cancel"), json!({}));
    let claim = post(&producer, "/v1/queues/mail/claim", json!({"worker": "w"}));
    assert_problems(vec![
        (claim, 403, "forbidden"),
        (post(&worker, "/v1/jobs", job("mail")), 403, "forbidden"),
        (cancel(&other), 404, "not-found"),
    ])
    .await;
    assert_eq!(cancel(id_of(&own)).fetch().ok().await["state"], "cancelled");
    assert_eq!(client.job(&other).await["state"], "waiting");
}

async fn a_limited_key_reaches_no_job_of_another_queue(client: Client) {
    let key = billing(&client).await;
    let dead = client.running(json!({})).await;
    client.fail(&dead, &json!({"reason": "permanent"})).await;
    let done = client.running(json!({})).await;
    client.complete(&done).await;
    let running = client.running(job("mail")).await;
    let before = client.get("/v1/jobs").await;

    let get = |path: &str| client.world.get_as(&key, path);
    let post = |path: &str, body: Value| client.world.post_as(&key, path).json(&body);
    let mut table = Vec::new();
    // Not even a leaked lease helps.
    for job in [&dead, &done, &running] {
        let path = format!("/v1/jobs/{}", id_of(job));
        table.push((get(&path), 404, "not-found"));
        for action in [
            "heartbeat",
            "complete",
            "fail",
            "cancel",
            "retry",
            "discard",
        ] {
            let body = if ["cancel", "retry", "discard"].contains(&action) {
                json!({})
            } else {
                fence(job)
            };
            table.push((post(&format!("{path}/{action}"), body), 404, "not-found"));
        }
    }
    assert_problems(table).await;
    let item = merged(fence(&running), &json!({"id": running["id"]}));
    let completed = post("/v1/jobs/complete", json!({"jobs": [item]}))
        .read_json()
        .await;
    assert_eq!(completed["results"][0]["problem"]["status"], 404);
    let ids = json!({"ids": [dead["id"], running["id"]]});
    let all = json!({"filter": {}});
    for (action, body) in [
        ("retry", &ids),
        ("cancel", &ids),
        ("discard", &ids),
        ("retry", &all),
        ("discard", &all),
    ] {
        let step = post(&format!("/v1/jobs/{action}"), body.clone())
            .read_json()
            .await;
        assert_eq!(step["jobs"], json!([]), "{action} {body}");
    }
    assert_eq!(get("/v1/jobs").read_json().await["items"], json!([]));
    let nothing = json!({"backlog": 0, "in_flight": 0, "workers_wanted": 0.0, "items": [], "rates": [], "paused": []});
    assert_eq!(get("/v1/queues").read_json().await, nothing);
    assert_eq!(client.get("/v1/jobs").await, before);
}

async fn a_limited_key_can_name_only_its_own_queue(client: Client) {
    let key = billing(&client).await;
    client.enqueue(job("mail")).await;
    let get = |path: &str| client.world.get_as(&key, path);
    let post = |path: &str, body: Value| client.world.post_as(&key, path).json(&body);
    let rate = |method| {
        client
            .world
            .request(method, "/v1/queues/mail/rate")
            .bearer_auth(&key)
    };
    let table = vec![
        (post("/v1/jobs", job("mail")), 403, "forbidden"),
        (
            post("/v1/queues/mail/claim", json!({"worker": "w"})),
            403,
            "forbidden",
        ),
        (get("/v1/jobs?queue=mail"), 403, "forbidden"),
        (get("/v1/queues?queue=mail"), 403, "forbidden"),
        (
            rate(Method::PUT)
                .json(&json!({"rate": {"tokens": 1, "period_seconds": 1}, "burst": 1})),
            403,
            "forbidden",
        ),
        (rate(Method::DELETE), 403, "forbidden"),
        (get("/v1/changes?after=now&topic=job"), 403, "forbidden"),
        (
            post("/v1/jobs/cancel", json!({"filter": {"queue": "mail"}})),
            403,
            "forbidden",
        ),
    ];
    assert_problems(table).await;

    // The same unique key is no duplicate in another queue.
    let bulk = json!({"jobs": [job("mail"), job("billing")]});
    let results = &post("/v1/jobs/bulk", bulk).read_json().await["results"];
    assert_eq!(results[0]["problem"]["status"], 403);
    assert_eq!(results[1]["duplicate"], false);
    let claim = json!({"worker": "w", "wait_seconds": 5});
    let own = &post("/v1/queues/billing/claim", claim).read_json().await["jobs"][0];
    for report in ["heartbeat", "complete"] {
        let path = format!("/v1/jobs/{}/{report}", id_of(own));
        post(&path, fence(own)).fetch().ok().await;
    }
    assert_eq!(
        get("/v1/jobs").read_json().await["items"][0]["id"],
        own["id"]
    );
}

async fn a_limited_key_reaches_no_schedule_or_switch_of_another_queue(client: Client) {
    let key = billing(&client).await;
    let admin = client.world.key(&Scope::ALL).await;
    let put = |key: &str, path: &str, body: Value| {
        let request = client.world.request(Method::PUT, path);
        request.bearer_auth(key).json(&body)
    };
    let delete = |path: &str| client.world.request(Method::DELETE, path).bearer_auth(&key);
    let schedule = |queue| json!({"cron": "@yearly", "job": job(queue)});
    let pause = |queue: &str| json!({"switch": format!("queue.{queue}"), "enabled": false, "reason": "test", "ttl_seconds": 60});
    put(&admin, "/v1/schedules/mail", schedule("mail"))
        .fetch()
        .ok()
        .await;
    put(&admin, "/v1/mitigations/mail", pause("mail"))
        .fetch()
        .ok()
        .await;
    assert_problems(vec![
        (
            put(&key, "/v1/schedules/own", schedule("mail")),
            403,
            "forbidden",
        ),
        (
            put(&key, "/v1/schedules/mail", schedule("billing")),
            409,
            "schedule-conflict",
        ),
        (delete("/v1/schedules/mail"), 404, "not-found"),
        (
            put(&key, "/v1/switches/queue.mail", json!({"enabled": false})),
            403,
            "forbidden",
        ),
        (
            put(&key, "/v1/mitigations/own", pause("mail")),
            403,
            "forbidden",
        ),
        (
            put(&key, "/v1/mitigations/mail", pause("billing")),
            403,
            "forbidden",
        ),
        (delete("/v1/mitigations/mail"), 403, "forbidden"),
    ])
    .await;
    put(&key, "/v1/mitigations/own", pause("billing"))
        .fetch()
        .ok()
        .await;
    let own = put(&key, "/v1/schedules/own", schedule("billing"))
        .fetch()
        .ok()
        .await;
    let listed = client.world.get_as(&key, "/v1/schedules").read_json().await;
    assert_eq!(listed["items"], json!([own]));
    assert_eq!(delete("/v1/schedules/own").status().await, 204);
    assert_eq!(client.count("/v1/schedules").await, 1);
}

async fn a_key_without_ops_sees_the_pauses_of_its_queues(client: Client) {
    let admin = client.world.key(&Scope::ALL).await;
    let put = |path: &str, body: Value| {
        let request = client.world.request(Method::PUT, path);
        request.bearer_auth(&admin).json(&body).fetch().ok()
    };
    let paused = |queue: &str| json!({"queue": queue, "switch": format!("queue.{queue}")});
    put("/v1/switches/queue.mail", json!({"enabled": false})).await;
    let pause =
        json!({"switch": "queue.billing", "enabled": false, "reason": "test", "ttl_seconds": 600});
    put("/v1/mitigations/billing", pause).await;

    let all = client.get("/v1/queues").await;
    assert_eq!(all["items"], json!([]));
    assert_eq!(all["paused"], json!([paused("billing"), paused("mail")]));
    let one = client.get("/v1/queues?queue=mail").await;
    assert_eq!(one["paused"], json!([paused("mail")]));
    let key = billing(&client).await;
    let own = client.world.get_as(&key, "/v1/queues").read_json().await;
    assert_eq!(own["paused"], json!([paused("billing")]));

    put("/v1/switches/queue.mail", json!({"enabled": true})).await;
    let resumed = client.get("/v1/queues").await;
    assert_eq!(resumed["paused"], json!([paused("billing")]));
}
