//! A running server and its client.

use std::ops::Deref;
use std::path::Path;
use std::sync::Mutex;

use reqwest::{Client, Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_testkit::{Process, eventually, http_client};
use stanchion_web::auth::Scope;

use crate::process::{Arguments as _, DEADLINE, assert_exit, new_key, stanchion};

pub(crate) struct Server {
    process: stanchion_testkit::Server,
    /// The admin key, if the server was started with one.
    pub(crate) key: String,
    client: Client,
}

impl Deref for Server {
    type Target = stanchion_testkit::Server;

    fn deref(&self) -> &Self::Target {
        &self.process
    }
}

/// `serve` in `directory` on a free port.
pub(crate) fn serve(directory: &Path) -> Process {
    stanchion(directory).serving()
}

impl Server {
    /// Starts `process` and waits until it has printed its address.
    pub(crate) async fn start(process: Process) -> Self {
        Self {
            process: stanchion_testkit::Server::start(process).await,
            key: String::new(),
            client: http_client(),
        }
    }

    /// Starts `process` with an admin key. Use it instead of a demo, which fills a catalog and draws its images.
    pub(crate) async fn with_key(process: Process) -> Self {
        let command = process.without_args();
        let mut server = Self::start(process).await;
        server.key = new_key(command, &Scope::ALL.map(Scope::as_str).join(",")).await;
        server
    }

    /// Starts a demo in `directory`.
    pub(crate) async fn demo(directory: &Path) -> Self {
        Self::start_demo(serve(directory).arg("--demo")).await
    }

    /// Starts a process that creates an admin key, and waits for the key.
    pub(crate) async fn start_demo(process: Process) -> Self {
        let mut server = Self::start(process).await;
        server.key = server.demo_key().await;
        server
    }

    /// A request without a credential.
    pub(crate) fn anonymous(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, format!("{}{path}", self.base))
    }

    /// A request with `key`.
    pub(crate) fn with(&self, key: &str, method: Method, path: &str) -> RequestBuilder {
        self.anonymous(method, path).bearer_auth(key)
    }

    /// A request with the key of the server.
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.with(&self.key, method, path)
    }

    /// Sends a request with the key of the server, and returns the status and the body. A `body` of `null` is not sent.
    pub(crate) async fn call(&self, method: Method, path: &str, body: &Value) -> (u16, Value) {
        let request = self.request(method.clone(), path);
        let request = match method {
            Method::PATCH => request
                .header("content-type", "application/merge-patch+json")
                .header("if-match", "*"),
            Method::DELETE => request.header("if-match", "*"),
            _ => request,
        };
        match body {
            Value::Null => request.status_and_json().await,
            _ => request.json(body).status_and_json().await,
        }
    }

    /// Like [`Server::call`], and expects success.
    pub(crate) async fn ok(&self, method: Method, path: &str, body: Value) -> Value {
        let (status, body) = self.call(method, path, &body).await;
        assert!((200..300).contains(&status), "{path}: {status} {body}");
        body
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        let (status, body) = self.call(Method::GET, path, &Value::Null).await;
        assert_eq!(status, 200, "{path}: {body}");
        body
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Value {
        self.ok(Method::POST, path, body).await
    }

    pub(crate) async fn put(&self, path: &str, body: Value) -> Value {
        self.ok(Method::PUT, path, body).await
    }

    pub(crate) async fn delete(&self, path: &str) {
        let (status, body) = self.call(Method::DELETE, path, &Value::Null).await;
        assert_eq!(status, 204, "{path}: {body}");
    }

    /// Repeats a GET until its body fulfills a condition, and returns that body.
    pub(crate) async fn until(&self, path: &str, condition: impl Fn(&Value) -> bool) -> Value {
        let found = Mutex::new(Value::Null);
        eventually(path, DEADLINE, || async {
            let body = self.get(path).await;
            let is_done = condition(&body);
            *found.lock().expect("a lock") = body;
            is_done
        })
        .await;
        found.into_inner().expect("a lock")
    }

    /// Waits until a job has this state, and returns it.
    pub(crate) async fn job_in_state(&self, id: &str, state: &str) -> Value {
        let path = format!("/v1/jobs/{id}");
        self.until(&path, |job| job["state"] == state).await
    }

    /// Sends `complete` or `fail` for a claimed job. The fence is added to `body`.
    pub(crate) async fn report(&self, job: &Value, report: &str, mut body: Value) {
        body["attempt"] = job["attempt"].clone();
        body["lease"] = job["lease"].clone();
        let path = format!("/v1/jobs/{}/{report}", id_of(job));
        self.post(&path, body).await;
    }

    /// Creates an active product with one variant, and returns the id of the product.
    pub(crate) async fn product(&self, sku: &str) -> String {
        let created = self.post("/v1/products", product(sku)).await;
        id_of(&created).to_owned()
    }

    /// Changes the units on hand of a SKU.
    pub(crate) async fn adjust(&self, sku: &str, delta: i64) {
        let path = format!("/v1/stock/{sku}/adjustments");
        self.post(&path, json!({"delta": delta})).await;
    }

    /// Ships a reservation. Its id is the idempotency key, so this works once for each.
    pub(crate) async fn fulfill(&self, id: &str, body: Value) {
        let request = self.request(Method::POST, &format!("/v1/reservations/{id}/fulfill"));
        let request = request.header("idempotency-key", id).json(&body);
        let (status, body) = request.status_and_json().await;
        assert_eq!(status, 200, "{body}");
    }

    pub(crate) async fn set_switch(&self, name: &str, enabled: bool) {
        let path = format!("/v1/switches/{name}");
        self.put(&path, json!({"enabled": enabled})).await;
    }

    /// Waits until a GET without a credential has this status; 0 stands for no response.
    pub(crate) async fn wait_for_status(&self, path: &str, status: u16) {
        let has_status = async || self.status(path).await == status;
        eventually(&format!("{status} for {path}"), DEADLINE, has_status).await;
    }

    /// Waits until the metrics contain `text`.
    pub(crate) async fn wait_for_metric(&self, text: &str) {
        let is_shown = || async { self.text("/metrics").await.contains(text) };
        eventually(text, DEADLINE, is_shown).await;
    }

    /// The status of a GET without a credential; 0 without a response.
    pub(crate) async fn status(&self, path: &str) -> u16 {
        status(self.anonymous(Method::GET, path)).await
    }

    /// The body of a successful GET without a credential.
    pub(crate) async fn text(&self, path: &str) -> String {
        let response = self.anonymous(Method::GET, path).fetch().await;
        let status = response.status();
        assert!(status.is_success(), "{path}: {status}");
        response.text().await.expect("a body")
    }

    /// The JSON body of a successful GET without a credential.
    pub(crate) async fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.text(path).await).expect("JSON")
    }

    /// Creates a product.
    pub(crate) async fn create(&self, key: &str, sku: &str) -> Response {
        let request = self.with(key, Method::POST, "/v1/products");
        request.json(&product(sku)).fetch().await
    }

    /// Stops the server with SIGINT and expects exit code 0.
    pub(crate) async fn stop(&self) {
        self.running.interrupt();
        assert_exit(&self.running, 0).await;
    }
}

