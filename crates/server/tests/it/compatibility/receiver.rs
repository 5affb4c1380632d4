//! The destination of the sample shop's webhooks.

use std::sync::{Arc, Mutex};

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::Value;
use tokio::net::TcpListener;

type Events = Arc<Mutex<Vec<Value>>>;

/// Starts a receiver that runs until the test ends, and returns its URL.
///
/// `POST /events` keeps an event, and `GET /events` lists them. `POST /reject/TYPE` rejects one
/// type and discards the others.
pub(super) async fn start() -> String {
    let router = Router::new()
        .route("/events", get(list).post(keep))
        .route("/reject/{type}", post(reject))
        .with_state(Events::default());
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async move { axum::serve(listener, router).await });
    format!("http://{address}")
}

async fn list(State(events): State<Events>) -> Json<Vec<Value>> {
    Json(events.lock().expect("a lock").clone())
}

async fn keep(State(events): State<Events>, Json(event): Json<Value>) {
    events.lock().expect("a lock").push(event);
}

async fn reject(Path(rejected): Path<String>, Json(event): Json<Value>) -> StatusCode {
    if event["type"] == rejected {
        StatusCode::BAD_REQUEST
    } else {
        StatusCode::OK
    }
}
