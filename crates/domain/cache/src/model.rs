use std::time::Duration;

/// Settings of a [`Cache`](crate::Cache).
#[derive(Clone, Debug)]
pub struct CacheConfig {
    /// Label of the cache in metrics.
    pub name: &'static str,
    /// Maximum size of all entries in bytes.
    pub max_bytes: u64,
    /// Time after which an entry is loaded again. Each entry gets up to 10 % less, so that entries do not expire together.
    pub ttl: Duration,
    /// Grace period of an entry that [`Cache::forget_all_after`](crate::Cache::forget_all_after) has outdated, counted from that change.
    /// The entry is returned for [`Need::Recent`] while one load replaces it. Zero for never.
    pub max_outdated: Duration,
    /// Maximum number of concurrent loads.
    pub max_loads: usize,
}

/// Requirement of a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// No change of the value has been read since its load began.
    Current,
    /// Like `Current`, or outdated for less than [`CacheConfig::max_outdated`].
    Recent,
    /// Like `Current`, or outdated for less than this time. An outdated entry causes no load until then.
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

/// Source of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// An entry without a known change.
    Hit,
    /// An entry that a change may have outdated, within the grace period of the caller's [`Need`].
    Outdated,
    /// An entry that may be outdated, because the change feed or the database cannot be read, or a load is slow. Contains the time by
    /// which it can be behind: since the change that outdated it, or since the last successful read of the feed.
    Stale(Duration),
    /// Redis, with all changes that this process knows.
    Shared,
    /// A load, which the cache has stored unless the key changed in the meantime.
    Loaded,
    /// A load that the cache could not store, because the feed is not followed or cannot be read.
    Bypassed,
}
