//! Export of spans to a collector, in builds with the feature `otlp`.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::routing::post;
use stanchion_testkit::eventually;
use tokio::net::TcpListener;

use crate::observed::{PARENT, TRACE, request_in_trace};
use crate::process::DEADLINE;
use crate::server::Server;
use crate::site::Site;

/// Requests that a collector received.
pub(crate) type Received = Arc<Mutex<Vec<Vec<u8>>>>;

/// Starts a fake OTLP collector, which stores the bodies of all exports of spans and returns 200.
/// Returns its URL.
pub(crate) async fn collector() -> (String, Received) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let received = Received::default();
    let kept = Arc::clone(&received);
    let store = async move |body: Bytes| kept.lock().expect("no panic").push(body.to_vec());
    let router = Router::new().route("/v1/traces", post(store));
    tokio::spawn(axum::serve(listener, router).into_future());
    (format!("http://{address}"), received)
}

/// Bodies of the requests that a collector received.
pub(crate) fn bodies(received: &Received) -> Vec<Vec<u8>> {
    received.lock().expect("no panic").clone()
}

#[tokio::test]
async fn exported_spans_continue_the_trace_of_the_client() {
    let site = Site::on_sqlite().await;
    let (url, received) = collector().await;
    let process = site
        .serve()
        .env("STANCHION_TELEMETRY__OTLP_EXPORT", url)
        .env("STANCHION_TELEMETRY__SERVICE_NAME", "shop-under-test");
    let server = Server::start(process).await;
    request_in_trace(&server, "/v1/categories").await;
    server.stop().await;
    let holds = |wanted: &[u8]| {
        let mut received = bodies(&received).into_iter();
        received.any(|request| request.windows(wanted.len()).any(|bytes| bytes == wanted))
    };
    eventually("the span has arrived", DEADLINE, || async {
        holds(b"shop-under-test")
    })
    .await;
    assert!(holds(b"/v1/categories"), "the span has the route");
    let trace: u128 = u128::from_str_radix(TRACE, 16).expect("hex");
    assert!(
        holds(&trace.to_be_bytes()),
        "the span is in the trace of the client"
    );
    let parent = u64::from_str_radix(PARENT, 16).expect("hex");
    assert!(
        holds(&parent.to_be_bytes()),
        "the parent is the span of the client"
    );
}

#[tokio::test]
async fn an_unreachable_collector_does_not_block_the_server() {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        .env("STANCHION_TELEMETRY__OTLP_EXPORT", "http://127.0.0.1:1");
    let server = Server::start(process).await;
    request_in_trace(&server, "/v1/categories").await;
    server.stop().await;
}
