//! A running server, and requests that many tests send to it.

use std::ops::Deref;
use std::path::Path;
use std::sync::Mutex;

use jpeg_encoder::{ColorType, Encoder};
use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_media::demo::product_image;
use stanchion_testkit::{Fetch as _, Process, id_of, patiently, small_or_large};
use stanchion_web::auth::Scope;

use crate::process::{Arguments as _, DEADLINE, assert_exit, new_key, stanchion};

pub(crate) struct Server(stanchion_testkit::Server);

impl Deref for Server {
    type Target = stanchion_testkit::Server;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

/// `serve` in `directory` on a free port.
pub(crate) fn serve(directory: &Path) -> Process {
    stanchion(directory).serving()
}

impl Server {
    /// Starts `process` and waits until it has printed its address.
    pub(crate) async fn start(process: Process) -> Self {
        Self(stanchion_testkit::Server::start(process).await)
    }

    /// Starts `process` with a new admin key. Use it instead of a demo, which fills a catalog and
    /// draws its images.
    pub(crate) async fn with_key(process: Process) -> Self {
        let command = process.without_args();
        let server = Self::start(process).await;
        server.using(&new_key(command, &Scope::ALL.map(Scope::as_str).join(",")).await)
    }

    /// Starts `process` as a demo, with the admin key that it prints.
    pub(crate) async fn demo(process: Process) -> Self {
        let server = Self::start(process.arg("--demo")).await;
        let key = server.demo_key().await;
        server.using(&key)
    }

    /// Sends further requests with `key`.
    pub(crate) fn using(mut self, key: &str) -> Self {
        key.clone_into(&mut self.0.client.key);
        self
    }

    /// Repeats a GET until its body fulfills a condition, and returns that body.
    pub(crate) async fn until(&self, path: &str, condition: impl Fn(&Value) -> bool) -> Value {
        let found = Mutex::new(Value::Null);
        patiently(path, DEADLINE, || async {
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

    /// Waits until the metrics contain `text`.
    pub(crate) async fn wait_for_metric(&self, text: &str) {
        let is_shown = || async { self.scrape().await.contains(text) };
        patiently(text, DEADLINE, is_shown).await;
    }

    /// Creates a product.
    pub(crate) async fn create(&self, key: &str, sku: &str) -> Response {
        let request = self.post_as(key, "/v1/products");
        request.json(&product(sku)).fetch().await
    }

    /// Stops the server with SIGINT and expects exit code 0.
    pub(crate) async fn stop(&self) {
        self.running.interrupt();
        assert_exit(&self.running, 0).await;
    }
}

/// The status of a response; 0 without a response.
pub(crate) async fn status(request: RequestBuilder) -> u16 {
    request
        .send()
        .await
        .map_or(0, |response| response.status().as_u16())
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

/// Returns a JPEG image with 800 pixels in each row, which gets all renditions. Its small form has
/// few rows, so it is rendered quickly.
pub(crate) fn photo(seed: u64) -> Vec<u8> {
    let draw: fn(u64) -> Vec<u8> =
        small_or_large(strip, |seed| product_image(seed).expect("an image"));
    draw(seed)
}

/// Returns a strip in a color that depends on the seed.
fn strip(seed: u64) -> Vec<u8> {
    let hash = blake3::hash(&seed.to_le_bytes());
    let pixels = hash.as_bytes()[..3].repeat(800 * 8);
    let mut bytes = Vec::new();
    let encoded = Encoder::new(&mut bytes, 90).encode(&pixels, 800, 8, ColorType::Rgb);
    encoded.expect("an image");
    bytes
}
