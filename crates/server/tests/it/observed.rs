//! Logs and metrics of a running server.

use serde_json::Value;
use stanchion_testkit::{Fetch as _, assert_contains, http_client};

use crate::server::Server;
use crate::site::Site;
use crate::work::metrics_at;

/// Trace id of the client.
pub(crate) const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
/// Span id of the client.
pub(crate) const PARENT: &str = "00f067aa0ba902b7";

/// Sends a request in the trace of the client.
pub(crate) async fn request_in_trace(server: &Server, path: &str) {
    let request = server.visit(path);
    let request = request.header("traceparent", format!("00-{TRACE}-{PARENT}-01"));
    let response = request.fetch().await;
    assert!(response.status().is_success());
}

#[tokio::test]
async fn log_lines_of_a_request_contain_the_trace_id_of_the_client() {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        .env("STANCHION_TELEMETRY__LOG", "json")
        .env("STANCHION_TELEMETRY__LEVEL", "info,stanchion_web=debug");
    let server = Server::start(process).await;
    request_in_trace(&server, "/v1/categories").await;
    let line = server.logs(TRACE).await;
    let line: Value = serde_json::from_str(&line).expect("JSON");
    assert_eq!(line["level"], "DEBUG");
    assert_eq!(line["trace_id"], TRACE);
    assert_eq!(line["http.route"], "/v1/categories");
    assert!(line["request_id"].is_string(), "{line}");
    server.stop().await;
    for line in server.running.stderr().lines() {
        serde_json::from_str::<Value>(line).expect("every line is JSON");
    }
}

#[tokio::test]
async fn metrics_can_have_a_separate_listener() {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        .env("STANCHION_SERVER__METRICS_LISTEN", "127.0.0.1:0");
    let server = Server::start(process).await;
    assert_eq!(server.status("/metrics").await, 404);
    let line = server.logs("  metrics ").await;
    let url = line.split_whitespace().last().expect("a URL");
    let exposition = metrics_at(url).await;
    assert_contains(&exposition, "stanchion_build_info");
    let ready = http_client()
        .get(url.replace("/metrics", "/readyz"))
        .send()
        .await;
    assert_eq!(ready.expect("a response").status(), 200);
    server.stop().await;
}
