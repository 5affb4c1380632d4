//! Concurrency keys.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, hold, id_of, on_both_databases};

use super::client::{Client, fence};
use crate::world::{SOON, each, merged};

on_both_databases! {
    a_blocked_job_names_the_job_that_it_waits_for
    blocked_jobs_ask_for_the_workers_that_their_keys_and_rate_allow
    jobs_are_listed_cancelled_and_retried_by_their_key
    jobs_with_an_idempotency_key_need_not_wait_for_a_sweep
    only_a_heartbeat_that_asks_for_it_keeps_a_key_beyond_the_timeout
    an_invalid_limit_enqueues_nothing
    a_schedule_whose_key_was_removed_is_stored_without_the_field
    the_erp_ends_with_the_newest_version_of_every_order
}

fn of_order(order: usize) -> Value {
    json!({"concurrency": {"key": format!("order-{order}"), "max": 1}})
}

async fn a_blocked_job_names_the_job_that_it_waits_for(client: Client) {
    let first = client.running(of_order(7)).await;
    let second = client
        .enqueue(json!({"concurrency": {"key": "order-7"}}))
        .await;
    let blocked = client.job(&second).await;
    assert_eq!(blocked["state"], "waiting");
    assert_eq!(blocked["concurrency"], of_order(7)["concurrency"]);
    assert_eq!(blocked["blocked"], true);
    assert_eq!(blocked["blocked_by"], first["id"]);
    assert_eq!(blocked["run_at"], blocked["created_at"]);
    let listed = client.get("/v1/jobs?blocked=true").await;
    assert_eq!(each(&listed["items"], "/id"), json!([second]));

    let queues = client.get("/v1/queues?drain_seconds=1").await;
    let queue = &queues["items"][0];
    assert_eq!(
        [&queue["blocked"], &queue["backlog"], &queue["scheduled"]],
        [1, 0, 0]
    );
    assert!(queue["blocking_seconds"].as_f64().unwrap() > 0.0);
    assert!(queue["oldest_blocked_age_seconds"].as_f64().unwrap() > 0.0);
    assert_eq!(queue["oldest_age_seconds"], 0.0);
    assert_eq!(
        queues["workers_wanted"], 1.0,
        "only the running job needs a worker"
    );

    let (next, _) = tokio::join!(client.take(json!({})), client.complete(&first));
    assert_eq!(id_of(&next), second);
    assert_eq!(client.job(&second).await["blocked_by"], Value::Null);
}

/// Enqueues this number of jobs for each tenant, two of which may run at once.
async fn enqueue_for_tenants(client: &Client, queue: &str, tenants: usize, jobs: usize) {
    let job = |n: usize| {
        let concurrency = json!({"key": format!("Tenant {}", n % tenants), "max": 2});
        json!({"kind": "greet", "queue": queue, "concurrency": concurrency})
    };
    let jobs: Vec<Value> = (0..tenants * jobs).map(job).collect();
    let enqueued = client.post("/v1/jobs/bulk", json!({"jobs": jobs}));
    enqueued.ok().await;
}

async fn blocked_jobs_ask_for_the_workers_that_their_keys_and_rate_allow(client: Client) {
    for queue in ["exports", "labels"] {
        enqueue_for_tenants(&client, queue, 4, 20).await;
    }
    let rate = json!({"rate": {"tokens": 3, "period_seconds": 1}, "burst": 1});
    let request = client.world.request(Method::PUT, "/v1/queues/labels/rate");
    let request = request.bearer_auth(&client.admin).json(&rate);
    assert!(request.status().await.is_success());
    // Both jobs that have a slot wait for their retry, so no worker could do anything.
    enqueue_for_tenants(&client, "mail", 1, 20).await;
    for job in client.claim(json!({"max": 2})).await {
        let failure = json!({"reason": "error", "retry_after_seconds": 3600});
        client.fail(&job, &failure).await;
    }

    // A job is assumed to take a second.
    for (query, expected) in [
        ("queue=exports&drain_seconds=16", 5.0),
        ("queue=exports&drain_seconds=1", 8.0),
        ("queue=labels&drain_seconds=1", 3.0),
        ("queue=mail&drain_seconds=1", 0.0),
    ] {
        let queues = client.get(&format!("/v1/queues?{query}")).await;
        assert_eq!(queues["workers_wanted"], expected, "{query}");
    }
}

async fn jobs_are_listed_cancelled_and_retried_by_their_key(client: Client) {
    let mut dead = Vec::new();
    for more in [of_order(7), of_order(70), json!({})] {
        let job = client.running(more).await;
        client.fail(&job, &json!({"reason": "permanent"})).await;
        dead.push(job["id"].clone());
    }
    let holder = client.enqueue(of_order(7)).await;
    let blocked = client.enqueue(of_order(7)).await;
    client.enqueue(of_order(70)).await;
    client.enqueue(json!({})).await;

    let listed = client.get("/v1/jobs?concurrency_key=order-7").await;
    let expected = json!([blocked, holder, dead[0]]);
    assert_eq!(each(&listed["items"], "/id"), expected);
    let selection = json!({"filter": {"queue": "mail", "concurrency_key": "order-7"}});
    let cancelled = client.post_as_admin("/v1/jobs/cancel", selection.clone());
    assert_eq!(cancelled.ok().await["jobs"], json!([holder, blocked]));
    let retried = client.post_as_admin("/v1/jobs/retry", selection).await;
    let retried: Value = retried.json().await.unwrap();
    assert_eq!(retried["jobs"], json!([dead[0]]));

    // A script with an empty variable must not select the jobs of all tenants.
    let selection = json!({"filter": {"queue": "mail", "concurrency_key": ""}});
    let refused = client.post_as_admin("/v1/jobs/cancel", selection);
    refused.invalid_at("/filter/concurrency_key").await;
    for key in ["", "a%00"] {
        let path = format!("/v1/jobs?concurrency_key={key}");
        let status = client.world.get_as(&client.admin, &path).status().await;
        assert_eq!(status, 400, "{key}");
    }
}

