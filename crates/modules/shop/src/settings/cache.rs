use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_cache::{RedisAddress, RedisConfig};
use stanchion_kernel::section;
use stanchion_kernel::settings::ServerUrl;

section! {
    /// `[cache]`: the cache of products and lists in the memory of each server.
    [cache] CacheSection {
        /// Maximum size of the cache in bytes; 0 disables it. A quarter is used for lists and
        /// slugs.
        l1_bytes: u64 = 64 << 20, Integer(0..=1 << 40);
        /// When a changed product is loaded: with `aside`, on its next read; with `through`,
        /// immediately on every server.
        policy: CachePolicy = CachePolicy::Aside, Choice(&["aside", "through"]);
        /// Time after which an entry is reloaded, even if it has not changed.
        ttl_seconds: u64 = 3_600, Integer(1..=604_800);
        /// How long cached lists may still be returned after any product changes, while they are
        /// reloaded. Callers with the scope `catalog:write` always get current lists.
        list_ms: u64 = 1_000, Integer(0..=60_000);
        /// How long stale products and lists are returned while the database is unavailable or
        /// overloaded. It also sets `stale-if-error` in public responses. API keys that this server
        /// knows stay valid for reads during an outage.
        stale_if_error_seconds: u64 = 300, Integer(0..=86_400);
        /// Number of the most popular products that a server loads before it accepts requests; 0
        /// disables this. It takes 3 seconds at most.
        warm_products: u32 = 1_000, Integer(0..=100_000);
        /// URL of a Redis in which servers share cached products and lists; leave it empty to use
        /// none. With `redis_sentinel`, list the Sentinels; with `redis_cluster`, list some of the
        /// nodes. The user and password are taken from the first URL. Requires PostgreSQL.
        redis_urls: Vec<ServerUrl> = Vec::new(), Urls(&["redis://", "rediss://"]);
        /// Name under which the Sentinels monitor the primary.
        redis_sentinel: Option<String> = None, Text;
        /// Whether `redis_urls` are nodes of a Redis Cluster.
        redis_cluster: bool = false, Boolean;
        /// Prefix of all keys in Redis.
        redis_prefix: String = "stanchion:cache".to_owned(), Text;
        /// Timeout for a Redis response. After a timeout, a server does not use Redis for a second.
        redis_timeout_ms: u64 = 50, Integer(1..=1_000);
    }
}

impl CacheSection {
    /// Returns the settings of the Redis in which servers share values of this `format`; `None` if
    /// there is none.
    pub fn redis_config(&self, format: &str) -> Option<RedisConfig> {
        let urls = &self.redis_urls;
        let sentinel = self.redis_sentinel.as_deref();
        (!urls.is_empty()).then(|| RedisConfig {
            place: RedisAddress::new(urls, sentinel, self.redis_cluster),
            prefix: self.redis_prefix.clone(),
            format: format.to_owned(),
            reply_within: Duration::from_millis(self.redis_timeout_ms),
        })
    }
}

/// Policy of the cache after a write.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CachePolicy {
    /// The next reader of a changed product loads it.
    #[default]
    Aside,
    /// A changed product is loaded immediately.
    Through,
}
