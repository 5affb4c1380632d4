//! No route ignores an idempotency key: it honors the header, is safe to repeat without it, or
//! rejects it.

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, problem};
use stanchion_web::auth::Scope;

use crate::world::{World, product};

/// Writes that even a late repeat cannot harm.
const REPEATABLE: [&str; 10] = [
    "cancel_action",
    "cancel_job",
    "complete_job",
    "complete_jobs",
    "discard_job",
    "enqueue_job_batch",
    "extend_job_lease",
    "preview_action",
    "return_tokens",
    "save_translations",
];

/// Returns a body with which an operation that declares the header gets as far as reading it.
fn valid_body(operation: &str) -> Value {
    let lines = json!([{"sku": "a", "quantity": 1}]);
    let job = json!({"queue": "a", "kind": "a"});
    match operation {
        "create_product" => product("a", "active"),
        "start_action" => json!({"operation": {"type": "end_sale"}}),
        "enqueue_job" => job,
        "enqueue_jobs" => json!({"jobs": [job]}),
        "check_limits" => json!({"limit": "a", "key": "a", "postpaid": true}),
        "refund_tokens" => json!({"tokens": 1}),
        "adjust_stock" => json!({"delta": 1}),
        "transfer_stock" => json!({"from": "default", "to": "a", "quantity": 1}),
        "count_stock" => json!({"sku": "a", "on_hand": 1}),
        "create_reservation" | "update_reservation" => json!({"lines": lines}),
        "return_reservation" => json!({"lines": lines, "restock": false}),
        "confirm_reservation"
        | "fulfill_reservation"
        | "unfulfill_reservation"
        | "expire_reservation"
        | "release_reservation" => json!({}),
        _ => panic!("add a body for {operation}, and test its retry beside its other tests"),
    }
}

/// Starts a server with the limit `a`, and returns it with an API key for all scopes.
async fn start() -> (World, String) {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let limit = json!({"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 3});
    let put = world.request(Method::PUT, "/v1/limits/a").bearer_auth(&key);
    put.json(&limit).fetch().created().await;
    (world, key)
}

fn request(world: &World, method: &str, route: &str) -> RequestBuilder {
    let parts = route.split('/').map(|part| match part {
        "{id}" => "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11",
        "refund" => "refund?key=a",
        _ if part.starts_with('{') => "a",
        _ => part,
    });
    let path = parts.collect::<Vec<_>>().join("/");
    let request = world.request(method.to_uppercase().parse().unwrap(), &path);
    if route == "/v1/stock-counts" {
        request.header("content-type", "application/x-ndjson")
    } else {
        request.header("content-type", "application/json")
    }
}

#[tokio::test]
async fn no_route_ignores_an_idempotency_key() {
    let (world, key) = start().await;
    let document = world.visit("/openapi.json").read_json().await;
    let mut repeatable = Vec::new();
    for (route, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let id = operation["operationId"].as_str().unwrap();
            let mut parameters = operation["parameters"].as_array().into_iter().flatten();
            let is_declared = parameters.any(|parameter| parameter["name"] == "Idempotency-Key");
            let is_repeatable = document["x-repeatable"]
                .as_array()
                .unwrap()
                .contains(&id.into());
            // The space makes it invalid, which only a handler that reads the header can notice.
            let request = request(&world, method, route).header("idempotency-key", "a b");
            let request = request.bearer_auth(&key);
            if method == "get" || is_repeatable {
                repeatable.extend(is_repeatable.then_some(id));
                let response = request.fetch().await;
                if response.status() == 400 {
                    let text = response.text().await.unwrap();
                    assert!(!text.contains("Idempotency-Key"), "{id}: {text}");
                }
                continue;
            }
            let (body, expected) = if is_declared {
                (valid_body(id), "visible ASCII characters")
            } else {
                (json!({}), "cannot recognize a retry")
            };
            let response = request.body(body.to_string()).fetch().await;
            assert_eq!(response.status(), 400, "{id}");
            let detail = problem(response, "bad-request").await["detail"].to_string();
            assert!(detail.contains(expected), "{id}: {detail}");
        }
    }
    repeatable.sort_unstable();
    assert_eq!(repeatable, REPEATABLE);
}

#[tokio::test]
async fn a_limit_check_rejects_an_idempotency_key_if_its_retry_would_take_tokens() {
    let (world, key) = start().await;
    let check = |body: Value| {
        let request = world.post_as(&key, "/v1/limits/check").json(&body);
        request.header("idempotency-key", "1").fetch()
    };
    let ordinary = json!({"limit": "a", "key": "ann"});
    let postpaid = json!({"limit": "a", "key": "ann", "postpaid": true});
    for body in [json!({"checks": [postpaid, ordinary]}), ordinary] {
        check(body).refused(400, "bad-request").await;
    }
    let read = check(json!({"limit": "a", "key": "ann", "cost": 0}));
    assert_eq!(read.ok().await["remaining"], 3);
}
