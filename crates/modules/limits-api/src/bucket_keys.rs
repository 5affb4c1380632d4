//! Bucket keys that an operator types.
//!
//! Every text names a bucket, and an unused bucket is full. So `203.0.113.7` with a pasted space
//! would show a full bucket while that client is denied, and its override would have no effect.

use stanchion_kernel::Uuid;
use stanchion_limiter::LimitName;
use stanchion_limiter::client::network;
use stanchion_web::limits::Per;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::LimitsApi;

impl LimitsApi {
    /// Converts a typed key to the form that requests use, such as an IPv6 address to its network.
    ///
    /// # Errors
    /// `bad-request` if the limit is by address or credential, and neither a route nor an Envoy
    /// rule can produce the key.
    pub(crate) fn bucket_key(&self, name: &LimitName, key: &str) -> Result<String, Problem> {
        let mut configured = self.route_limits.iter();
        let configured = configured.find(|route_limit| route_limit.limit.name() == name);
        let route_limit = configured.cloned().or_else(|| self.stored_limits.get(name));
        let (converted, expected) = match route_limit.map(|route_limit| route_limit.per) {
            Some(Per::Client { ipv6_prefix }) => (client_key(key, ipv6_prefix), "an IP address"),
            Some(Per::Key) => (
                credential_key(key),
                "`key:` and an API key's id, `person:` and a person's id, or `token:` and a token's subject",
            ),
            Some(Per::Route | Per::Global) | None => return Ok(key.to_owned()),
        };
        let for_envoy = || {
            self.envoy_rules
                .can_produce(name, key)
                .then(|| key.to_owned())
        };
        // The message omits the key, which could be a secret that was pasted instead of its id.
        converted.or_else(for_envoy).ok_or_else(|| {
            Problem::new(ProblemKind::BAD_REQUEST).detail(format!(
                "no request to the limit `{name}` can have this bucket key; `key` must be {expected}, without surrounding spaces"
            ))
        })
    }
}

fn client_key(key: &str, ipv6_prefix: u8) -> Option<String> {
    let (address, prefix) = key.split_at(key.find('/').unwrap_or(key.len()));
    let bucket_key = network(address.parse().ok()?, ipv6_prefix);
    // A network of another size is not one client.
    bucket_key.ends_with(prefix).then_some(bucket_key)
}

fn credential_key(key: &str) -> Option<String> {
    match key.split_once(':')? {
        (kind @ ("key" | "person"), id) => Some(format!("{kind}:{}", id.parse::<Uuid>().ok()?)),
        ("token", subject) => {
            (!subject.is_empty() && subject.trim() == subject).then(|| key.to_owned())
        }
        // A token whose subject is too long for a bucket key.
        ("hash", hash) => Some(format!("hash:{}", blake3::Hash::from_hex(hash).ok()?)),
        _ => None,
    }
}
