use std::collections::BTreeSet;

use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Pending as _, assert_contains, eventually, id_of, on_both_databases, problem,
};

use super::client::Client;
use crate::world::{SOON, merged};

on_both_databases! {
    a_retrying_job_is_shown_and_can_run_now
    numbers_in_arguments_keep_their_digits
    a_retried_enqueue_creates_one_job
    a_duplicate_of_a_unique_job_is_not_enqueued
    dead_letters_are_listed_and_requeued
    a_dead_letter_is_requeued_with_other_arguments
    queues_show_waiting_jobs_and_times
    jobs_are_discarded_and_cancelled_in_steps
}

async fn a_retried_enqueue_creates_one_job(client: Client) {
    let send = |args: &'static str| {
        let request = client.world.post_as(&client.worker, "/v1/jobs");
        let request = request.header("idempotency-key", "order-7");
        let body = json!({"kind": "greet", "queue": "mail", "args": args});
        request.json(&body).fetch()
    };
    let first = send("a").created().await;
    let again = send("a").await;
    assert_eq!(again.status(), StatusCode::CREATED);
    assert_eq!(again.headers()["idempotent-replayed"], "true");
    assert_eq!(again.json::<Value>().await.unwrap(), first);
    problem(send("b").await, "idempotency-key-reused").await;
    assert_eq!(client.count("/v1/jobs").await, 1);
}

async fn a_duplicate_of_a_unique_job_is_not_enqueued(client: Client) {
    let unique = json!({"unique": {"key": "customer-7"}});
    let id = client.enqueue(unique.clone()).await;
    let body = merged(json!({"kind": "greet", "queue": "mail"}), &unique);
    let second = client.post("/v1/jobs", body).ok().await;
    assert_eq!(second, json!({"id": id, "duplicate": true}));
    let job = client.take(json!({})).await;
    client.complete(&job).await;
    assert_ne!(client.enqueue(unique).await, id);
}

/// Creates dead letters and returns their ids.
async fn dead(client: &Client, count: usize, more: Value) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    for _ in 0..count {
        let job = client.running(more.clone()).await;
        ids.insert(id_of(&job).to_owned());
        let permanent = json!({"reason": "permanent", "message": "no"});
        client.fail(&job, &permanent).await;
    }
    ids
}

fn ids(jobs: &Value) -> BTreeSet<String> {
    let ids = jobs.as_array().unwrap().iter();
    ids.map(|id| id.as_str().unwrap().to_owned()).collect()
}

async fn dead_letters_are_listed_and_requeued(client: Client) {
    let letters = dead(&client, 5, json!({})).await;
    let others = dead(&client, 1, json!({"kind": "other"})).await;
    let listed = client.get("/v1/jobs?state=dead&kind=greet&reason=permanent&limit=3");
    let listed = listed.await;
    let cursor = listed["next_cursor"].as_str().unwrap();
    let path = format!("/v1/jobs?state=dead&kind=greet&reason=permanent&cursor={cursor}");
    let rest = client.get(&path).await;
    let seen = [&listed, &rest].map(|page| page["items"].as_array().unwrap());
    let seen = seen.into_iter().flatten().map(|job| id_of(job).to_owned());
    let seen: BTreeSet<_> = seen.collect();
    assert_eq!(seen, letters);

    let path = "/v1/jobs/retry";
    let mut request = json!({"filter": {"kind": "greet", "reason": "permanent"}, "dry_run": true});
    let planned = client
        .post_as_admin(path, request.clone())
        .expect_json(StatusCode::ACCEPTED)
        .await;
    assert_eq!(ids(&planned["jobs"]), letters);
    for id in &letters {
        assert_eq!(client.job(id).await["state"], "dead");
    }

    request["dry_run"] = json!(false);
    // Less than the number of dead letters, so that the replay needs a second batch.
    request["per_second"] = json!(4);
    let begun = client.post_as_admin(path, request).await;
    assert_eq!(begun.status(), StatusCode::ACCEPTED);
    eventually("all jobs are requeued", SOON, || async {
        client.count("/v1/jobs?state=waiting").await == letters.len()
    })
    .await;
    for id in &others {
        assert_eq!(client.job(id).await["state"], "dead");
    }
}

async fn a_dead_letter_is_requeued_with_other_arguments(client: Client) {
    let letters = dead(&client, 1, json!({"args": {"name": "Ann", "size": 7}})).await;
    let id = letters.first().unwrap();
    let path = format!("/v1/jobs/{id}/retry");
    let edited = client.post_as_admin(&path, json!({"edit": {"size": null, "to": "Bob"}}));
    let edited = edited.ok().await;
    assert_eq!(edited["state"], "waiting");
    assert_eq!(edited["failures"], 0);
    assert_eq!(edited["args"], json!({"name": "Ann", "to": "Bob"}));
    assert_eq!(edited["attempts"][0]["message"], "no");
    let again = client.post_as_admin(&path, json!({"edit": {}})).await;
    let refused = problem(again, "not-a-dead-letter").await;
    assert_eq!(refused["state"], "waiting");
    let job = client.take(json!({})).await;
    assert_eq!((&job["id"], &job["attempt"]), (&json!(id), &json!(2)));
}

