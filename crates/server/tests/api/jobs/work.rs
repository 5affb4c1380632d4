use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases, problem};

use super::client::{Client, SHORT_TIMEOUT, fence};
use crate::world::{SOON, client as http_client, header, merged};

on_both_databases! {
    a_job_is_enqueued_claimed_extended_and_completed
    a_failing_job_is_retried_and_becomes_a_dead_letter
    a_waiting_claim_gets_a_new_job
    jobs_claimed_for_a_disconnected_client_return_to_the_queue
    a_batch_has_jobs_of_every_priority
    a_lease_cannot_be_extended_beyond_the_timeout
    a_heartbeat_reports_a_cancellation
    a_job_of_an_unknown_kind_waits_for_a_worker_that_knows_it
    pages_of_large_jobs_end_early
}

async fn pages_of_large_jobs_end_early(client: Client) {
    const JOBS: usize = 40;
    let mut expected = Vec::new();
    for _ in 0..JOBS {
        expected.push(client.enqueue(json!({"args": "x".repeat(60_000)})).await);
    }
    expected.reverse();
    let mut found = Vec::new();
    let mut path = "/v1/jobs?limit=200".to_owned();
    loop {
        let page = client.get(&path).await;
        assert!(page.to_string().len() < 1_100_000);
        let items = page["items"].as_array().unwrap();
        found.extend(items.iter().map(|job| id_of(job).to_owned()));
        let Some(cursor) = page["next_cursor"].as_str() else {
            break;
        };
        path = format!("/v1/jobs?limit=200&cursor={cursor}");
    }
    assert_eq!(found, expected);
}

async fn a_job_is_enqueued_claimed_extended_and_completed(client: Client) {
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let request = client.world.post_as(&client.worker, "/v1/jobs");
    let request = request.header("traceparent", format!("00-{trace}-00f067aa0ba902b7-01"));
    let body = json!({"kind": "greet", "queue": "mail", "args": {"name": "Ann"}, "priority": 2});
    let made = request.json(&body).fetch().await;
    assert_eq!(made.status(), StatusCode::CREATED);
    let location = header(&made, "location");
    let made: Value = made.json().await.unwrap();
    assert_eq!(location, format!("/v1/jobs/{}", id_of(&made)));
    assert_eq!(client.get(&location).await["state"], "waiting");

    let job = client.take(json!({"max": 5})).await;
    assert_eq!(job["id"], made["id"]);
    assert_eq!(job["args"], json!({"name": "Ann"}));
    assert_eq!((&job["attempt"], &job["priority"]), (&json!(1), &json!(2)));
    let parent = job["traceparent"].as_str().unwrap();
    assert!(parent.starts_with(&format!("00-{trace}-")), "{parent}");
    assert_eq!(client.claim(json!({})).await, Vec::<Value>::new());

    let news = json!({"progress": {"percent": 40, "message": "half"}, "lease_seconds": 60});
    let news = merged(fence(&job), &news);
    let kept = client.report(&job, "heartbeat", news).ok().await;
    assert_eq!(kept, json!({"cancel_requested": false}));
    let shown = client.get(&location).await;
    assert_eq!(shown["progress"], json!({"percent": 40, "message": "half"}));
    assert_eq!(shown["state"], "running");
    assert_eq!(shown["worker"], "test");

    for _ in 0..2 {
        let done = client.complete(&job).await;
        assert_eq!(done, json!({"id": job["id"], "state": "completed"}));
    }
    assert_eq!(client.get(&location).await["state"], "completed");
}

async fn a_failing_job_is_retried_and_becomes_a_dead_letter(client: Client) {
    let id = client.enqueue(json!({"policy": {"max_attempts": 2}})).await;
    let job = client.take(json!({})).await;
    let again = json!({"message": "no paper", "retry_after_seconds": 0});
    let failed = client.fail(&job, &again).await;
    assert_eq!(failed["state"], "waiting");
    assert_eq!(failed["failures"], 1);
    let job = client.take(json!({})).await;
    assert_eq!((&job["attempt"], &job["failures"]), (&json!(2), &json!(1)));
    let broke = json!({"reason": "panic", "message": "it broke"});
    let failed = client.fail(&job, &broke).await;
    assert_eq!(failed["state"], "dead");
    assert_eq!(failed["reason"], "panic");
    let dead = client.job(&id).await;
    let reasons = dead["attempts"].as_array().unwrap().iter();
    let reasons: Vec<_> = reasons.map(|attempt| &attempt["reason"]).collect();
    assert_eq!(reasons, [&json!("error"), &json!("panic")]);
    assert_eq!(dead["attempts"][0]["message"], "no paper");

    let job = client.running(json!({})).await;
    client.fail(&job, &json!({"reason": "permanent"})).await;
    assert_eq!(client.job(id_of(&job)).await["reason"], "permanent");

    let job = client.running(json!({})).await;
    let later = json!({"reason": "snoozed", "retry_after_seconds": 3600});
    client.fail(&job, &later).await;
    let shown = client.job(id_of(&job)).await;
    assert_eq!(shown["state"], "waiting");
    assert_eq!(shown["failures"], 0);
    assert!(shown["run_at"].as_str() > shown["created_at"].as_str());
}

