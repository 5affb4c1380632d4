//! The events `job.completed` and `job.cancelled`. Each case runs on both databases.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_lacks, id_of, on_both_databases};

use super::managed::ALLOWED;
use crate::deployment::Deployment;
use crate::site::Site;
use crate::webhook::Webhook;

const TYPES: [&str; 2] = ["job.completed", "job.cancelled"];

on_both_databases! {
    the_end_of_a_job_reaches_only_those_who_may_read_the_job
    canceling_a_job_and_discarding_a_dead_letter_send_job_cancelled
    only_those_who_may_read_its_jobs_can_manage_a_webhook
    patterns_do_not_subscribe_to_notifications
}

/// Creates an API key that may manage webhooks, with one more scope, for some queues.
async fn key_for(shop: &Deployment, scope: &str, queues: &[&str]) -> String {
    let new = json!({"name": "team", "scopes": ["webhooks:admin", scope], "queues": queues});
    let created = shop.post("/v1/keys", new).await;
    created["key"].as_str().expect("a key").to_owned()
}

/// Creates a webhook for both types, and returns its receiver.
async fn subscribe(shop: &Deployment, key: &str, name: &str) -> Webhook {
    let hook = Webhook::start().await;
    let request = shop.request_as(key, Method::PUT, &format!("/v1/webhooks/{name}"));
    let request = request.json(&json!({"url": hook.url, "types": TYPES}));
    let (status, body) = request.status_and_json().await;
    assert_eq!(status, 201, "{body}");
    hook
}

/// Enqueues a job, and returns its id.
async fn enqueue(shop: &Deployment, key: &str, queue: &str, notify: bool) -> String {
    let job = json!({"kind": "report", "queue": queue, "notify": notify});
    let request = shop.post_as(key, "/v1/jobs").json(&job);
    let (status, job) = request.status_and_json().await;
    assert_eq!(status, 201, "{job}");
    id_of(&job).to_owned()
}

async fn claim(shop: &Deployment, queue: &str) -> Value {
    let path = format!("/v1/queues/{queue}/claim");
    let body = json!({"worker": "test", "max": 1, "wait_seconds": 5});
    shop.post(&path, body).await["jobs"][0].take()
}

/// Enqueues and completes a job, and returns its id.
async fn run(shop: &Deployment, key: &str, queue: &str, notify: bool) -> String {
    let id = enqueue(shop, key, queue, notify).await;
    let job = claim(shop, queue).await;
    shop.report(&job, "complete", json!({})).await;
    id
}

/// Checks that a webhook gets `job.completed` for these jobs, and no other event.
async fn assert_gets_only(shop: &Deployment, name: &str, hook: &Webhook, jobs: &[&str]) {
    for job in jobs {
        hook.event("job.completed", job).await;
    }
    let path = format!("/v1/webhooks/{name}");
    shop.until(&path, |status| status["backlog"] == 0).await;
    for event in hook.accepted() {
        let is_expected = jobs.iter().any(|job| event["subject"] == *job);
        assert!(is_expected, "{name}: {event}");
    }
}

async fn the_end_of_a_job_reaches_only_those_who_may_read_the_job(site: Site) {
    let of_operator = Webhook::start().await;
    let config = ALLOWED.to_owned() + &of_operator.section("operator", "job.completed");
    let shop = Deployment::start(site, &config).await;
    let producer = key_for(&shop, "jobs:enqueue", &["mail"]).await;
    let neighbor = key_for(&shop, "jobs:enqueue", &["mail", "billing"]).await;
    let admin = key_for(&shop, "jobs:admin", &["billing"]).await;
    let of_producer = subscribe(&shop, &producer, "producer").await;
    let of_admin = subscribe(&shop, &admin, "admin").await;
    // A change with a stronger key must not widen the producer's webhook.
    let change = json!({"types": TYPES, "window": 2});
    shop.put("/v1/webhooks/producer", change).await;
    let start = shop.get("/v1/changes?after=now").await["next_cursor"].take();
    let start = start.as_str().expect("a cursor");

    run(&shop, &producer, "mail", false).await;
    let foreign = run(&shop, &neighbor, "mail", true).await;
    let own = run(&shop, &producer, "mail", true).await;
    let invoice = run(&shop, &neighbor, "billing", true).await;

    let event = of_producer.event("job.completed", &own).await;
    let data = json!({"key": own, "version": 1, "queue": "mail"});
    assert_eq!(event["data"], data);
    assert_gets_only(&shop, "producer", &of_producer, &[&own]).await;
    assert_gets_only(&shop, "admin", &of_admin, &[&invoice]).await;
    assert_gets_only(&shop, "operator", &of_operator, &[&foreign, &own, &invoice]).await;
    let changes = shop.get(&format!("/v1/changes?after={start}")).await;
    assert_lacks(&changes.to_string(), &own);
}

