use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;

/// Value of the `Authorization` header.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Bearer<'a> {
    /// Missing header.
    Absent,
    /// Invalid header.
    Malformed,
    /// Bearer credential (RFC 6750).
    Token(&'a str),
}

/// Parses the `Authorization` header. Duplicate headers are invalid, because a proxy could have checked the other one.
pub(crate) fn read(headers: &HeaderMap) -> Bearer<'_> {
    let mut fields = headers.get_all(AUTHORIZATION).iter();
    let Some(field) = fields.next() else {
        return Bearer::Absent;
    };
    if fields.next().is_some() {
        return Bearer::Malformed;
    }
    let token = field
        .to_str()
        .ok()
        .and_then(|text| text.split_once(' '))
        .and_then(|(scheme, rest)| {
            let token = rest.trim_matches(' ');
            let valid = !token.is_empty() && token.bytes().all(is_token68);
            (scheme.eq_ignore_ascii_case("bearer") && valid).then_some(token)
        });
    token.map_or(Bearer::Malformed, Bearer::Token)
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
