//! `Cache-Status` (RFC 9211), requests that bypass caches, and the loads of the cache.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue};
use axum::response::Response;
use bytes::Bytes;
use stanchion_catalog::CatalogError;
use stanchion_guard::Class;
use stanchion_web::auth::Caller;
use stanchion_web::guard::{self, Guard};
use stanchion_web::problem::Problem;

use crate::problems::from_catalog;
use crate::{Cached, Source};

/// Name of the header.
const CACHE_STATUS: HeaderName = HeaderName::from_static("cache-status");
/// Number of headers of a response with rate limits.
const USUAL_HEADERS: usize = 12;

/// Whether the request has `Cache-Control: no-cache`.
pub(crate) struct NoCache(pub(crate) bool);

impl<S: Sync> FromRequestParts<S> for NoCache {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let fields = parts.headers.get_all(CACHE_CONTROL).iter();
        let mut directives = fields
            .filter_map(|field| field.to_str().ok())
            .flat_map(|field| field.split(','));
        Ok(Self(directives.any(|directive| {
            directive.trim().eq_ignore_ascii_case("no-cache")
        })))
    }
}

/// Runs a load of the cache within the concurrency limit of its class.
pub(crate) async fn load<T>(
    guard: &Guard,
    class: Class,
    caller: &Caller,
    load: impl Future<Output = Result<Cached<T>, Arc<CatalogError>>>,
) -> Result<Cached<T>, Problem> {
    let slot = guard.admit(class, caller).await?;
    let loaded = load.await.map_err(|error| from_catalog(&error));
    match loaded.as_ref().map(|found| found.source) {
        Ok(Source::Loaded | Source::Bypassed) => slot.finish(true),
        // The value did not come from the database, so that its latency would distort the limit.
        Ok(_) => {}
        Err(problem) => guard::finish(slot, problem.kind().status()),
    }
    loaded
}

/// Value of the header for a response.
fn cache_status(source: Source) -> HeaderValue {
    match source {
        Source::Hit => HeaderValue::from_static("stanchion; hit"),
        Source::Shared => HeaderValue::from_static("stanchion; hit; detail=redis"),
        Source::Outdated => HeaderValue::from_static("stanchion; hit; detail=updating"),
        Source::Stale(age) => {
            // The time to live is negative, because the response may be outdated since the last read of the change feed.
            let status = format!("stanchion; hit; ttl=-{}; detail=stale", age.as_secs());
            HeaderValue::try_from(status).unwrap_or(HeaderValue::from_static("stanchion; hit"))
        }
        Source::Loaded => HeaderValue::from_static("stanchion; fwd=miss"),
        Source::Bypassed => HeaderValue::from_static("stanchion; fwd=bypass"),
    }
}

/// Creates a response with `Cache-Status`, and with room for the headers that are added later.
pub(crate) fn response(body: Body, source: Source) -> Response {
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.reserve(USUAL_HEADERS);
    headers.insert(CACHE_STATUS, cache_status(source));
    response
}

/// Response with a cached JSON document.
pub(crate) fn list(list: Cached<Bytes>) -> Response {
    let mut response = response(Body::from(list.value), list.source);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::Request;

    #[tokio::test]
    async fn no_cache_is_found_among_other_directives() {
        for (fields, expected) in [
            (&["no-cache"][..], true),
            (&["max-age=0, No-Cache"], true),
            (&["max-age=0", "no-cache"], true),
            (&["max-age=0"], false),
            (&["x-no-cache"], false),
            (&[], false),
        ] {
            let mut request = Request::new(());
            for field in fields {
                let field = HeaderValue::from_static(field);
                request.headers_mut().append(CACHE_CONTROL, field);
            }
            let (mut parts, ()) = request.into_parts();
            let Ok(NoCache(found)) = NoCache::from_request_parts(&mut parts, &()).await;
            assert_eq!(found, expected, "{fields:?}");
        }
    }
}
