//! Determines the client address from the forwarding headers of trusted proxies.

use std::net::{IpAddr, SocketAddr};

use axum::http::header::FORWARDED;
use axum::http::{HeaderMap, HeaderName};
use ipnet::IpNet;

use crate::config::ForwardedHeader;

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// Maximum number of hops that are evaluated.
const MAX_HOPS: usize = 32;

/// Proxies whose forwarding header is trusted.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies {
    networks: Vec<IpNet>,
    header: ForwardedHeader,
}

impl TrustedProxies {
    /// Trusts `header` in requests from `networks`.
    pub fn new(networks: Vec<IpNet>, header: ForwardedHeader) -> Self {
        Self { networks, header }
    }

    /// Returns the client address: the last hop, read from the right, that is not a trusted proxy.
    ///
    /// An invalid hop ends the search at the proxy that reported it, because the hops to its left
    /// cannot be trusted.
    pub fn client(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        let peer = peer.to_canonical();
        if self.networks.is_empty() || !self.trusts(peer) {
            return peer;
        }
        let mut client = peer;
        for hop in self.hops(headers).take(MAX_HOPS) {
            let Some(address) = hop else { break };
            client = address;
            if !self.trusts(client) {
                break;
            }
        }
        client
    }

    /// Checks whether a request has a forwarding header, but none that is used.
    pub(crate) fn ignores(&self, peer: IpAddr, headers: &HeaderMap) -> bool {
        let is_forwarded = headers.contains_key(X_FORWARDED_FOR) || headers.contains_key(FORWARDED);
        is_forwarded && (!self.trusts(peer.to_canonical()) || self.hops(headers).next().is_none())
    }

    fn trusts(&self, address: IpAddr) -> bool {
        self.networks
            .iter()
            .any(|network| network.contains(&address))
    }

    /// Hops from the right; `None` for an invalid hop.
    fn hops<'a>(&self, headers: &'a HeaderMap) -> Box<dyn Iterator<Item = Option<IpAddr>> + 'a> {
        let name = match self.header {
            ForwardedHeader::XForwardedFor => X_FORWARDED_FOR,
            ForwardedHeader::Forwarded => FORWARDED,
        };
        let fields = headers.get_all(name).into_iter().rev();
        let elements = fields.flat_map(|field| field.to_str().unwrap_or("?").rsplit(','));
        match self.header {
            ForwardedHeader::XForwardedFor => Box::new(elements.map(node)),
            ForwardedHeader::Forwarded => Box::new(elements.map(forwarded_for)),
        }
    }
}

/// Parses the `for` parameter of an element of `Forwarded`.
fn forwarded_for(element: &str) -> Option<IpAddr> {
    let mut named = element.split(';').filter_map(|pair| {
        let (name, value) = pair.trim().split_once('=')?;
        name.eq_ignore_ascii_case("for").then_some(value)
    });
    let value = named.next()?;
    if named.next().is_some() {
        return None;
    }
    let unquoted = value
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'));
    node(unquoted.unwrap_or(value))
}

