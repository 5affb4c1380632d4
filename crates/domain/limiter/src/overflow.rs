//! Overflow buckets, which the keys of a limit share while it has no room for their own. Pure.
//!
//! An overflow bucket pays for all its keys, so it never holds more than any of them would. A key
//! that gets its own bucket starts with a copy of it. Each key therefore keeps its limit while it
//! moves between the two.

use std::net::IpAddr;

/// Selects one of the 256 overflow buckets of a limit.
///
/// The addresses of an IPv4 /16 or an IPv6 /32 network get the same one, so that a flood from one
/// network leaves the others alone.
pub(crate) fn slot(key: &str) -> u8 {
    let address = key.split('/').next().and_then(|text| text.parse().ok());
    let hash = match address {
        Some(IpAddr::V4(address)) => stable_hash(address.octets().into_iter().take(2)),
        Some(IpAddr::V6(address)) => stable_hash(address.octets().into_iter().take(4)),
        None => stable_hash(key.bytes()),
    };
    hash.to_le_bytes()[0]
}

/// Hashes with FNV-1a, because all servers need the same result.
pub(crate) fn stable_hash(bytes: impl Iterator<Item = u8>) -> u64 {
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
