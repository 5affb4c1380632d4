//! HTTP caching: the directives of a request, `ETag`, `Cache-Control`, and `Cache-Status` (RFC
//! 9211).

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::http::header::{
    AGE, AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY,
};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use stanchion_web::conditional::{ETag, Tags, body_hash};
use stanchion_web::problem::Problem;

use crate::{Freshness, Source, Storefront};

/// `Content-Type` of a document.
pub const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// `Cache-Control` for callers with credentials. They revalidate each time, so that a browser shows
/// a writer its own changes.
pub const PRIVATE: HeaderValue = HeaderValue::from_static("private, no-cache");
/// `Cache-Control` for responses with `details`, which no cache may keep.
pub(super) const NO_STORE: HeaderValue = HeaderValue::from_static("private, no-store");
/// A cache must not give a public response to a caller with credentials, who may see more. A 304
/// has the same value as a 200.
const VARIES_BY: HeaderValue = HeaderValue::from_static("authorization, accept-encoding");
const CACHE_STATUS: HeaderName = HeaderName::from_static("cache-status");
/// Number of headers of a compressed response with rate limits.
const USUAL_HEADERS: usize = 14;

/// Headers of a request that concern caches.
pub struct CacheHeaders {
    /// Requirement in `Cache-Control`, if there is one.
    pub freshness: Option<Freshness>,
    /// Tags in `If-None-Match`.
    pub(super) known: Option<Tags>,
    has_credentials: bool,
}

impl<S: Sync> FromRequestParts<S> for CacheHeaders {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Self::read(&parts.headers)
    }
}

impl CacheHeaders {
    fn read(headers: &HeaderMap) -> Result<Self, Problem> {
        let has = |wanted: &str| {
            let fields = headers.get_all(CACHE_CONTROL).iter();
            let fields = fields.filter_map(|field| field.to_str().ok());
            let mut directives = fields.flat_map(|field| field.split(','));
            directives.any(|directive| directive.trim().eq_ignore_ascii_case(wanted))
        };
        // Browsers send `no-cache` implicitly, so only an explicit directive (RFC 5861) forbids a
        // stale response.
        let freshness = if has("stale-if-error=0") {
            Some(Freshness::Latest)
        } else {
            has("no-cache").then_some(Freshness::LatestOrStale)
        };
        Ok(Self {
            freshness,
            known: Tags::read(headers, &IF_NONE_MATCH)?,
            has_credentials: headers.contains_key(AUTHORIZATION),
        })
    }

    /// Like [`CacheHeaders::respond_weak`], for a document that the server does not cache.
    pub(super) fn respond_uncached(&self, storefront: &Storefront, json: Bytes) -> Response {
        self.respond_weak(storefront, body_hash(&json), json)
    }

    /// Like [`CacheHeaders::respond`], with the [`body_hash`] as a weak tag, because the document
    /// may be compressed.
    pub(super) fn respond_weak(&self, storefront: &Storefront, hash: u64, json: Bytes) -> Response {
        self.respond(storefront, ETag::new(format_args!("{hash:x}")).weak(), json)
    }

    /// Responds with a JSON document, or with 304 if the client has it.
    pub(super) fn respond(&self, storefront: &Storefront, tag: ETag, json: Bytes) -> Response {
        let mut response = Response::new(Body::empty());
        response.headers_mut().reserve(USUAL_HEADERS);
        if self.known.as_ref().is_some_and(|known| known.has(&tag)) {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
        } else {
            response.headers_mut().insert(CONTENT_TYPE, JSON);
            *response.body_mut() = Body::from(json);
        }
        let caching = if storefront.shop.settings().anonymous_read && !self.has_credentials {
            storefront.public_caching.clone()
        } else {
            PRIVATE
        };
        let headers = response.headers_mut();
        headers.insert(ETAG, tag.header());
        headers.insert(CACHE_CONTROL, caching);
        headers.insert(VARY, VARIES_BY);
        response
    }
}

/// Adds `Cache-Status`. A stale response has a negative TTL, and an `Age` that other caches count
/// against their own limits.
pub fn with_status(mut response: Response, source: Source) -> Response {
    let status = match source {
        Source::Hit => HeaderValue::from_static("stanchion; hit"),
        Source::Shared => HeaderValue::from_static("stanchion; hit; detail=redis"),
        Source::Outdated => HeaderValue::from_static("stanchion; hit; detail=updating"),
        Source::Stale(age) => {
            response.headers_mut().insert(AGE, age.as_secs().into());
            let status = format!("stanchion; hit; ttl=-{}; detail=stale", age.as_secs());
            HeaderValue::try_from(status).unwrap_or(HeaderValue::from_static("stanchion; hit"))
        }
        Source::Loaded => HeaderValue::from_static("stanchion; fwd=miss"),
        Source::Bypassed => HeaderValue::from_static("stanchion; fwd=bypass"),
    };
    response.headers_mut().insert(CACHE_STATUS, status);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directives_are_found_among_others() {
        for (fields, expected) in [
            (&["no-cache"][..], Some(Freshness::LatestOrStale)),
            (&["max-age=0, No-Cache"], Some(Freshness::LatestOrStale)),
            (&["max-age=0", "no-cache"], Some(Freshness::LatestOrStale)),
            (&["no-cache, stale-if-error=0"], Some(Freshness::Latest)),
            (&["stale-if-error=0"], Some(Freshness::Latest)),
            (&["max-age=0"], None),
            (&["x-no-cache"], None),
            (&[], None),
        ] {
            let headers = fields
                .iter()
                .map(|field| (CACHE_CONTROL, HeaderValue::from_static(field)));
            let found = CacheHeaders::read(&headers.collect()).unwrap();
            assert_eq!(found.freshness, expected, "{fields:?}");
        }
    }
}