/// Parses an address with or without a port. IPv6 addresses can have brackets.
fn node(text: &str) -> Option<IpAddr> {
    let text = text.trim();
    let bare = text
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'))
        .unwrap_or(text);
    let address = bare
        .parse::<IpAddr>()
        .or_else(|_| text.parse::<SocketAddr>().map(|at| at.ip()));
    address.ok().map(|address| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;
    use proptest::prelude::*;

    fn proxies(header: ForwardedHeader) -> TrustedProxies {
        let networks = ["10.0.0.0/8", "fd00::/8"].map(|net| net.parse().unwrap());
        TrustedProxies::new(networks.to_vec(), header)
    }

    fn xff(fields: &[&str]) -> HeaderMap {
        headers("x-forwarded-for", fields)
    }

    fn headers(name: &'static str, fields: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for field in fields {
            headers.append(name, HeaderValue::from_str(field).unwrap());
        }
        headers
    }

    fn seen(headers: &HeaderMap) -> String {
        proxies(ForwardedHeader::XForwardedFor)
            .client("10.0.0.1".parse().unwrap(), headers)
            .to_string()
    }

    #[test]
    fn trusted_hops_are_skipped_from_the_right() {
        assert_eq!(
            seen(&xff(&["198.51.100.7, 203.0.113.9, 10.1.1.1"])),
            "203.0.113.9"
        );
        assert_eq!(
            seen(&xff(&["198.51.100.7", "10.2.2.2,10.1.1.1"])),
            "198.51.100.7"
        );
        assert_eq!(seen(&xff(&["[2001:db8::1]:443"])), "2001:db8::1");
        assert_eq!(
            seen(&xff(&["10.9.9.9"])),
            "10.9.9.9",
            "all hops are proxies"
        );
        assert_eq!(seen(&xff(&["::ffff:203.0.113.9"])), "203.0.113.9");
    }

    #[test]
    fn an_invalid_hop_ends_the_search() {
        assert_eq!(seen(&xff(&["203.0.113.9, unknown"])), "10.0.0.1");
        assert_eq!(seen(&xff(&["203.0.113.9, garbage, 10.1.1.1"])), "10.1.1.1");
        assert_eq!(seen(&xff(&[""])), "10.0.0.1");
        assert_eq!(seen(&HeaderMap::new()), "10.0.0.1");
    }

    #[test]
    fn the_forwarded_header_is_supported() {
        let seen = |field: &str| {
            let proxies = proxies(ForwardedHeader::Forwarded);
            proxies
                .client("fd00::1".parse().unwrap(), &headers("forwarded", &[field]))
                .to_string()
        };
        assert_eq!(
            seen("for=198.51.100.7;proto=https, For=\"[2001:db8::5]:4711\""),
            "2001:db8::5"
        );
        assert_eq!(
            seen("for=198.51.100.7, for=10.1.1.1;by=10.0.0.1"),
            "198.51.100.7"
        );
        assert_eq!(seen("for=198.51.100.7, for=_hidden"), "fd00::1");
        assert_eq!(seen("for=198.51.100.7;for=198.51.100.8"), "fd00::1");
        assert_eq!(seen("by=198.51.100.7"), "fd00::1");
    }

    #[test]
    fn the_other_header_is_ignored() {
        assert_eq!(
            seen(&headers("forwarded", &["for=203.0.113.9"])),
            "10.0.0.1"
        );
    }

    #[test]
    fn an_untrusted_peer_and_the_other_header_are_noticed() {
        for (peer, name, is_ignored) in [
            ("::ffff:10.0.0.1", "x-forwarded-for", false),
            ("10.0.0.1", "forwarded", true),
            ("192.0.2.1", "x-forwarded-for", true),
            ("192.0.2.1", "accept", false),
        ] {
            let proxies = proxies(ForwardedHeader::XForwardedFor);
            let headers = headers(name, &["x"]);
            assert_eq!(
                proxies.ignores(peer.parse().unwrap(), &headers),
                is_ignored,
                "{peer} {name}"
            );
        }
    }

    proptest! {
        #[test]
        fn forwarding_headers_of_untrusted_peers_are_ignored(field in "[ -~]{0,80}") {
            let peer: IpAddr = "203.0.113.50".parse().unwrap();
            for (name, header) in [
                ("x-forwarded-for", ForwardedHeader::XForwardedFor),
                ("forwarded", ForwardedHeader::Forwarded),
            ] {
                prop_assert_eq!(proxies(header).client(peer, &headers(name, &[&field])), peer);
            }
        }

        #[test]
        fn addresses_that_the_client_sent_are_ignored(sent in "[ -~]{0,80}", last: u32) {
            let client = IpAddr::from(last.to_be_bytes());
            prop_assume!(!proxies(ForwardedHeader::XForwardedFor).trusts(client));
            // The trusted proxy appends the client's address to the header that the client sent.
            prop_assert_eq!(seen(&xff(&[&format!("{sent},{client}")])), client.to_string());
        }
    }
}
