use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// First segment of 6to4 addresses (RFC 3056), which give each IPv4 address a /48 network.
const SIX_TO_FOUR: u16 = 0x2002;
/// The /96 prefix under which a NAT64 gateway shows IPv4 hosts to an IPv6 network (RFC 6052).
const NAT64: [u16; 6] = [0x64, 0xff9b, 0, 0, 0, 0];

/// Returns the network that counts as one client, and the length of its prefix in bits.
///
/// An IPv4 address stands for itself, also in its IPv4-mapped and NAT64 forms. An IPv6 address is
/// cut to `ipv6_prefix` bits, 0 to 128, because one client usually controls a whole network. For a
/// 6to4 address, the prefix is at most 48.
pub fn client_network(address: IpAddr, ipv6_prefix: u8) -> (IpAddr, u8) {
    let address = match address.to_canonical() {
        IpAddr::V4(address) => return (address.into(), 32),
        IpAddr::V6(address) => address,
    };
    let segments = address.segments();
    if segments.starts_with(&NAT64) {
        let [.., a, b, c, d] = address.octets();
        return (Ipv4Addr::new(a, b, c, d).into(), 32);
    }
    let prefix = match segments {
        [SIX_TO_FOUR, ..] => ipv6_prefix.min(48),
        _ => ipv6_prefix,
    };
    let host = u128::MAX.unbounded_shr(prefix.into());
    let network = Ipv6Addr::from_bits(address.to_bits() & !host);
    (network.into(), prefix)
}
