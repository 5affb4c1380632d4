//! Metrics.

use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

use crate::Source;
use crate::shared::Miss;

/// Metrics of one cache.
pub(crate) struct Observed {
    hits: Counter,
    shared: Counter,
    outdated: Counter,
    stale: Counter,
    misses: Counter,
    bypassed: Counter,
    loaded: Counter,
    failed: Counter,
    load_duration: Histogram,
    entries: Gauge,
    bytes: Gauge,
}

impl Observed {
    pub(crate) fn new(cache: &'static str) -> Self {
        let reads = |outcome: &'static str| counter!("stanchion_cache_reads_total", "cache" => cache, "outcome" => outcome);
        let loads = |outcome: &'static str| counter!("stanchion_cache_loads_total", "cache" => cache, "outcome" => outcome);
        Self {
            hits: reads("hit"),
            shared: reads("shared"),
            outdated: reads("outdated"),
            stale: reads("stale"),
            misses: reads("miss"),
            bypassed: reads("bypass"),
            loaded: loads("loaded"),
            failed: loads("failed"),
            load_duration: histogram!("stanchion_cache_load_duration_seconds", "cache" => cache),
            entries: gauge!("stanchion_cache_entries", "cache" => cache),
            bytes: gauge!("stanchion_cache_bytes", "cache" => cache),
        }
    }

    #[inline]
    pub(crate) fn read(&self, source: Source) {
        let reads = match source {
            Source::Hit => &self.hits,
            Source::Shared => &self.shared,
            Source::Outdated => &self.outdated,
            Source::Stale(_) => &self.stale,
            Source::Loaded => &self.misses,
            Source::Bypassed => &self.bypassed,
        };
        reads.increment(1);
    }

    pub(crate) fn load(&self, took: Duration, is_loaded: bool) {
        let loads = if is_loaded {
            &self.loaded
        } else {
            &self.failed
        };
        loads.increment(1);
        self.load_duration.record(took.as_secs_f64());
    }

    #[expect(
        clippy::cast_precision_loss,
        reason = "gauges need no exact large numbers"
    )]
    pub(crate) fn size(&self, (entries, bytes): (usize, u64)) {
        self.entries.set(entries as f64);
        self.bytes.set(bytes as f64);
    }
}

/// `stanchion_cache_redis_reads_total`: reads of Redis by outcome.
pub(crate) struct SharedReads {
    hits: Counter,
    missing: Counter,
    outdated: Counter,
    invalid: Counter,
    unavailable: Counter,
}

impl SharedReads {
    pub(crate) fn new(cache: &'static str) -> Self {
        let reads = |outcome: &'static str| counter!("stanchion_cache_redis_reads_total", "cache" => cache, "outcome" => outcome);
        Self {
            hits: reads("hit"),
            missing: reads("missing"),
            outdated: reads("outdated"),
            invalid: reads("invalid"),
            unavailable: reads("unavailable"),
        }
    }

    pub(crate) fn count(&self, miss: Option<Miss>) {
        let reads = match miss {
            None => &self.hits,
            Some(Miss::Missing) => &self.missing,
            Some(Miss::Outdated) => &self.outdated,
            Some(Miss::Invalid) => &self.invalid,
            Some(Miss::Unavailable) => &self.unavailable,
        };
        reads.increment(1);
    }
}

/// `stanchion_cache_catch_up_duration_seconds`: time for which requests wait for a read of the
/// change feed, by outcome.
pub(crate) fn caught_up(waited: Duration, is_successful: bool) {
    let outcome = if is_successful { "succeeded" } else { "failed" };
    histogram!("stanchion_cache_catch_up_duration_seconds", "outcome" => outcome)
        .record(waited.as_secs_f64());
}
