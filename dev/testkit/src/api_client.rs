//! Client for the API of a test's server.

use std::time::Duration;

use reqwest::{Client, Method, RequestBuilder, Response};
use serde_json::Value;

use crate::{Fetch, Pending, eventually, http_client};

/// Timeout for [`ApiClient::wait_for_status`]. It only ends a test that hangs.
const DEADLINE: Duration = Duration::from_mins(4);

/// Client for one server, with an optional API key.
///
/// The `async` methods send a request with that key. The others return a request, which the test
/// can change and then send with [`Fetch`].
///
/// ```no_run
/// use serde_json::json;
/// use stanchion_testkit::{ApiClient, Fetch, Pending};
///
/// # async fn test(key: &str) {
/// let client = ApiClient::new("http://127.0.0.1:8080").with_key(key);
/// client.put("/v1/shop", json!({"currency": "EUR"})).await;
/// assert_eq!(client.get("/v1/shop").await["currency"], "EUR");
/// client.visit("/v1/products/none").fetch().refused(404, "not-found").await;
/// # }
/// ```
///
/// The methods panic if they get no response, or one that they do not expect.
#[derive(Clone, Debug)]
pub struct ApiClient {
    /// URL of the API, such as `http://127.0.0.1:8080`.
    pub base: String,
    /// The API key; empty without one.
    pub key: String,
    /// The underlying client, with its pool of connections.
    pub http: Client,
}

impl ApiClient {
    /// Creates a client without an API key.
    pub fn new(base: &str) -> Self {
        Self {
            base: base.to_owned(),
            key: String::new(),
            http: http_client(),
        }
    }

    /// Returns a client for the same server with this API key.
    pub fn with_key(&self, key: &str) -> Self {
        Self {
            key: key.to_owned(),
            ..self.clone()
        }
    }

    /// Returns the URL of a path.
    pub fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base)
    }

    /// Creates a request with the client's API key, if it has one.
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        if self.key.is_empty() {
            self.anonymous(method, path)
        } else {
            self.request_as(&self.key, method, path)
        }
    }

    /// Like [`ApiClient::request`], but changes any version of a resource. Routes that create
    /// something refuse `If-Match`.
    pub fn overwrite(&self, method: Method, path: &str) -> RequestBuilder {
        let needs_tag = method == Method::PUT
            && (path.starts_with("/v1/products/") || path.starts_with("/v1/variants/"));
        if needs_tag || method == Method::PATCH || method == Method::DELETE {
            self.request(method, path).header("if-match", "*")
        } else {
            self.request(method, path)
        }
    }

    /// Creates a request without a credential.
    pub fn anonymous(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, self.url(path))
    }

    /// Creates a GET without a credential.
    pub fn visit(&self, path: &str) -> RequestBuilder {
        self.anonymous(Method::GET, path)
    }

    /// Creates a request with another API key.
    pub fn request_as(&self, key: &str, method: Method, path: &str) -> RequestBuilder {
        self.anonymous(method, path).bearer_auth(key)
    }

    /// Creates a GET with another API key.
    pub fn get_as(&self, key: &str, path: &str) -> RequestBuilder {
        self.request_as(key, Method::GET, path)
    }

    /// Creates a POST with another API key.
    pub fn post_as(&self, key: &str, path: &str) -> RequestBuilder {
        self.request_as(key, Method::POST, path)
    }

    /// Sends a request of [`ApiClient::overwrite`] with a JSON body. A `body` of `null` is not
    /// sent.
    pub async fn send(&self, method: Method, path: &str, body: Value) -> Response {
        self.with_body(method, path, &body).fetch().await
    }

    /// Like [`ApiClient::send`], and returns the status and the body. An empty body is `null`.
    pub async fn call(&self, method: Method, path: &str, body: &Value) -> (u16, Value) {
        self.with_body(method, path, body).status_and_json().await
    }

    /// Like [`ApiClient::call`], and expects success.
    pub async fn ok(&self, method: Method, path: &str, body: Value) -> Value {
        let (status, body) = self.call(method, path, &body).await;
        assert!((200..300).contains(&status), "{path}: {status} {body}");
        body
    }

    /// Sends a GET, expects 200, and returns the body.
    pub async fn get(&self, path: &str) -> Value {
        self.request(Method::GET, path).fetch().ok().await
    }

    /// Sends a POST, expects success, and returns the body.
    pub async fn post(&self, path: &str, body: Value) -> Value {
        self.ok(Method::POST, path, body).await
    }

    /// Sends a PUT, expects success, and returns the body.
    pub async fn put(&self, path: &str, body: Value) -> Value {
        self.ok(Method::PUT, path, body).await
    }

    /// Sends a PATCH, expects 200, and returns the body.
    pub async fn patch(&self, path: &str, body: Value) -> Value {
        self.send(Method::PATCH, path, body).ok().await
    }

    /// Sends a DELETE and expects 204.
    pub async fn delete(&self, path: &str) {
        let (status, body) = self.call(Method::DELETE, path, &Value::Null).await;
        assert_eq!(status, 204, "{path}: {body}");
    }

    /// Returns the status of a GET without a credential, or 0 if there is no response.
    pub async fn status(&self, path: &str) -> u16 {
        let response = self.visit(path).send().await;
        response.map_or(0, |response| response.status().as_u16())
    }

    /// Waits until [`ApiClient::status`] returns `status`.
    pub async fn wait_for_status(&self, path: &str, status: u16) {
        let has_status = async || self.status(path).await == status;
        eventually(&format!("{status} for {path}"), DEADLINE, has_status).await;
    }

    /// Returns the body of a successful GET without a credential.
    pub async fn text(&self, path: &str) -> String {
        let response = self.visit(path).fetch().await;
        let status = response.status();
        assert!(status.is_success(), "{path}: {status}");
        response.text().await.expect("a body")
    }

    /// Like [`ApiClient::text`], for a JSON body with the status 200.
    pub async fn json(&self, path: &str) -> Value {
        self.visit(path).fetch().ok().await
    }

    fn with_body(&self, method: Method, path: &str, body: &Value) -> RequestBuilder {
        let is_patch = method == Method::PATCH;
        let mut request = self.overwrite(method, path);
        if is_patch {
            request = request.header("content-type", "application/merge-patch+json");
        }
        if body.is_null() {
            request
        } else {
            request.json(body)
        }
    }
}