async fn canceling_a_job_and_discarding_a_dead_letter_send_job_cancelled(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let producer = key_for(&shop, "jobs:enqueue", &["mail"]).await;
    let hook = subscribe(&shop, &producer, "producer").await;

    let waiting = enqueue(&shop, &producer, "mail", true).await;
    shop.post(&format!("/v1/jobs/{waiting}/cancel"), Value::Null)
        .await;
    let event = hook.event("job.cancelled", &waiting).await;
    assert_eq!(event["data"]["version"], 0);

    let dead = enqueue(&shop, &producer, "mail", true).await;
    let failure = json!({"reason": "permanent", "message": "never"});
    let job = claim(&shop, "mail").await;
    shop.report(&job, "fail", failure).await;
    shop.post(&format!("/v1/jobs/{dead}/discard"), Value::Null)
        .await;
    let event = hook.event("job.cancelled", &dead).await;
    assert_eq!(event["data"]["version"], 1);
}

async fn only_those_who_may_read_its_jobs_can_manage_a_webhook(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let producer = key_for(&shop, "jobs:enqueue", &["mail"]).await;
    let _hook = subscribe(&shop, &producer, "producer").await;
    let call = async |key: &str, method: Method, path: &str, body: &Value| {
        let request = shop.request_as(key, method, &format!("/v1/webhooks/producer{path}"));
        request.json(body).status_and_json().await.0
    };
    let elsewhere = Webhook::start().await;
    let redirect = json!({"url": elsewhere.url, "types": TYPES});
    let none = json!({});
    let strangers = [
        key_for(&shop, "jobs:enqueue", &["mail"]).await,
        key_for(&shop, "jobs:read", &["mail"]).await,
        key_for(&shop, "jobs:admin", &["billing"]).await,
    ];
    // Other types do not free the webhook, because earlier events may have been set aside.
    for types in [json!(TYPES), json!(["feed.gap"])] {
        let change = json!({"types": types});
        assert_eq!(call(&producer, Method::PUT, "", &change).await, 200);
        for key in &strangers {
            for (method, path, body) in [
                (Method::PUT, "", &redirect),
                (Method::GET, "/attempts", &none),
                (Method::GET, "/failed-events", &none),
                (Method::POST, "/resume", &none),
            ] {
                assert_eq!(call(key, method, path, body).await, 403, "{types} {path}");
            }
        }
    }
    let admin = key_for(&shop, "jobs:admin", &["mail"]).await;
    assert_eq!(call(&admin, Method::PUT, "", &redirect).await, 200);
}

async fn patterns_do_not_subscribe_to_notifications(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let hook = Webhook::start().await;
    let everything = json!({"url": hook.url, "types": ["*"]});
    let all = shop.put("/v1/webhooks/all", everything).await;
    assert_lacks(&all.to_string(), "job.completed");

    let shop = shop.with_scopes("webhooks:admin,jobs:read").await;
    let path = "/v1/webhooks/pager";
    let jobs = json!({"url": hook.url, "types": ["job.*"]});
    let pager = shop.put(path, jobs).await;
    assert_eq!(pager["webhook"]["types"], json!(["job.dead", "feed.gap"]));
    let named = json!({"types": TYPES});
    let (status, problem) = shop.call(Method::PUT, path, &named).await;
    assert_eq!(status, 403);
    assert_eq!(problem["scope"], "jobs:enqueue");
}