async fn a_waiting_claim_gets_a_new_job(client: Client) {
    let waiting = client.take(json!({}));
    let enqueued = client.enqueue(json!({}));
    let (job, id) = tokio::join!(waiting, enqueued);
    assert_eq!(job["id"], json!(id));
}

async fn jobs_claimed_for_a_disconnected_client_return_to_the_queue(client: Client) {
    let impatient = http_client().timeout(SHORT_TIMEOUT).build().unwrap();
    let claim = impatient.post(client.world.url("/v1/queues/mail/claim"));
    let claim = claim.bearer_auth(&client.worker);
    let claim = claim.json(&json!({"worker": "impatient", "wait_seconds": 20}));
    assert!(claim.send().await.unwrap_err().is_timeout());
    let job = client.running(json!({})).await;
    assert_eq!(client.job(id_of(&job)).await["lost_leases"], 0);
}

async fn a_batch_has_jobs_of_every_priority(client: Client) {
    for n in 0..40 {
        let priority = if n % 2 == 0 { 0 } else { 9 };
        client.enqueue(json!({"priority": priority})).await;
    }
    let mut seen = Vec::new();
    for _ in 0..3 {
        seen.extend(client.claim(json!({"max": 10})).await);
    }
    assert_eq!(seen.len(), 30);
    let of = |priority: u64| {
        let jobs = seen.iter().filter(|job| job["priority"] == priority);
        jobs.count()
    };
    assert!(of(0) > of(9) && of(9) > 0, "{} and {}", of(0), of(9));
}

async fn a_lease_cannot_be_extended_beyond_the_timeout(client: Client) {
    let id = client
        .enqueue(json!({"policy": {"timeout_seconds": 1}}))
        .await;
    let job = client.take(json!({"lease_seconds": 600})).await;
    eventually("the timeout has passed", SOON, || async {
        let beat = client.report(&job, "heartbeat", fence(&job)).await;
        beat.status() == StatusCode::CONFLICT
    })
    .await;
    let shown = client.job(&id).await;
    assert_eq!(shown["state"], "waiting");
    assert_eq!(shown["failures"], 1);
    assert_eq!(shown["attempts"][0]["reason"], "timeout");
    let late = client.report(&job, "complete", fence(&job)).await;
    problem(late, "lease-lost").await;
}

async fn a_heartbeat_reports_a_cancellation(client: Client) {
    let cancel = async |id: &str| {
        let path = format!("/v1/jobs/{id}/cancel");
        client.post_as_admin(&path, json!({})).await
    };
    let job = client.running(json!({})).await;
    let asked = cancel(id_of(&job)).ok().await;
    assert_eq!(asked["state"], "running");
    assert_eq!(asked["cancel_requested"], true);
    let pulse = client.report(&job, "heartbeat", fence(&job)).ok().await;
    assert_eq!(pulse, json!({"cancel_requested": true}));
    let ends = json!({"reason": "given_back"});
    let ended = client.fail(&job, &ends).await;
    assert_eq!(ended["state"], "cancelled");
    // A repeated request changes nothing.
    cancel(id_of(&job)).ok().await;

    let waiting = client.enqueue(json!({})).await;
    assert_eq!(cancel(&waiting).ok().await["state"], "cancelled");
    let job = client.running(json!({})).await;
    client.complete(&job).await;
    let refused = problem(cancel(id_of(&job)).await, "job-ended").await;
    assert_eq!(refused["state"], "completed");
}

async fn a_job_of_an_unknown_kind_waits_for_a_worker_that_knows_it(client: Client) {
    let id = client.enqueue(json!({})).await;
    let job = client.take(json!({})).await;
    let unknown = json!({"reason": "unknown_kind"});
    let parked = client.fail(&job, &unknown).await;
    assert_eq!(parked["state"], "parked");
    assert!(client.claim(json!({"kinds": ["other"]})).await.is_empty());
    // A worker of another queue does not return the job to its queue.
    let elsewhere = json!({"worker": "elsewhere", "kinds": ["greet"]});
    let elsewhere = client.post("/v1/queues/letters/claim", elsewhere).await;
    assert_eq!(elsewhere.status(), StatusCode::OK);
    assert_eq!(client.job(&id).await["state"], "parked");
    let job = client.take(json!({"kinds": ["greet", "other"]})).await;
    assert_eq!((&job["id"], &job["failures"]), (&json!(id), &json!(0)));
}
