use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;

use super::ApiKey;
use crate::browser::{SecretCookie, is_cross_origin};

/// Value of the `Authorization` header.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Bearer<'a> {
    /// Missing header.
    Absent,
    /// Invalid header.
    Malformed,
    /// Bearer credential (RFC 6750).
    Token(&'a str),
    /// The id in `Session ID`, with the secret from the cookie.
    Session(ApiKey),
}

/// Parses the `Authorization` header. Duplicate headers are invalid, because a proxy could have
/// checked the other one.
pub(crate) fn read(headers: &HeaderMap) -> Bearer<'_> {
    let mut fields = headers.get_all(AUTHORIZATION).iter();
    let Some(field) = fields.next() else {
        return Bearer::Absent;
    };
    if fields.next().is_some() {
        return Bearer::Malformed;
    }
    let Some((scheme, rest)) = field.to_str().ok().and_then(|text| text.split_once(' ')) else {
        return Bearer::Malformed;
    };
    let token = rest.trim_matches(' ');
    if scheme.eq_ignore_ascii_case("bearer") && !token.is_empty() && token.bytes().all(is_token68) {
        Bearer::Token(token)
    } else if scheme.eq_ignore_ascii_case("session") && !is_cross_origin(headers) {
        session(token, headers).map_or(Bearer::Malformed, Bearer::Session)
    } else {
        Bearer::Malformed
    }
}

fn session(id: &str, headers: &HeaderMap) -> Option<ApiKey> {
    Some(ApiKey {
        id: id.parse().ok()?,
        secret: SecretCookie::SESSION.read(headers)?.0,
    })
}

fn is_token68(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_' | b'~' | b'+' | b'/' | b'=')
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    fn with(fields: &[&'static str]) -> HeaderMap {
        let pairs = fields
            .iter()
            .map(|field| (AUTHORIZATION, HeaderValue::from_static(field)));
        pairs.collect()
    }

    #[test]
    fn the_scheme_is_case_insensitive() {
        assert_eq!(read(&with(&["Bearer abc.def"])), Bearer::Token("abc.def"));
        assert_eq!(read(&with(&["bEARER  abc "])), Bearer::Token("abc"));
        assert_eq!(read(&with(&[])), Bearer::Absent);
    }

    #[test]
    fn an_invalid_header_is_not_treated_as_missing() {
        for field in [
            "",
            "Bearer",
            "Bearer ",
            "Basic abc",
            "Bearer a b",
            "Bearer \"a\"",
            "Bearer a,b",
        ] {
            assert_eq!(read(&with(&[field])), Bearer::Malformed, "{field:?}");
        }
        assert_eq!(read(&with(&["Bearer a", "Bearer b"])), Bearer::Malformed);
    }
}
