use axum::http::header::HOST;
use axum::http::uri::Authority;
use axum::http::{HeaderValue, Request, Version};

/// Checks the host of a request, because servers and proxies that disagree about it can mix up
/// responses.
///
/// HTTP/1.1 requires one valid `Host` header (RFC 9112 §3.2), and HTTP/2 `:authority` or `Host`
/// (RFC 9113 §8.3.1).
pub(super) fn check<B>(request: &Request<B>) -> Result<(), &'static str> {
    let mut fields = request.headers().get_all(HOST).iter();
    let host = fields.next().map(parse).transpose()?;
    if fields.next().is_some() {
        return Err("the request has several `Host` headers");
    }
    let target = request.uri().authority();
    if !target.is_none_or(is_host) {
        return Err("the host in the URL is invalid");
    }
    match (request.version(), target, host) {
        (Version::HTTP_2, None, None) => Err("the request has no `:authority`"),
        (Version::HTTP_2, Some(target), Some(host))
            if !target.host().eq_ignore_ascii_case(host.host()) =>
        {
            Err("`:authority` and `Host` are different")
        }
        (Version::HTTP_11, _, None) => Err("the request has no `Host` header"),
        _ => Ok(()),
    }
}

fn parse(field: &HeaderValue) -> Result<Authority, &'static str> {
    let host = Authority::try_from(field.as_bytes());
    host.ok()
        .filter(is_host)
        .ok_or("the `Host` header is invalid")
}

/// Whether the authority consists of a host and an optional port.
fn is_host(authority: &Authority) -> bool {
    let host = authority.host();
    let is_port =
        |text: &str| text.bytes().all(|byte| byte.is_ascii_digit()) && text.parse::<u16>().is_ok();
    let has_valid_end = match authority.as_str().strip_prefix(host) {
        Some("" | ":") => true,
        Some(rest) => rest.strip_prefix(':').is_some_and(is_port),
        None => false,
    };
    !host.is_empty() && has_valid_end
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(version: Version, url: &str, hosts: &[&str]) -> Request<()> {
        let mut request = Request::builder().version(version).uri(url);
        for host in hosts {
            request = request.header(HOST, *host);
        }
        request.body(()).unwrap()
    }

    #[test]
    fn a_request_has_one_valid_host() {
        for hosts in [
            &["shop.example"][..],
            &["127.0.0.1:8080"],
            &["[::1]:80"],
            &["[::1]"],
            &["my_service:"],
        ] {
            let request = request(Version::HTTP_11, "/", hosts);
            assert_eq!(check(&request), Ok(()), "{hosts:?}");
        }
        for hosts in [
            &[][..],
            &["a", "a"],
            &["a", "b"],
            &[""],
            &["a b"],
            &["a/b"],
            &["a, b"],
            &["user@a"],
            &["a:b"],
            &["a:65536"],
            &["a:+80"],
            &[":80"],
            &["::1"],
        ] {
            let request = request(Version::HTTP_11, "/", hosts);
            assert!(check(&request).is_err(), "{hosts:?}");
        }
    }

    #[test]
    fn the_host_is_optional_only_in_http_1_0_or_beside_an_authority() {
        for (version, url, hosts, is_valid) in [
            (Version::HTTP_10, "/", &[][..], true),
            (Version::HTTP_10, "/", &["a", "a"], false),
            (Version::HTTP_11, "http://a/", &[], false),
            (Version::HTTP_11, "http://a/", &["b"], true),
            (Version::HTTP_2, "http://a:80/", &[], true),
            (Version::HTTP_2, "http://a/", &["A:80"], true),
            (Version::HTTP_2, "http://a/", &["b"], false),
            (Version::HTTP_2, "http://user@a/", &[], false),
            (Version::HTTP_2, "/", &["a"], true),
            (Version::HTTP_2, "/", &[], false),
        ] {
            let checked = check(&request(version, url, hosts));
            assert_eq!(checked.is_ok(), is_valid, "{version:?} {url} {hosts:?}");
        }
    }
}
