//! Makes sure that no route ignores a precondition (RFC 9110 §13).
//!
//! A read has no effect, so its preconditions are compared with the response here. A write must
//! decide them in its own transaction, which only its handler can do. It is refused unless its
//! OpenAPI operation declares the header.

use axum::body::Body;
use axum::http::header::{
    CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG, IF_MATCH, IF_NONE_MATCH,
    IF_UNMODIFIED_SINCE,
};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};

use crate::conditional::Tags;
use crate::problem::{Problem, ProblemKind};
use crate::route::RouteInfo;

/// The preconditions that are compared with the response.
#[derive(Default)]
pub(super) struct Preconditions {
    if_match: Option<Tags>,
    if_none_match: Option<Tags>,
}

impl Preconditions {
    /// Reads the preconditions of a request; `bad-request` if one is invalid or nothing would
    /// evaluate it.
    pub(super) fn read(route: &RouteInfo, headers: &HeaderMap) -> Result<Self, Problem> {
        let if_match = || Tags::read(headers, &IF_MATCH);
        match route.method {
            // Unknown routes and preflights have no resource.
            method if !matches!(method, "GET" | "POST" | "PUT" | "PATCH" | "DELETE") => {
                Ok(Self::default())
            }
            // No response has `Last-Modified`.
            _ if headers.contains_key(IF_UNMODIFIED_SINCE) => {
                Err(unsupported(route, "If-Unmodified-Since"))
            }
            "GET" => Ok(Self {
                if_match: if_match()?,
                if_none_match: Tags::read(headers, &IF_NONE_MATCH)?,
            }),
            _ if headers.contains_key(IF_NONE_MATCH) => Err(unsupported(route, "If-None-Match")),
            _ if route.has_if_match => Ok(Self::default()),
            method => match (method, if_match()?) {
                // `*` only requires that the resource exists, and these methods never create one.
                (_, None) | ("PATCH" | "DELETE", Some(Tags::Any)) => Ok(Self::default()),
                _ => Err(unsupported(route, "If-Match")),
            },
        }
    }

    /// Replaces the response to a read with 412 or 304 if a precondition is false. An error stays
    /// as it is.
    pub(super) fn apply(self, mut response: Response) -> Response {
        let status = response.status();
        let is_current = |tags: Tags| {
            let current = Tags::read(response.headers(), &ETAG);
            match (tags, current) {
                (Tags::Any, _) => true,
                (Tags::List(tags), Ok(Some(Tags::List(current)))) => {
                    current.iter().any(|tag| tags.contains(tag))
                }
                _ => false,
            }
        };
        let has_resource = status.is_success() || status == StatusCode::NOT_MODIFIED;
        if has_resource && !self.if_match.is_none_or(is_current) {
            let problem = Problem::new(ProblemKind::PRECONDITION_FAILED);
            let problem = problem.detail("`If-Match` does not match the resource's `ETag`");
            return problem.into_response();
        }
        if status.is_success() && self.if_none_match.is_some_and(is_current) {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            *response.body_mut() = Body::empty();
            for name in [CONTENT_TYPE, CONTENT_LENGTH, CONTENT_ENCODING] {
                response.headers_mut().remove(name);
            }
        }
        response
    }
}

fn unsupported(route: &RouteInfo, header: &str) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(format!(
        "`{}` cannot evaluate `{header}`, so nothing was done; send the request without this header",
        route.name()
    ))
}
