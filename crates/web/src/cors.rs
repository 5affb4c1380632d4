//! Cross-origin requests of browsers.

use std::time::Duration;

use axum::http::header::{
    ACCEPT_RANGES, AGE, ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_RANGE, CONTENT_TYPE, ETAG,
    IF_MATCH, IF_NONE_MATCH, IF_RANGE, LOCATION, RANGE, RETRY_AFTER, VARY, WWW_AUTHENTICATE,
};
use axum::http::{HeaderName, HeaderValue, Method};
use axum::response::Response;
use stanchion_limiter::tower::{POLICY, STATE};
use tower_http::cors::{AllowOrigin, CorsLayer};

use crate::config::HttpConfig;

/// Time for which a browser may cache the response to a preflight request.
const MAX_AGE: Duration = Duration::from_mins(10);

/// Error for an invalid entry of `cors_origins`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not an origin such as https://shop.example")]
pub struct NotAnOrigin(pub String);

/// Creates the layer for `server.cors_origins`; `None` if the list is empty.
pub(crate) fn layer(config: &HttpConfig) -> Result<Option<CorsLayer>, NotAnOrigin> {
    let origins = &config.cors_origins;
    if origins.is_empty() {
        return Ok(None);
    }
    let allowed = if origins.iter().any(|origin| origin == "*") {
        AllowOrigin::any()
    } else {
        let parsed: Result<Vec<HeaderValue>, NotAnOrigin> =
            origins.iter().map(|origin| parse_origin(origin)).collect();
        AllowOrigin::list(parsed?)
    };
    let custom = HeaderName::from_static;
    let layer = CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods([
            Method::GET,
            Method::POST,
            Method::PUT,
            Method::PATCH,
            Method::DELETE,
        ])
        .allow_headers([
            AUTHORIZATION,
            CACHE_CONTROL,
            CONTENT_TYPE,
            IF_MATCH,
            IF_NONE_MATCH,
            IF_RANGE,
            RANGE,
            custom("action-key"),
            custom("idempotency-key"),
            custom("traceparent"),
            custom("tracestate"),
            custom("x-request-id"),
        ])
        .expose_headers([
            ACCEPT_RANGES,
            AGE,
            ALLOW,
            CONTENT_RANGE,
            ETAG,
            LOCATION,
            RETRY_AFTER,
            WWW_AUTHENTICATE,
            POLICY,
            STATE,
            custom("cache-status"),
            crate::idempotency::REPLAYED,
            custom("x-request-id"),
            custom("traceresponse"),
        ])
        .max_age(MAX_AGE);
    Ok(Some(layer))
}

/// Joins the `Vary` of the CORS layer with that of the route. nginx before 1.23 reads only the last
/// one, and would mix up the variants.
pub(crate) async fn join_vary(mut response: Response) -> Response {
    let fields = response.headers().get_all(VARY).iter();
    let fields: Vec<&[u8]> = fields.map(HeaderValue::as_bytes).collect();
    if fields.len() > 1
        && let Ok(joined) = HeaderValue::try_from(fields.join(&b", "[..]))
    {
        response.headers_mut().insert(VARY, joined);
    }
    response
}

/// Parses an origin. It consists of scheme, host and port only, because browsers compare the whole
/// text.
fn parse_origin(origin: &str) -> Result<HeaderValue, NotAnOrigin> {
    let uri: axum::http::Uri = origin.parse().map_err(|_| not_an_origin(origin))?;
    let bare = matches!(uri.scheme_str(), Some("http" | "https"))
        && uri.authority().is_some_and(|at| !at.as_str().contains('@'))
        && origin.matches('/').count() == 2
        && !origin.contains(['?', '#']);
    if !bare {
        return Err(not_an_origin(origin));
    }
    HeaderValue::from_str(origin).map_err(|_| not_an_origin(origin))
}

fn not_an_origin(origin: &str) -> NotAnOrigin {
    NotAnOrigin(origin.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_consists_of_scheme_host_and_port() {
        for origin in [
            "https://shop.example",
            "http://localhost:3000",
            "https://[::1]:8443",
        ] {
            assert!(parse_origin(origin).is_ok(), "{origin}");
        }
        for text in [
            "",
            "shop.example",
            "https://shop.example/",
            "https://a@shop.example",
            "ftp://shop.example",
            "https://shop.example?x",
            "null",
        ] {
            assert!(parse_origin(text).is_err(), "{text}");
        }
    }
}
