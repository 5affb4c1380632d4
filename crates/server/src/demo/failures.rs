//! A job and a webhook that succeed after failed attempts, so that the console has failures to show
//! but nothing to warn about.
//!
//! They come from real requests to the router, once for each database. If the server stops before
//! both are complete, its next start adds them. Neither causes work during a drill.

use anyhow::ensure;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use axum::http::{Method, Request};
use serde_json::{Value, json};
use stanchion_store::Store;
use stanchion_web::auth::ApiKey;
use tower::ServiceExt as _;

use super::{fill, receiver};

const QUEUE: &str = "invoices";
const KIND: &str = "invoice.send";
const WEBHOOK: &str = "/v1/webhooks/erp-demo";
/// Event types that neither drills nor the demo images cause.
const TYPES: [&str; 2] = ["product.created", "product.deleted"];
/// The messages with which the job's first attempts fail.
const ERRORS: [&str; 2] = [
    "the mail server did not respond within 10 seconds",
    "451 try again later: ada@shop.example",
];
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// A client of the server's own API.
pub(crate) struct Client {
    pub(crate) router: Router,
    pub(crate) store: Store,
    pub(crate) key: ApiKey,
    /// URL of the server, for its receivers.
    pub(crate) base: String,
}

impl Client {
    /// Adds both examples. The demo works without them, so an error is only logged.
    pub(crate) async fn add_failures(self) {
        match self.add_both().await {
            Ok(()) => tracing::info!("added the demo's job and webhook"),
            Err(error) => tracing::warn!(%error, "cannot add the demo's job and webhook"),
        }
    }

    async fn add_both(&self) -> anyhow::Result<()> {
        let (job, webhook) = tokio::join!(self.add_job(), self.add_webhook());
        job.and(webhook)?;
        Ok(fill::mark_as_finished(&self.store, self.key.id).await?)
    }

    async fn add_job(&self) -> anyhow::Result<()> {
        let path = format!("/v1/jobs?queue={QUEUE}&kind={KIND}&limit=1");
        let earlier = &self.send(Method::GET, &path, Value::Null).await?["items"][0];
        match earlier["state"].as_str() {
            Some("completed") => return Ok(()),
            // The lease of an interrupted start is lost, so its job cannot be continued.
            Some("waiting" | "running") => {
                let id = earlier["id"].as_str().unwrap_or_default();
                let path = format!("/v1/jobs/{id}/cancel");
                self.send(Method::POST, &path, Value::Null).await?;
            }
            _ => {}
        }
        let args = json!({"order": "A-1042", "to": "ada@shop.example"});
        let job = json!({"kind": KIND, "queue": QUEUE, "args": args});
        self.send(Method::POST, "/v1/jobs", job).await?;
        for message in ERRORS {
            let failure = json!({"reason": "error", "message": message, "retry_after_seconds": 0});
            self.attempt("fail", failure).await?;
        }
        self.attempt("complete", json!({})).await
    }

    /// Claims the job, and sends a report to the route `outcome`.
    async fn attempt(&self, outcome: &str, mut report: Value) -> anyhow::Result<()> {
        let claim = json!({"worker": "demo-mailer", "wait_seconds": 10});
        let path = format!("/v1/queues/{QUEUE}/claim");
        let job = &self.send(Method::POST, &path, claim).await?["jobs"][0];
        report["attempt"] = job["attempt"].clone();
        report["lease"] = job["lease"].clone();
        let path = format!(
            "/v1/jobs/{}/{outcome}",
            job["id"].as_str().unwrap_or_default()
        );
        self.send(Method::POST, &path, report).await.map(drop)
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
        let body = match body {
            Value::Null => Body::empty(),
            body => Body::from(body.to_string()),
        };
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(AUTHORIZATION, format!("Bearer {}", self.key))
            .header(CONTENT_TYPE, "application/json")
            .body(body)?;
        let Ok(response) = self.router.clone().oneshot(request).await;
        let status = response.status();
        let body = to_bytes(response.into_body(), MAX_RESPONSE_BYTES).await?;
        let body: Value = serde_json::from_slice(&body)?;
        ensure!(status.is_success(), "{path} responded with {body}");
        Ok(body)
    }
}
