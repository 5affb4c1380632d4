//! Error responses in the format of RFC 9457.

mod kind;
mod limiter;
mod nested;
mod schema;
mod store;

use axum::body::Body;
use axum::http::header::{CONTENT_RANGE, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, Response, StatusCode};
use axum::response::IntoResponse;
use serde::Serialize;
use serde_json::{Map, Value};

pub use kind::ProblemKind;
pub use nested::NestedProblem;
pub use schema::{FieldProblem, ProblemSchema};

/// Media type of error responses.
pub const MEDIA_TYPE: &str = "application/problem+json";
/// Default value of `Retry-After` in seconds.
const RETRY_AFTER_SECONDS: u32 = 1;

/// Error response.
///
/// The response has no body at first, because the handler does not know the request id. The
/// middleware writes the body.
#[derive(Clone, Debug)]
pub struct Problem(Box<Inner>);

#[derive(Clone, Debug)]
struct Inner {
    kind: ProblemKind,
    detail: Option<String>,
    fields: Map<String, Value>,
    challenge: Option<HeaderValue>,
    retry_after_seconds: Option<u32>,
    complete_bytes: Option<u64>,
}

#[derive(Serialize)]
struct Wire<'a> {
    r#type: String,
    title: &'static str,
    status: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<&'a str>,
    #[serde(skip_serializing_if = "str::is_empty")]
    instance: &'a str,
    #[serde(flatten)]
    fields: &'a Map<String, Value>,
}

impl Problem {
    /// Creates a problem. Only server errors have a detail by default.
    pub fn new(kind: ProblemKind) -> Self {
        Self(Box::new(Inner {
            kind,
            detail: kind.default_detail().map(str::to_owned),
            fields: Map::new(),
            challenge: None,
            retry_after_seconds: kind.is_transient().then_some(RETRY_AFTER_SECONDS),
            complete_bytes: None,
        }))
    }

    /// Sets the explanation of this occurrence. It must not contain secrets or internals.
    #[must_use]
    pub fn detail(mut self, detail: impl Into<String>) -> Self {
        self.0.detail = Some(detail.into());
        self
    }

    /// Adds a field for clients.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.0.fields.insert(name.to_owned(), value.into());
        self
    }

    /// Creates a `validation` problem for one field.
    pub fn invalid(pointer: impl Into<String>, why: impl std::fmt::Display) -> Self {
        Self::new(ProblemKind::VALIDATION).errors([(pointer.into(), why.to_string())])
    }

    /// Adds the invalid fields as `errors`.
    #[must_use]
    pub fn errors(self, errors: impl IntoIterator<Item = (String, String)>) -> Self {
        let errors: Vec<Value> = errors
            .into_iter()
            .map(|(pointer, message)| serde_json::json!({"pointer": pointer, "message": message}))
            .collect();
        self.with("errors", errors)
    }

    /// Prefixes the pointers of `errors`, for a value that was checked apart from its document.
    #[must_use]
    pub fn within(mut self, parent: &str) -> Self {
        let errors = self
            .0
            .fields
            .get_mut("errors")
            .and_then(Value::as_array_mut);
        for error in errors.into_iter().flatten() {
            if let Some(Value::String(pointer)) = error.get_mut("pointer") {
                pointer.insert_str(0, parent);
            }
        }
        self
    }

    /// Sets the `WWW-Authenticate` header of a 401 or 403 response.
    #[must_use]
    pub(crate) fn challenge(mut self, challenge: HeaderValue) -> Self {
        self.0.challenge = Some(challenge);
        self
    }

    /// Sets the `Retry-After` header.
    #[must_use]
    pub fn retry_after(mut self, seconds: u32) -> Self {
        self.0.retry_after_seconds = Some(seconds);
        self
    }

    /// Sets the size in the `Content-Range` header of a 416 response.
    #[must_use]
    pub fn complete_bytes(mut self, bytes: u64) -> Self {
        self.0.complete_bytes = Some(bytes);
        self
    }

    /// Type of the error.
    pub fn kind(&self) -> ProblemKind {
        self.0.kind
    }

    /// Explanation of this occurrence.
    pub fn detail_text(&self) -> Option<&str> {
        self.0.detail.as_deref()
    }

    /// Value of the `Retry-After` header.
    pub fn retry_after_seconds(&self) -> Option<u32> {
        self.0.retry_after_seconds
    }

    /// Serializes the body. Without a request id, it has no `instance`.
    pub fn to_json(&self, request_id: &str) -> Vec<u8> {
        let wire = Wire {
            r#type: format!("/problems/{}", self.0.kind.name()),
            title: self.0.kind.title(),
            status: self.0.kind.status().as_u16(),
            detail: self.0.detail.as_deref(),
            instance: request_id,
            fields: &self.0.fields,
        };
        serde_json::to_vec(&wire).unwrap_or_default()
    }
}

impl From<ProblemKind> for Problem {
    fn from(kind: ProblemKind) -> Self {
        Self::new(kind)
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response<Body> {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = self.0.kind.status();
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
        if let Some(seconds) = self.0.retry_after_seconds {
            headers.insert(RETRY_AFTER, HeaderValue::from(seconds));
        }
        if let Some(bytes) = self.0.complete_bytes
            && let Ok(range) = HeaderValue::from_str(&format!("bytes */{bytes}"))
        {
            headers.insert(CONTENT_RANGE, range);
        }
        if let Some(challenge) = &self.0.challenge {
            headers.insert(WWW_AUTHENTICATE, challenge.clone());
        }
        response.extensions_mut().insert(self);
        response
    }
}

/// Converts an error status of the web framework.
pub(crate) fn of_status(status: StatusCode) -> ProblemKind {
    ProblemKind::ALL
        .iter()
        .copied()
        .find(|kind| kind.status() == status)
        .unwrap_or(if status.is_server_error() {
            ProblemKind::INTERNAL
        } else {
            ProblemKind::BAD_REQUEST
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_server_error_has_a_detail() {
        for kind in ProblemKind::ALL {
            let detail = Problem::new(*kind).detail_text().is_some();
            assert_eq!(detail, kind.status().is_server_error(), "{}", kind.name());
        }
    }
}
