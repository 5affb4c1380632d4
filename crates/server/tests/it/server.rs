//! A running server and its client.

use std::path::Path;

use reqwest::{Client, Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_testkit::{Process, Running};
use stanchion_web::auth::Scope;

use crate::process::{DEADLINE, new_key, stanchion};

pub(crate) struct Server {
    pub(crate) running: Running,
    pub(crate) base: String,
    /// The admin key, if the server was started with one.
    pub(crate) key: String,
    client: Client,
}

/// `serve` in `directory` on a free port.
pub(crate) fn serve(directory: &Path) -> Process {
    stanchion(directory).args(["serve", "--listen", "127.0.0.1:0"])
}

impl Server {
    /// Starts `process` and waits until it has printed its address.
    pub(crate) async fn start(process: Process) -> Self {
        // The client supports TLS, which needs a cryptography provider.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let running = process.start();
        let greeting = running.wait_for_line("Stanchion ", DEADLINE).await;
        let base = greeting.rsplit(' ').next().expect("a URL").to_owned();
        let shown = running.wait_for_line("database   ", DEADLINE).await;
        assert!(!shown.is_empty());
        Self {
            running,
            base,
            key: String::new(),
            client: Client::new(),
        }
    }

    /// Starts `process` with an admin key. Use it instead of a demo, which renders 240 images.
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
        let line = server.running.wait_for_line("admin key", DEADLINE).await;
        let key = line
            .split_whitespace()
            .find(|word| word.starts_with("stn_"));
        key.expect("a key").clone_into(&mut server.key);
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

    /// The status of a GET without a credential; 0 without a response.
    pub(crate) async fn status(&self, path: &str) -> u16 {
        status(self.anonymous(Method::GET, path)).await
    }

    /// The body of a successful GET without a credential.
    pub(crate) async fn text(&self, path: &str) -> String {
        let response = self
            .anonymous(Method::GET, path)
            .send()
            .await
            .expect("a result");
        assert!(
            response.status().is_success(),
            "{path}: {}",
            response.status()
        );
        response.text().await.expect("a body")
    }

    /// The JSON body of a successful GET without a credential.
    pub(crate) async fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.text(path).await).expect("JSON")
    }

    /// Creates a product.
    pub(crate) async fn create(&self, key: &str, sku: &str) -> Response {
        let request = self
            .with(key, Method::POST, "/v1/products")
            .json(&product(sku));
        request.send().await.expect("a response")
    }

    /// Stops the server with SIGINT and expects exit code 0.
    pub(crate) async fn stop(&self) {
        self.running.interrupt();
        let status = self.running.wait(DEADLINE).await;
        assert_eq!(status.code(), Some(0), "{}", self.running.stderr());
    }
}

/// The status of a response; 0 without a response.
pub(crate) async fn status(request: RequestBuilder) -> u16 {
    request
        .send()
        .await
        .map_or(0, |response| response.status().as_u16())
}

pub(crate) fn product(sku: &str) -> Value {
    json!({
        "sku": sku, "name": format!("Product {sku}"), "category": "tests", "status": "active",
        "price": {"amount": 1, "currency": "EUR"},
    })
}