async fn jobs_with_an_idempotency_key_need_not_wait_for_a_sweep(client: Client) {
    let job = |order| merged(json!({"kind": "greet", "queue": "mail"}), &of_order(order));
    for (path, body) in [
        ("/v1/jobs", job(1)),
        ("/v1/jobs/bulk", json!({"jobs": [job(2), job(2)]})),
    ] {
        let request = client.world.post_as(&client.worker, path);
        let response = request
            .header("Idempotency-Key", "a")
            .json(&body)
            .fetch()
            .await;
        assert!(response.status().is_success());
        assert_eq!(client.claim(json!({"max": 9})).await.len(), 1, "{path}");
    }
}

async fn only_a_heartbeat_that_asks_for_it_keeps_a_key_beyond_the_timeout(client: Client) {
    let policy = json!({"policy": {"timeout_seconds": 1, "max_attempts": 1}});
    let run = async |job: Value| {
        client.enqueue(job).await;
        client.take(json!({"lease_seconds": 600})).await
    };
    let keep = async |job: &Value| {
        let body = merged(fence(job), &json!({"keep_key": true}));
        client.report(job, "heartbeat", body).await
    };
    let keyed = run(merged(of_order(7), &policy)).await;
    let plain = run(policy).await;
    assert_eq!(keyed["can_keep_key"], true);
    assert_eq!(plain.get("can_keep_key"), None);
    let next = client.enqueue(of_order(7)).await;

    eventually("both timeouts have passed", SOON, || async {
        keep(&plain).await.status() == StatusCode::CONFLICT
    })
    .await;
    keep(&keyed).ok().await;
    assert_eq!(client.job(&next).await["blocked_by"], keyed["id"]);

    let late = client.report(&keyed, "heartbeat", fence(&keyed));
    late.refused(409, "lease-lost").await;
    assert_eq!(client.job(id_of(&keyed)).await["reason"], "timeout");
    assert_eq!(id_of(&client.take(json!({})).await), next);
}

async fn an_invalid_limit_enqueues_nothing(client: Client) {
    for (concurrency, pointer) in [
        (json!({"key": "a", "max": 0}), "/concurrency/max"),
        (json!({"key": "a", "max": 1001}), "/concurrency/max"),
        (json!({"key": "a", "max": 65_537}), "/concurrency/max"),
        (json!({"key": ""}), "/concurrency/key"),
        (json!({"key": "a\0"}), "/concurrency/key"),
        (json!({"key": "é".repeat(128)}), "/concurrency/key"),
    ] {
        let job = json!({"kind": "greet", "queue": "mail", "concurrency": concurrency});
        client.post("/v1/jobs", job).invalid_at(pointer).await;
    }
    assert_eq!(client.count("/v1/jobs").await, 0);
}

async fn a_schedule_whose_key_was_removed_is_stored_without_the_field(client: Client) {
    let job = json!({"kind": "greet", "queue": "mail"});
    let put = async |more: Value| {
        let schedule = json!({"cron": "@yearly", "job": merged(job.clone(), &more)});
        let request = client.world.request(Method::PUT, "/v1/schedules/yearly");
        let stored = request
            .bearer_auth(&client.worker)
            .json(&schedule)
            .fetch()
            .ok()
            .await;
        stored["definition"]["job"].clone()
    };
    put(of_order(7)).await;
    assert_eq!(put(json!({})).await, merged(job.clone(), &of_order(7)));
    assert_eq!(put(json!({"concurrency": null})).await, job);
}

/// The guide's recipe. Each order is edited while its first job copies the old version, and that
/// copy is the slow one.
async fn the_erp_ends_with_the_newest_version_of_every_order(client: Client) {
    const ORDERS: usize = 40;
    let shop = RefCell::new([0; ORDERS]);
    let erp = RefCell::new([0; ORDERS]);
    let completed = Cell::new(0);
    let edit = async |order: usize| {
        shop.borrow_mut()[order] += 1;
        let unique = json!({"key": format!("order-{order}"), "scope": "unstarted"});
        client
            .enqueue(merged(
                json!({"args": order, "unique": unique}),
                &of_order(order),
            ))
            .await;
    };
    let work = async |worker: usize| {
        for job in client
            .claim(json!({"worker": format!("erp-{worker}")}))
            .await
        {
            let order: usize = serde_json::from_value(job["args"].clone()).unwrap();
            let version = shop.borrow()[order];
            if version == 1 {
                edit(order).await;
                hold("the ERP is slow", Duration::from_millis(100)).await;
            }
            erp.borrow_mut()[order] = version;
            client.complete(&job).await;
            completed.set(completed.get() + 1);
        }
        completed.get() == 2 * ORDERS
    };
    for order in 0..ORDERS {
        edit(order).await;
    }
    let work = &work;
    let workers = (0..8).map(|worker| eventually("all copies end", 4 * SOON, move || work(worker)));
    join_all(workers).await;
    assert_eq!(*erp.borrow(), [2; ORDERS]);
}
