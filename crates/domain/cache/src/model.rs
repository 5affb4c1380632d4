use std::time::Duration;

/// Settings of a [`Cache`](crate::Cache).
#[derive(Clone, Debug)]
pub struct CacheConfig {
    /// Label of the cache in metrics.
    pub name: &'static str,
    /// Maximum size of all entries in bytes.
    pub max_bytes: u64,
    /// Time after which an entry is loaded again. It is shortened by a random amount of up to 10%,
    /// so that entries do not all expire together.
    pub ttl: Duration,
    /// Grace period after [`Cache::forget_all_after`](crate::Cache::forget_all_after), counted from
    /// the change. During it, callers with [`Need::Recent`] get the outdated entry while it is
    /// reloaded in the background. Zero turns this off.
    pub max_outdated: Duration,
    /// Maximum number of concurrent loads.
    pub max_loads: usize,
}

/// How fresh a caller needs a value to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// The value must include every change that this process has read from the feed.
    Current,
    /// The value may have been outdated for less than [`CacheConfig::max_outdated`]. It is then
    /// reloaded in the background.
    Recent,
    /// The value may have been outdated for less than this time. Unlike with `Recent`, being
    /// outdated does not start a reload during that time.
    Within(Duration),
}

/// A value with its source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cached<V> {
    /// The value.
    pub value: V,
    /// Source of the value.
    pub source: Source,
}

/// Where a value came from, and how fresh it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// From the cache, and no known change has outdated it.
    Hit,
    /// From the cache. A change may have outdated it, but within the grace period that the caller's
    /// [`Need`] allows.
    Outdated,
    /// From the cache, as a fallback because the change feed or the database cannot be read, or a
    /// load is slow. Contains how far it may be behind the database.
    Stale(Duration),
    /// From Redis. It includes every change that this process has read from the feed.
    Shared,
    /// Freshly loaded. It is now cached, unless its key changed during the load.
    Loaded,
    /// Freshly loaded, but not cached, for example because the change feed is not followed or
    /// cannot be read.
    Bypassed,
}