/// Shortcuts for requests that must get a response.
pub(crate) trait Fetch: Sized {
    async fn fetch(self) -> Response;

    async fn read_text(self) -> String {
        self.fetch().await.text().await.expect("a body")
    }

    async fn read_json(self) -> Value {
        self.fetch().await.json().await.expect("JSON")
    }

    /// Returns the status and the body. An empty body is `null`.
    async fn status_and_json(self) -> (u16, Value) {
        let response = self.fetch().await;
        let status = response.status().as_u16();
        match response.text().await.expect("a body").as_str() {
            "" => (status, Value::Null),
            text => (status, serde_json::from_str(text).expect(text)),
        }
    }
}

impl Fetch for RequestBuilder {
    async fn fetch(self) -> Response {
        self.send().await.expect("a response")
    }
}

/// The status of a response; 0 without a response.
pub(crate) async fn status(request: RequestBuilder) -> u16 {
    request
        .send()
        .await
        .map_or(0, |response| response.status().as_u16())
}

/// Returns the field `id` of a resource.
pub(crate) fn id_of(resource: &Value) -> &str {
    resource["id"].as_str().expect("an id")
}

/// Returns the lines of an import of `count` products.
pub(crate) fn product_lines(count: usize) -> Vec<u8> {
    let line = |n| format!("{}\n", product(&format!("P-{n}")));
    (0..count).map(line).collect::<String>().into_bytes()
}

pub(crate) fn product(sku: &str) -> Value {
    json!({
        "sku": sku, "name": format!("Product {sku}"), "categories": ["tests"], "status": "active",
        "regular_price": 1, "currency": "EUR",
    })
}
