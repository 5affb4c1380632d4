use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, ETAG, IF_RANGE,
    RANGE,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_guard::Switch;
use stanchion_store::objects::{Found, Wanted};
use stanchion_web::conditional::{ETag, IfNoneMatch};
use stanchion_web::problem::Problem;

use crate::Images;
use crate::problems::MediaProblems;
use crate::routes::extract::RenditionName;

/// The name of a rendition depends on its content, so the response never becomes outdated.
const PUBLIC: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");
/// If reading requires credentials, shared caches must not store the response.
const PRIVATE: HeaderValue = HeaderValue::from_static("private, max-age=31536000, immutable");

/// Binary content of a rendition.
#[derive(utoipa::ToSchema)]
#[schema(value_type = String, format = Binary)]
#[expect(
    dead_code,
    reason = "it describes binary content in the OpenAPI document"
)]
pub(crate) struct RenditionFile(Vec<u8>);

/// Download an image rendition
///
/// The URL depends on the content, so the file can be cached forever. A single byte range is
/// supported (RFC 9110 §14); a request for several ranges returns the whole file.
#[utoipa::path(get, path = "/media/{key}", tag = "images",
    params(
        ("key" = String, Path, description = "File name from the `url` of a rendition", min_length = 1, max_length = 100,
            pattern = "^[a-z0-9.-]+$"),
        ("If-None-Match" = Option<String>, Header, description = "Entity tags of cached versions",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
        ("Range" = Option<String>, Header, description = "Requested byte range",
            pattern = "^bytes=([0-9]{1,9}-[0-9]{0,9}|-[0-9]{1,9})$"),
        ("If-Range" = Option<String>, Header, description = "Entity tag of the partially downloaded file", pattern = r#"^"[!#-~]*"$"#),
    ),
    responses(
        (status = 200, description = "Whole file", content((RenditionFile = "image/jpeg"), (RenditionFile = "image/webp")), headers(
            ("ETag" = String, description = "Entity tag of the file"),
            ("Cache-Control" = String, description = "One year, `immutable`; `private` for a request with credentials"),
            ("Accept-Ranges" = String, description = "`bytes`"),
        )),
        (status = 206, description = "Requested range", content((RenditionFile = "image/jpeg"), (RenditionFile = "image/webp")), headers(
            ("Content-Range" = String, description = "Returned range and size of the file"),
        )),
        (status = 304, description = "The cached version is current"),
        MediaProblems,
    ))]
pub(crate) async fn get_rendition(
    State(images): State<Arc<Images>>,
    RenditionName(name): RenditionName,
    method: Method,
    headers: HeaderMap,
    IfNoneMatch(known): IfNoneMatch,
) -> Result<Response, Problem> {
    images
        .shop
        .host()
        .guard
        .require_default(&Switch::Renditions)?;
    let tag = ETag::new(format_args!("{name}"));
    let is_known = known.is_some_and(|known| known.has(&tag));
    // `If-None-Match` takes precedence over `Range` (RFC 9110 §13.2.2), and HEAD ignores `Range`
    // (§14.2).
    let wanted = if is_known || method == Method::HEAD {
        Wanted::All
    } else {
        wanted(&headers, &tag)
    };
    // The file is opened even if the client has a copy, because a deleted file must return 404
    // instead of 304.
    let found = images.rendition(&name, wanted).await?;
    let caching = if images.shop.settings().anonymous_read {
        PUBLIC
    } else {
        PRIVATE
    };
    let described = described(&tag, &name, caching);
    if is_known {
        return Ok((StatusCode::NOT_MODIFIED, described).into_response());
    }
    Ok(respond(found, wanted, described))
}

fn described(tag: &ETag, name: &str, caching: HeaderValue) -> HeaderMap {
    let kind = match name.rsplit_once('.') {
        Some((_, "webp")) => "image/webp",
        _ => "image/jpeg",
    };
    HeaderMap::from_iter([
        (ETAG, tag.clone().header()),
        (CACHE_CONTROL, caching),
        (ACCEPT_RANGES, HeaderValue::from_static("bytes")),
        (CONTENT_TYPE, HeaderValue::from_static(kind)),
    ])
}

