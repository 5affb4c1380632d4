use futures_util::future::join_all;
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::client::{Client, fence};
use crate::world::merged;

on_both_databases! {
    concurrent_and_repeated_completions_succeed
    jobs_are_completed_together_with_a_result_for_each
    an_invalid_item_does_not_prevent_the_completion_of_other_jobs
    jobs_are_enqueued_together_with_a_result_for_each
    a_retried_bulk_enqueue_creates_no_jobs
    a_retry_with_another_api_key_enqueues_nothing
    a_forbidden_bulk_enqueue_blocks_no_other_caller
    invalid_bulk_requests_are_rejected
    an_item_that_the_parser_rejects_is_named_by_its_index
}

/// A job with its fence, as for a bulk completion.
fn completion(job: &Value) -> Value {
    merged(fence(job), &json!({"id": job["id"]}))
}

async fn results(client: &Client, path: &str, jobs: Vec<Value>) -> Vec<Value> {
    let response = client.post(path, json!({"jobs": jobs})).ok().await;
    response["results"].as_array().unwrap().clone()
}

async fn concurrent_and_repeated_completions_succeed(client: Client) {
    let jobs = vec![json!({"kind": "greet", "queue": "mail"}); 30];
    results(&client, "/v1/jobs/bulk", jobs).await;
    let mut claimed = Vec::new();
    while claimed.len() < 30 {
        let more = client.claim(json!({"max": 100, "wait_seconds": 5}));
        claimed.extend(more.await);
    }
    // A client repeats a request after a timeout, while the server still handles the first one.
    let twice = claimed.iter().chain(&claimed);
    join_all(twice.map(|job| client.complete(job))).await;
}

async fn jobs_are_completed_together_with_a_result_for_each(client: Client) {
    let mut jobs = Vec::new();
    for _ in 0..3 {
        jobs.push(client.running(json!({})).await);
    }
    let given_back = json!({"reason": "given_back"});
    client.fail(&jobs[1], &given_back).await;
    let missing = merged(
        completion(&jobs[0]),
        &json!({"id": "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11"}),
    );
    let request = [&jobs[0], &jobs[1], &jobs[2]].map(completion);
    let request = [&request[..], &[missing, completion(&jobs[0])]].concat();
    // A repeated request has the same results.
    for _ in 0..2 {
        let results = results(&client, "/v1/jobs/complete", request.clone()).await;
        assert_eq!(results.len(), request.len());
        for at in [0, 2, 4] {
            let expected = json!({"id": request[at]["id"], "state": "completed"});
            assert_eq!(results[at], expected);
        }
        for (at, name) in [(1, "lease-lost"), (3, "not-found")] {
            assert_eq!(results[at]["id"], request[at]["id"]);
            let problem = &results[at]["problem"];
            assert_eq!(problem["type"], format!("/problems/{name}"));
            assert_eq!(problem.get("instance"), None);
        }
    }
}

async fn an_invalid_item_does_not_prevent_the_completion_of_other_jobs(client: Client) {
    let valid = completion(&client.running(json!({})).await);
    let invalid = [
        (merged(valid.clone(), &json!({"id": "none"})), "/id"),
        (json!({"id": valid["id"]}), "/attempt"),
        (json!("none"), ""),
    ];
    let mut request: Vec<Value> = invalid.iter().map(|(item, _)| item.clone()).collect();
    request.push(valid.clone());
    let results = results(&client, "/v1/jobs/complete", request).await;
    assert_eq!(results.len(), 4);
    for ((_, pointer), result) in invalid.iter().zip(&results) {
        let problem = &result["problem"];
        assert_eq!(problem["type"], "/problems/validation");
        assert_eq!(problem["errors"][0]["pointer"], *pointer);
    }
    assert_eq!(results[3], json!({"id": valid["id"], "state": "completed"}));
}

async fn jobs_are_enqueued_together_with_a_result_for_each(client: Client) {
    let job = |more| merged(json!({"kind": "greet", "queue": "mail"}), &more);
    let unique = json!({"unique": {"key": "customer-7"}});
    let jobs = vec![
        job(json!({"args": {"name": "Ann"}})),
        job(json!({"kind": "Greet"})),
        job(json!({"args": "x".repeat(70_000)})),
        job(json!({"color": "red"})),
        job(unique.clone()),
        job(unique),
    ];
    let results = results(&client, "/v1/jobs/bulk", jobs).await;
    assert_eq!(results.len(), 6);
    for (at, name, pointer) in [
        (1, "validation", json!("/kind")),
        (2, "payload-too-large", Value::Null),
        (3, "validation", json!("/color")),
    ] {
        let problem = &results[at]["problem"];
        assert_eq!(problem["type"], format!("/problems/{name}"));
        assert_eq!(problem["errors"][0]["pointer"], pointer);
    }
    assert_eq!(results[0]["duplicate"], false);
    assert_eq!(
        results[5],
        json!({"id": results[4]["id"], "duplicate": true})
    );
    assert_eq!(client.count("/v1/jobs").await, 2);
    let first = client.job(results[0]["id"].as_str().unwrap()).await;
    assert_eq!(first["args"], json!({"name": "Ann"}));
}

