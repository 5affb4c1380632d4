mod conflicts;
mod entry;

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::section;
use stanchion_kernel::settings::ServerUrl;
use stanchion_limiter::backend::MemoryConfig;
use stanchion_limiter::client::IPV6_PREFIX;

use crate::grpc::{InvalidRules, Rule, Rules};

pub use entry::{FallbackWord, InitialWord, LimitEntry, Per, RateText};

section! {
    /// `[limiter]`: rate limits.
    [limiter] LimiterSection {
        /// Whether limits apply to the routes of this API. Other services can check limits either
        /// way.
        enabled: bool = true, Boolean;
        /// Where shared buckets are stored. With `database`, the built-in limit stays in each
        /// server's memory; with `memory`, all limits do. `gossip` needs a build with the feature
        /// `gossip`. `docs/distributed-limits.md` compares the stores.
        backend: BackendWord = BackendWord::Database, Choice(&["database", "memory", "redis", "redis-cluster", "gossip"]);
        /// Maximum number of partly used buckets per limit, in memory and in the database.
        /// Additional bucket keys share overflow buckets.
        buckets: usize = MemoryConfig::default().buckets, Integer(1..=100_000_000);
        /// Number of leading bits of an IPv6 address that identify a client. Providers assign 48 to
        /// 64 bits to a customer.
        ipv6_prefix: u8 = IPV6_PREFIX, Integer(16..=128);
        /// Redis: the server's URL. With `redis_sentinel`, list the Sentinels; with
        /// `redis-cluster`, list some of the nodes. The user and password are taken from the first
        /// URL.
        redis_urls: Vec<ServerUrl> = Vec::new(), Urls(&["redis://", "rediss://"]);
        /// Redis: name under which the Sentinels monitor the primary.
        redis_sentinel: Option<String> = None, Text;
        /// Redis: prefix of all keys. Servers that share limits must use the same prefix.
        redis_prefix: String = "stanchion:limiter".to_owned(), Text;
        /// Redis: how long buckets stay empty after a failover or a restart. If unset, it is
        /// calculated from the Redis configuration. With 0 and `acknowledged_by`, buckets keep
        /// their tokens during a failover.
        quarantine_ms: Option<u64> = None, Integer(0..=600_000);
        /// Redis: number of replicas that must acknowledge a write before a request is admitted.
        acknowledged_by: u32 = 0, Integer(0..=16);
        /// Redis: timeout for a response.
        redis_timeout_ms: u64 = 500, Integer(10..=10_000);
        /// Redis and database: whether servers lease tokens of large limits, so that most checks
        /// need no round trip.
        leases: bool = true, Boolean;
        /// Gossip: UDP address of this server. Gossip is not authenticated, so use a private
        /// network.
        peer_listen: Option<SocketAddr> = None, Address;
        /// Gossip: address at which other servers reach this one; defaults to `peer_listen`.
        peer_address: Option<SocketAddr> = None, Address;
        /// Gossip: addresses of some other servers.
        peers: Vec<String> = Vec::new(), Hosts;
        /// Gossip: maximum age of the state received from each registered server. While any
        /// server's state is older or missing, all requests are rejected. If unset, servers decide
        /// with the state that they have.
        peer_silence_ms: Option<u64> = None, Integer(100..=1_000);
        /// Address of the gRPC rate limit service for Envoy; disabled if unset. It requires no
        /// credentials, so make sure that only your proxies can reach it.
        envoy_listen: Option<SocketAddr> = None, Address;
        /// Limits for Envoy's descriptors. `docs/distributed-limits.md` describes their keys.
        envoy_rules: Vec<Rule> = Vec::new(), Tables("`domain`, `entries` and `limit`");
        /// Rate limits, in addition to the built-in limit `anonymous`. An empty list means no limit
        /// at all. `docs/limits.md` describes their keys, and how to replace the built-in limit.
        limits: Option<Vec<LimitEntry>> = None, Tables("`name`, `rate`, `burst` and `per`");
    }
}

impl LimiterSection {
    /// Returns the enabled limits of the configuration, and the built-in one unless they replace
    /// it.
    pub fn active_limits(&self) -> Vec<LimitEntry> {
        let built_in = LimitEntry::built_in(self.backend);
        let Some(configured) = &self.limits else {
            return vec![built_in];
        };
        let is_replaced = configured.is_empty()
            || configured
                .iter()
                .any(|entry| entry.name == built_in.name || entry.limits_every_visitor());
        let enabled = configured.iter().filter(|entry| entry.enabled).cloned();
        enabled.chain((!is_replaced).then_some(built_in)).collect()
    }

    /// Returns the validated rules for Envoy.
    pub fn rules(&self) -> Result<Rules, InvalidRules> {
        Ok(Rules::new(self.envoy_rules.clone())?.with_ipv6_prefix(self.ipv6_prefix))
    }
}

/// Store of the buckets that all servers share.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackendWord {
    /// The service's own database.
    #[default]
    Database,
    /// None: each server keeps its buckets in memory.
    Memory,
    /// A Redis server, alone or with replicas.
    Redis,
    /// A Redis Cluster.
    RedisCluster,
    /// None: the servers exchange their counters.
    Gossip,
}
