//! Shortcuts that send a request and check its response.

use reqwest::{RequestBuilder, Response, StatusCode};
use serde_json::Value;

/// Shortcuts for a request that must get a response. They panic otherwise.
pub trait Fetch {
    /// Sends the request.
    fn fetch(self) -> impl Future<Output = Response> + Send;

    /// Returns the status.
    fn status(self) -> impl Future<Output = StatusCode> + Send;

    /// Returns the body, whatever the status is.
    fn read_text(self) -> impl Future<Output = String> + Send;

    /// Returns the JSON body, whatever the status is.
    fn read_json(self) -> impl Future<Output = Value> + Send;

    /// Returns the status and the JSON body. An empty body is `null`.
    fn status_and_json(self) -> impl Future<Output = (u16, Value)> + Send;
}

impl Fetch for RequestBuilder {
    async fn fetch(self) -> Response {
        self.send().await.expect("a response")
    }

    async fn status(self) -> StatusCode {
        self.fetch().await.status()
    }

    async fn read_text(self) -> String {
        self.fetch().await.text().await.expect("a body")
    }

    async fn read_json(self) -> Value {
        self.fetch().await.json().await.expect("JSON")
    }

    async fn status_and_json(self) -> (u16, Value) {
        let response = self.fetch().await;
        let status = response.status().as_u16();
        match response.text().await.expect("a body").as_str() {
            "" => (status, Value::Null),
            text => (status, serde_json::from_str(text).expect(text)),
        }
    }
}

/// Assertions for a response that has not arrived yet, as in `request.fetch().created().await`.
pub trait Pending: Future<Output = Response> + Sized {
    /// Checks the status and returns the JSON body.
    fn expect_json(self, expected: StatusCode) -> impl Future<Output = Value> {
        async move { json_body(self.await, expected).await }
    }

    /// Checks that the status is 200, and returns the body.
    fn ok(self) -> impl Future<Output = Value> {
        self.expect_json(StatusCode::OK)
    }

    /// Checks that the status is 201, and returns the body.
    fn created(self) -> impl Future<Output = Value> {
        self.expect_json(StatusCode::CREATED)
    }

    /// Checks that the response is a problem with this status and type, and returns it.
    fn refused(self, status: u16, name: &str) -> impl Future<Output = Value> {
        async move {
            let problem = problem(self.await, name).await;
            assert_eq!(problem["status"], status, "{problem}");
            problem
        }
    }

    /// Checks that the response is a validation problem, whose first error has this pointer.
    fn invalid_at(self, pointer: &str) -> impl Future<Output = ()> {
        async move {
            let problem = self.refused(422, "validation").await;
            assert_eq!(problem["errors"][0]["pointer"], pointer, "{problem}");
        }
    }
}

impl<F: Future<Output = Response>> Pending for F {}

async fn json_body(response: Response, expected: StatusCode) -> Value {
    let status = response.status();
    let path = response.url().path().to_owned();
    let text = response.text().await.expect("a body");
    assert_eq!(status, expected, "{path}: {text}");
    serde_json::from_str(&text).expect(&text)
}

/// Checks that the response is a problem of the type `name`, and returns it.
///
/// # Panics
/// If it is not, or if it lacks a field that every problem has.
pub async fn problem(response: Response, name: &str) -> Value {
    let status = response.status();
    let headers = response.headers().clone();
    let text = response.text().await.expect("a body");
    assert_eq!(
        headers["content-type"], "application/problem+json",
        "{status} {text}"
    );
    let problem: Value = serde_json::from_str(&text).expect(&text);
    assert_eq!(problem["type"], format!("/problems/{name}"), "{problem}");
    assert_eq!(problem["status"], status.as_u16(), "{problem}");
    let request_id = headers["x-request-id"].to_str().expect("ASCII");
    assert_eq!(problem["instance"], request_id, "{problem}");
    assert_eq!(headers["cache-control"], "no-store");
    problem
}

/// Returns the field `id` of a resource.
///
/// # Panics
/// If it has none.
pub fn id_of(resource: &Value) -> &str {
    resource["id"].as_str().expect("an id")
}
