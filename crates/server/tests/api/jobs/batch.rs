//! Independent enqueues in one request.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, assert_contains, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::client::Client;
use crate::world::{each, merged};

on_both_databases! {
    each_item_has_its_own_response_and_trace
    an_item_is_enqueued_once_whichever_route_repeats_it
    a_unique_job_is_expedited_only_on_request
}

const TRACE: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

fn item(key: &str, more: &Value) -> Value {
    json!({"idempotency_key": key, "job": merged(json!({"kind": "greet", "queue": "mail"}), more)})
}

async fn batch(client: &Client, key: &str, items: &[Value]) -> Value {
    let request = client.world.post_as(key, "/v1/jobs/batch");
    let request = request.header("traceparent", TRACE.replace("4bf9", "ffff"));
    request.json(&json!({"items": items})).fetch().ok().await["results"].take()
}

async fn each_item_has_its_own_response_and_trace(client: Client) {
    let unique = json!({"unique": {"key": "a"}});
    let items = [
        merged(item("1", &json!({})), &json!({"traceparent": TRACE})),
        item("2", &json!({"priority": 99})),
        item("3", &unique),
        item("4", &unique),
        item("no spaces", &json!({})),
        item("6", &json!({"kind": "message.invalid"})),
    ];
    let results = batch(&client, &client.worker, &items).await;
    assert_eq!(
        each(&results, "/status"),
        json!([201, 422, 201, 200, 400, 403])
    );
    assert_eq!(results[1]["body"]["errors"][0]["pointer"], "/priority");
    assert_eq!(results[3]["body"]["id"], results[2]["body"]["id"]);
    let location = results[0]["headers"]["location"].as_str().unwrap();
    assert_eq!(client.get(location).await["traceparent"], TRACE);
    let untraced = client.job(id_of(&results[2]["body"])).await;
    assert_eq!(untraced["traceparent"], Value::Null);
    assert_eq!(client.count("/v1/jobs").await, 2);
}

async fn an_item_is_enqueued_once_whichever_route_repeats_it(client: Client) {
    let items = ["1", "2", "3"].map(|key| item(key, &json!({"args": key})));
    let first = batch(&client, &client.worker, &items[..2]).await;
    let alone = client.world.request(Method::POST, "/v1/jobs");
    let alone = alone
        .bearer_auth(&client.worker)
        .header("idempotency-key", "2");
    let alone = alone.json(&items[1]["job"]).fetch().created().await;
    assert_eq!(alone, first[1]["body"]);

    let changed = item("2", &json!({"args": "other"}));
    let mixed = [&items[0], &changed, &items[2], &items[2]].map(Value::clone);
    let second = batch(&client, &client.worker, &mixed).await;
    assert_eq!(each(&second, "/status"), json!([201, 422, 201, 201]));
    assert_eq!(second[0]["body"], first[0]["body"]);
    assert_eq!(second[0]["headers"]["idempotent-replayed"], "true");
    assert_eq!(second[2]["body"], second[3]["body"]);

    let rotated = client.world.key(&[Scope::JobsEnqueue]).await;
    // The new API key may not read the first job, but that does not make this a new request.
    let later = item("4", &json!({"after": [first[0]["body"]["id"]]}));
    let all = [&items[..], &[later]].concat();
    assert_eq!(batch(&client, &client.worker, &all).await[3]["status"], 201);
    for result in batch(&client, &rotated, &all).await.as_array().unwrap() {
        assert_contains(result["body"]["type"].as_str().unwrap(), "already-applied");
    }
    assert_eq!(client.count("/v1/jobs").await, 4);
}

async fn a_unique_job_is_expedited_only_on_request(client: Client) {
    let tomorrow = json!({"unique": {"key": "a"}, "delay_seconds": 86_400});
    let id = client.enqueue(tomorrow).await;
    for (expedite, priority) in [(false, 4), (true, 0)] {
        let now = json!({"unique": {"key": "a", "expedite": expedite}, "priority": 0});
        let duplicate = client
            .post("/v1/jobs", item("", &now)["job"].take())
            .ok()
            .await;
        assert_eq!(duplicate, json!({"id": id, "duplicate": true}));
        assert_eq!(client.job(&id).await["priority"], priority);
        assert_eq!(client.claim(json!({})).await.len(), usize::from(expedite));
    }
}