async fn jobs_are_discarded_and_cancelled_in_steps(client: Client) {
    let unique =
        json!({"kind": "other", "queue": "mail", "unique": {"key": "7", "scope": "remembered"}});
    let single = dead(&client, 1, unique.clone()).await.pop_first().unwrap();
    let letters = dead(&client, 3, json!({})).await;
    let waiting = [
        client.enqueue(json!({})).await,
        client.enqueue(json!({})).await,
    ];

    let mut request = json!({"filter": {"kind": "greet"}, "dry_run": true});
    let discard = |body: Value| client.post_as_admin("/v1/jobs/discard", body).ok();
    assert_eq!(ids(&discard(request.clone()).await["jobs"]), letters);
    request["dry_run"] = json!(false);
    request["limit"] = json!(2);
    let first = discard(request.clone()).await;
    assert_eq!(ids(&first["jobs"]).len(), 2);
    request["cursor"] = first["next_cursor"].clone();
    let last = discard(request).await;
    assert_eq!(&ids(&first["jobs"]) | &ids(&last["jobs"]), letters);
    assert_eq!(last["next_cursor"], Value::Null);
    let path = format!("/v1/jobs/{single}/discard");
    for _ in 0..2 {
        let job = client.post_as_admin(&path, json!({})).ok().await;
        assert_eq!([&job["state"], &job["reason"]], ["cancelled", "permanent"]);
    }
    let again = client.post("/v1/jobs", unique).ok().await;
    assert_eq!(again, json!({"id": single, "duplicate": true}));
    let queue = &client.get("/v1/queues").await["items"][0];
    assert_eq!([&queue["dead"], &queue["backlog"]], [0, 2]);

    let cancel = |body: Value| client.post_as_admin("/v1/jobs/cancel", body);
    cancel(json!({"filter": {}}))
        .invalid_at("/filter/queue")
        .await;
    let named = cancel(json!({"ids": [single, waiting[0]]})).ok().await;
    assert_eq!(named["jobs"], json!([waiting[0]]));
    assert_eq!(named["left"][0]["reason"], "no_match");
    let rest = cancel(json!({"filter": {"queue": "mail"}})).ok().await;
    assert_eq!(rest["jobs"], json!([waiting[1]]));
    assert_eq!(client.count("/v1/jobs?state=cancelled").await, 6);
}

async fn queues_show_waiting_jobs_and_times(client: Client) {
    for _ in 0..3 {
        client.enqueue(json!({})).await;
    }
    client.enqueue(json!({"delay_seconds": 600})).await;
    let job = client.take(json!({})).await;
    client.complete(&job).await;
    client.take(json!({})).await;
    let shown = client.get("/v1/queues?queue=mail").await;
    assert_eq!(shown["backlog"], 1);
    assert_eq!(shown["in_flight"], 1);
    let shown_queue = &shown["items"][0];
    assert_eq!(shown_queue["queue"], "mail");
    assert_eq!(shown_queue["priority"], 4);
    assert_eq!(shown_queue["scheduled"], 1);
    assert_eq!(shown_queue["samples"], 1);
    for times in ["wait_seconds", "run_seconds"] {
        let p50 = shown_queue[times]["p50"].as_f64().unwrap();
        assert!((0.0..60.0).contains(&p50), "{shown_queue}");
    }
    let none = client.get("/v1/queues?queue=other").await;
    assert_eq!(none["items"], json!([]));
}

async fn a_retrying_job_is_shown_and_can_run_now(client: Client) {
    dead(&client, 1, json!({})).await;
    let job = client.running(json!({})).await;
    let path = format!("/v1/jobs/{}/retry", id_of(&job));
    let retry = || client.post_as_admin(&path, json!({}));
    problem(retry().await, "not-a-dead-letter").await;
    let failure = json!({"reason": "error", "retry_after_seconds": 3600});
    client.fail(&job, &failure).await;
    let queue = &client.get("/v1/queues").await["items"][0];
    assert_eq!(
        ["scheduled", "retrying", "dead"].map(|name| queue[name].clone()),
        [0, 1, 1]
    );
    let waiting = client.get("/v1/jobs?state=waiting").await;
    assert_eq!(waiting["items"][0]["last_reason"], "error");
    retry().ok().await;
    assert_eq!(client.take(json!({})).await["id"], job["id"]);
}

async fn numbers_in_arguments_keep_their_digits(client: Client) {
    const NUMBERS: &str = "[123456789012345678901234567890,0.12345678901234567890123,1.10,1E3]";
    let post = async |key: &str, path: &str, body: &str| {
        let request = client.world.post_as(key, path);
        let request = request.header("content-type", "application/json");
        let request = request.body(body.replace("NUMBERS", NUMBERS));
        request.read_text().await
    };
    let one = r#"{"kind":"pay","queue":"mail","args":{"a": NUMBERS}}"#;
    let bulk = format!(r#"{{"jobs":[{one}]}}"#);
    for (path, body) in [("/v1/jobs", one), ("/v1/jobs/bulk", &bulk)] {
        post(&client.worker, path, body).await;
        let claim = r#"{"worker":"test","wait_seconds":5}"#;
        let claimed = post(&client.worker, "/v1/queues/mail/claim", claim).await;
        assert_contains(&claimed, NUMBERS);
        let job = &serde_json::from_str::<Value>(&claimed).unwrap()["jobs"][0];
        client.fail(job, &json!({"reason": "permanent"})).await;
        let path = format!("/v1/jobs/{}/retry", id_of(job));
        let edited = post(&client.admin, &path, r#"{"edit":{"b":NUMBERS}}"#).await;
        assert_eq!(edited.matches(NUMBERS).count(), 2, "{edited}");
        client.take(json!({})).await;
    }
}
