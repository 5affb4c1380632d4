//! The custom headers of a webhook.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderName, HeaderValue};

const MAX_HEADERS: usize = 5;
const MAX_NAME_BYTES: usize = 64;
const MAX_VALUE_BYTES: usize = 2_000;
/// Headers that frame, route or sign a request. An entry that ends in a hyphen is a prefix.
const RESERVED: [&str; 14] = [
    "accept-encoding",
    "connection",
    "content-",
    "expect",
    "forwarded",
    "host",
    "keep-alive",
    "proxy-",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "webhook-",
    "x-forwarded-",
];

/// Checks the headers of a caller. An error never quotes a value.
pub(super) fn parse(given: &BTreeMap<String, String>) -> Result<HeaderMap, String> {
    if given.len() > MAX_HEADERS {
        return Err(format!("must have at most {MAX_HEADERS} entries"));
    }
    let mut headers = HeaderMap::new();
    for (name, value) in given {
        let name = HeaderName::try_from(name)
            .ok()
            .filter(|_| name.len() <= MAX_NAME_BYTES)
            .ok_or_else(|| format!("must have valid names of at most {MAX_NAME_BYTES} bytes"))?;
        if is_reserved(name.as_str()) {
            return Err(format!("`{name}` is reserved"));
        }
        let value = HeaderValue::try_from(value)
            .ok()
            .filter(|_| value.is_ascii() && (1..=MAX_VALUE_BYTES).contains(&value.len()))
            .ok_or_else(|| {
                format!("`{name}` must have 1 to {MAX_VALUE_BYTES} printable ASCII characters")
            })?;
        if headers.insert(&name, value).is_some() {
            return Err(format!("`{name}` occurs twice"));
        }
    }
    Ok(headers)
}

fn is_reserved(name: &str) -> bool {
    let is_prefix = |reserved: &&str| reserved.ends_with('-') && name.starts_with(reserved);
    RESERVED.contains(&name) || RESERVED.iter().any(is_prefix)
}
