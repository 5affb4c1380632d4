//! Creates every HTTP client of Stanchion, so that one place decides which requests go through a
//! proxy.
//!
//! Many companies set `HTTP_PROXY` and `HTTPS_PROXY` on all their machines, and HTTP libraries then
//! send everything there. That is right for a webhook on the internet. It is wrong for a token
//! issuer on `localhost` or for the credentials of a cloud instance at `169.254.169.254`, because
//! the proxy would look for those addresses on its own machine.
//!
//! | destination | proxy | client |
//! |---|---|---|
//! | a URL from an API caller or an imported file | never, because the proxy would bypass our address checks | [`AddressPolicy::client`] |
//! | a loopback or link-local address | never | [`for_url`] |
//! | any other URL of the configuration or the command line | as `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY` say | [`for_url`] |

mod addresses;
#[cfg(feature = "object-store")]
mod connector;
mod retry_after;

use std::net::IpAddr;

use reqwest::{ClientBuilder, Url};

pub use self::addresses::{AddressPolicy, Refused};
#[cfg(feature = "object-store")]
pub use self::connector::Connector;
pub use self::retry_after::retry_after;

/// Prepares a client for the host of a URL that an operator has chosen. It follows the proxy
/// variables unless the host is local.
///
/// An invalid URL is reported by the first request.
pub fn for_url(url: &str) -> ClientBuilder {
    let url = Url::parse(url).ok();
    match url.filter(|url| url.host_str().is_some_and(is_local)) {
        // Without TLS it also works on a machine that has no root certificates.
        Some(local) if local.scheme() == "http" => direct().tls_certs_only([]),
        Some(_local) => direct(),
        None => builder(),
    }
}

/// Prepares a client that never uses a proxy.
pub fn direct() -> ClientBuilder {
    builder().no_proxy()
}

#[expect(clippy::disallowed_methods, reason = "all other clients start here")]
fn builder() -> ClientBuilder {
    install_cryptography();
    reqwest::Client::builder()
}

/// Selects the cryptography for TLS, without which `reqwest` panics. A provider that the
/// application has installed stays.
fn install_cryptography() {
    let _already_installed = rustls::crypto::ring::default_provider().install_default();
}

/// Returns whether a host, written as in a URL, means this machine or its link. Names other than
/// `localhost` are not resolved.
fn is_local(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    match address.map(|address| address.to_canonical()) {
        Ok(address) if address.is_loopback() || address.is_unspecified() => true,
        Ok(IpAddr::V4(address)) => address.is_link_local(),
        // On IPv6, AWS serves the credentials of an instance or a pod from `fd00:ec2::/32` instead
        // of a link-local address.
        Ok(IpAddr::V6(address)) => {
            address.is_unicast_link_local() || address.segments().starts_with(&[0xfd00, 0xec2])
        }
        Err(_) => is_localhost(host),
    }
}

/// Returns whether a name is `localhost` or below it. RFC 6761 reserves these names for loopback.
fn is_localhost(host: &str) -> bool {
    let top_level = host.trim_end_matches('.').rsplit('.').next();
    top_level.is_some_and(|name| name.eq_ignore_ascii_case("localhost"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_and_link_local_hosts_are_local() {
        let local = "localhost LOCALHOST. auth.localhost 127.0.0.1 127.8.9.1 0.0.0.0 169.254.169.254 \
            [::1] [::] [::ffff:127.0.0.1] [fe80::1] [fd00:ec2::254]";
        for host in local.split(' ') {
            assert!(is_local(host), "{host}");
        }
        let remote = "localhost.example.com notlocalhost 127.0.0.1.example.com 10.0.0.1 [fd00::1] [2001:db8::1]";
        for host in remote.split(' ') {
            assert!(!is_local(host), "{host}");
        }
    }
}
