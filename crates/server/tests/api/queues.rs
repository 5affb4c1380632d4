//! Autoscaling with KEDA, by the manifest in the handbook.

use axum::http::Uri;
use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_testkit::Fetch as _;
use stanchion_web::auth::Scope;

use crate::world::World;

const HANDBOOK: &str = include_str!("../../../../docs/job-operations.md");

/// Returns the part of KEDA's `ScaledObject` that this server is responsible for.
fn metadata() -> Value {
    let blocks = HANDBOOK.split("```yaml\n").skip(1);
    let manifest = blocks
        .map(|block| block.split("```").next().unwrap())
        .flat_map(|block| block.split("---\n"))
        .find(|document| document.contains("kind: ScaledObject"))
        .unwrap();
    let object: Value = serde_saphyr::from_str(manifest).unwrap();
    let trigger = &object["spec"]["triggers"][0];
    assert_eq!(trigger["type"], "metrics-api");
    trigger["metadata"].clone()
}

#[tokio::test]
async fn the_keda_trigger_of_the_handbook_reads_the_number_of_workers() {
    let world = World::start().await;
    let metadata = metadata();
    let field = |name: &str| metadata[name].as_str().unwrap();
    assert_eq!(
        field("targetValue"),
        "1",
        "the metric is a number of workers"
    );
    assert_eq!(field("authMode"), "bearer");
    let url: Uri = field("url").parse().unwrap();
    let path = url.path_and_query().unwrap().as_str();
    let key = world.key(&[Scope::JobsRead]).await;
    let workers_wanted = async || {
        let response = world.get_as(&key, path).read_json().await;
        response[field("valueLocation")].as_f64().unwrap()
    };
    let producer = world.key(&[Scope::JobsEnqueue]).await;
    let job = |n: u32| json!({"kind": "greet", "queue": "mail", "args": {"name": n}});
    let jobs: Vec<Value> = (0..60).map(job).collect();
    let request = world.post_as(&producer, "/v1/jobs/bulk");
    let request = request.json(&json!({"jobs": jobs}));
    assert_eq!(request.status().await, StatusCode::OK);
    // 60 jobs of an assumed second each, in 60 seconds, by workers that run 4 at the same time.
    assert_eq!(workers_wanted().await, 0.25);
}

#[tokio::test]
async fn invalid_targets_are_rejected() {
    let world = World::start().await;
    let key = world.key(&[Scope::JobsAdmin]).await;
    for (query, status) in [
        ("", StatusCode::OK),
        ("queue=mail&drain_seconds=86400&slots=10000", StatusCode::OK),
        ("drain_seconds=0", StatusCode::BAD_REQUEST),
        ("drain_seconds=86401", StatusCode::BAD_REQUEST),
        ("slots=many", StatusCode::BAD_REQUEST),
        ("slots=0", StatusCode::BAD_REQUEST),
        ("slots=1&slots=2", StatusCode::BAD_REQUEST),
        ("queue=Two%20Words", StatusCode::BAD_REQUEST),
    ] {
        let request = world.get_as(&key, &format!("/v1/queues?{query}"));
        assert_eq!(request.status().await, status, "{query}");
    }
}
