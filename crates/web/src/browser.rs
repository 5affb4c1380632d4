//! Cookies, and the page that a browser's request comes from.
//!
//! A browser attaches cookies by itself, even to a form that a hostile page on a neighboring
//! subdomain submits. It also sends them to every port of the host. So the cookie holds only a
//! session's secret, and counts only beside `Authorization: Session ID`. The console keeps that id
//! where no other origin can read it. The header also keeps responses out of shared caches, just as
//! it does for API keys.

use std::net::IpAddr;

use axum::http::header::{COOKIE, ORIGIN};
use axum::http::{HeaderMap, Uri};
use cookie::time::Duration;
use cookie::{Cookie, SameSite};

use crate::secret::Secret;

/// A cookie that scripts cannot read.
#[derive(Clone, Copy, Debug)]
pub struct SecretCookie {
    name: &'static str,
    /// `None` keeps the cookie until the browser is closed.
    max_age: Option<Duration>,
}

impl SecretCookie {
    /// The secret of a session.
    pub const SESSION: Self = Self {
        name: "stanchion-session",
        max_age: None,
    };
    /// Proof that a person has signed in with this browser before. It grants no access.
    pub const DEVICE: Self = Self {
        name: "stanchion-device",
        max_age: Some(Duration::days(365)),
    };
    /// Like [`Self::DEVICE`], for a sign-in at the identity provider.
    pub const OIDC_DEVICE: Self = Self {
        name: "stanchion-oidc-device",
        ..Self::DEVICE
    };
    /// Ties a sign-in at the identity provider to the browser that has begun it. It grants no
    /// access.
    pub const OIDC: Self = Self {
        name: "stanchion-oidc",
        max_age: Some(Duration::minutes(15)),
    };

    /// Reads the cookie from a request.
    pub fn read(self, request: &HeaderMap) -> Option<Secret> {
        find(request, &self.secure_name()).or_else(|| find(request, self.name))
    }

    /// Returns the `Set-Cookie` header for the response to a request.
    pub fn set(self, request: &HeaderMap, secret: &Secret) -> String {
        self.header(request, secret.encode(), self.max_age)
    }

    /// Returns the `Set-Cookie` header that deletes the cookie.
    pub fn delete(self, request: &HeaderMap) -> String {
        self.header(request, String::new(), Some(Duration::ZERO))
    }

    fn header(self, request: &HeaderMap, value: String, max_age: Option<Duration>) -> String {
        let is_secure = !is_plain_loopback(request);
        let name = if is_secure {
            self.secure_name()
        } else {
            self.name.to_owned()
        };
        let mut cookie = Cookie::new(name, value);
        cookie.set_path("/");
        cookie.set_http_only(true);
        cookie.set_same_site(SameSite::Strict);
        cookie.set_secure(is_secure);
        cookie.set_max_age(max_age);
        cookie.to_string()
    }

    /// Browsers do not let another subdomain set a cookie with this prefix.
    fn secure_name(self) -> String {
        format!("__Host-{}", self.name)
    }
}

/// Whether the browser reports that a page of another origin has sent the request.
pub fn is_cross_origin(request: &HeaderMap) -> bool {
    request
        .get("sec-fetch-site")
        .is_some_and(|site| site != "same-origin")
}

fn find(request: &HeaderMap, name: &str) -> Option<Secret> {
    request.get_all(COOKIE).iter().find_map(|field| {
        // The cookies of other applications on this host need not be ASCII.
        let text = String::from_utf8_lossy(field.as_bytes());
        let cookie = Cookie::split_parse(text)
            .flatten()
            .find(|cookie| cookie.name() == name)?;
        Secret::decode(cookie.value())
    })
}

/// Whether the page has an address such as `http://localhost:8080`. Neither `Host` nor the peer's
/// address can tell, because a proxy on the same machine makes both look local.
fn is_plain_loopback(request: &HeaderMap) -> bool {
    let origin = request
        .get(ORIGIN)
        .and_then(|field| Uri::try_from(field.as_bytes()).ok());
    let Some(origin) = origin else {
        return false;
    };
    origin.host().is_some_and(is_loopback) && origin.scheme_str() == Some("http")
}

/// Whether the host of a URL is this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}