fn respond(found: Found, wanted: Wanted, mut headers: HeaderMap) -> Response {
    let length = found.range.end - found.range.start;
    headers.insert(CONTENT_LENGTH, HeaderValue::from(length));
    let status = if wanted == Wanted::All {
        StatusCode::OK
    } else {
        let last = found.range.end.saturating_sub(1);
        let range = format!("bytes {}-{last}/{}", found.range.start, found.bytes);
        if let Ok(range) = HeaderValue::from_str(&range) {
            headers.insert(CONTENT_RANGE, range);
        }
        StatusCode::PARTIAL_CONTENT
    };
    (status, headers, Body::from_stream(found.stream)).into_response()
}

/// Returns the requested range. It is ignored if it is invalid (RFC 9110 §14.2) or if `If-Range`
/// has another entity tag.
fn wanted(headers: &HeaderMap, tag: &ETag) -> Wanted {
    let is_current = match headers.get(IF_RANGE) {
        None => true,
        Some(named) => *named == tag.clone().header(),
    };
    let mut ranges = headers.get_all(RANGE).iter();
    match (ranges.next(), ranges.next()) {
        (Some(range), None) if is_current => {
            range.to_str().ok().and_then(parse).unwrap_or(Wanted::All)
        }
        _ => Wanted::All,
    }
}

/// Parses `bytes=FIRST-LAST`, `bytes=FIRST-` or `bytes=-COUNT`.
fn parse(text: &str) -> Option<Wanted> {
    let (unit, range) = text.split_once('=')?;
    let (first, last) = range.trim().split_once('-')?;
    if !unit.trim().eq_ignore_ascii_case("bytes") || range.contains(',') {
        return None;
    }
    let number = |text: &str| -> Option<u64> {
        let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        digits.then(|| text.parse().unwrap_or(u64::MAX))
    };
    match (first, last) {
        ("", count) => Some(Wanted::Last(number(count)?)),
        (first, "") => Some(Wanted::From(number(first)?)),
        (first, last) => {
            let first = number(first)?;
            let last = number(last)?;
            (first <= last).then(|| Wanted::Between(first, last.saturating_add(1)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_a_single_range_of_bytes_is_parsed() {
        for (text, expected) in [
            ("bytes=0-0", Wanted::Between(0, 1)),
            ("bytes=5-9", Wanted::Between(5, 10)),
            ("Bytes=7-", Wanted::From(7)),
            ("bytes=-3", Wanted::Last(3)),
            ("bytes=0-99999999999999999999", Wanted::Between(0, u64::MAX)),
        ] {
            assert_eq!(parse(text), Some(expected), "{text}");
        }
        for text in [
            "",
            "bytes",
            "bytes=",
            "bytes=-",
            "bytes=9-5",
            "bytes=0-1,3-4",
            "rows=0-1",
            "bytes=+1-2",
            "bytes=a-b",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_range_of_another_entity_is_ignored() {
        let tag = ETag::new(format_args!("r-1.jpg"));
        let mut headers = HeaderMap::new();
        headers.insert(RANGE, HeaderValue::from_static("bytes=2-3"));
        assert_eq!(wanted(&headers, &tag), Wanted::Between(2, 4));
        headers.insert(IF_RANGE, tag.clone().header());
        assert_eq!(wanted(&headers, &tag), Wanted::Between(2, 4));
        for other in [
            "\"r-2.jpg\"",
            "W/\"r-1.jpg\"",
            "Thu, 26 Nov 2026 08:00:00 GMT",
        ] {
            headers.insert(IF_RANGE, HeaderValue::from_static(other));
            assert_eq!(wanted(&headers, &tag), Wanted::All, "{other}");
        }
        headers.remove(IF_RANGE);
        headers.append(RANGE, HeaderValue::from_static("bytes=2-3"));
        assert_eq!(wanted(&headers, &tag), Wanted::All);
    }

    proptest! {
        #[test]
        fn parsing_never_panics(text in "[ -~]{0,40}") {
            let _ = parse(&text);
        }
    }
}
