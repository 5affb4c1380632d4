use stanchion_kernel::settings::{Conflict, first};
use stanchion_limiter::backend::MAX_CHECKS;

use super::{BackendWord, LimiterSection};

impl LimiterSection {
    /// Returns the first key that conflicts with another one, and the reason.
    pub fn conflict(&self) -> Option<(&'static str, String)> {
        let envoy = || {
            let orphans = self.envoy_listen.is_none() && !self.envoy_rules.is_empty();
            first([(orphans, ("limiter.envoy_rules", "needs `envoy_listen`"))])
        };
        let memory = || {
            let mut limits = self.limits.iter().flatten();
            let is_shared = limits.any(|limit| limit.shared == Some(true));
            let is_memory = self.backend == BackendWord::Memory;
            let why = "cannot be `memory`, because a limit has `shared = true`";
            first([(is_shared && is_memory, ("limiter.backend", why))])
        };
        let found = self.of_redis().or_else(|| self.of_peers());
        let found = found.or_else(envoy).or_else(memory);
        let found = found.map(|(key, why)| (key, why.to_owned()));
        found.or_else(|| self.too_many_limits())
    }

    fn too_many_limits(&self) -> Option<(&'static str, String)> {
        let limits = self.active_limits();
        let in_front = limits.iter().filter(|entry| entry.is_in_front());
        let why = format!(
            "is too long: at most {MAX_CHECKS} limits can apply to routes, including the built-in `anonymous` unless you disable or replace it"
        );
        (in_front.count() > MAX_CHECKS).then_some(("limiter.limits", why))
    }

    fn of_redis(&self) -> Option<Conflict> {
        let is_redis = self.backend.is_redis();
        let is_one = self.backend == BackendWord::Redis && self.redis_sentinel.is_none();
        first([
            (
                is_redis && self.redis_urls.is_empty(),
                ("limiter.redis_urls", "is required with this backend"),
            ),
            (
                !is_redis && !self.redis_urls.is_empty(),
                (
                    "limiter.redis_urls",
                    "needs `backend = \"redis\"` or `\"redis-cluster\"`",
                ),
            ),
            (
                is_one && self.redis_urls.len() > 1,
                (
                    "limiter.redis_urls",
                    "must have one URL, unless `redis_sentinel` is set",
                ),
            ),
            (
                self.redis_sentinel.is_some() && self.backend != BackendWord::Redis,
                ("limiter.redis_sentinel", "needs `backend = \"redis\"`"),
            ),
        ])
    }

    fn of_peers(&self) -> Option<Conflict> {
        if self.backend != BackendWord::Gossip {
            let is_told = self.peer_listen.is_some() || !self.peers.is_empty();
            return first([(is_told, ("limiter.peers", "needs `backend = \"gossip\"`"))]);
        }
        let here = self.peer_address.or(self.peer_listen);
        first([
            (
                !cfg!(feature = "gossip"),
                (
                    "limiter.backend",
                    "needs a build with the feature `gossip` (`cargo build --release --features gossip`)",
                ),
            ),
            (
                self.peer_listen.is_none(),
                ("limiter.peer_listen", "is required with this backend"),
            ),
            (
                here.is_some_and(|here| here.ip().is_unspecified()),
                (
                    "limiter.peer_address",
                    "is required because `peer_listen` is an unspecified address",
                ),
            ),
        ])
    }
}

impl BackendWord {
    /// Whether the buckets are in Redis.
    pub(crate) fn is_redis(self) -> bool {
        matches!(self, Self::Redis | Self::RedisCluster)
    }
}
