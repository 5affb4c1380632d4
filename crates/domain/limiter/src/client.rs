//! Bucket keys for client addresses.

use std::net::{IpAddr, Ipv6Addr};

/// Default number of leading bits of an IPv6 address that identify a client.
pub const IPV6_PREFIX: u8 = 64;
/// First segment of 6to4 addresses (RFC 3056), which give each IPv4 address a /48 network.
const SIX_TO_FOUR: u16 = 0x2002;

/// Returns the bucket key of a client: its IPv4 address, or the network of its IPv6 address.
///
/// One client usually controls a whole IPv6 network, and could otherwise get a new bucket for each
/// request. `ipv6_prefix` is the number of leading bits that identify the network, 0 to 128. For a
/// 6to4 address, it is at most 48.
#[must_use]
pub fn network(client: IpAddr, ipv6_prefix: u8) -> String {
    match client.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => {
            let ipv6_prefix = match address.segments() {
                [SIX_TO_FOUR, ..] => ipv6_prefix.min(48),
                _ => ipv6_prefix,
            };
            let host = u128::MAX.unbounded_shr(ipv6_prefix.into());
            let network = Ipv6Addr::from_bits(address.to_bits() & !host);
            match network.segments() {
                [a, b, c, d, 0, 0, 0, 0] => format!("{a:x}:{b:x}:{c:x}:{d:x}::/{ipv6_prefix}"),
                _ => format!("{network}/{ipv6_prefix}"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ipv6_network_has_one_bucket() {
        let key = |text: &str| network(text.parse().unwrap(), IPV6_PREFIX);
        assert_eq!(key("2001:db8:1:2::1"), key("2001:db8:1:2:ffff::9"));
        assert_ne!(key("2001:db8:1:2::1"), key("2001:db8:1:3::1"));
        assert_eq!(key("203.0.113.7"), "203.0.113.7");
    }

    #[test]
    fn the_6to4_addresses_of_an_ipv4_address_have_one_bucket() {
        let key = |text: &str| network(text.parse().unwrap(), IPV6_PREFIX);
        assert_eq!(key("2002:cb00:7107:1::1"), key("2002:cb00:7107:ffff::1"));
        assert_ne!(key("2002:cb00:7107:1::1"), key("2002:cb00:7108:1::1"));
    }

    #[test]
    fn a_network_has_the_bits_of_its_prefix() {
        let key = |prefix| network("2001:db8:1:2ff::9".parse().unwrap(), prefix);
        assert_eq!(key(56), "2001:db8:1:200::/56");
        assert_eq!(key(64), "2001:db8:1:2ff::/64");
        assert_eq!(key(128), "2001:db8:1:2ff::9/128");
    }
}
