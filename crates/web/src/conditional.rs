//! Conditional requests: entity tags, `If-Match` and `If-None-Match` (RFC 9110 §8.8.3 and §13).

use std::fmt::{self, Write as _};

use axum::extract::FromRequestParts;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse as _, Response};

use crate::host::Host;
use crate::problem::{Problem, ProblemKind};

/// Maximum number of tags in a header.
const MAX_TAGS: usize = 64;
/// Suffixes that Apache and Caddy add to the tag of a response that they compress.
const CODINGS: [&str; 3] = ["-gzip", "-br", "-zstd"];
/// Memory that is enough for the tag of a product.
const USUAL_BYTES: usize = 64;

/// Entity tag, including the quotes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ETag(String);

/// Value of `If-Match` or `If-None-Match`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Tags {
    /// `*`, which matches any version.
    Any,
    /// Strings between the quotes of the tags.
    List(Vec<String>),
}

impl ETag {
    /// Creates a strong tag. The text must only contain letters, digits, `-`, `_` and `.`.
    pub fn new(opaque: fmt::Arguments<'_>) -> Self {
        let mut tag = Self(String::with_capacity(USUAL_BYTES));
        let _cannot_fail = write!(tag.0, "\"{opaque}\"");
        debug_assert!(
            tag.opaque()
                .bytes()
                .all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b))
        );
        tag
    }

    /// Text between the quotes.
    pub fn opaque(&self) -> &str {
        self.0.trim_start_matches("W/").trim_matches('"')
    }

    /// Makes the tag weak, for a body that is sent with several content codings.
    #[must_use]
    pub fn weak(mut self) -> Self {
        self.0.insert_str(0, "W/");
        self
    }

    /// Converts the tag to a header value.
    pub fn header(self) -> HeaderValue {
        HeaderValue::try_from(self.0).unwrap_or(HeaderValue::from_static("\"\""))
    }
}

impl Tags {
    /// Parses a header; `None` if it is missing.
    ///
    /// # Errors
    /// `bad-request` if the value is neither `*` nor a list of tags.
    pub fn read(headers: &HeaderMap, name: &HeaderName) -> Result<Option<Self>, Problem> {
        let mut tags = Vec::new();
        let mut any = false;
        let mut present = false;
        for field in headers.get_all(name) {
            present = true;
            let text = field.to_str().map_err(|_| malformed(name))?.trim();
            if text == "*" {
                any = true;
            } else {
                parse_list(text, &mut tags).ok_or_else(|| malformed(name))?;
            }
        }
        match (present, any) {
            (false, _) => Ok(None),
            (true, true) if tags.is_empty() => Ok(Some(Self::Any)),
            (true, true) => Err(malformed(name)),
            (true, false) if tags.is_empty() => Err(malformed(name)),
            (true, false) => Ok(Some(Self::List(tags))),
        }
    }

    /// Weak comparison for `If-None-Match`.
    pub fn has(&self, current: &ETag) -> bool {
        match self {
            Self::Any => true,
            Self::List(tags) => tags.iter().any(|tag| tag == current.opaque()),
        }
    }

    /// Tags for `If-Match`; `None` for `*`.
    ///
    /// Weak tags count too, although RFC 9110 excludes them. A tag names a version and not bytes,
    /// and proxies weaken it when they compress.
    pub fn listed(&self) -> Option<impl Iterator<Item = &str>> {
        match self {
            Self::Any => None,
            Self::List(tags) => Some(tags.iter().map(String::as_str)),
        }
    }
}

/// Extractor for the `If-None-Match` header.
pub struct IfNoneMatch(pub Option<Tags>);

impl<S: Sync> FromRequestParts<S> for IfNoneMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Tags::read(&parts.headers, &IF_NONE_MATCH).map(Self)
    }
}

/// Parses the `If-Match` header, which is required for a change.
///
/// # Errors
/// `precondition-required` if it is missing, `bad-request` if it is invalid.
pub fn required_if_match(headers: &HeaderMap) -> Result<Tags, Problem> {
    Tags::read(headers, &IF_MATCH)?.ok_or_else(|| {
        Problem::new(ProblemKind::PRECONDITION_REQUIRED)
            .detail("send `If-Match` with the `ETag` of the version that you read")
    })
}