async fn a_retried_bulk_enqueue_creates_no_jobs(client: Client) {
    let body = json!({"jobs": vec![json!({"kind": "greet", "queue": "mail"}); 3]});
    let mut responses = Vec::new();
    for _ in 0..2 {
        let request = client.world.post_as(&client.worker, "/v1/jobs/bulk");
        let request = request.header("idempotency-key", "import-7").json(&body);
        responses.push(request.read_json().await);
    }
    assert_eq!(responses[0], responses[1]);
    assert_eq!(client.count("/v1/jobs").await, 3);
}

async fn a_retry_with_another_api_key_enqueues_nothing(client: Client) {
    let rotated = client.world.key(&[Scope::JobsEnqueue]).await;
    let send = |api_key: &str, path: &str, key: &str, body: &Value| {
        let request = client.world.post_as(api_key, path);
        request.header("idempotency-key", key).json(body)
    };
    let job = json!({"kind": "greet", "queue": "mail"});
    let unique = merged(job.clone(), &json!({"unique": {"key": "customer-7"}}));
    for (path, key, body) in [
        ("/v1/jobs", "1", job.clone()),
        ("/v1/jobs", "2", unique),
        ("/v1/jobs/bulk", "3", json!({"jobs": [job]})),
    ] {
        let first = send(&client.worker, path, key, &body).read_json().await;
        // A refusal leaves the idempotency key unused, so it is repeated.
        for _attempt in 0..2 {
            let retry = send(&rotated, path, key, &body).fetch();
            retry.refused(422, "already-applied").await;
        }
        let again = send(&client.worker, path, key, &body).read_json().await;
        assert_eq!(again, first);
    }
    assert_eq!(client.count("/v1/jobs").await, 3);

    let other = json!({"kind": "greet", "queue": "fax"});
    let unrelated = send(&rotated, "/v1/jobs", "1", &other).fetch();
    unrelated.created().await;

    // Release 0.4 stored only the caller's own idempotency key.
    let forget = "DELETE FROM stanchion_store.idempotency WHERE caller LIKE 'request:%'";
    let forget = Query::new("test", forget).execute(&client.world.store);
    forget.await.unwrap();
    let retry = send(&client.worker, "/v1/jobs", "1", &job).fetch().await;
    assert_eq!(retry.headers()["idempotent-replayed"], "true");
    assert_eq!(client.count("/v1/jobs").await, 4);
}

async fn a_forbidden_bulk_enqueue_blocks_no_other_caller(client: Client) {
    let scopes = [Scope::JobsEnqueue, Scope::CatalogWrite];
    let entitled = client.world.key(&scopes).await;
    let args = json!({"sku": "A", "key": "lamp.jpg"});
    let body = json!({"jobs": [{"kind": "image.import", "queue": "images", "args": args}]});
    for (api_key, field) in [(&client.worker, "problem"), (&entitled, "id")] {
        let request = client.world.post_as(api_key, "/v1/jobs/bulk");
        let request = request.header("idempotency-key", "7").json(&body);
        let response = request.read_json().await;
        assert!(!response["results"][0][field].is_null(), "{response}");
    }
}

async fn invalid_bulk_requests_are_rejected(client: Client) {
    let job = json!({"kind": "greet", "queue": "mail"});
    let id = "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    let done = json!({"id": id, "attempt": 1, "lease": id});
    for (path, item, most) in [("bulk", job, 1000), ("complete", done, 100)] {
        for count in [0, most + 1] {
            let body = json!({"jobs": vec![item.clone(); count]});
            let path = format!("/v1/jobs/{path}");
            client.post(&path, body).invalid_at("/jobs").await;
        }
    }
    assert_eq!(client.get("/v1/jobs").await["items"], json!([]));
}

async fn an_item_that_the_parser_rejects_is_named_by_its_index(client: Client) {
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    let invalid = ["1e400", r#"{"a":1,"a":2}"#, r#""\ud800""#, &deep];
    let job = json!({"kind": "greet", "queue": "mail", "args": "VALUE"});
    let done = completion(&client.running(json!({})).await);
    let done = merged(done, &json!({"result": "VALUE"}));
    for (path, item) in [("/v1/jobs/bulk", job), ("/v1/jobs/complete", done)] {
        let values = invalid.into_iter().chain([r#""\u0000""#]);
        let items = values.map(|value| item.to_string().replace(r#""VALUE""#, value));
        let body = format!(r#"{{"jobs":[{}]}}"#, items.collect::<Vec<_>>().join(","));
        let request = client.world.post_as(&client.worker, path).body(body);
        let request = request.header("content-type", "application/json");
        let results = request.fetch().ok().await["results"].take();
        for index in 0..invalid.len() {
            assert_eq!(results[index]["index"], index, "{results}");
            assert_eq!(results[index]["problem"]["type"], "/problems/invalid-json");
        }
        assert_eq!(results[4].get("problem"), None);
        client.job(results[4]["id"].as_str().unwrap()).await;
    }
}
