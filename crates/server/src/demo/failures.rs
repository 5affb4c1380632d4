//! A dead letter and a webhook with attempts, so that the console has a failure to show.
//!
//! They come from real requests to the router, once for each database. Neither causes work during a drill.

use anyhow::ensure;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use axum::http::{Method, Request};
use serde_json::{Value, json};
use tower::ServiceExt as _;

use super::receiver;

const QUEUE: &str = "invoices";
const WEBHOOK: &str = "/v1/webhooks/erp-demo";
/// Event types that neither drills nor the demo images cause.
const TYPES: [&str; 2] = ["product.created", "product.deleted"];
/// The reasons and messages with which the attempts of the job fail.
const ATTEMPTS: [(&str, &str); 2] = [
    ("error", "the mail server did not respond within 10 seconds"),
    ("permanent", "550 no such mailbox: ada@shop.example"),
];
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// A client of the server's own API.
pub(crate) struct Client {
    pub(crate) router: Router,
    pub(crate) key: String,
    /// URL of the server, for its receivers.
    pub(crate) base: String,
}

impl Client {
    /// Adds both examples. The demo works without them, so an error is only logged.
    pub(crate) async fn add_failures(self) {
        let (job, webhook) = tokio::join!(self.add_dead_letter(), self.add_webhook());
        if let Err(error) = job.and(webhook) {
            tracing::warn!(%error, "cannot add the demo's dead letter and webhook");
        }
    }

    async fn add_dead_letter(&self) -> anyhow::Result<()> {
        let args = json!({"order": "A-1042", "to": "ada@shop.example"});
        let job = json!({"kind": "invoice.send", "queue": QUEUE, "args": args});
        self.send(Method::POST, "/v1/jobs", job).await?;
        for (reason, message) in ATTEMPTS {
            let claim = json!({"worker": "demo-mailer", "wait_seconds": 10});
            let path = format!("/v1/queues/{QUEUE}/claim");
            let job = &self.send(Method::POST, &path, claim).await?["jobs"][0];
            let report = json!({
                "attempt": job["attempt"], "lease": job["lease"], "reason": reason, "message": message,
                "retry_after_seconds": (reason == "error").then_some(0),
            });
            let path = format!("/v1/jobs/{}/fail", job["id"].as_str().unwrap_or_default());
            self.send(Method::POST, &path, report).await?;
        }
        Ok(())
    }

    /// Leaves a working webhook, whose log has a failure and a success.
    async fn add_webhook(&self) -> anyhow::Result<()> {
        for path in [receiver::BROKEN, receiver::WORKING] {
            let webhook = json!({"url": format!("{}{path}", self.base), "types": TYPES});
            self.send(Method::PUT, WEBHOOK, webhook).await?;
            let test = format!("{WEBHOOK}/test");
            self.send(Method::POST, &test, json!({})).await?;
        }
        Ok(())
    }

    async fn send(&self, method: Method, path: &str, body: Value) -> anyhow::Result<Value> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(AUTHORIZATION, format!("Bearer {}", self.key))
            .header(CONTENT_TYPE, "application/json")
            .body(Body::from(body.to_string()))?;
        let Ok(response) = self.router.clone().oneshot(request).await;
        let status = response.status();
        let body = to_bytes(response.into_body(), MAX_RESPONSE_BYTES).await?;
        let body: Value = serde_json::from_slice(&body)?;
        ensure!(status.is_success(), "{path} responded with {body}");
        Ok(body)
    }
}