/// Hashes a response body for its `ETag`. The result is the same on all servers.
pub fn body_hash(body: &[u8]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = *blake3::hash(body).as_bytes();
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// Identifies a resource in this incarnation of the database. Most reservations are at version 1,
/// so without it any of their tags would match any other. The refund recipe in `docs/payments.md`
/// reads it from the start of a tag.
fn origin(host: &Host, resource: &str) -> u64 {
    host.store.incarnation() ^ body_hash(resource.as_bytes())
}

/// Creates a private JSON response. With a version, it has a tag that only `resource`, such as an
/// id or a SKU, accepts in `If-Match`.
pub fn versioned(
    host: &Host,
    resource: &str,
    version: Option<i64>,
    view: &impl serde::Serialize,
) -> Response {
    let Ok(body) = serde_json::to_vec(view) else {
        return Problem::new(ProblemKind::INTERNAL).into_response();
    };
    let origin = origin(host, resource);
    let hash = body_hash(&body);
    let tag = version.map(|version| ETag::new(format_args!("{origin:x}.{version:x}.{hash:x}")));
    let headers = [
        (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        (CACHE_CONTROL, HeaderValue::from_static("private, no-cache")),
    ];
    (headers, tag.map(|tag| [(ETAG, tag.header())]), body).into_response()
}

/// Parses the version in a tag of [`versioned`]; `None` if it is invalid or belongs to another
/// resource or incarnation of the database.
pub fn version(host: &Host, resource: &str, opaque: &str) -> Option<i64> {
    let (given, rest) = opaque.split_once('.')?;
    let (version, _hash) = rest.split_once('.')?;
    let given = u64::from_str_radix(given, 16).ok()?;
    let version = i64::from_str_radix(version, 16).ok()?;
    (given == origin(host, resource)).then_some(version)
}

/// Returns the version that `If-Match` requires of a [`versioned`] resource; `None` without the
/// header or for `*`. A foreign tag requires -1, which never matches.
///
/// # Errors
/// `bad-request` if the header is invalid or names several versions.
pub fn required_version(
    host: &Host,
    resource: &str,
    headers: &HeaderMap,
) -> Result<Option<i64>, Problem> {
    let Some(Tags::List(tags)) = Tags::read(headers, &IF_MATCH)? else {
        return Ok(None);
    };
    let ours: Vec<i64> = tags
        .iter()
        .filter_map(|tag| version(host, resource, tag))
        .collect();
    match ours.as_slice() {
        [] => Ok(Some(-1)),
        [version] => Ok(Some(*version)),
        _ => {
            Err(Problem::new(ProblemKind::BAD_REQUEST)
                .detail("`If-Match` may name only one version"))
        }
    }
}

fn malformed(name: &HeaderName) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST)
        .detail(format!("`{name}` must be `*` or a list of entity tags"))
}

fn parse_list(mut text: &str, tags: &mut Vec<String>) -> Option<()> {
    loop {
        text = text.trim_start_matches([' ', '\t', ',']);
        if text.is_empty() {
            return Some(());
        }
        let rest = text.strip_prefix("W/").unwrap_or(text);
        let (opaque, rest) = rest.strip_prefix('"')?.split_once('"')?;
        let valid = opaque
            .bytes()
            .all(|b| b == 0x21 || (0x23..=0x7e).contains(&b));
        let rest = rest.trim_start_matches([' ', '\t']);
        if !valid || !(rest.is_empty() || rest.starts_with(',')) || tags.len() == MAX_TAGS {
            return None;
        }
        let original = CODINGS
            .iter()
            .find_map(|coding| opaque.strip_suffix(coding));
        tags.push(original.unwrap_or(opaque).to_owned());
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(fields: &[&str]) -> Result<Option<Tags>, ProblemKind> {
        let mut headers = HeaderMap::new();
        for field in fields {
            headers.append(IF_MATCH, HeaderValue::from_str(field).unwrap());
        }
        Tags::read(&headers, &IF_MATCH).map_err(|problem| problem.kind())
    }

    fn tag() -> ETag {
        ETag::new(format_args!("a1"))
    }

    #[test]
    fn a_star_and_lists_in_several_headers_are_parsed() {
        assert_eq!(read(&[]), Ok(None));
        assert_eq!(read(&["*"]), Ok(Some(Tags::Any)));
        let Ok(Some(Tags::List(tags))) = read(&["\"x\", W/\"y,z\" ", ",\"a1\""]) else {
            panic!()
        };
        assert_eq!(tags, ["x", "y,z", "a1"]);
    }

    #[test]
    fn a_tag_matches_after_a_proxy_has_compressed_the_response() {
        for field in ["W/\"a1\"", "\"a1-gzip\"", "W/\"a1-br\""] {
            let tags = read(&[field]).unwrap().unwrap();
            assert!(tags.has(&tag()));
            assert!(tags.listed().unwrap().eq(["a1"]));
        }
    }

    #[test]
    fn invalid_lists_of_tags_are_rejected() {
        for field in [
            "",
            "a1",
            "\"a1",
            "\"a\" \"b\"",
            "*, \"a\"",
            "w/\"a\"",
            "\"a b\"",
        ] {
            assert_eq!(read(&[field]), Err(ProblemKind::BAD_REQUEST), "{field:?}");
        }
        assert_eq!(read(&["*", "\"a\""]), Err(ProblemKind::BAD_REQUEST));
        let many = vec!["\"a\""; MAX_TAGS + 1].join(",");
        assert_eq!(read(&[&many]), Err(ProblemKind::BAD_REQUEST));
    }

    proptest! {
        #[test]
        fn a_tag_is_found_in_any_list(others in prop::collection::vec("[!#-~]{0,8}", 0..5)) {
            let list: Vec<String> = others.iter().map(|other| format!("\"{other}\"")).collect();
            let field = format!("{},{}", list.join(" , "), tag().header().to_str().unwrap());
            prop_assert!(read(&[&field]).unwrap().unwrap().has(&tag()));
        }

        #[test]
        fn parsing_never_panics(field in "[ -~]{0,60}") {
            let _ = read(&[&field]);
        }
    }
}
