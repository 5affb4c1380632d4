//! Export of spans to a collector, in builds with the feature `otlp`.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use stanchion_testkit::{TempDir, eventually};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::observed::{PARENT, TRACE, request_in_trace};
use crate::process::DEADLINE;
use crate::server::{Server, serve};

/// Requests that a collector received.
pub(crate) type Received = Arc<Mutex<Vec<Vec<u8>>>>;

/// Starts a fake OTLP collector, which stores all requests and returns 200.
pub(crate) async fn collector() -> (SocketAddr, Received) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let received = Received::default();
    let kept = Arc::clone(&received);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(collect(stream, Arc::clone(&kept)));
        }
    });
    (address, received)
}

async fn collect(mut stream: TcpStream, received: Received) {
    let (mut request, mut buffer) = (Vec::new(), [0; 4096]);
    while let Ok(read @ 1..) = stream.read(&mut buffer).await {
        request.extend_from_slice(&buffer[..read]);
        if is_complete(&request) {
            let whole = std::mem::take(&mut request);
            received
                .lock()
                .expect("no test panicked with it")
                .push(whole);
            let _ = stream
                .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")
                .await;
        }
    }
}

/// Bodies of the requests that a collector received.
pub(crate) fn bodies(received: &Received) -> Vec<Vec<u8>> {
    let received = received.lock().expect("no test panicked with it");
    let body = |request: &Vec<u8>| {
        let end = request.windows(4).position(|four| four == b"\r\n\r\n")?;
        Some(request[end + 4..].to_vec())
    };
    received.iter().filter_map(body).collect()
}

/// Whether a request with a `content-length` is complete.
fn is_complete(request: &[u8]) -> bool {
    let Some(end) = request.windows(4).position(|four| four == b"\r\n\r\n") else {
        return false;
    };
    let head = String::from_utf8_lossy(&request[..end]).to_ascii_lowercase();
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length:"));
    let length: usize = length
        .and_then(|text| text.trim().parse().ok())
        .expect("a length");
    request.len() >= end + 4 + length
}

#[tokio::test]
async fn exported_spans_continue_the_trace_of_the_client() {
    let directory = TempDir::new().expect("a directory");
    let (address, received) = collector().await;
    let process = serve(directory.path())
        .env(
            "STANCHION_TELEMETRY__OTLP_EXPORT",
            format!("http://{address}"),
        )
        .env("STANCHION_TELEMETRY__SERVICE_NAME", "shop-under-test");
    let server = Server::start(process).await;
    request_in_trace(&server, "/v1/categories").await;
    server.stop().await;
    let holds = |wanted: &[u8]| {
        let received = received.lock().expect("no panic");
        let mut received = received.iter();
        received.any(|request| request.windows(wanted.len()).any(|bytes| bytes == wanted))
    };
    eventually("the span has arrived", DEADLINE, || async {
        holds(b"shop-under-test")
    })
    .await;
    assert!(holds(b"POST /v1/traces"));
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
    let directory = TempDir::new().expect("a directory");
    let process =
        serve(directory.path()).env("STANCHION_TELEMETRY__OTLP_EXPORT", "http://127.0.0.1:1");
    let server = Server::start(process).await;
    request_in_trace(&server, "/v1/categories").await;
    server.stop().await;
}
