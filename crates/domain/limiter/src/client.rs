//! Bucket keys for client addresses.

use std::net::IpAddr;

use stanchion_kernel::client_network;

/// Default number of leading bits of an IPv6 address that identify a client.
pub const IPV6_PREFIX: u8 = 64;

/// Returns the bucket key of a client: its IPv4 address, or the network of its IPv6 address.
///
/// One client usually controls a whole IPv6 network, and could otherwise get a new bucket for each
/// request. `ipv6_prefix` is the number of leading bits that identify the network, 0 to 128. For a
/// 6to4 address, it is at most 48. A NAT64 address (`64:ff9b::/96`) counts as the IPv4 address that
/// it contains.
#[must_use]
pub fn network(client: IpAddr, ipv6_prefix: u8) -> String {
    match client_network(client, ipv6_prefix) {
        (IpAddr::V4(address), _) => address.to_string(),
        (IpAddr::V6(network), prefix) => match network.segments() {
            [a, b, c, d, 0, 0, 0, 0] => format!("{a:x}:{b:x}:{c:x}:{d:x}::/{prefix}"),
            _ => format!("{network}/{prefix}"),
        },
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
    fn a_nat64_address_has_the_bucket_of_its_ipv4_address() {
        let key = |text: &str, prefix| network(text.parse().unwrap(), prefix);
        for prefix in [16, 48, 64, 128] {
            assert_eq!(key("64:ff9b::203.0.113.7", prefix), "203.0.113.7");
        }
        assert_eq!(key("64:ff9b::1:cb00:7107", 64), "64:ff9b:0:0::/64");
    }

    #[test]
    fn a_network_has_the_bits_of_its_prefix() {
        let key = |prefix| network("2001:db8:1:2ff::9".parse().unwrap(), prefix);
        assert_eq!(key(56), "2001:db8:1:200::/56");
        assert_eq!(key(64), "2001:db8:1:2ff::/64");
        assert_eq!(key(128), "2001:db8:1:2ff::9/128");
    }
}
