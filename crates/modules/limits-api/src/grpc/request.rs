//! Requests as Envoy sends them. Values come from headers, so they are not always UTF-8, although
//! the protocol declares strings.

use prost::Message;

use super::messages::rate_limit_descriptor::Entry;
use super::messages::{RateLimitDescriptor, RateLimitRequest};

/// A [`RateLimitRequest`] with any bytes in its entries.
#[derive(Message)]
pub(super) struct RawRequest {
    #[prost(string, tag = "1")]
    domain: String,
    #[prost(message, repeated, tag = "2")]
    descriptors: Vec<RawDescriptor>,
    #[prost(uint32, tag = "3")]
    hits_addend: u32,
}

#[derive(Message)]
struct RawDescriptor {
    #[prost(message, repeated, tag = "1")]
    entries: Vec<RawEntry>,
    #[prost(message, optional, tag = "3")]
    hits_addend: Option<u64>,
    #[prost(bool, tag = "4")]
    is_negative_hits: bool,
}

#[derive(Message)]
struct RawEntry {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

impl From<RawRequest> for RateLimitRequest {
    fn from(raw: RawRequest) -> Self {
        let entry = |raw: RawEntry| Entry {
            key: text(raw.key),
            value: text(raw.value),
        };
        let descriptor = |raw: RawDescriptor| RateLimitDescriptor {
            entries: raw.entries.into_iter().map(entry).collect(),
            hits_addend: raw.hits_addend,
            is_negative_hits: raw.is_negative_hits,
        };
        Self {
            domain: raw.domain,
            descriptors: raw.descriptors.into_iter().map(descriptor).collect(),
            hits_addend: raw.hits_addend,
        }
    }
}

/// Replaces bytes that are not UTF-8 by their hash. It starts with a character that no header can
/// contain.
fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap_or_else(|error| format!("\n{}", blake3::hash(error.as_bytes())))
}
