use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, REFERRER_POLICY, STRICT_TRANSPORT_SECURITY,
    X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, HeaderValue};

use crate::config::HttpConfig;

const NOSNIFF: HeaderValue = HeaderValue::from_static("nosniff");
const NO_REFERRER: HeaderValue = HeaderValue::from_static("no-referrer");
const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");
/// Responses are data. A browser must not run scripts in them or show them in a frame.
const NOTHING: HeaderValue = HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'");

/// Default security and cache headers. Routes can override them.
pub(super) struct SecurityHeaders {
    hsts: Option<HeaderValue>,
}

impl SecurityHeaders {
    pub(super) fn new(config: &HttpConfig) -> Self {
        let send = config.tls() && config.hsts_seconds > 0;
        let hsts = send
            .then(|| HeaderValue::from_str(&format!("max-age={}", config.hsts_seconds)).ok())
            .flatten();
        Self { hsts }
    }

    pub(super) fn add(&self, headers: &mut HeaderMap) {
        headers.insert(X_CONTENT_TYPE_OPTIONS, NOSNIFF);
        headers.insert(REFERRER_POLICY, NO_REFERRER);
        headers.entry(CONTENT_SECURITY_POLICY).or_insert(NOTHING);
        headers.entry(CACHE_CONTROL).or_insert(NO_STORE);
        if let Some(hsts) = &self.hsts {
            headers.insert(STRICT_TRANSPORT_SECURITY, hsts.clone());
        }
    }
}

/// Forbids shared caches to store a response, and keeps its rules for private ones.
pub(super) fn make_private(headers: &mut HeaderMap) {
    let Some(Ok(rules)) = headers.get(CACHE_CONTROL).map(HeaderValue::to_str) else {
        return;
    };
    if rules != NO_STORE && !rules.starts_with("private") {
        let private = format!("private, {}", rules.trim_start_matches("public, "));
        headers.insert(CACHE_CONTROL, private.try_into().unwrap_or(NO_STORE));
    }
}
