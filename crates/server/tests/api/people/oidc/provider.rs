//! A provider that responds with whatever a test wants, which a real one would not. The console's
//! journeys use a real one.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use reqwest::Url;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use crate::tokens::{Signer, base64_url};

pub(super) struct Provider {
    pub(super) issuer: String,
    pub(super) signer: Signer,
    responses: Arc<Mutex<Responses>>,
    task: JoinHandle<()>,
}

#[derive(Default)]
pub(super) struct Responses {
    pub(super) is_down: bool,
    pub(super) metadata: Value,
    pub(super) userinfo: Value,
    /// ID tokens by their code and its challenge.
    pub(super) grants: HashMap<(String, String), String>,
}

type Shared = State<Arc<Mutex<Responses>>>;

impl Provider {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let signer = Signer::ec("provider");
        let keys = json!({"keys": [signer.jwk()]});
        let metadata = json!({
            "issuer": issuer,
            "authorization_endpoint": format!("{issuer}/authorize"),
            "token_endpoint": format!("{issuer}/token"),
            "userinfo_endpoint": format!("{issuer}/userinfo"),
            "jwks_uri": format!("{issuer}/keys"),
        });
        let responses = Arc::new(Mutex::new(Responses {
            metadata,
            ..Responses::default()
        }));
        let router = Router::new()
            .route("/.well-known/openid-configuration", get(discovery))
            .route("/keys", get(Json(keys)))
            .route("/token", post(token))
            .route("/userinfo", get(userinfo))
            .with_state(Arc::clone(&responses));
        let task = tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
        Self {
            issuer,
            signer,
            responses,
            task,
        }
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut Responses)) {
        change(&mut self.responses.lock().unwrap());
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        self.task.abort();
    }
}

pub(super) fn parameters(url: &str) -> HashMap<String, String> {
    Url::parse(url)
        .unwrap()
        .query_pairs()
        .into_owned()
        .collect()
}

async fn discovery(State(responses): Shared) -> Result<Json<Value>, StatusCode> {
    let responses = responses.lock().unwrap();
    if responses.is_down {
        return Err(StatusCode::BAD_GATEWAY);
    }
    Ok(Json(responses.metadata.clone()))
}

async fn userinfo(State(responses): Shared) -> Json<Value> {
    Json(responses.lock().unwrap().userinfo.clone())
}

async fn token(State(responses): Shared, body: String) -> (StatusCode, Json<Value>) {
    let mut responses = responses.lock().unwrap();
    if responses.is_down {
        return (StatusCode::BAD_GATEWAY, Json(Value::Null));
    }
    let form = parameters(&format!("form:?{body}"));
    let challenge = ring::digest::digest(&ring::digest::SHA256, form["code_verifier"].as_bytes());
    match responses
        .grants
        .remove(&(form["code"].clone(), base64_url(challenge.as_ref())))
    {
        Some(id_token) => (
            StatusCode::OK,
            Json(json!({"id_token": id_token, "access_token": "opaque"})),
        ),
        None => (
            StatusCode::BAD_REQUEST,
            Json(json!({"error": "invalid_grant"})),
        ),
    }
}
