//! A webhook endpoint that records its requests.

use std::sync::{Arc, Mutex};

use axum::http::{HeaderMap, StatusCode};
use serde_json::Value;
use stanchion_testkit::eventually;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use crate::process::DEADLINE;

pub(crate) const SECRET: &str = "whsec_c3RhbmNoaW9uLXRlc3Qtc2VjcmV0LTMyLWJ5dGVzISE=";

/// A request to a webhook.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) headers: HeaderMap,
    pub(crate) event: Value,
    /// `None` if the request hangs.
    pub(crate) status: Option<u16>,
}

type Rule = Box<dyn Fn(&Value) -> Option<u16> + Send>;

pub(crate) struct Webhook {
    pub(crate) url: String,
    state: Arc<Mutex<(Rule, Vec<Request>)>>,
    /// The header `Retry-After` of all responses.
    retry_after: Arc<Mutex<Option<u32>>>,
    _server: AbortOnDropHandle<()>,
}

impl Webhook {
    /// Starts an endpoint that accepts every event.
    pub(crate) async fn start() -> Self {
        let accept: Rule = Box::new(|_| Some(204));
        let state = Arc::new(Mutex::new((accept, Vec::new())));
        let retry_after = Arc::new(Mutex::new(None::<u32>));
        let shared = Arc::clone(&state);
        let wait = Arc::clone(&retry_after);
        let handle = async move |headers: HeaderMap, body: String| {
            let event = serde_json::from_str(&body).unwrap_or_default();
            let status = {
                let (rule, requests) = &mut *shared.lock().expect("a lock");
                let status = rule(&event);
                requests.push(Request {
                    headers,
                    event,
                    status,
                });
                status
            };
            let wait = *wait.lock().expect("a lock");
            match status {
                Some(status) => (
                    StatusCode::from_u16(status).expect("a status"),
                    [("location", "/secret-path")],
                    wait.map(|seconds| [("retry-after", seconds.to_string())]),
                    if status == 204 {
                        ""
                    } else {
                        "Cannot POST /secret-path"
                    },
                ),
                None => std::future::pending().await,
            }
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let router = axum::Router::new().fallback(handle);
        let server = tokio::spawn(async { axum::serve(listener, router).await.expect("a server") });
        Self {
            url: format!("http://{address}/secret-path"),
            state,
            retry_after,
            _server: AbortOnDropHandle::new(server),
        }
    }

    /// Returns the section of a webhook that calls this endpoint.
    pub(crate) fn section(&self, name: &str, types: &str) -> String {
        format!(
            "[webhooks.{name}]\nurl = '{}'\ntypes = ['{types}']\nsecrets = ['{SECRET}']\n",
            self.url
        )
    }

    /// Sets the status for each event; `None` lets its request hang.
    pub(crate) fn respond(&self, rule: impl Fn(&Value) -> Option<u16> + Send + 'static) {
        self.state.lock().expect("a lock").0 = Box::new(rule);
    }

    pub(crate) fn ask_to_wait(&self, seconds: u32) {
        *self.retry_after.lock().expect("a lock") = Some(seconds);
    }

    pub(crate) fn requests(&self) -> Vec<Request> {
        self.state.lock().expect("a lock").1.clone()
    }

    /// Returns the accepted events in the order of their arrival.
    pub(crate) fn accepted(&self) -> Vec<Value> {
        let requests = self.requests().into_iter();
        requests
            .filter(|request| request.status == Some(204))
            .map(|request| request.event)
            .collect()
    }

    /// Waits until an event with this type and subject is accepted, and returns it.
    pub(crate) async fn event(&self, r#type: &str, subject: &str) -> Value {
        let is_wanted = |event: &Value| event["type"] == r#type && event["subject"] == subject;
        let find = || self.accepted().into_iter().find(is_wanted);
        let name = format!("{type} of {subject}");
        eventually(&name, DEADLINE, async || find().is_some()).await;
        find().expect("an event")
    }
}
